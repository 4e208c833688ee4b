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
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// atOnce is how many scheduled backups work at a time, see objects.Turns. As many listings run beside them.
const atOnce = 4

// Deps of a Scheduler; all are required.
type Deps struct {
	Archive *Archive
	// Export exports one of a Subject's Clusters. The code throttled means that another transfer goes first.
	Export func(ctx context.Context, d *model.Deployment, units []model.UnitStatus, cluster string, to objects.Output) (int, error)
	// Changes reads the changes of one of those clusters. Written is health.Monitor.Written.
	Changes func(ctx context.Context, d *model.Deployment, units []model.UnitStatus, cluster string, read *objects.ChangeRead) error
	Written func(cluster, claim string) (written string, at time.Time)
	// Offline reports whether a cluster is known not to answer.
	Offline func(cluster string) bool
	// Changed is told of a deployment whose Report has changed. Made is told of each backup.
	Changed func(key string)
	Made    func(key string, b model.ObjectBackup)
	Metrics *metrics.Set
}

// Scheduler makes the backups that deployments ask for, while its node leads.
type Scheduler struct {
	deps                                      Deps
	backingUp, beforeChange, listing, reading objects.Turns
	// sharedBefore has the keys of the deployments whose shared objects are being backed up before a change.
	sharedBefore      sync.Map
	succeeded, failed *metrics.Counter
	// mu guards keepers and their reports.
	mu      sync.Mutex
	keepers map[string]*keeper
}

// NewScheduler returns a Scheduler. It does no I/O.
func NewScheduler(deps Deps) *Scheduler {
	s := &Scheduler{
		deps: deps, backingUp: objects.NewTurns(atOnce), listing: objects.NewTurns(atOnce), keepers: map[string]*keeper{},
		beforeChange: objects.NewTurns(beforeChangeAtOnce), reading: objects.NewTurns(readsAtOnce),
		succeeded: deps.Metrics.NewCounter(metricRuns + `{result="ok"}`), failed: deps.Metrics.NewCounter(metricRuns + `{result="failed"}`),
	}
	deps.Metrics.NewGauge(metricOverdue, s.overdue)
	deps.Metrics.RegisterMetricsWriter(s.writeLags)
	return s
}

// Report returns the status and the condition of a deployment's backups. The condition is empty until this leader
// has looked at them.
func (s *Scheduler) Report(d *model.Deployment) (model.BackupStatus, model.Condition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if k := s.keepers[d.Key]; k != nil && k.report.life == lifeOf(d) {
		return k.report.status, k.report.condition
	}
	return model.BackupStatus{}, model.Condition{}
}

// Failures implements dispatch.Deps.BackupFailures. The caller must not change the result.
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

// writeLags writes the longest lag of each site's deployments.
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

// Lead runs a keeper for each deployment that asks for backups, until ctx ends.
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

// fileReasons are those of the events that follow a change of the files by any node, or ask for a look at them.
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

// listAgain has a deployment's keeper list the folder of a cluster, after a pause at most.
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
			Scheduler: s, key: key, began: time.Now(), stop: stop, results: make(chan result), steppedAside: make(chan struct{}, 1),
			changed: make(chan struct{}, 1), wasTouched: make(chan struct{}, 1), touched: map[string]bool{}, mayHaveLast: map[string]bool{},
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

// inTurn runs work once it has one of the turns, or never if ctx ends first.
func inTurn(ctx context.Context, turns objects.Turns, work func(*objects.Turn)) {
	if turn := turns.Take(ctx); turn != nil {
		defer turn.End()
		work(turn)
	}
}

// export returns the export of one of a subject's Clusters. slow is objects.Output.Slow.
func (d *Deps) export(subject *Subject, cluster string, slow func()) Export {
	return func(ctx context.Context, to objects.Output) (int, error) {
		to.Slow = slow
		return d.Export(ctx, &subject.Deployment, subject.Units, cluster, to)
	}
}

// Names of the metrics of this package; docs/metrics.md describes them.
const (
	metricRuns    = "oprc_object_backup_runs_total"
	metricOverdue = "oprc_object_backups_overdue"
	metricLag     = "oprc_object_changes_lag_seconds"
)
