package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/sim/platform"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage/memory"
)

// lossHistory is a site whose disks come and go.
type lossHistory struct {
	*shops
	site   *agentSite
	random *rand.Rand
	// images are the disks that may be mounted again. givenUp has the receipts that a person has gone back from, or dismissed.
	images  []platform.DiskImage
	givenUp map[string]bool
	// isOpen means that the till sells.
	isOpen atomic.Bool
}

// Fault: A shop sells amid new prices, outages, killed leaders, and disks that are empty, old, or return. Mends are
// interrupted, and a person goes back or dismisses. With odd seeds, each sale also changes a counter.
// Expected: Each collected sale is at the site or in an open loss, unless a person gave it up, and a site with an open
// loss is not well. The printed commands end with a well site, or name the counter.
func TestDrawnLosses(t *testing.T) {
	t.Parallel()
	seeds, _ := strconv.Atoi(os.Getenv("OPRC_HISTORIES"))
	for seed := range max(seeds, 2) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { inBubble(t, func(t *testing.T) { playLosses(t, uint64(seed)) }) })
	}
}

func playLosses(t *testing.T, seed uint64) {
	h := &lossHistory{random: rand.New(rand.NewPCG(seed, 113)), givenUp: map[string]bool{}}
	h.shops, h.site = startCollecting(t)
	ctx, stop := context.WithCancel(t.Context())
	var selling sync.WaitGroup
	defer selling.Wait()
	defer stop()
	h.isOpen.Store(true)
	selling.Go(func() { h.sell(ctx, seed%2 == 1) })
	wait.For(ctx, collectTime)
	faults := []func(){h.emptyDisk, h.emptyDisk, h.removeDisk, h.takeImage, h.mountImage, h.mountImage, h.beginMend, h.beginMend, h.beginMend, h.cancel, h.killLeader, h.killLeader, h.changePrices, h.backUp}
	for round := range 10 {
		for range 2 + h.random.IntN(4) {
			h.isOpen.Store(h.random.IntN(3) > 0)
			fault := h.random.IntN(len(faults))
			t.Log(time.Now().UTC(), "fault", fault, "selling", h.isOpen.Load())
			faults[fault]()
			h.pass([]time.Duration{10 * time.Second, time.Minute, 3 * time.Minute}[h.random.IntN(3)])
		}
		h.judge()
		switch {
		case round%5 == 2:
			h.goBack()
		case round%5 == 4 && len(h.losses()) > 0:
			loss := h.losses()[0].ID
			h.giveUp(h.receipts("--from-backup " + loss))
			h.run(cli.ExitOK, "objects backups till --dismiss "+loss)
		}
	}
	h.emptyDisk()
	h.judge()
	h.followAdvice()
	h.judge()
	if v := h.verdict("s000"); v.Level != model.VerdictWell {
		t.Errorf("got %+v after the printed commands", v)
	}
}

func (h *lossHistory) pass(atMost time.Duration) {
	wait.For(h.Context(), time.Duration(h.random.Int64N(int64(atMost))))
}

func (h *lossHistory) sell(ctx context.Context, counts bool) {
	for n := 0; wait.For(ctx, 11*time.Second); n++ {
		if h.isOpen.Load() && h.site.Gateway().Put(tillClass, fmt.Sprint("r-", n), []byte("1")) == nil && counts {
			_ = h.site.Gateway().Put(tillClass, "counter", fmt.Append(nil, n)) // the disk may have gone meanwhile
		}
	}
}

func (h *lossHistory) emptyDisk() { h.site.MountDisk(nil) }

func (h *lossHistory) takeImage() { h.images = append(h.images, h.site.CopyDisk()) }

func (h *lossHistory) removeDisk() {
	h.takeImage()
	h.emptyDisk()
}

// mountImage mounts a disk that was removed, or an old copy. Half of them sell offline first.
func (h *lossHistory) mountImage() {
	if len(h.images) == 0 {
		h.takeImage()
		return
	}
	if h.random.IntN(2) == 0 {
		h.site.stop()
		defer h.site.start()
		defer h.pass(2 * time.Minute)
	}
	h.site.MountDisk(h.images[max(0, len(h.images)-1-h.random.IntN(2))])
}

