package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/internal/destination"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/memory"
)

const day = 24 * time.Hour

// faultyDirectory is a real directory whose calls ask fault first.
type faultyDirectory struct {
	destination.Destination
	fault func(ctx context.Context, call, name string) error
	// opened counts the files that were read. It may be nil.
	opened *atomic.Int64
}

func (d *faultyDirectory) Folder(name string) destination.Destination {
	return &faultyDirectory{d.Destination.Folder(name), d.fault, d.opened}
}

// errGarble, as the fault of a put, stores other bytes without an error.
var errGarble = errors.New("garble")

func (d *faultyDirectory) Put(ctx context.Context, name string, size int64, write func(io.Writer) error) error {
	if err := d.fault(ctx, "put", name); errors.Is(err, errGarble) {
		write = func(w io.Writer) error { _, err := w.Write(make([]byte, size)); return err }
	} else if err != nil {
		return err
	}
	return d.Destination.Put(ctx, name, size, write)
}

func (d *faultyDirectory) Walk(ctx context.Context) ([]destination.File, error) {
	if err := d.fault(ctx, "walk", d.String()); err != nil {
		return nil, err
	}
	return d.Destination.Walk(ctx)
}

func (d *faultyDirectory) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	if d.opened != nil {
		d.opened.Add(1)
	}
	return d.Destination.Open(ctx, name)
}

func (d *faultyDirectory) Remove(ctx context.Context, name string) error {
	if err := d.fault(ctx, "remove", name); err != nil {
		return err
	}
	return d.Destination.Remove(ctx, name)
}

// world has the deployment till at some sites, in synthetic time. An export takes a minute.
type world struct {
	*testing.T
	*Archive
	sites     []string
	scheduler *Scheduler
	depose    func()
	opened    atomic.Int64

	// mu guards the fields below.
	mu sync.Mutex
	// fault concerns the first destination.
	fault   func(ctx context.Context, call, name string) error
	objects map[string]int
	offline string
	made    map[string][]time.Time
	// reasons has each change of the condition's reason, and writes counts all changes of the status.
	reasons                 []string
	writes, exporting, most int
}

func inWorld(t *testing.T, sites, destinations int, test func(w *world)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		store, spool := memory.New(fsm.NewMachine()), t.TempDir()
		w := &world{T: t, depose: func() {}, objects: map[string]int{}, made: map[string][]time.Time{}, Archive: &Archive{
			Store: store, Logger: slog.New(slog.DiscardHandler), HealthCheckInterval: 3 * time.Second,
			TempDir: func() (string, error) { return spool, nil }, SpareBytes: func(string) (int64, error) { return 1 << 30, nil },
		}}
		defer func() { w.depose(); _ = store.Close() }()
		for i := range destinations {
			dir := t.TempDir()
			w.Destinations = append(w.Destinations, Destination{SettingName: fmt.Sprint("place-", i), Directory: dir, Destination: &faultyDirectory{
				destination.NewDirectory(dir), func(ctx context.Context, call, name string) error {
					w.mu.Lock()
					fault := w.fault
					w.mu.Unlock()
					if i > 0 || fault == nil {
						return ctx.Err()
					}
					return fault(ctx, call, name)
				}, &w.opened,
			}})
		}
		EnableProbes(w.Destinations)
		w.apply(storage.PutPackage{Name: "p", Classes: []string{"C"}, Document: []byte(`"name":"p","classes":[{"key":"C"}]`)})
		for i := range sites {
			name := fmt.Sprint("s", i)
			w.sites, w.objects[name] = append(w.sites, name), 100
			w.apply(storage.PutCluster{Name: name, Document: fmt.Appendf(nil, `"name":%q`, name), ManagedBy: model.ManagedByAPI})
		}
		w.deploy()
		test(w)
	})
}

func (w *world) must(err error) {
	if w.Helper(); err != nil {
		w.Fatal(err)
	}
}

func (w *world) apply(c storage.Command) {
	w.Helper()
	_, err := w.Store.Apply(w.Context(), storage.Request{Command: c})
	w.must(err)
}

func (w *world) deploy() {
	document, err := model.EncodeDeployment(model.Deployment{Key: "till", PackageName: "p", ClassKey: "C", Backup: &model.BackupPolicy{Interval: "24h", Keep: new(uint32(3))}})
	w.must(err)
	w.apply(storage.PutDeployment{Key: "till", Package: "p", Class: "C", Document: document})
	record := storage.RecordUnitStatus{Deployment: "till", Generation: 1, Observed: &model.DeploymentObserved{ObservedGeneration: 1}}
	for _, site := range w.sites {
		record.Put = append(record.Put, model.UnitStatus{ID: "u", Cluster: site, Phase: model.UnitRunning})
	}
	w.apply(record)
}

