package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/klauspost/compress/gzip"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/changefeed"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

const tillShard = "C/0"

// sale is one write. An empty value deletes the object.
type sale struct {
	id, value string
	at        time.Time
}

func (s sale) object() model.Object {
	o := model.Object{Collection: "C", ID: s.id}
	if s.value != "" {
		o.Entries = map[string]model.ObjectValue{"v": {Data: []byte(s.value)}}
	}
	return o
}

// disk is a volume with a guard. A sale's sequence number is its index.
type disk struct {
	sales []sale
	epoch string
	given uint64
	// isFull refuses sales and notes. forgets is the id of an object whose writes get no new number.
	isFull  bool
	forgets string
}

// between returns the last sale of each id in a span of numbers, by id.
func (d *disk) between(after, upTo uint64) (last []sale) {
	byID := map[string]sale{}
	for _, s := range d.sales[after:upTo] {
		byID[s.id] = s
	}
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		last = append(last, byID[id])
	}
	return last
}

func (d *disk) export(to io.Writer, upTo uint64) (int, error) {
	file := objects.NewWriter(to, "till", []string{"C"})
	for _, s := range d.between(0, upTo) {
		if s.value != "" {
			_ = file.Write(s.object()) // Finish returns the error
		}
	}
	return file.Count(), file.Finish()
}

// chain is a world whose sites sell. Its mu guards the fields.
type chain struct {
	*world
	random *rand.Rand
	disks  map[string]*disk
	// histories has the disk on which each epoch has begun.
	histories map[string]*disk
	sold      int
	readsAt   []time.Time
	// siteClocks is what the leader has measured.
	siteClocks []time.Duration
	leaders    sync.WaitGroup
}

func inChain(t *testing.T, seed uint64, keep uint32, keepChanges model.Duration, test func(*chain)) {
	inWorld(t, 2, 1, func(w *world) {
		c := &chain{world: w, random: rand.New(rand.NewPCG(seed, 105)), disks: map[string]*disk{"s0": {}, "s1": {}}, histories: map[string]*disk{}}
		policy := &model.BackupPolicy{Interval: "2h", Keep: &keep, Changes: true, KeepChanges: &keepChanges}
		document, err := model.EncodeDeployment(model.Deployment{Key: "till", PackageName: "p", ClassKey: "C", Backup: policy})
		w.must(err)
		w.apply(storage.PutDeployment{Key: "till", Package: "p", Class: "C", Document: document})
		defer c.leaders.Wait()
		defer func() { c.depose() }()
		c.elect(0)
		test(c)
	})
}

// elect starts a new leader. The former one goes on for a time.
func (c *chain) elect(overlap time.Duration) {
	time.AfterFunc(overlap, c.depose)
	c.scheduler = NewScheduler(Deps{
		Archive: c.Archive, Export: c.export, ReadChanges: c.changes, OnReportChanged: func(string) {}, OnBackupStored: func(string, model.ObjectBackup) {}, Metrics: metrics.NewSet(),
		IsOffline:  func(site string) (is bool) { c.set(func() { is = site == c.offline }); return is },
		SiteClocks: func() (ahead []time.Duration) { c.set(func() { ahead = slices.Clone(c.siteClocks) }); return ahead },
		WriteMarker: func(site, _ string) (written string, at time.Time) {
			c.set(func() {
				if site != c.offline {
					written, at = c.disks[site].written(), time.Now()
				}
			})
			return written, at
		},
	})
	ctx, cancel := context.WithCancel(c.Context())
	c.depose = cancel
	scheduler := c.scheduler
	c.leaders.Go(func() { scheduler.Lead(ctx) })
}

func (d *disk) written() string { return fmt.Sprintf("%p %d", d, len(d.sales)) }

// reach runs work at a site, and takes a second for the answer.
func (c *chain) reach(ctx context.Context, site string, work func(*disk) error) (err error) {
	c.set(func() {
		if err = model.Errorf(model.CodeClusterUnavailable, "offline"); site != c.offline {
			err = work(c.disks[site])
		}
	})
	wait.For(ctx, time.Second)
	return errors.Join(err, ctx.Err())
}

func (c *chain) export(ctx context.Context, _ *model.Deployment, _ []model.UnitStatus, site string, to objects.Output) (count int, _ error) {
	err := c.reach(ctx, site, func(d *disk) (err error) {
		next := uint64(len(d.sales))
		to.OnPosition(objects.Position{Epoch: d.epoch, Shards: map[string]uint64{tillShard: next}})
		count, err = d.export(to, next)
		return err
	})
	return count, err
}

