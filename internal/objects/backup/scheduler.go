package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/changefeed"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// atOnce is how many scheduled backups run at a time; see objects.Semaphore. The same number of listings may run in
// addition.
const atOnce = 4

// Deps holds the dependencies of a Scheduler. All fields are required.
type Deps struct {
	Archive *Archive
	// Export exports a deployment's objects in one of Subject.Clusters. The error code throttled means that the site is
	// busy with another transfer.
	Export func(ctx context.Context, d *model.Deployment, units []model.UnitStatus, cluster string, to objects.Output) (int, error)
	// ReadChanges reads the changed objects of one cluster. WriteMarker returns the marker that a site last reported
	// for a PersistentVolumeClaim, and the time of that report. The marker changes whenever the data grid writes.
	ReadChanges func(ctx context.Context, d *model.Deployment, units []model.UnitStatus, cluster string, read *objects.ChangeRead) error
	WriteMarker func(cluster, claim string) (written string, at time.Time)
	// SiteClocks returns how far the clock of each site is ahead of this node's, as far as that is known.
	SiteClocks func() []time.Duration
	// IsOffline reports whether a cluster is known not to answer.
	IsOffline func(cluster string) bool
	// OnReportChanged is called with the key of a deployment whose backup status has changed. OnBackupStored is called
	// for each new backup.
	OnReportChanged func(key string)
	OnBackupStored  func(key string, b model.ObjectBackup)
	Metrics         *metrics.Set
}

// Scheduler makes the backups that deployments ask for, while its node leads.
type Scheduler struct {
	deps                                      Deps
	backingUp, beforeChange, listing, reading objects.Semaphore
	// sharedBefore has the keys of the deployments whose objects all clusters share, and are being backed up right now
	// because a cluster is about to get a new revision.
	sharedBefore      sync.Map
	succeeded, failed *metrics.Counter
	// mu guards keepers and their reports. A keeper is the goroutine that schedules one deployment's backups.
	mu      sync.Mutex
	keepers map[string]*keeper
}

// NewScheduler returns a Scheduler. It does no I/O.
func NewScheduler(deps Deps) *Scheduler {
	s := &Scheduler{
		deps: deps, backingUp: objects.NewSemaphore(atOnce), listing: objects.NewSemaphore(atOnce), keepers: map[string]*keeper{},
		beforeChange: objects.NewSemaphore(beforeChangeAtOnce), reading: objects.NewSemaphore(readsAtOnce),
		succeeded: deps.Metrics.NewCounter(metricRuns + `{result="ok"}`), failed: deps.Metrics.NewCounter(metricRuns + `{result="failed"}`),
	}
	deps.Metrics.NewGauge(metricOverdue, s.overdue)
	deps.Metrics.RegisterMetricsWriter(s.writeLags)
	return s
}

// Report returns the status and the condition of a deployment's backups. The condition is empty until this leader has
// evaluated the backups.
func (s *Scheduler) Report(d *model.Deployment) (model.BackupStatus, model.Condition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if k := s.keepers[d.Key]; k != nil && k.report.incarnation == incarnationOf(d) {
		return k.report.status, k.report.condition
	}
	return model.BackupStatus{}, model.Condition{}
}

// Failures returns, for each cluster of a deployment, why its backup fails, or "" if it is up to date. The caller must
// not change the result. Failures implements dispatch.Deps.BackupFailures.
func (s *Scheduler) Failures(key string) map[string]string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if k := s.keepers[key]; k != nil {
		return k.failures
	}
	return nil
}

func (s *Scheduler) overdue() (count float64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, k := range s.keepers {
		if model.BackupNeedsAttention(k.report.condition.Reason) {
			count++
		}
	}
	return count
}

// writeLags writes a gauge for each site: how far the collection of changed objects between backups lags behind, for
// the deployment that lags most at that site.
func (s *Scheduler) writeLags(w io.Writer) {
	oldest := map[string]time.Time{}
	s.mu.Lock()
	for _, k := range s.keepers {
		for cluster, at := range k.saved {
			oldest[cluster] = earlier(oldest[cluster], at)
		}
	}
	s.mu.Unlock()
	for _, cluster := range slices.Sorted(maps.Keys(oldest)) {
		metrics.WriteGaugeFloat64(w, fmt.Sprintf("%s{cluster=%q}", metricLag, cluster), time.Since(oldest[cluster]).Round(time.Second).Seconds())
	}
}

