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
	// atOnce is how many deliveries run at a time. They mostly wait for their sites. One deployment gets half of them.
	atOnce = 64
	// lookEvery is how soon the leader notices what no change announces, such as the end of a pause.
	lookEvery = 10 * time.Second
	// metricStuck is the metric of this package; docs/metrics.md describes it.
	metricStuck = "oprc_object_deliveries_stuck"
)

// Deps of a Courier; all are required.
type Deps struct {
	Archive *backup.Archive
	Grids   *grids.Service
	// Changed is told of a deployment whose records AddTo would change.
	Changed func(key string)
	Metrics *metrics.Set
}

// Courier delivers publications while its node leads. It writes nothing to the state, because the dispatcher alone
// writes the records of units.
type Courier struct {
	Deps
	// news is nil until this leader has looked.
	news atomic.Pointer[map[siteKey]news]
}

type siteKey struct{ deployment, cluster string }

// news is what the records of a site should say.
type news struct {
	report
	trouble model.DeliveryTrouble
}

// report is a ledger that a delivery has got from a guard, while the unit's record named a process. The zero value
// leaves the record as it is.
type report struct{ ledger, process string }

func (r report) isNewsFor(at *site) bool {
	return r.process == at.GridPod && r.ledger != at.Disk.Published && !at.isOffline
}

// NewCourier returns a Courier. It does no I/O.
func NewCourier(deps Deps) *Courier {
	c := &Courier{Deps: deps}
	deps.Metrics.NewGauge(metricStuck, c.countStuck)
	return c
}

// AddTo implements dispatch.Deps.AddDeliveries.
func (c *Courier) AddTo(key string, units []model.UnitStatus) {
	all := c.news.Load()
	for i := 0; all != nil && i < len(units); i++ {
		u := &units[i]
		n := (*all)[siteKey{key, u.Cluster}]
		if u.Delivery = n.trouble; n.process != "" && n.process == u.GridPod {
			u.Disk.Published = n.ledger
		}
	}
}

func (c *Courier) countStuck() (count float64) {
	if all := c.news.Load(); all != nil {
		for _, n := range *all {
			if n.trouble.Stuck {
				count++
			}
		}
	}
	return count
}

// run is the work of one leader.
type run struct {
	*Courier
	wake    chan struct{}
	working sync.WaitGroup
	// turns has an element for each delivery that runs. turnsOf has such a channel for each deployment.
	turns   chan struct{}
	turnsOf map[string]chan struct{}

	// mu guards the fields below, and those of the errands.
	mu      sync.Mutex
	errands map[errandKey]*errand
	// reports are kept until the records have them. Later, the dispatcher's own looks know better.
	reports map[siteKey]report
}

// Lead delivers until ctx ends.
func (c *Courier) Lead(ctx context.Context) {
	r := &run{Courier: c, wake: make(chan struct{}, 1), turns: make(chan struct{}, atOnce), turnsOf: map[string]chan struct{}{}}
	defer c.news.Store(nil)
	defer r.working.Wait()
	r.working.Go(func() { r.follow(ctx) })
	timer := time.AfterFunc(0, func() { wait.Wake(r.wake) })
	defer timer.Stop()
	for wait.On(ctx, r.wake) {
		began := time.Now()
		if states, err := r.read(ctx); err == nil {
			r.look(ctx, states)
		} else if ctx.Err() == nil {
			c.Archive.Logger.Warn("cannot read the publications, will retry", "err", err)
		}
		timer.Reset(lookEvery)
		// A look reads all sites, and must leave the processor to a release that changes them all the time.
		wait.For(ctx, min(max(time.Second/2, 20*time.Since(began)), lookEvery))
	}
}

// follow asks for a look after each change. A new version and a site that returns both store an event.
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
				states[key], err = Read(reader, key, "")
			}
		}
		return err
	})
	return states, err
}

// look starts and ends deliveries, and passes their news on.
func (r *run) look(ctx context.Context, states map[string]*State) {
	r.mu.Lock()
	defer r.mu.Unlock()
	errands, reports, all := map[errandKey]*errand{}, map[siteKey]report{}, map[siteKey]news{}
	maps.DeleteFunc(r.turnsOf, func(key string, _ chan struct{}) bool { return states[key] == nil })
	changed := map[string]bool{}
	for key, s := range states {
		if r.turnsOf[key] == nil {
			r.turnsOf[key] = make(chan struct{}, atOnce/2)
		}
		for _, at := range s.sites {
			place := siteKey{key, at.Cluster}
			if heard, is := r.reports[place]; is && heard.isNewsFor(at) {
				reports[place], changed[key] = heard, true
			}
			if all[place] = (news{reports[place], r.tend(ctx, s, at, errands)}); all[place].trouble != at.Delivery {
				changed[key] = true
			}
		}
	}
	for key, e := range r.errands {
		if errands[key] == nil {
			e.interrupt()
		}
	}
	r.errands, r.reports = errands, reports
	r.news.Store(&all)
	for key := range changed {
		r.Changed(key)
	}
}
