package backup

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/klauspost/compress/gzip"

	"github.com/oprc/oprc-pm/internal/destination"
	"github.com/oprc/oprc-pm/internal/objects/changefeed"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// clockError is how far the wrong clocks are off. With fewer than outvotingShops, a leader can't know that its own is
// fast, so the judges then allow for that.
const clockError, outvotingShops = 16 * time.Minute, 3

// lives is a chain whose shops open and close. Each sale is a receipt with its own id.
type lives struct {
	*chain
	// open has the shops that sell, and whether the leader knows that their units run.
	open map[string]bool
	// tenures has the feeds, the oldest first.
	tenures []tenure
	// fast has the spans of the times that a fast clock has written, or has passed over, while too few shops were open.
	// outvoted counts the other fast clocks.
	fast     [][2]time.Time
	outvoted int
	// whole counts the periods that were whole, and restored the restores that were not refused.
	whole, restored int
}

// tenure is the time in which the leader has written one feed.
type tenure struct {
	dir         string
	from, until time.Time
}

// Fault: Shops open, sell offline, are drained or retired, and return. The project and the destination change, and leaders
// have slow and fast clocks.
// Expected: If the manual's query calls a period whole, the files have all its sales. It does so once all shops were read.
// A restore to a time is a true state with the collected sales from before that time, or is refused.
func TestDrawnLives(t *testing.T) {
	t.Parallel()
	seeds, _ := strconv.Atoi(os.Getenv("OPRC_HISTORIES"))
	for seed := range max(seeds, 2) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { inChain(t, uint64(seed), 9, "168h", playLives) })
	}
}

func playLives(c *chain) {
	l := &lives{chain: c, open: map[string]bool{"s0": true, "s1": true}}
	project, err := storage.NewProjectRecord(model.Project{Name: "retail"})
	c.must(err)
	c.apply(storage.PutAccess{Records: []storage.AccessRecord{project}})
	l.beginFeed()
	l.sell(3)
	steps := []func(){l.openShop, l.openShop, l.drain, l.retire, l.outage, l.outage, func() { l.misdate(-clockError) }, func() { l.misdate(clockError) }}
	steps = append(slices.Repeat(steps, 2), l.moveProject, l.addDestination)
	for _, step := range c.random.Perm(len(steps)) {
		steps[step]()
		l.sell(2)
		l.judgePeriods()
		l.reconnect()
		l.sell(4)
		l.judgeRestores()
	}
	for len(l.open) < outvotingShops {
		l.openShop()
		l.reconnect()
	}
	l.sell(int(clockError.Minutes())) // no earlier allowance must cover the next clock
	l.misdate(clockError)
	calm := time.Now().Add(time.Minute).Truncate(time.Minute)
	l.sell(10)
	l.judgePeriods()
	if open := l.query(l.tenures[len(l.tenures)-1], calm, calm.Add(5*time.Minute)); len(open) > 0 || min(l.whole, l.restored, l.outvoted) == 0 {
		c.Errorf("the query prints %v for a calm period, after %d whole periods, %d restores and %d outvoted clocks", open, l.whole, l.restored, l.outvoted)
	}
}

func (l *lives) sell(minutes int) {
	for range 2 * minutes {
		l.set(func() {
			for _, site := range l.shops() {
				l.sold++
				l.disks[site].sales = append(l.disks[site].sales, sale{fmt.Sprint("r", l.sold), "1", time.Now()})
			}
		})
		l.pass(30 * time.Second)
	}
}

func (l *lives) shops() []string { return slices.Sorted(maps.Keys(l.open)) }

func (l *lives) drawShop() string { return l.shops()[l.random.IntN(len(l.open))] }

func unitAt(site string, phase model.UnitPhase) model.UnitStatus {
	return model.UnitStatus{ID: "u", Cluster: site, Phase: phase, UnitCall: model.UnitCall{CRMID: "u"}, UnitStorage: model.UnitStorage{Volume: &model.UnitVolume{Claim: "c"}}}
}

// openShop brings a closed shop back, or opens a new one. It goes offline before the leader has seen its unit run.
func (l *lives) openShop() {
	site := fmt.Sprint("s", l.random.IntN(len(l.disks)))
	if _, isOpen := l.open[site]; isOpen {
		site = fmt.Sprint("s", len(l.disks))
		l.apply(storage.PutCluster{Name: site, Document: fmt.Appendf(nil, `"name":%q`, site), ManagedBy: model.ManagedByAPI})
		l.set(func() { l.disks[site] = &disk{} })
	}
	l.set(func() { l.offline = site })
	l.recordUnits(storage.RecordUnitStatus{Put: []model.UnitStatus{unitAt(site, model.UnitDeploying)}})
	l.open[site] = false
	l.sell(12)
}