func (c *chain) changes(ctx context.Context, _ *model.Deployment, _ []model.UnitStatus, site string, read *objects.ChangeRead) error {
	c.set(func() { c.readsAt = append(c.readsAt, time.Now()) })
	return c.reach(ctx, site, func(d *disk) error {
		after, next := read.From.Shards[tillShard], uint64(len(d.sales))
		if d.isFull {
			return model.Errorf(model.CodeClusterFailed, "no space left on device")
		}
		if read.BeginsEpoch {
			d.epoch, after, c.histories[read.From.Epoch] = read.From.Epoch, next, d
		} else if d.epoch != read.From.Epoch || after > d.given {
			return objects.ErrEpochEnded
		}
		d.given, read.WriteMarker, read.ReachedPosition = next, d.written(), objects.Position{Epoch: d.epoch, Shards: map[string]uint64{tillShard: next}}
		changed := slices.DeleteFunc(d.between(after, next), func(s sale) bool { return s.id == d.forgets })
		if len(changed) == 0 { // as with a real guard
			read.ReachedPosition.Shards[tillShard] = after
		}
		for _, s := range changed {
			if err := read.OnChange(objects.Change{Object: s.object(), Deleted: s.value == "", AfterSequence: after, UpToSequence: next, ReadAt: time.Now()}); err != nil {
				return err
			}
		}
		return nil
	})
}

// sellFor writes and deletes objects at drawn sites, for some minutes.
func (c *chain) sellFor(minutes int) {
	for range 3 * minutes {
		c.set(func() {
			c.sold++
			d, s := c.disks[c.sites[c.random.IntN(len(c.sites))]], sale{fmt.Sprint("r", c.random.IntN(40)), strconv.Itoa(c.sold), time.Now()}
			if c.random.IntN(5) == 0 {
				s.value = ""
			}
			if !d.isFull {
				d.sales = append(d.sales, s)
			}
		})
		c.pass(20 * time.Second)
	}
}

const indexName = "sites.json"

// feedLine is a line of the feed, as a loader reads it.
type feedLine struct {
	Site, Epoch, ID string
	UpTo            uint64 `json:"up_to"`
	Whole           bool
	Entries         map[string]json.RawMessage
}

func (c *chain) filesIn(feed string) []string {
	names, err := filepath.Glob(filepath.Join(feed, "*/*.gz"))
	c.must(err)
	return names
}

func (c *chain) unpacked(name string) []byte {
	packed, err := os.ReadFile(name)
	c.must(err)
	file, err := gzip.NewReader(bytes.NewReader(packed))
	c.must(err)
	text, err := io.ReadAll(file)
	c.must(err)
	return text
}

func (c *chain) linesIn(feed string) (lines []feedLine) {
	for _, name := range c.filesIn(feed) {
		for text := range bytes.Lines(c.unpacked(name)) {
			lines = append(lines, feedLine{})
			c.must(json.Unmarshal(text, &lines[len(lines)-1]))
		}
	}
	return lines
}

// newestLines returns the line that wins for each object, by site and epoch, and then by id.
func (c *chain) newestLines() map[string]map[string]feedLine {
	newest := map[string]map[string]feedLine{}
	for _, line := range c.linesIn(filepath.Join(c.Destinations[0].Directory, "changes/till/default")) {
		key := line.Site + " " + line.Epoch
		if newest[key] == nil {
			newest[key] = map[string]feedLine{}
		}
		if line.UpTo >= newest[key][line.ID].UpTo {
			newest[key][line.ID] = line
		}
	}
	return newest
}

// judgeIndex checks that the files have each sale before the times in sites.json.
func (c *chain) judgeIndex() {
	index, err := c.feedOf("till/default").ReadIndex(c.Context())
	c.must(err)
	keptFrom, lines := c.subject().firstKeptDay(), c.newestLines()
	for site, record := range index.Sites {
		for _, e := range append(record.EndedEpochs, changefeed.EndedEpoch{EpochRecord: record.EpochRecord}) {
			d := c.histories[e.Epoch]
			if d == nil {
				continue
			}
			newest := lines[site+" "+e.Epoch]
			due, _ := slices.BinarySearchFunc(d.sales, e.CompleteUntil, func(s sale, at time.Time) int { return s.at.Compare(at) })
			for _, s := range d.between(0, uint64(due)) {
				got := string(newest[s.id].Entries["v"])
				isLater := slices.ContainsFunc(d.sales[due:], func(later sale) bool { return later.id == s.id && later.value == got })
				if got != s.value && !isLater && s.at.After(keptFrom) {
					c.Fatalf("%s is whole until %v, but %s is %q and not %q", site, e.CompleteUntil, s.id, got, s.value)
				}
			}
		}
	}
}