func (w *world) subject() *Subject {
	var s Subject
	_, err := w.Store.View(w.Context(), storage.ReadOptions{}, func(r storage.Reader) (err error) { s, err = readSubject(r, "till"); return err })
	w.must(err)
	return &s
}

func (w *world) set(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change()
}

func (w *world) pass(d time.Duration) {
	wait.For(w.Context(), d)
	synctest.Wait()
}

// slowCount is the number of objects at a site whose export waits an hour for its link.
const slowCount = 777

func (w *world) export(ctx context.Context, _ *model.Deployment, _ []model.UnitStatus, site string, to objects.Output) (count int, err error) {
	w.set(func() { w.exporting++; w.most, count = max(w.most, w.exporting), w.objects[site] })
	defer w.set(func() { w.exporting-- })
	_, err = io.WriteString(to, strings.Repeat(site+"\n", count))
	if count == slowCount {
		to.OnSlow()
		wait.For(ctx, time.Hour)
	}
	wait.For(ctx, time.Minute)
	return count, cmp.Or(err, ctx.Err())
}

// elect replaces the leader with one that knows only the store and the destinations.
func (w *world) elect() {
	w.depose()
	w.scheduler = NewScheduler(Deps{
		Archive: w.Archive, Export: w.export, OnReportChanged: w.record, Metrics: metrics.NewSet(),
		IsOffline: func(site string) (is bool) { w.set(func() { is = site == w.offline }); return is },
		OnBackupStored: func(_ string, b model.ObjectBackup) {
			w.set(func() { w.made[b.Cluster] = append(w.made[b.Cluster], b.CreatedAt) })
		},
	})
	ctx, cancel := context.WithCancel(w.Context())
	var leading sync.WaitGroup
	leading.Go(func() { w.scheduler.Lead(ctx) })
	w.depose = func() { cancel(); leading.Wait() }
	synctest.Wait()
}

// record stores a report, as the dispatcher does.
func (w *world) record(key string) {
	s := w.subject()
	status, c := w.scheduler.Report(&s.Deployment)
	if status != s.BackupStatus || c != s.BackedUp() {
		w.set(func() { w.writes, w.reasons = w.writes+1, slices.Compact(append(w.reasons, c.Reason)) })
		w.apply(storage.RecordUnitStatus{Deployment: key, Generation: s.Generation, Observed: &model.DeploymentObserved{Revision: s.Revision, BackupStatus: status, Conditions: []model.Condition{c}}})
	}
}

func (w *world) request(site string) (model.ObjectBackup, error) {
	b, _, err := w.BackUpOnRequest(w.Context(), w.subject(), site, func(ctx context.Context, to objects.Output) (int, error) { return w.export(ctx, nil, nil, site, to) })
	synctest.Wait()
	return b, err
}

func (w *world) list(site string) []Backup {
	all, _ := w.List(w.Context(), "till", "") // a test may have stopped one destination
	return slices.DeleteFunc(all, func(b Backup) bool { return b.Cluster != site })
}

// holds checks the counts of a site's backups, the newest first. r marks a requested one, and p a pinned one.
func (w *world) holds(site, want string) {
	w.Helper()
	var got []string
	for _, b := range w.list(site) {
		got = append(got, fmt.Sprint(b.Objects, map[bool]string{true: "r"}[b.Requested], map[bool]string{true: "p"}[b.Pinned]))
	}
	if got := strings.Join(got, " "); got != want {
		w.Errorf("backups of %s: got %q, want %q", site, got, want)
	}
}

func (w *world) says(reason, text string) {
	w.Helper()
	if c := w.subject().BackedUp(); c.Reason != reason || !strings.Contains(c.Message, text) || (w.scheduler.overdue() == 1) != model.BackupNeedsAttention(reason) {
		w.Errorf("got %s (%s) and the gauge at %v, want %s with %q", c.Reason, c.Message, w.scheduler.overdue(), reason, text)
	}
}

// files returns the names at the first destination that match a pattern.
func (w *world) files(pattern string) []string {
	names, err := filepath.Glob(filepath.Join(w.Destinations[0].Directory, "objects/till/default", pattern))
	w.must(err)
	return names
}
