package main

import (
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// collectTime is how soon a sale is in a file.
const collectTime = 3 * time.Minute

var (
	receiptID     = regexp.MustCompile(`r-\d+`)
	collectedTill = strings.Replace(tillFile, "before_change: true", "before_change: true, changes: true", 1)
)

// startCollecting has one site whose changes are collected. Its vitals come once a minute, as by default.
func startCollecting(t *testing.T) (*shops, *agentSite) {
	s, sites := startAgentSites(t, 1, func(c *config.Config) { c.CRM.HealthCheckInterval = config.DefaultConfig().CRM.HealthCheckInterval })
	s.feed(cli.ExitOK, "apply --wait", collectedTill)
	wait.For(t.Context(), collectTime)
	return s, sites[0]
}

// sell makes some receipts, and waits until they are collected.
func (a *agentSite) sell(numbers ...int) {
	for _, n := range numbers {
		check(a.t, a.Gateway().Put(tillClass, fmt.Sprint("r-", n), fmt.Append(nil, n)))
	}
	wait.For(a.t.Context(), collectTime)
}

// feedFiles returns the files of the changes, the oldest first, and their text.
func (s *shops) feedFiles() (paths []string, text string) {
	paths, err := filepath.Glob(filepath.Join(s.node.Settings().Backup.Directory, "changes/till/default/*/*.jsonl.gz"))
	check(s.T, err)
	for _, path := range paths {
		packed, err := os.ReadFile(path)
		check(s.T, err)
		lines, err := gzip.NewReader(strings.NewReader(string(packed)))
		check(s.T, err)
		own, err := io.ReadAll(lines)
		check(s.T, err)
		text += string(own)
	}
	return paths, text
}

// wantReceipts checks the ids in an export, with further arguments.
func (s *shops) wantReceipts(arguments, want string) {
	s.Helper()
	ids := receiptID.FindAllString(s.run(cli.ExitOK, "objects export till --cluster s000 "+arguments), -1)
	if got := strings.Join(ids, " "); got != want {
		s.Errorf("export %s: got %q, want %q", arguments, got, want)
	}
}

// Fault: A shop loses its disk long after its last backup, and sells on the empty one.
// Expected: A restore by its id and an import bring back the sales of both disks. The feed has each sale, and no deletion but the real one.
func TestALostDiskLosesNoCollectedSale(t *testing.T) { inBubble(t, testALostDiskLosesNoCollectedSale) }

func testALostDiskLosesNoCollectedSale(t *testing.T) {
	s, a := startCollecting(t)
	a.sell(1, 2)
	check(t, a.Gateway().Delete(tillClass, "r-2"))
	a.sell(3)
	contains(t, s.run(cli.ExitOK, "objects backups till"), "CHANGES UNTIL")
	contains(t, s.run(cli.ExitOK, "describe site s000"), "with changes until")
	contains(t, exchange(t, "GET", s.server+"/metrics", "", ""), `oprc_object_changes_lag_seconds{cluster="s000"}`)
	first := regexp.MustCompile(`\d{8}T\S+`).FindString(s.run(cli.ExitOK, "objects backups till"))
	contains(t, s.run(cli.ExitUsage, "objects restore till --cluster s000 --from-backup "+first), "comes without the changes")

	a.replaceDisk()
	s.await("get deployments", "1 of 1 site")
	a.sell(4)
	refusal := s.run(cli.ExitConflict, "objects restore till --cluster s000 --from-backup latest --yes")
	contains(t, refusal, "the volume lost its files", "--from-backup lost")
	restore := "objects restore till --cluster s000 --from-backup " + regexp.MustCompile(`\d{8}T[^,]+`).FindString(refusal)
	contains(t, s.run(cli.ExitOK, restore+" --yes"), "merged, 2 objects", "--from-backup replaced --prefix")
	s.wantReceipts("", "r-1 r-3")
	contains(t, s.run(cli.ExitOK, "objects import till --all-clusters --from-backup replaced --prefix R-"), "1 object written")
	s.awaitVerdict("s000", "")
	a.sell(5)
	s.wantReceipts("--from-backup latest", "r-1 r-3 r-4 r-5")
	s.wantReceipts("--from-backup latest --prefix r-5", "r-5 r-5") // the header names the prefix

	_, feed := s.feedFiles()
	contains(t, feed, `"id":"r-1"`, `"deleted":true,"id":"r-2"`, `"id":"r-4"`, `"id":"r-5"`)
	deletions, warnings := strings.Count(feed, `"deleted":true`), strings.Count(s.run(cli.ExitOK, "get events"), "VolumeHistoryEnded")
	if deletions != 1 || warnings != 2 {
		t.Errorf("got %d deletions and %d warnings, want one, and one for each disk", deletions, warnings)
	}
}

// Fault: A file of the changes is damaged, and then deleted.
// Expected: latest is refused, with a time that works. So does any time before it.
func TestChangesAreNeverShortInSilence(t *testing.T) { inBubble(t, testChangesAreNeverShortInSilence) }

func testChangesAreNeverShortInSilence(t *testing.T) {
	s, a := startCollecting(t)
	a.sell(1)
	afterFirst := time.Now().Format("2006-01-02T15:04:05")
	a.sell(2)
	a.sell(3)
	a.sell(4)
	files, _ := s.feedFiles()
	third := files[len(files)-2]
	check(t, os.Truncate(third, 60))
	latest := "objects export till --cluster s000 --from-backup latest"
	contains(t, s.run(cli.ExitConflict, latest), filepath.Base(third)+" is damaged")
	check(t, os.Remove(third))
	refusal := s.run(cli.ExitConflict, latest)
	contains(t, refusal, "a file is missing")
	s.wantReceipts("--from-backup "+afterFirst, "r-1")
	s.wantReceipts(regexp.MustCompile(`--from-backup \S+Z`).FindString(refusal), "r-1 r-2")
	contains(t, s.run(cli.ExitNotFound, "objects export till --cluster s000 --from-backup 1999-01-01T00:00"), "no backup from before")
	contains(t, s.run(cli.ExitUsage, "objects export till --cluster s000 --from-backup 2999-01-01T00:00"), "is in the future")
	contains(t, s.run(cli.ExitNotFound, "objects export till --cluster s000 --from-backup yesterday"), "14:05 and 2h")
	contains(t, s.run(cli.ExitUsage, "objects export till --cluster s000 --from-backup 2027/01/02"), "a time reads")
}

func TestAnIdleSiteIsNotRead(t *testing.T) { inBubble(t, testAnIdleSiteIsNotRead) }

func testAnIdleSiteIsNotRead(t *testing.T) {
	s, a := startCollecting(t)
	a.sell(1)
	received := func() string {
		return regexp.MustCompile(`oprc_object_transfer_bytes_total{direction="up"} \d+`).FindString(exchange(t, "GET", s.server+"/metrics", "", ""))
	}
	before := received()
	wait.For(t.Context(), 15*time.Minute)
	if got := received(); got != before || got == "" {
		t.Errorf("got %q, want %q", got, before)
	}
	if got := s.run(cli.ExitOK, "objects backups till"); !regexp.MustCompile(` (\d+s|2m) ago`).MatchString(got) {
		t.Errorf("the feed is not known to be whole:\n%s", got)
	}
}

func TestAnOlderGuardIsNotTakenForIdle(t *testing.T) { inBubble(t, testAnOlderGuardIsNotTakenForIdle) }

func testAnOlderGuardIsNotTakenForIdle(t *testing.T) {
	s, sites := startAgentSites(t, 1)
	sites[0].stop()
	sites[0].applyAgent("pm:outdated")
	sites[0].start()
	s.awaitConnected(1)
	s.feed(cli.ExitOK, "apply --wait", collectedTill)
	wait.For(t.Context(), 11*time.Minute)
	contains(t, s.run(cli.ExitOK, "describe site s000"), "its changes are not collected", "a guard that serves its objects")
}

// Expected: Only the first read looks for the pod, because its description is three times the size of a whole read.
func TestAReadNeedsNoListOfPods(t *testing.T) { inBubble(t, testAReadNeedsNoListOfPods) }

func testAReadNeedsNoListOfPods(t *testing.T) {
	_, a := startCollecting(t)
	// Periodic checks list pods too. Their jitter moves a few lists from one count to the other, however long it lasts.
	const rounds = 24
	listsWith := func(numbers ...int) uint64 {
		before := a.Counts()["kube-list"]
		for range rounds {
			a.sell(numbers...)
		}
		return a.Counts()["kube-list"] - before
	}
	if idle, selling := listsWith(), listsWith(1); selling >= idle+rounds/2 {
		t.Errorf("got %d lists with sales, and %d without", selling, idle)
	}
}

// Expected: The deletion says how far the shop is saved, and offers no command that destroys its later sales.
func TestADeletionNamesWhatIsNotCollected(t *testing.T) {
	inBubble(t, testADeletionNamesWhatIsNotCollected)
}

func testADeletionNamesWhatIsNotCollected(t *testing.T) {
	s, a := startCollecting(t)
	a.sell(1)
	check(t, a.Gateway().Put(tillClass, "r-2", []byte("2")))
	said := s.run(cli.ExitOK, "delete deployment till --yes --wait")
	contains(t, said, "apply it again to collect them", "s000 is saved until "+time.Now().UTC().Format("2006-01-02T"))
	if strings.Contains(said, "kubectl") {
		t.Errorf("got a command that deletes the claim:\n%s", said)
	}
	s.feed(cli.ExitOK, "apply --wait", collectedTill)
	wait.For(t.Context(), collectTime)
	_, feed := s.feedFiles()
	contains(t, feed, `"id":"r-2"`)
}

// Fault: A user changes the key of the deployment in its file.
// Expected: plan and apply refuse that, because the new one has none of the objects. They also say when collecting ends.
func TestANewKeyIsRefused(t *testing.T) { inBubble(t, testANewKeyIsRefused) }

func testANewKeyIsRefused(t *testing.T) {
	s, _ := startCollecting(t)
	renamed := strings.Replace(collectedTill, "key: till", "key: checkout", 1)
	const allow = "--allow collection:shops.Till"
	contains(t, s.feed(cli.ExitConflict, "plan", renamed), "deployment till serves the collection shops.Till in cluster s000 too", allow)
	contains(t, s.feed(cli.ExitConflict, "apply --prune --yes", renamed), allow)
	contains(t, s.feed(cli.ExitOK, "apply --prune "+allow, renamed), "deployment/till: --prune --yes deletes it, so its changes are no longer collected")

	const ends = "deployment/till: these files lack backup.changes, so its changes are no longer collected"
	contains(t, s.feed(cli.ExitFailure, "plan", tillFile), ends)
	if said := s.feed(cli.ExitOK, "apply --strict", tillFile); strings.Count(said, ends) != 1 {
		t.Errorf("got\n%s\nwant once: %s", said, ends)
	}

	// The default collects them too, so it ends nothing, and a written backup can end it.
	byDefault := strings.Replace(tillFile, "    backup: {interval: 24h, before_change: true}\n", "", 1)
	s.feed(cli.ExitOK, "apply --wait", collectedTill)
	if said := s.feed(cli.ExitOK, "apply --wait", byDefault); strings.Contains(said, ends) {
		t.Errorf("got\n%s\nwant no warning", said)
	}
	wait.For(t.Context(), collectTime)
	contains(t, s.feed(cli.ExitFailure, "plan", tillFile), ends)
}

// Fault: A second shop has opened from a copy of the first one's disk. Then the collection begins.
// Expected: A Warning names both.
func TestACopiedDiskIsWarnedOf(t *testing.T) { inBubble(t, testACopiedDiskIsWarnedOf) }

func testACopiedDiskIsWarnedOf(t *testing.T) {
	s, sites := startAgentSites(t, 3)
	s.feed(cli.ExitOK, "apply --wait", tillFile)
	sites[0].sell(1)
	sites[1].mount(sites[0].copyDisk())
	wait.For(t.Context(), collectTime)
	s.feed(cli.ExitOK, "apply --wait", collectedTill)
	wait.For(t.Context(), collectTime)
	events := s.run(cli.ExitOK, "get events --type Warning")
	contains(t, events, "s001 has the volume of s000")
	if strings.Contains(events, "s002") {
		t.Errorf("a shop with its own disk has a Warning:\n%s", events)
	}
}

// Fault: A shop sells, and deletes a receipt, until its drain stops the class.
// Expected: The files have each write that was acknowledged.
func TestADrainCollectsTheLastWrite(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s, a := startCollecting(t)
		a.sell(1)
		last := 0
		var till sync.WaitGroup
		till.Go(func() {
			for ; a.Gateway().Put(tillClass, fmt.Sprint("r-", last+2), []byte("1")) == nil; wait.For(t.Context(), 100*time.Millisecond) {
				last++
			}
		})
		check(t, a.Gateway().Delete(tillClass, "r-1"))
		s.run(cli.ExitOK, "drain s000 --wait")
		till.Wait()
		wait.For(t.Context(), collectTime)
		_, feed := s.feedFiles()
		contains(t, feed, fmt.Sprintf(`"id":"r-%d"`, last+1), `"deleted":true,"id":"r-1"`)
		index, err := os.ReadFile(filepath.Join(s.node.Settings().Backup.Directory, "changes/till/default/sites.json"))
		if err != nil || strings.Contains(string(index), "not_collected") {
			t.Errorf("got %s (%v), want no failure", index, err)
		}
	})
}

