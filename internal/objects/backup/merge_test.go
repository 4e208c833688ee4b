package backup

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/destination"
	"github.com/oprc/oprc-pm/internal/objects/changefeed"
	"github.com/oprc/oprc-pm/model"
)

// sharedFiles returns the files with the small reads, the oldest first.
func (c *chain) sharedFiles() []string {
	files, err := filepath.Glob(filepath.Join(c.Destinations[0].Directory, "changes/till/default/*/*Z-????????.jsonl.gz"))
	c.must(err)
	return files
}

// Expected: A merge to an early time leaves the files of the following hour and a half alone.
func TestAMergeReadsNoFileLongAfterItsTime(t *testing.T) {
	inChain(t, 1, 3, "24h", func(c *chain) {
		c.sellFor(8)
		until := time.Now()
		c.sellFor(90)
		c.depose()
		c.leaders.Wait()
		c.opened.Store(0)
		for _, s := range c.judgeMerge("s0", until) {
			if until.Sub(s.at) > time.Minute {
				c.Errorf("the merge lacks %v", s)
			}
		}
		if got, files := c.opened.Load(), len(c.sharedFiles()); got > 30 || files < 90 {
			c.Errorf("got %d reads with %d files of changes, want at most 30", got, files)
		}
	})
}

// Fault: The clock of a leader is a day slow, and names some files so.
// Expected: The merge has all sales.
func TestASlowClockHidesNoFile(t *testing.T) {
	inChain(t, 1, 3, "24h", func(c *chain) {
		c.sellFor(10)
		c.pass(3 * time.Minute)
		for _, file := range c.sharedFiles()[2:6] {
			early := filepath.Join(filepath.Dir(file), "../1999-12-31", "19991231"+filepath.Base(file)[8:])
			c.must(os.MkdirAll(filepath.Dir(early), 0o700))
			c.must(os.Rename(file, early))
		}
		if lacks := c.judgeMerge("s0", time.Now()); len(lacks) > 0 || !c.list("s0")[0].Merged {
			c.Errorf("the merge lacks %v", lacks)
		}
	})
}

// Fault: A shop sells through an outage of twenty minutes.
// Expected: A merge names the outage if its time is over five minutes within. Both ends of the outage work.
func TestAMergeNamesAnOutage(t *testing.T) {
	inChain(t, 1, 3, "24h", func(c *chain) {
		c.sites = c.sites[:1]
		c.sellFor(5)
		cut := time.Now()
		c.set(func() { c.offline = "s0" })
		c.sellFor(20)
		c.set(func() { c.offline = "" })
		c.sellFor(10)
		base := c.list("s0")[0]
		outageAt := func(until time.Time) *changefeed.Outage {
			b, err := c.Merge(c.Context(), nil, base, until)
			c.must(err)
			return b.Outage
		}
		got := outageAt(cut.Add(6 * time.Minute))
		if got == nil || cut.Sub(got.Began).Abs() > time.Minute || got.Ended.Sub(cut).Round(time.Minute) != 20*time.Minute {
			c.Fatalf("got %v, want twenty minutes from %v", got, cut)
		}
		for _, until := range []time.Time{got.Began, cut.Add(4 * time.Minute), got.Ended, time.Now(), {}} {
			if got := outageAt(until); got != nil {
				c.Errorf("until %v: got %v, want no outage", until, got)
			}
		}
	})
}

// Fault: A shop goes dark, and then the nodes get a second destination, which takes over the feed.
// Expected: A merge still finds the shop's changes at the first one.
func TestAnAddedDestinationHidesNoChange(t *testing.T) {
	inChain(t, 1, 3, "24h", func(c *chain) {
		c.sellFor(10)
		c.pass(3 * time.Minute)
		c.set(func() { c.offline = "s0" })
		c.depose()
		c.leaders.Wait()
		c.Destinations = append(c.Destinations, Destination{Destination: destination.NewDirectory(c.T.TempDir())})
		c.elect(0)
		c.pass(5 * time.Minute)
		if lacks := c.judgeMerge("s0", time.Now()); len(lacks) > 0 || !c.list("s0")[0].Merged {
			c.Errorf("the merge lacks %v, or was not made", lacks)
		}
	})
}