func (l *lives) reconnect() {
	l.set(func() { l.offline = "" })
	for _, site := range l.shops() {
		if !l.open[site] {
			l.open[site] = true
			l.recordUnits(storage.RecordUnitStatus{Put: []model.UnitStatus{unitAt(site, model.UnitRunning)}})
		}
	}
}

func (l *lives) outage() {
	l.set(func() { l.offline = l.drawShop() })
	l.sell(8 + l.random.IntN(10))
	l.elect(0)
}

// drain lets the shop sell once more after its last backup.
func (l *lives) drain() {
	site := l.drawShop()
	l.must(l.scheduler.BackUpBeforeChange(l.Context(), "till", site, 0))
	l.set(func() { l.offline = site })
	l.sell(1)
	l.closeShop(site)
}

func (l *lives) retire() {
	l.outage()
	l.closeShop(l.offline)
}

func (l *lives) closeShop(site string) {
	if len(l.open) > 1 {
		delete(l.open, site)
		l.recordUnits(storage.RecordUnitStatus{Remove: []storage.UnitRef{storage.RefOf(unitAt(site, ""))}})
	}
}

// withoutLeader makes a change between two leaders.
func (l *lives) withoutLeader(change func()) {
	l.depose()
	l.leaders.Wait()
	change()
	l.elect(0)
}

func (l *lives) moveProject() {
	l.outage()
	l.apply(storage.MovePackages{Names: []string{"p"}, Project: "retail"})
	l.beginFeed()
}

func (l *lives) addDestination() {
	l.outage()
	dir := l.T.TempDir()
	l.withoutLeader(func() {
		l.Destinations = append(l.Destinations, Destination{Destination: destination.NewDirectory(dir), Directory: dir})
	})
	l.beginFeed()
}

func (l *lives) beginFeed() {
	if last := len(l.tenures) - 1; last >= 0 {
		l.tenures[last].until = time.Now()
	}
	dir := filepath.Join(l.Destinations[len(l.Destinations)-1].Directory, "changes", l.subject().folder())
	l.tenures = append(l.tenures, tenure{dir: dir, from: time.Now()})
}

var stamp = regexp.MustCompile(`\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ`)

// misdate lets a leader write for some minutes, and then changes its files to what a wrong clock would have written. A
// test has only one clock, so that is the leader's, and the shops' clocks seem off by as much.
func (l *lives) misdate(by time.Duration) {
	l.must(l.scheduler.BackUpBeforeChange(l.Context(), "till", l.drawShop(), 1))
	l.pass(time.Second)
	l.withoutLeader(func() { l.siteClocks = slices.Repeat([]time.Duration{-by}, len(l.open)) })
	began, dir := time.Now().UTC(), l.tenures[len(l.tenures)-1].dir
	// The leader has written the times after began, or the shops' times for them.
	isOwn := func(at time.Time) bool { return !at.Before(began) || by > 0 && at.Sub(began.Add(-by)).Abs() < by/2 }
	shifted := func(at time.Time) time.Time {
		if isOwn(at) {
			return at.Add(by)
		}
		return at
	}
	shift := func(text []byte) []byte {
		return stamp.ReplaceAllFunc(text, func(own []byte) []byte {
			at, _ := time.Parse(time.RFC3339, string(own))
			return shifted(at).AppendFormat(nil, time.RFC3339)
		})
	}
	l.sell(5)
	l.withoutLeader(func() {
		for _, name := range l.filesIn(dir) {
			if at, _ := time.Parse(idTime, filepath.Base(name)[:len(idTime)]); at.After(began) {
				var file bytes.Buffer
				packed := gzip.NewWriter(&file)
				packed.Name = "oprc-pm-changes-1.jsonl"
				_, err := packed.Write(shift(l.unpacked(name)))
				wrong := filepath.Join(dir, at.Add(by).Format(time.DateOnly+"/"+idTime)+filepath.Base(name)[len(idTime):])
				l.must(errors.Join(err, packed.Close(), os.Remove(name), os.MkdirAll(filepath.Dir(wrong), 0o700), os.WriteFile(wrong, file.Bytes(), 0o600)))
			}
		}
		index := l.indexIn(dir)
		for site := range l.open {
			record := index.Sites[site]
			record.CompleteUntil = shifted(record.CompleteUntil)
			index.Sites[site] = record
		}
		text, err := json.Marshal(index)
		l.must(errors.Join(err, os.WriteFile(filepath.Join(dir, indexName), text, 0o600)))
		l.siteClocks = nil
		switch {
		case by > 0 && len(l.open) < outvotingShops:
			l.fast = append(l.fast, [2]time.Time{began, time.Now().Add(by)})
		case by > 0:
			l.outvoted++
			for site := range l.open {
				if until := index.Sites[site].CompleteUntil; until.After(time.Now()) {
					l.Fatalf("%s is whole until %v, which is yet to come", site, until)
				}
			}
		}
		l.judgePeriods()
		l.judgeRestores()
	})
	if by > 0 {
		l.sell(int(by.Minutes())) // the next wrong clock must not meet these times
	}
}