// Lead runs a keeper goroutine, which schedules the backups, for each deployment that asks for backups. It runs on the
// leader until ctx ends.
func (s *Scheduler) Lead(ctx context.Context) {
	var keepers sync.WaitGroup
	for ctx.Err() == nil {
		if err := s.follow(ctx, &keepers); ctx.Err() == nil {
			s.deps.Archive.Logger.Warn("following the deployments failed, will retry", "err", err)
			wait.For(ctx, time.Second)
		}
	}
	keepers.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.keepers)
}

// fileReasons lists the reasons of the events after which the leader lists a cluster's backups again: some node has
// changed the backup files, or the files must be checked.
var fileReasons = []string{
	model.ReasonObjectsBackedUp, model.ReasonObjectBackupDamaged, model.ReasonRestoreDone, model.ReasonVolumeHistoryEnded, model.ReasonLossClosed,
	model.ReasonStartedEmpty,
}

func changesFiles(event []byte) bool {
	_, rest, _ := bytes.Cut(event, []byte(`"reason":"`))
	reason, _, _ := bytes.Cut(rest, []byte(`"`))
	return slices.Contains(fileReasons, string(reason))
}

// follow starts, wakes and stops the keepers as the deployments change. It decodes no deployment.
func (s *Scheduler) follow(ctx context.Context, keepers *sync.WaitGroup) error {
	store := s.deps.Archive.Store
	watcher, err := store.Watch(ctx, storage.WatchOptions{Kinds: []storage.Kind{storage.KindDeployment, storage.KindEvent}})
	if err != nil {
		return err
	}
	defer watcher.Close()
	wanted := map[string]bool{}
	for key := range s.keepers { // only this goroutine changes the map
		wanted[key] = false
	}
	_, err = store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) error {
		return storage.ScanPrefix(r, []byte(storage.DeploymentPrefix), func(key, document []byte) (bool, error) {
			if storage.AsksForBackups(document) {
				wanted[string(key[len(storage.DeploymentPrefix):])] = true
			}
			return true, nil
		})
	})
	for err == nil {
		for key, want := range wanted {
			s.update(ctx, keepers, key, want)
		}
		clear(wanted)
		var changes []storage.Event
		changes, _, err = watcher.Next(ctx)
		for _, c := range changes {
			var event model.Event
			if c.Kind == storage.KindDeployment {
				wanted[c.Key] = storage.AsksForBackups(c.Document)
			} else if changesFiles(c.Document) && json.Unmarshal(c.Document, &event) == nil {
				s.listAgain(event.Name, event.Cluster, 0)
			}
		}
	}
	return err
}

// listAgain tells a deployment's keeper to list the backups of a cluster again, at the latest after pause.
func (s *Scheduler) listAgain(key, cluster string, pause time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if k := s.keepers[key]; k != nil {
		k.touched[cluster], k.touchedAt = true, earlier(k.touchedAt, time.Now().Add(pause))
		if pause == 0 {
			k.mayHaveLast[cluster] = true
		}
		wait.Wake(k.wasTouched)
	}
}

func (s *Scheduler) update(ctx context.Context, keepers *sync.WaitGroup, key string, want bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch k := s.keepers[key]; {
	case k == nil && want:
		ctx, stop := context.WithCancel(ctx)
		k = &keeper{
			Scheduler: s, key: key, began: time.Now(), stop: stop, results: make(chan result), slotYielded: make(chan struct{}, 1),
			changed: make(chan struct{}, 1), wasTouched: make(chan struct{}, 1), touched: map[string]bool{}, mayHaveLast: map[string]bool{},
			lastReads: make(chan changefeed.LastRead),
		}
		s.keepers[key] = k
		keepers.Go(func() { k.run(ctx) })
	case k == nil:
	case want:
		wait.Wake(k.changed)
	default:
		k.stop()
		delete(s.keepers, key)
	}
}

// runWithPermit acquires a permit from the semaphore, runs work, and releases the permit. It does not run work if ctx
// ends first.
func runWithPermit(ctx context.Context, turns objects.Semaphore, work func(*objects.Permit)) {
	if turn := turns.Acquire(ctx); turn != nil {
		defer turn.Release()
		work(turn)
	}
}

// export returns a function that exports one of subject.Clusters. slow is called when the export spends most of its
// time waiting for the site.
func (d *Deps) export(subject *Subject, cluster string, slow func()) ExportFunc {
	return func(ctx context.Context, to objects.Output) (int, error) {
		to.OnSlow = slow
		return d.Export(ctx, &subject.Deployment, subject.Units, cluster, to)
	}
}

// Names of the metrics of this package; docs/metrics.md describes them.
const (
	metricRuns    = "oprc_object_backup_runs_total"
	metricOverdue = "oprc_object_backups_overdue"
	metricLag     = "oprc_object_changes_lag_seconds"
)