// Expected: A merge with a large file waits for the node's other large one, and a small merge does not.
func TestANodeHasOneLargeMerge(t *testing.T) {
	inChain(t, 1, 3, "24h", func(c *chain) {
		c.sellFor(5)
		c.set(func() {
			c.disks["s0"].sales = append(c.disks["s0"].sales, sale{"scan", strings.Repeat("x", 1<<20), time.Now()})
		})
		c.pass(3 * time.Minute)
		other, began := c.beginMerge(c.feedOf("till/default"), c.list("s0")[0], changefeed.EpochRecord{}, time.Time{}), time.Now()
		c.must(other.Gather(c.Context()))
		time.AfterFunc(time.Hour, other.End)
		for i, site := range []string{"s1", "s0"} {
			if lacks := c.judgeMerge(site, began); len(lacks) > 0 || time.Since(began) != time.Duration(i)*time.Hour {
				c.Errorf("the merge of %s has ended after %v, and lacks %v", site, time.Since(began), lacks)
			}
		}
	})
}

func TestAnEpochSortsAfterOneFromAFastClock(t *testing.T) {
	var ended changefeed.EndedEpoch
	ended.Epoch = newID(time.Now().Add(time.Hour))
	if got := nextEpoch(changefeed.SiteRecord{EndedEpochs: []changefeed.EndedEpoch{ended}}); got <= ended.Epoch || !IsID(got) {
		t.Errorf("got %s, want an id after %s", got, ended.Epoch)
	}
}

// Fault: A leader with a slow clock has dated the last read before the site's backup.
// Expected: The merge is refused. It does not return the backup without its later changes.
func TestASlowClockShortensNoMergeInSilence(t *testing.T) {
	inChain(t, 1, 3, "24h", func(c *chain) {
		c.sellFor(10)
		c.depose()
		c.leaders.Wait()
		name := filepath.Join(c.Destinations[0].Directory, "changes/till/default", indexName)
		index, err := os.ReadFile(name)
		c.must(err)
		c.must(os.WriteFile(name, stamp.ReplaceAll(index, []byte("1999-12-31T23:54:00Z")), 0o600))
		if _, err := c.Merge(c.Context(), nil, c.list("s0")[0], time.Time{}); model.CodeOf(err) != model.CodeConflict {
			c.Errorf("got %v, want a refusal", err)
		}
	})
}

// withMisdatedEpoch has a shop with a backup from before its collection. The backup that began its epoch is dated wrongly.
// The earlier backup belongs to the epoch unrecorded, or to none if that is "".
func withMisdatedEpoch(t *testing.T, by time.Duration, unrecorded string, test func(*chain)) {
	inChain(t, 1, 3, "24h", func(c *chain) {
		c.sites = c.sites[:1]
		c.sellFor(10)
		c.pass(3 * time.Minute)
		c.depose()
		c.leaders.Wait()
		for _, b := range c.list("s0") {
			names, err := filepath.Glob(filepath.Join(c.Destinations[0].Directory, rootFolder, b.folder, b.ID+"*"))
			c.must(err)
			for _, name := range names {
				switch {
				case b.has(firstSuffix):
					c.must(os.Rename(name, strings.Replace(name, b.ID[:len(idTime)], b.CreatedAt.Add(by).Format(idTime), 1)))
				case b.has(positionSuffix) && strings.HasSuffix(name, positionSuffix):
					c.must(os.Remove(name))
				}
			}
			if unrecorded != "" && !b.has(firstSuffix) {
				name := filepath.Join(c.Destinations[0].Directory, rootFolder, b.folder, b.ID)
				c.must(os.WriteFile(name+positionSuffix, fmt.Appendf(nil, `{"epoch":%q}`, unrecorded), 0o600))
				c.must(os.WriteFile(name+firstSuffix, nil, 0o600))
			}
		}
		test(c)
	})
}