// judgeMerge merges a site's newest backup before a time, and returns the sales that it lacks.
func (c *chain) judgeMerge(site string, until time.Time) (lacks []sale) {
	list := c.list(site)
	base := list[slices.IndexFunc(list, func(b Backup) bool { return !b.CreatedAt.After(until) })]
	b, err := c.Merge(c.Context(), nil, base, until)
	if errors.Is(err, ErrNoFeed) { // a deposed leader has set sites.json back
		return nil
	}
	c.must(err)
	at, err := c.positionOf(c.Context(), b)
	c.must(err)
	d, next := c.histories[at.Epoch], at.Shards[tillShard]
	if !b.Merged {
		return nil
	}
	var got, want bytes.Buffer
	export, err := c.VerifyAndOpen(c.Context(), b)
	c.must(err)
	c.must(export(c.Context(), &got))
	_, err = d.export(&want, next)
	c.must(err)
	if got.String() != want.String() || d.sales[next-1].at.After(until) {
		c.Fatalf("the merge %s of %s until %v:\ngot\n%swant\n%s", b.ID, site, until, &got, &want)
	}
	return d.sales[next:]
}

// Fault: Sites sell amid outages, deposed leaders, a destination that refuses files, retention, and disks that are full, lost or old.
// Expected: sites.json claims no sale that the files lack, each merge equals its site at its position, and the daily
// comparison raises no alarm. TestDrawnSales of the command line adds restores and drains.
func TestDrawnChanges(t *testing.T) {
	t.Parallel()
	seeds, _ := strconv.Atoi(os.Getenv("OPRC_HISTORIES"))
	for seed := range max(seeds, 2) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { inChain(t, uint64(seed), 3, "1h", playChanges) })
	}
}

func playChanges(c *chain) {
	c.sellFor(3)
	began := time.Now()
	for _, step := range c.random.Perm(18) {
		site := c.sites[c.random.IntN(len(c.sites))]
		switch step % 9 {
		case 0:
			c.set(func() { c.offline = site })
		case 1:
			c.elect(0)
		case 2:
			c.elect(2 * time.Minute)
		case 3, 4:
			refusedName := []string{".gz", indexName}[step%9-3]
			c.set(func() {
				c.fault = func(ctx context.Context, call, name string) error {
					if call == "put" && path.Ext(name) == path.Ext(refusedName) {
						return refused(ctx, call, name)
					}
					return nil
				}
			})
		case 5:
			c.set(func() { c.disks[site] = &disk{} })
		case 6:
			var image disk
			c.set(func() { image = *c.disks[site] })
			image.sales = slices.Clone(image.sales)
			c.sellFor(10)
			c.set(func() { c.disks[site], c.offline = &image, site })
		case 7:
			c.set(func() { c.disks[site].isFull = true })
		case 8:
			c.pass(14 * time.Hour)
		}
		c.sellFor(1 + c.random.IntN(6))
		c.judgeIndex()
		if c.random.IntN(2) == 0 {
			c.elect(0) // it must not depend on what the last leader had in its memory
		}
		c.set(func() { c.offline, c.fault, c.disks[site].isFull = "", nil, false })
		c.sellFor(7)
		c.judgeMerge(site, time.Now().Add(-time.Duration(c.random.Int64N(int64(min(time.Since(began), time.Hour))))))
	}
	c.pass(3 * time.Minute)
	c.judgeIndex()
	c.warns(model.ReasonChangesIncomplete, 0)
	for _, site := range c.sites {
		if lacks := c.judgeMerge(site, time.Now()); len(lacks) > 0 {
			c.Errorf("the latest merge of %s lacks %v", site, lacks)
		}
		if !slices.ContainsFunc(c.list(site), func(b Backup) bool { return b.Merged }) {
			c.Errorf("%s has no merge, so the test proves nothing", site)
		}
	}
}