// trusted returns a time, or an earlier one if a fast clock may have written it.
func (l *lives) trusted(at time.Time) time.Time {
	if slices.ContainsFunc(l.fast, func(span [2]time.Time) bool { return at.After(span[0]) && !at.After(span[1]) }) {
		return at.Add(-clockError)
	}
	return at
}

func (l *lives) indexIn(dir string) (index changefeed.Index) {
	text, err := os.ReadFile(filepath.Join(dir, indexName))
	l.must(err)
	l.must(json.Unmarshal(text, &index))
	return index
}

// query is that of the manual.
func (l *lives) query(feed tenure, from, to time.Time) (sites []string) {
	for site, r := range l.indexIn(feed.dir).Sites {
		existed := r.Since.Before(to) && (r.LeftAt.IsZero() || !r.LeftAt.Before(from))
		hasGap := slices.ContainsFunc(r.EndedEpochs, func(e changefeed.EndedEpoch) bool { return e.GapUntil.After(from) && e.CompleteUntil.Before(to) })
		if existed && (r.CompleteUntil.Before(to) || hasGap) {
			sites = append(sites, site)
		}
	}
	return sites
}

func (l *lives) judgePeriods() {
	const period = 2 * time.Minute
	for _, feed := range l.tenures {
		has := map[string]bool{}
		for _, line := range l.linesIn(feed.dir) {
			has[line.ID] = true
		}
		for from := feed.from; from.Add(period).Before(cmp.Or(feed.until, time.Now())); from = from.Add(period) {
			if len(l.query(feed, from, from.Add(period))) > 0 {
				continue
			}
			l.whole++
			for site, d := range l.disks {
				for _, s := range d.sales {
					if !has[s.id] && !s.at.Before(from) && s.at.Before(l.trusted(from.Add(period))) {
						l.Fatalf("the period from %v is whole, but the files lack %v of %s", from, s, site)
					}
				}
			}
		}
	}
}

// judgeRestores chooses the base as the API does, for the present and for drawn times of the last half hour.
func (l *lives) judgeRestores() {
	var lines []feedLine
	for _, feed := range l.tenures {
		lines = append(lines, l.linesIn(feed.dir)...)
	}
	for _, site := range slices.Sorted(maps.Keys(l.disks)) {
		for _, until := range []time.Time{time.Now().Add(-time.Duration(l.random.IntN(1800)) * time.Second), time.Now().Add(-8 * time.Minute), time.Now()} {
			list := l.list(site)
			if at := slices.IndexFunc(list, func(b Backup) bool { return !b.CreatedAt.After(until) }); at >= 0 {
				l.judgeRestore(list[at], until, lines)
			}
		}
	}
}

func (l *lives) judgeRestore(base Backup, until time.Time, lines []feedLine) {
	b, err := l.Merge(l.Context(), nil, base, until)
	if b.Outage != nil || model.CodeOf(err) == model.CodeConflict {
		return
	}
	if !errors.Is(err, ErrNoFeed) {
		l.must(err)
	}
	l.restored++
	at, err := l.positionOf(l.Context(), b)
	l.must(err)
	var got, want bytes.Buffer
	export, err := l.VerifyAndOpen(l.Context(), b)
	l.must(err)
	d, next := l.disks[b.Cluster], at.Shards[tillShard]
	_, err = d.export(&want, next)
	if l.must(errors.Join(err, export(l.Context(), &got))); at.Epoch != "" && got.String() != want.String() {
		l.Fatalf("the merge %s of %s until %v has %d objects, and its position is %d", b.ID, b.Cluster, until, b.Objects, next)
	}
	for _, s := range d.sales[next:] {
		isCollected := slices.ContainsFunc(lines, func(line feedLine) bool { return line.ID == s.id && line.Epoch == at.Epoch && !line.Whole })
		if isCollected && l.trusted(until).Sub(s.at) > 5*time.Minute {
			l.Fatalf("the merge %s of %s until %v lacks %v", b.ID, b.Cluster, until, s)
		}
	}
}