// Fault: A shop sells on while a user reads the preview of a restore to the latest state.
// Expected: The dry run stores nothing, in the state or at the destination. Its id restores what it has shown.
func TestTheDryRunOfARestoreStoresNothing(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s, a := startCollecting(t)
		a.sell(1, 2)
		stored := func() string {
			files, err := filepath.Glob(filepath.Join(s.node.Settings().Backup.Directory, "objects/till/*/*/*"))
			check(t, err)
			return fmt.Sprint(files, exchange(t, "GET", s.server+"/api/v1/deployments/till/restores", "", ""), exchange(t, "GET", s.server+"/api/v1/events", "", ""))
		}
		before := stored()
		var preview model.ObjectRestore
		check(t, json.Unmarshal([]byte(exchange(t, "POST", s.server+"/api/v1/deployments/till/restores?cluster=s000&backup=latest&dry_run=true", "", "")), &preview))
		contains(t, s.run(cli.ExitUsage, "objects restore till --cluster s000 --from-backup latest"), preview.Backup.ID, "merged, 2 objects", "nothing was restored")
		equal(t, stored(), before)

		a.sell(3)
		contains(t, s.run(cli.ExitOK, "objects restore till --cluster s000 --yes --from-backup "+preview.Backup.ID), "has the 2 objects of backup "+preview.Backup.ID)
		s.wantReceipts("", "r-1 r-2")
		s.wantReceipts("--from-backup "+preview.Backup.ID, "r-1 r-2")
		contains(t, s.run(cli.ExitNotFound, "objects restore till --cluster s000 --from-backup "+preview.Backup.ID[:20]+"00000"), "there is no backup")
	})
}