// Fault: Only one backup and one day of changes are to be kept. One site dies soon after its backup.
// Expected: Old files go. A restore to the start of that day still works, and the dead site keeps its last sales.
func TestRetentionOfChanges(t *testing.T) {
	inChain(t, 1, 1, "24h", func(c *chain) {
		c.sellFor(20)
		c.pass(3 * time.Minute)
		c.set(func() { c.offline = "s1" })
		c.sites = c.sites[:1]
		for range 20 {
			c.sellFor(1)
			c.pass(3 * time.Hour)
		}
		days, err := c.feedOf("till/default").Days(c.Context())
		if err != nil || slices.Contains(days, "2000-01-01") {
			c.Errorf("got the days %v (%v), want not the first one", days, err)
		}
		for _, s := range c.judgeMerge("s0", time.Now().Add(-day)) {
			if time.Since(s.at) > day+2*time.Minute {
				c.Errorf("the merge lacks %v", s)
			}
		}
		if lacks := c.judgeMerge("s1", time.Now()); len(lacks) > 0 || !c.list("s1")[0].Merged {
			c.Errorf("the dead site lacks %v", lacks)
		}
	})
}

// Fault: A disk is lost, and a file of its changes is gone. Later backups of the new disk rotate.
// Expected: The last backup of the old disk is pinned all the same. The new epoch keeps its first backup.
func TestALostDiskIsPinnedWithoutAMerge(t *testing.T) {
	inChain(t, 1, 1, "24h", func(c *chain) {
		c.sellFor(10)
		files, err := filepath.Glob(filepath.Join(c.Destinations[0].Directory, "changes/till/default/*/*Z-????????.jsonl.gz"))
		c.must(err)
		for _, name := range files[1:6] {
			c.must(os.Remove(name))
		}
		c.set(func() { c.disks["s0"] = &disk{} })
		lost := time.Now()
		c.sellFor(10)
		sold := time.Now()
		c.pass(7 * time.Hour)
		list := c.list("s0")
		if !slices.ContainsFunc(list, func(b Backup) bool { return b.PrecedesLoss() && !b.Merged && b.CreatedAt.Before(lost) }) {
			c.Errorf("got %+v, want a pinned backup from before the loss", list)
		}
		c.judgeMerge("s0", sold)
		if !slices.ContainsFunc(c.list("s0"), func(b Backup) bool { return b.Merged && b.CreatedAt.After(lost) }) {
			c.Error("a restore to a time in the new epoch has no base")
		}
	})
}

// Fault: The platform changes an object without a new number, so no change has that write.
// Expected: The comparison fails once two backups enclose the write, and the leader then warns within a day.
func TestTheComparisonNoticesALostWrite(t *testing.T) {
	inChain(t, 1, 3, "24h", func(c *chain) {
		c.sellFor(5)
		job := &siteJob{Archive: c.Archive, Step: &changefeed.Step{Cluster: "s0"}, subject: c.subject()}
		for range 2 {
			c.sellFor(131)
			if finding, err := job.compare(c.Context()); finding != "" || err != nil {
				c.Fatalf("got %q (%v), want nothing", finding, err)
			}
		}
		for hour := range 26 {
			c.set(func() {
				for _, d := range c.disks {
					d.forgets, d.sales = "lost", append(d.sales, sale{"lost", fmt.Sprint(hour), time.Now()})
				}
			})
			c.pass(time.Hour)
		}
		if finding, err := job.compare(c.Context()); !strings.Contains(finding, "do not lead") {
			c.Errorf("got %q (%v), want a difference", finding, err)
		}
		c.warns(model.ReasonChangesIncomplete, 1)
	})
}

// Reads that run together each hold their buffers, which the leader of a fleet can't afford.
func TestTheReadsOfOneLookBeginApart(t *testing.T) {
	inChain(t, 1, 1, "24h", func(c *chain) {
		c.pass(5 * time.Minute)
		c.set(func() {
			c.readsAt = nil
			for _, d := range c.disks {
				d.sales = append(d.sales, sale{"r1", "1", time.Now()})
			}
		})
		c.pass(time.Minute)
		c.set(func() {
			if want := 2500 * time.Millisecond; len(c.readsAt) != 2 || c.readsAt[1].Sub(c.readsAt[0]) != want {
				c.Errorf("the reads began at %v, want two that are %v apart", c.readsAt, want)
			}
		})
	})
}
