package publications

import (
	"context"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/internal/objects/backup"
	"github.com/oprc/oprc-pm/internal/objects/grids"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

const (
	// maxConcurrentDeliveries is how many deliveries run at a time. Deliveries mostly wait for their sites. One
	// deployment may use at most half of this limit.
	maxConcurrentDeliveries = 64
	// resyncInterval is how often the leader reconciles without a trigger. That catches changes that no watch reports,
	// such as the end of a retry delay.
	resyncInterval = 10 * time.Second
	// metricStuck is the metric of this package; docs/metrics.md describes it.
	metricStuck = "oprc_object_deliveries_stuck"
)

// Deps holds the dependencies of a Distributor. All are required.
type Deps struct {
	Archive *backup.Archive
	Grids   *grids.Service
	// OnChange is called with a deployment's key when AddDeliveryStatus has new data for the unit records of that
	// deployment.
	OnChange func(key string)
	Metrics  *metrics.Set
}

// Distributor delivers publications (named files of objects, such as price lists) to the sites while its node is the
// leader. It writes nothing to the replicated state, because only the dispatcher (package dispatch) writes unit
// records.
type Distributor struct {
	Deps
	// updates holds the result of the last reconcile for each site. It is nil until this leader has reconciled once.
	updates atomic.Pointer[map[siteKey]siteUpdate]
}

type siteKey struct{ deployment, cluster string }

// siteUpdate is the delivery status that the unit records of a site should show.
type siteUpdate struct {
	report
	trouble model.DeliveryTrouble
}

// report holds the ledger (the list of published versions on a volume) that a guard (a sidecar in the data grid's pod)
// sent during a delivery. process is the data grid pod that the site's unit record named at that time. The zero value
// leaves the unit record unchanged.
type report struct{ ledger, process string }

func (r report) shouldRecordAt(at *site) bool {
	return r.process == at.GridPod && r.ledger != at.Disk.Published && !at.isOffline
}

// NewDistributor returns a Distributor. It does no I/O.
func NewDistributor(deps Deps) *Distributor {
	c := &Distributor{Deps: deps}
	deps.Metrics.NewGauge(metricStuck, c.countStuck)
	return c
}

// AddDeliveryStatus copies the latest delivery problems and ledgers into the unit records of a deployment. It
// implements dispatch.Deps.AddDeliveries.
func (c *Distributor) AddDeliveryStatus(key string, units []model.UnitStatus) {
	all := c.updates.Load()
	for i := 0; all != nil && i < len(units); i++ {
		u := &units[i]
		n := (*all)[siteKey{key, u.Cluster}]
		if u.Delivery = n.trouble; n.process != "" && n.process == u.GridPod {
			u.Disk.Published = n.ledger
		}
	}
}

func (c *Distributor) countStuck() (count float64) {
	if all := c.updates.Load(); all != nil {
		for _, n := range *all {
			if n.trouble.Stuck {
				count++
			}
		}
	}
	return count
}

// run holds the Distributor's state for one term of leadership.
type run struct {
	*Distributor
	wake    chan struct{}
	working sync.WaitGroup
	// semaphore limits the number of running deliveries. deploymentSemaphores limits that number for each deployment.
	semaphore            chan struct{}
	deploymentSemaphores map[string]chan struct{}

	// mu guards the fields below, and the fields of each pendingDelivery.
	mu      sync.Mutex
	pending map[deliveryKey]*pendingDelivery
	// reports holds the ledgers that guards have sent, until the unit records contain them. After that, the
	// dispatcher's own polls of the units are more current.
	reports map[siteKey]report
}

// Lead delivers publications until ctx ends. It runs on the leader.
func (c *Distributor) Lead(ctx context.Context) {
	r := &run{Distributor: c, wake: make(chan struct{}, 1), semaphore: make(chan struct{}, maxConcurrentDeliveries), deploymentSemaphores: map[string]chan struct{}{}}
	defer c.updates.Store(nil)
	defer r.working.Wait()
	r.working.Go(func() { r.follow(ctx) })
	timer := time.AfterFunc(0, func() { wait.Wake(r.wake) })
	defer timer.Stop()
	for wait.On(ctx, r.wake) {
		began := time.Now()
		if states, err := r.read(ctx); err == nil {
			r.reconcile(ctx, states)
		} else if ctx.Err() == nil {
			c.Archive.Logger.Warn("cannot read the publications, will retry", "err", err)
		}
		timer.Reset(resyncInterval)
		// A reconcile reads all sites, and a rollout triggers reconciles constantly. Pause, so that the rollout gets
		// enough CPU time.
		wait.For(ctx, min(max(time.Second/2, 20*time.Since(began)), resyncInterval))
	}
}

// follow watches events and unit records, and triggers a reconcile after each change. Publishing a version stores an
// event, and so does a site that reconnects.
func (r *run) follow(ctx context.Context) {
	for ; ctx.Err() == nil; wait.For(ctx, time.Second) {
		watcher, err := r.Archive.Store.Watch(ctx, storage.WatchOptions{Kinds: []storage.Kind{storage.KindEvent, storage.KindUnit}})
		if err != nil {
			continue
		}
		for err == nil {
			var changes []storage.Event
			if changes, _, err = watcher.Next(ctx); len(changes) > 0 {
				wait.Wake(r.wake)
			}
		}
		watcher.Close()
	}
}

// read returns the state of each deployment that has had a publication.
func (r *run) read(ctx context.Context) (map[string]*State, error) {
	states := map[string]*State{}
	_, err := r.Archive.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(reader storage.Reader) error {
		err := storage.ScanPrefix(reader, []byte(storage.PublicationsPrefix), func(key, _ []byte) (bool, error) {
			states[string(key[len(storage.PublicationsPrefix):])] = nil
			return true, nil
		})
		for key := range states {
			if err == nil {
				states[key], err = ReadState(reader, key, "")
			}
		}
		return err
	})
	return states, err
}

// reconcile starts and cancels deliveries, and announces each deployment whose delivery status has changed.
func (r *run) reconcile(ctx context.Context, states map[string]*State) {
	r.mu.Lock()
	defer r.mu.Unlock()
	deliveries, reports, all := map[deliveryKey]*pendingDelivery{}, map[siteKey]report{}, map[siteKey]siteUpdate{}
	maps.DeleteFunc(r.deploymentSemaphores, func(key string, _ chan struct{}) bool { return states[key] == nil })
	changed := map[string]bool{}
	for key, s := range states {
		if r.deploymentSemaphores[key] == nil {
			r.deploymentSemaphores[key] = make(chan struct{}, maxConcurrentDeliveries/2)
		}
		for _, at := range s.sites {
			place := siteKey{key, at.Cluster}
			if heard, is := r.reports[place]; is && heard.shouldRecordAt(at) {
				reports[place], changed[key] = heard, true
			}
			if all[place] = (siteUpdate{reports[place], r.reconcileSite(ctx, s, at, deliveries)}); all[place].trouble != at.Delivery {
				changed[key] = true
			}
		}
	}
	for key, e := range r.pending {
		if deliveries[key] == nil {
			e.interrupt()
		}
	}
	r.pending, r.reports = deliveries, reports
	r.updates.Store(&all)
	for key := range changed {
		r.OnChange(key)
	}
}