// Fault: A leader whose clock is two hours slow or fast begins an epoch, so another backup counts as the newest.
// That backup may have begun an epoch with a later id, which its leader could not record in sites.json.
// Expected: The merge has all sales, and so has the loss after a dead disk.
func TestAMisdatedEpochKeepsItsChanges(t *testing.T) {
	for name, tc := range map[string]struct {
		by         time.Duration
		unrecorded string
	}{
		"slow":                           {-2 * time.Hour, ""},
		"fast":                           {2 * time.Hour, ""},
		"slow after an unrecorded epoch": {-2 * time.Hour, "20000101T020000Z-00000000"},
	} {
		t.Run("merge, "+name, func(t *testing.T) {
			withMisdatedEpoch(t, tc.by, tc.unrecorded, func(c *chain) {
				list := c.list("s0")
				b, err := c.Merge(c.Context(), nil, c.BaseOfMerge(c.Context(), list[0], list), time.Time{})
				c.must(err)
				c.hasAllSales(b, c.disks["s0"])
			})
		})
		t.Run("loss, "+name, func(t *testing.T) {
			withMisdatedEpoch(t, tc.by, tc.unrecorded, func(c *chain) {
				dead := c.disks["s0"]
				c.disks["s0"] = &disk{}
				c.elect(0)
				c.pass(10 * time.Minute)
				list := c.list("s0")
				at := slices.IndexFunc(list, func(b Backup) bool { return b.IsOpenLoss() })
				if at < 0 {
					c.Fatalf("got no loss in %v", list)
				}
				c.hasAllSales(list[at], dead)
			})
		})
	}
}

func (c *chain) hasAllSales(b Backup, d *disk) {
	c.Helper()
	var got, want bytes.Buffer
	export, err := c.VerifyAndOpen(c.Context(), b)
	c.must(err)
	c.must(export(c.Context(), &got))
	_, err = d.export(&want, uint64(len(d.sales)))
	if c.must(err); got.String() != want.String() {
		c.Errorf("backup %s:\ngot\n%swant\n%s", b.ID, &got, &want)
	}
}

// Fault: The clock of a leader is a year ahead, so all changes have expired for it.
// Expected: A backup has all collected sales before the files are removed.
func TestAFastClockExpiresNoSale(t *testing.T) {
	withMisdatedEpoch(t, -2*time.Hour, "", func(c *chain) {
		c.must(c.removeBefore(c.Context(), c.feedOf("till/default"), c.subject(), time.Now().AddDate(1, 0, 0)))
		if files := c.sharedFiles(); len(files) > 0 {
			c.Fatalf("got %d files, want none", len(files))
		}
		c.hasAllSales(c.list("s0")[0], c.disks["s0"])
	})
}

// Fault: The backup before a shop leaves fails, or makes no progress.
// Expected: The failure says since when the changes are not collected.
func TestAFailedLastBackupNamesTheUncollectedChanges(t *testing.T) {
	inChain(t, 1, 3, "24h", func(c *chain) {
		c.sellFor(5)
		c.set(func() { c.offline = "s0" })
		c.pass(3 * time.Minute)
		index, err := c.feedOf("till/default").ReadIndex(c.Context())
		c.must(err)
		want := "its changes since " + index.Sites["s0"].CompleteUntil.Format(time.RFC3339) + " are not collected"
		stalled, cancel := context.WithCancel(c.Context())
		cancel()
		for _, ctx := range []context.Context{c.Context(), stalled} {
			if err := c.scheduler.BackUpBeforeChange(ctx, "till", "s0", 0); err == nil || !strings.Contains(err.Error(), want) {
				c.Errorf("got %v, want %q", err, want)
			}
		}
	})
}
