package dispatch

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/queue"
	"github.com/oprc/oprc-pm/crm/dispatch/schedule"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// scope holds what all components of a run share: the configuration, the clocks, the queues, and the access to the
// store and the clusters. A run is the dispatcher's work in one term as leader. The fields never change.
type scope struct {
	cfg     Config
	timing  *schedule.Timing
	deps    Deps
	metrics *dispatcherMetrics
	term    uint64
	// queue holds the deployments to reconcile. limiter queues and starts the calls to clusters.
	queue   *queue.WorkQueue
	limiter *queue.CallLimiter
	// wg counts every goroutine of the run, calls included.
	wg sync.WaitGroup
}

// now returns the time to record. It is wall-clock time and may jump.
func (s *scope) now() time.Time { return s.deps.Now().UTC().Round(0) }

// clock returns the monotonic time by which the waits and deadlines of rollouts are measured. It excludes the time for
// which the leader's process was stalled.
func (s *scope) clock() time.Time { return time.Now().Add(-s.deps.LeaderLag()) }

// moment returns the current time and a random number, which the pure package schedule cannot obtain itself.
func moment() schedule.TimeAndJitter {
	return schedule.TimeAndJitter{Now: time.Now(), Random: rand.Float64()}
}

// watchLag is called before a call to a cluster. The function that it returns reports whether the leader's process has
// since been stalled for so long that the stall could explain a failure of the call.
func (s *scope) watchLag() (explains func() bool) {
	began, before := time.Now(), s.deps.LeaderLag()
	return func() bool { return s.deps.LeaderLag()-before >= max(time.Second, time.Since(began)/2) }
}

// view reads this node's local state, without a linearizable read. That state is recent enough for three reasons. A run
// starts only after all earlier commits are applied here. Each write of the run returns only after it is applied here.
// And a change by another writer triggers a reconcile once it is applied.
func (s *scope) view(ctx context.Context, fn func(storage.Reader) error) (index uint64, err error) {
	ctx, cancel := context.WithTimeout(ctx, s.cfg.StoreTimeout)
	defer cancel()
	info, err := s.deps.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, fn)
	return info.Index, err
}

// readSite returns the stored record of the site with this cluster name, or the zero value if there is none.
func (s *scope) readSite(ctx context.Context, cluster string) (site storage.Site, err error) {
	return storage.Query(ctx, s.deps.Store, storage.ReadOptions{Consistency: storage.Stale}, func(reader storage.Reader) (storage.Site, error) {
		return storage.ReadSite(reader, cluster)
	})
}

// capabilitiesOf returns how a cluster's CRM handles units, or the zero value if the cluster does not
// exist.
func (s *scope) capabilitiesOf(cluster string) plan.Capabilities {
	view, exists := s.deps.Inventory.Cluster(cluster)
	if !exists {
		return plan.Capabilities{}
	}
	return view.Capabilities()
}

// windowOf returns a cluster's maintenance window, the time in which its units may be changed.
func (s *scope) windowOf(cluster string) *model.Window {
	view, _ := s.deps.Inventory.Cluster(cluster)
	return model.WindowOf(view.Spec.Window)
}

// maxPollsPerSecond limits how many of a cluster's running units are polled per second, if each poll is a request to
// Kubernetes.
const maxPollsPerSecond = 20

// pollInterval returns the time between polls of a running unit that no Kubernetes watch covers. If we have access to
// the cluster's Kubernetes, this is a third of the usual interval, because only a poll then detects that the unit's
// pods are gone.
func (s *scope) pollInterval(cluster string) time.Duration {
	view, known := s.deps.Inventory.Cluster(cluster)
	if !known || !view.Capabilities().HasKubernetesAccess() {
		return s.cfg.SettledPollInterval
	}
	return max(s.cfg.SettledPollInterval/3, time.Duration(view.Units)*time.Second/maxPollsPerSecond)
}

// mayCall reports whether a cluster may be called now.
func (s *scope) mayCall(cluster string) bool {
	return s.deps.Fleet.Concurrency(cluster) > 0 && s.deps.Gate.Allow(cluster) // asking for the client would read its kubeconfig
}

// isAway reports whether a cluster is a site behind an agent and does not answer a health call either. It makes that
// call itself, because the site's next regular probe may be a long time away.
func (s *scope) isAway(ctx context.Context, cluster string) bool {
	view, _ := s.deps.Inventory.Cluster(cluster)
	client, isKnown := s.deps.Fleet.Client(cluster)
	if view.Health.Agent == nil || !isKnown {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, s.cfg.CheckTimeout)
	defer cancel()
	_, err := client.Health(ctx)
	return err != nil
}

// reach returns the clients for a cluster, or the zero value if the cluster is unknown.
func (s *scope) reach(cluster string) crm.ClusterAccess {
	client, _ := s.deps.Fleet.Client(cluster)
	return crm.AccessOf(client)
}

// kubernetesOf returns the Kubernetes of a cluster if it may be called now, or nil.
func (s *scope) kubernetesOf(cluster string) crm.Kubernetes {
	if kubernetes := s.reach(cluster).Kubernetes; kubernetes != nil && s.deps.Gate.Allow(cluster) {
		return kubernetes
	}
	return nil
}

func (s *scope) dataGrid(ctx context.Context, from crm.Origin, unit model.UnitStatus) (crm.DataGrid, error) {
	kubernetes := s.reach(unit.Cluster).Kubernetes
	if kubernetes == nil {
		return nil, fmt.Errorf("look at the data grid in %s: %s", unit.Cluster, model.NoAccessText)
	}
	grid, err := kubernetes.DataGrid(ctx, from, cmp.Or(unit.CRMID, unit.ID))
	if err != nil {
		return nil, fmt.Errorf("look at the data grid in %s: %w", unit.Cluster, err)
	}
	return grid, nil
}

// notesOf returns the notes of a deployment's units in a cluster. A note (crm.Note) is metadata on a unit in Kubernetes
// that names the unit's deployment.
func (s *scope) notesOf(ctx context.Context, cluster string, kubernetes crm.Kubernetes, key, class string, owner kube.ClaimOwner) ([]crm.Note, error) {
	notes, err := kubernetes.UnitNotes(ctx, crm.Origin{Term: s.deps.Fence(cluster, s.term), Deployment: key}, class)
	if crm.IsForbidden(err) {
		return nil, nil // treated like missing access
	}
	return notesFor(key, owner, notes), err
}

// digestOf returns the digest that a unit's functions would have in a cluster, or "" if we have no access to the
// cluster's Kubernetes.
func (s *scope) digestOf(cluster string, unit *model.DeploymentUnit) string {
	if kubernetes := s.reach(cluster).Kubernetes; kubernetes != nil {
		return kubernetes.DigestFunctions(unit.Functions)
	}
	return ""
}
