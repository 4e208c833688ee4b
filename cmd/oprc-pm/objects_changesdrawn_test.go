package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/internal/sim/platform"
	"github.com/oprc/oprc-pm/internal/wait"
)

// salesHistory is a node with a site that sells, and to which drawn things happen.
type salesHistory struct {
	*shops
	site   *agentSite
	random *rand.Rand
	// mu guards sold, which has the time of each acknowledged receipt.
	mu   sync.Mutex
	sold map[string]time.Time
}

// Fault: A shop sells amid outages, releases, restores, drains, and disks that are full or lost.
// Expected: sites.json claims no time before which a sale is missing, except in a gap. Only a lost disk leaves a gap.
// In the end, a merge equals the shop's objects.
func TestDrawnSales(t *testing.T) {
	t.Parallel()
	seeds, _ := strconv.Atoi(os.Getenv("OPRC_HISTORIES"))
	for seed := range max(seeds, 1) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { inBubble(t, func(t *testing.T) { playSales(t, uint64(seed)) }) })
	}
}

func playSales(t *testing.T, seed uint64) {
	h := &salesHistory{random: rand.New(rand.NewPCG(seed, 105)), sold: map[string]time.Time{}}
	h.shops, h.site = startCollecting(t)
	ctx, stop := context.WithCancel(t.Context())
	var selling sync.WaitGroup
	defer selling.Wait()
	defer stop()
	selling.Go(func() { h.sell(ctx) })
	const kinds = 6
	for _, step := range h.random.Perm(2 * kinds) {
		t.Log(time.Now().UTC(), "step", step%kinds)
		switch step % kinds {
		case 0:
			h.site.stop()
			h.pass(5 * time.Minute)
			h.site.start()
		case 1: // a site that is busy refuses these
			oprc(t, h.server, "", "objects", "restore", "till", "--cluster", "s000", "--yes", "--from-backup", time.Now().Add(-time.Minute).Format(time.RFC3339))
		case 2:
			oprc(t, h.server, "", "drain", "s000", "--wait")
			h.pass(3 * time.Minute)
			h.run(cli.ExitOK, "uncordon s000")
		case 3:
			h.site.SetFaults(sim.Faults{Volumes: platform.DiskFull})
			h.pass(4 * time.Minute)
			h.site.SetFaults(sim.Faults{})
		case 4:
			h.site.ReplaceDisk()
		case 5:
			h.feed(cli.ExitOK, "apply", strings.Replace(collectedTill, "till:1", fmt.Sprint("till:", step), 1))
		}
		h.pass(5 * time.Minute)
		h.judge()
	}
	wait.For(ctx, collectTime)
	stop()
	wait.For(t.Context(), 2*collectTime)
	if until, gaps := h.judge(); time.Since(until) > collectTime || gaps > 2 {
		t.Errorf("the feed is whole until %v with %d gaps, want until now, with at most one for each lost disk", until, gaps)
	}
	const export = "objects export till --cluster s000"
	got, want := h.run(cli.ExitOK, export+" --from-backup "+time.Now().Format("2006-01-02T15:04:05")), h.run(cli.ExitOK, export)
	if !slices.Equal(receiptID.FindAllString(got, -1), receiptID.FindAllString(want, -1)) {
		t.Errorf("the merge has\n%s\nand the shop has\n%s", got, want)
	}
	contains(t, h.run(cli.ExitOK, "get events"), "ObjectRestoreDone")
	contains(t, h.run(cli.ExitOK, "objects backups till"), "left")
}

func (h *salesHistory) pass(atMost time.Duration) {
	wait.For(h.Context(), time.Duration(h.random.Int64N(int64(atMost))))
}

func (h *salesHistory) sell(ctx context.Context) {
	for n := 0; wait.For(ctx, 7*time.Second); n++ {
		if id := fmt.Sprint("r-", n); h.site.Gateway().Put(tillClass, id, []byte("1")) == nil {
			h.mu.Lock()
			h.sold[id] = time.Now()
			h.mu.Unlock()
		}
	}
}

// judge reads sites.json as a warehouse would, and returns its time and the number of its gaps.
func (h *salesHistory) judge() (until time.Time, gaps int) {
	type epoch struct {
		CompleteUntil time.Time `json:"complete_until"`
		GapUntil      time.Time `json:"gap_until"`
	}
	var index struct {
		Sites map[string]struct {
			epoch
			Ended []epoch
		}
	}
	text, err := os.ReadFile(filepath.Join(h.node.Settings().Backup.Directory, "changes/till/default/sites.json"))
	check(h.T, err)
	check(h.T, json.Unmarshal(text, &index))
	site := index.Sites["s000"]
	site.Ended = slices.DeleteFunc(site.Ended, func(e epoch) bool { return e.GapUntil.IsZero() })
	_, feed := h.feedFiles()
	h.mu.Lock()
	defer h.mu.Unlock()
	for id, at := range h.sold {
		isInGap := slices.ContainsFunc(site.Ended, func(e epoch) bool { return !at.Before(e.CompleteUntil) && !at.After(e.GapUntil) })
		if at.Before(site.CompleteUntil) && !isInGap && !strings.Contains(feed, `"id":"`+id+`"`) {
			h.Fatalf("the files lack %s of %v, and sites.json says %s", id, at.UTC(), text)
		}
	}
	return site.CompleteUntil, len(site.Ended)
}
