package dispatch

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/queue"
	"github.com/oprc/oprc-pm/crm/status"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// run is one period of leadership. Its in-memory state is dropped when it ends.
type run struct {
	*Dispatcher
	term  uint64
	queue *queue.Keys
	// resyncNow requests a reconcile of all deployments.
	resyncNow chan struct{}
	// clustersNow tells runClusters that clusters changed.
	clustersNow chan struct{}
	// remembered holds the states that earlier runs of this process saw. It is read-only.
	remembered map[string]rolloutCache
	// comparing has one slot for each data grid comparison in progress. Comparisons may take
	// seconds and must not delay other calls.
	comparing chan struct{}
	// looking has one slot for each look at the copies of a deployment.
	looking chan struct{}
	// turns starts the calls to clusters.
	turns *queue.Turns
	// notes knows where units without a record are.
	notes *noteIndex
	// wg counts every goroutine of the run, calls included.
	wg sync.WaitGroup

	// mu guards the fields below and everything that they point to.
	mu          sync.Mutex
	deployments map[string]*deploymentCache
	phases      map[model.UnitPhase]int
	watches     map[string]*clusterWatch
	// wanting are the deployments that would use another cluster if they could, or
	// that could not be recorded.
	wanting map[string]bool
	// waiting holds, by cluster, the deployments that have a call to make once the cluster may be
	// called again.
	waiting map[string]map[string]bool
	// epoch counts the cluster changes that affect planning.
	epoch uint64
	// changed holds the cluster changes that runClusters has not handled yet.
	changed map[string]clusterNews
	// unraised is when the format last could not be raised because some node cannot read it.
	unraised time.Time
	// outages holds the outages of clusters. An entry stays until the cluster has answered for a
	// while.
	outages map[string]*status.Outage
}

func (d *Dispatcher) newRun(term uint64) *run {
	return &run{
		Dispatcher:  d,
		term:        term,
		queue:       queue.NewKeys(),
		resyncNow:   make(chan struct{}, 1),
		clustersNow: make(chan struct{}, 1),
		comparing:   make(chan struct{}, maxComparing),
		looking:     make(chan struct{}, maxLooking),
		deployments: map[string]*deploymentCache{},
		phases:      map[model.UnitPhase]int{},
		watches:     map[string]*clusterWatch{},
		wanting:     map[string]bool{},
		waiting:     map[string]map[string]bool{},
		changed:     map[string]clusterNews{},
		outages:     map[string]*status.Outage{},
		notes:       newNoteIndex(),
	}
}

// catchUp waits until the inventory includes everything committed before this run, so that no
// deployment is planned with outdated clusters. It returns false if ctx ends first.
func (r *run) catchUp(ctx context.Context) bool {
	for ctx.Err() == nil {
		var info storage.ReadInfo
		info, err := r.deps.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(storage.Reader) error { return nil })
		if err == nil {
			err = r.deps.Inventory.WaitFor(ctx, info.Index)
		}
		if err == nil {
			return true
		}
		if ctx.Err() == nil {
			r.deps.Logger.Warn("waiting for the inventory failed, will retry", "err", err)
			wait.For(ctx, r.cfg.BackoffMin)
		}
	}
	return false
}

// runWorker reconciles one deployment after the other.
func (r *run) runWorker(ctx context.Context) {
	for {
		key, ok := r.queue.Next()
		if !ok {
			return
		}
		again, err := r.reconcile(ctx, key)
		if err != nil && ctx.Err() == nil {
			r.logReconcileFailure(ctx, key, again, err)
		}
		r.queue.Done(key)
		if again > 0 {
			r.queue.AddAfter(key, again)
		}
	}
}

// runWatch turns changes into hints. A resync makes up for lost hints.
func (r *run) runWatch(ctx context.Context) {
	for ctx.Err() == nil {
		err := r.watch(ctx)
		if ctx.Err() != nil {
			return
		}
		if _, ok := errors.AsType[*storage.CompactedError](err); !ok {
			r.deps.Logger.Warn("watching changes failed, will retry", "err", err)
			wait.For(ctx, r.cfg.BackoffMax/10)
		}
		// The next watch begins with a resync.
	}
}

func (r *run) watch(ctx context.Context) error {
	watcher, err := r.deps.Store.Watch(ctx, storage.WatchOptions{
		Kinds: []storage.Kind{storage.KindDeployment, storage.KindPackage, storage.KindRevision},
	})
	if err != nil {
		return fmt.Errorf("watch deployments and packages: %w", err)
	}
	defer watcher.Close()
	// A resync finds the changes from before the watch began.
	r.requestResync()
	for {
		events, _, err := watcher.Next(ctx)
		if err != nil {
			return fmt.Errorf("read changes: %w", err)
		}
		if err := r.hint(ctx, events); err != nil {
			return err
		}
	}
}