// try runs a command that a busy site may refuse.
func (h *lossHistory) try(line, input string) result {
	return oprc(h.T, h.server, input, strings.Fields(line)...)
}

// beginMend leaves the mend to the leader, so that the next faults interrupt it.
func (h *lossHistory) beginMend() {
	response, err := httpClient(h.T).Post(h.server+"/api/v1/deployments/till/restores?cluster=s000&backup=lost", "", nil) //nolint:noctx // the client has a timeout
	check(h.T, err)
	check(h.T, response.Body.Close())
}

func (h *lossHistory) cancel() { h.try("objects restore till --cluster s000 --cancel", "") }

func (h *lossHistory) backUp() { h.try("objects backups till --cluster s000 --now", "") }

func (h *lossHistory) killLeader() { h.node.Store().(*memory.Store).Depose() }

func (h *lossHistory) changePrices() {
	h.try("objects publish till prices --yes -f -", priceList(3, 100+h.random.IntN(20)))
}

func (h *lossHistory) receipts(arguments string) []string {
	return receiptID.FindAllString(h.run(cli.ExitOK, "objects export till --cluster s000 "+arguments), -1)
}

func (h *lossHistory) giveUp(receipts []string) {
	for _, id := range receipts {
		h.givenUp[id] = true
	}
}

// goBack restores the objects of some minutes ago. It gives up only the receipts that this takes from the site.
func (h *lossHistory) goBack() {
	h.isOpen.Store(false)
	before := h.receipts("")
	r := h.try("objects restore till --cluster s000 --yes --from-backup "+time.Now().Add(-8*time.Minute).Format(time.RFC3339), "")
	h.Log(time.Now().UTC(), "going back ends with", r.code)
	after := h.receipts("")
	h.giveUp(slices.DeleteFunc(before, func(id string) bool { return slices.Contains(after, id) }))
}

// judge checks the promise once the leader has had time to decide, and a mend to end.
func (h *lossHistory) judge() {
	h.Helper()
	wait.For(h.Context(), collectTime)
	h.try("objects restore till --cluster s000", "")
	wait.For(h.Context(), time.Minute)
	_, feed := h.feedFiles()
	kept, losses := h.receipts(""), h.losses()
	for _, loss := range losses {
		kept = append(kept, h.receipts("--from-backup "+loss.ID)...)
	}
	for _, id := range receiptID.FindAllString(feed, -1) {
		if !slices.Contains(kept, id) && !h.givenUp[id] {
			h.Fatalf("%s is neither at the site nor in a loss:\n%s%s", id, h.run(cli.ExitOK, "objects backups till"), h.run(cli.ExitOK, "get events"))
		}
	}
	if v := h.verdict("s000"); len(losses) > 0 != (v.Reason == model.ReasonObjectsLost) || v.Reason == model.ReasonStartedEmpty {
		h.Fatalf("got the verdict %+v with %d open losses:\n%s", v, len(losses), h.run(cli.ExitOK, "get events"))
	}
}

var dismissCommand, conflictLine = regexp.MustCompile(`oprc-pm .* --dismiss \S+`), regexp.MustCompile(`(\S+), entry `)

// followAdvice runs the verdict's command, and dismisses the losses whose only conflict is the counter.
func (h *lossHistory) followAdvice() {
	next := h.verdict("s000").Next
	if next == "" {
		return // a person has given up all that the disks had
	}
	r := h.try(strings.TrimPrefix(next, "oprc-pm ")+" --yes", "")
	conflicts := conflictLine.FindAllStringSubmatch(r.err, -1)
	if (r.code == cli.ExitOK) != (len(conflicts) == 0) || slices.ContainsFunc(conflicts, func(m []string) bool { return m[1] != "counter" }) {
		h.Fatalf("the mend has ended with %d:\n%s%s", r.code, r.out, r.err)
	}
	for _, command := range dismissCommand.FindAllString(r.err, -1) {
		h.follow(cli.ExitOK, command)
	}
}