// hint queues the deployments affected by events. The deployments of changed packages are looked up
// in one view, once per package, because thousands of packages may change at once.
func (r *run) hint(ctx context.Context, events []storage.Event) error {
	packages := map[string]struct{}{}
	for _, event := range events {
		switch {
		case event.Kind == storage.KindPackage:
			packages[event.Key] = struct{}{}
		case event.Kind == storage.KindRevision:
			if revision, err := model.ParseRevision(event.Document); err == nil && revision.LiftsWindows { // the API writes no other
				r.addEdited(revision.DeploymentKey)
			}
		default:
			if known, ours := r.recognize(event); !known {
				r.addEdited(event.Key)
			} else if !ours {
				r.queue.Add(event.Key)
			}
		}
	}
	if len(packages) == 0 {
		return nil
	}
	var keys []string
	_, err := r.view(ctx, func(reader storage.Reader) error {
		keys = nil
		for name := range packages {
			if err := storage.ByPackage.Scan(reader, name, "", func(key string) (bool, error) {
				keys = append(keys, key)
				return true, nil
			}); err != nil {
				return fmt.Errorf("list deployments of package %s: %w", name, err)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	slices.Sort(keys)
	for _, key := range keys {
		r.addEdited(key)
	}
	return nil
}

// recognize reports whether this run knows the generation in an event: its last command was accepted with this
// generation, so it had seen the full desired state by then. ours means that it also made the change itself, or has
// already acted on it. The index alone can't tell, because one index may hold several changes.
func (r *run) recognize(event storage.Event) (known, ours bool) {
	if event.Type != storage.EventPut {
		return false, false
	}
	stamp, err := storage.ReadStamp(event.Document)
	if err != nil {
		return false, false // the reconcile decodes the whole document and reports the error
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	k := r.deployments[event.Key]
	known = k != nil && stamp.Generation == k.generation
	return known, known && event.Index <= k.written
}

// list returns the names under a term of an index.
func (r *run) list(ctx context.Context, index storage.Index, term string) (names []string, err error) {
	_, err = r.view(ctx, func(reader storage.Reader) error {
		names = nil
		return index.Scan(reader, term, "", func(name string) (bool, error) {
			names = append(names, name)
			return true, nil
		})
	})
	return names, err
}

func (r *run) requestResync() {
	wait.Wake(r.resyncNow)
}

// runResync queues every deployment, on request and periodically.
func (r *run) runResync(ctx context.Context) {
	timer := time.NewTimer(wait.Jitter(r.cfg.ResyncInterval, 0.1))
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
			timer.Reset(wait.Jitter(r.cfg.ResyncInterval, 0.1))
		case <-r.resyncNow:
		}
		if err := r.resync(ctx); err != nil && ctx.Err() == nil {
			r.deps.Logger.Warn("resync failed, will retry", "err", err)
			wait.For(ctx, r.cfg.BackoffMin)
			r.requestResync()
		}
	}
}

// resyncPage is the number of keys read per view, so that no view stays open long.
const resyncPage = 1000

// resync queues every deployment.
func (r *run) resync(ctx context.Context) error {
	prefix := []byte(storage.DeploymentPrefix)
	start, end := prefix, storage.PrefixEnd(prefix)
	for {
		var keys []string
		_, err := r.view(ctx, func(reader storage.Reader) error {
			keys = keys[:0]
			return reader.Scan(start, end, func(key, _ []byte) (bool, error) {
				keys = append(keys, string(key[len(prefix):]))
				return len(keys) < resyncPage, nil
			})
		})
		if err != nil {
			return fmt.Errorf("list deployments: %w", err)
		}
		for _, key := range keys {
			r.queue.AddRoutine(key)
		}
		if len(keys) < resyncPage {
			return nil
		}
		start = append(storage.DeploymentKey(keys[len(keys)-1]), 0)
	}
}

// view reads this node's local state, which is recent enough. A run starts only after all earlier
// commits are applied here. Each write of the run returns only after it is applied here. Changes by
// other writers send a hint once they are applied.
func (r *run) view(ctx context.Context, fn func(storage.Reader) error) (index uint64, err error) {
	ctx, cancel := context.WithTimeout(ctx, r.cfg.StoreTimeout)
	defer cancel()
	info, err := r.deps.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, fn)
	return info.Index, err
}
