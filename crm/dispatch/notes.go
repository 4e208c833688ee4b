package dispatch

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/dispatch/queue"
	"github.com/oprc/oprc-pm/crm/dispatch/schedule"
	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

const (
	// probePatience is how long the first listing of a cluster waits for the cluster's first probe.
	probePatience = 10 * time.Second
	// quickFailure separates a Kubernetes that refuses a listing from one that hangs.
	quickFailure = 2 * time.Second
)

// noteIndex tells a new deployment in which clusters it may have units without a record, so that
// it need not ask all clusters. Each cluster with access to Kubernetes has a goroutine that lists
// its notes.
type noteIndex struct {
	*scope

	// mu guards the fields below.
	mu sync.Mutex
	// ctx is the context of the listings. It is nil before and after they may be started.
	ctx context.Context
	// listers holds, by cluster, the channel that asks its goroutine for another listing. Closing
	// the channel ends the goroutine after the listing that is under way.
	listers map[string]chan struct{}
	// listed is closed when all first listings that have begun so far have succeeded or failed.
	listed chan struct{}
	// unrecorded holds, by deployment, the units that had a note but no record when they were
	// listed. They may be gone by now.
	unrecorded map[string][]storage.UnitRef
	// refusing holds the clusters whose last listing failed quickly. The fault may be over, and asking
	// costs little, so each new deployment asks them itself.
	refusing map[string]bool
	// sites holds the environments of each site of weight 0. Such a site may be stolen or stalled, so it has no
	// goroutine: only the deployments that name it ask it, wait for it, and believe it.
	sites map[string][]string
}

func newNoteIndex(s *scope) *noteIndex {
	x := &noteIndex{
		scope: s, listers: map[string]chan struct{}{}, listed: make(chan struct{}),
		unrecorded: map[string][]storage.UnitRef{}, refusing: map[string]bool{}, sites: map[string][]string{},
	}
	close(x.listed)
	return x
}

// followNotes starts to list the notes of all clusters, and of those that come later, until ctx ends.
func (x *noteIndex) followNotes(ctx context.Context) {
	unsubscribe := x.deps.Inventory.Subscribe(x.listChanged)
	x.mu.Lock()
	defer x.mu.Unlock()
	x.ctx = ctx
	for _, c := range x.deps.Inventory.PlanClusters("") {
		x.startLister(c.Name)
	}
	x.wg.Go(func() {
		<-ctx.Done()
		unsubscribe()
		x.mu.Lock()
		defer x.mu.Unlock()
		x.ctx = nil
	})
}

// listChanged starts over with a cluster whose name leads to another Kubernetes now. The inventory
// calls it, so a deployment that was put after the change waits for the listing.
func (x *noteIndex) listChanged(c inventory.Change) {
	x.mu.Lock()
	defer x.mu.Unlock()
	same := c.Before != nil && c.After != nil && decision.SameTime(c.Before.Spec.CreatedAt, c.After.Spec.CreatedAt) &&
		!inventory.IsAside(&c.After.Spec) && c.Before.Spec.BaseURL == c.After.Spec.BaseURL && reflect.DeepEqual(c.Before.Spec.Kubernetes, c.After.Spec.Kubernetes)
	if again := x.listers[c.Cluster]; again != nil && !same {
		close(again)
		delete(x.listers, c.Cluster)
		delete(x.refusing, c.Cluster)
	}
	x.startLister(c.Cluster)
}

// listAgain lists the notes of a cluster that answers again, has another client, or runs unknown units.
func (x *noteIndex) listAgain(cluster string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	select {
	case x.listers[cluster] <- struct{}{}:
	default: // already requested, or there is no goroutine
		x.startLister(cluster)
	}
}

// startLister starts the goroutine of a cluster that has access to Kubernetes, unless it has one.
// The caller holds mu.
func (x *noteIndex) startLister(cluster string) {
	delete(x.sites, cluster)
	if view, _ := x.deps.Inventory.Cluster(cluster); inventory.IsAside(&view.Spec) {
		x.sites[cluster] = view.Spec.Environments
		return
	}
	if x.ctx == nil || x.listers[cluster] != nil || !x.capabilitiesOf(cluster).Seen() {
		return
	}
	ctx, again, first := x.ctx, make(chan struct{}, 1), make(chan struct{})
	earlier, listed := x.listed, make(chan struct{})
	x.listers[cluster], x.listed = again, listed
	x.wg.Go(func() { x.runLister(ctx, cluster, again, sync.OnceFunc(func() { close(first) })) })
	x.wg.Go(func() {
		<-first
		<-earlier
		close(listed)
	})
}

// runLister lists the notes of a cluster, and again on request or after a failure. It calls tried
// when the first attempt has ended, so a cluster that hangs delays new deployments only once.
func (x *noteIndex) runLister(ctx context.Context, cluster string, again chan struct{}, tried func()) {
	defer tried()
	if !x.awaitCallable(ctx, cluster, again) {
		return
	}
	for failures, first, wanted := 0, true, true; wanted; first = false {
		var retry <-chan time.Time
		var err error
		x.turns.Read(ctx, cluster, queue.Finishes, func() {
			began := time.Now()
			err = x.listNotes(ctx, cluster)
			x.setRefusing(cluster, again, err != nil && time.Since(began) < quickFailure)
		})
		if err == nil {
			failures = 0
		} else {
			// Until the listing succeeds, new deployments may miss the units there: so it is retried soon.
			pause := schedule.Doubled(x.cfg.BackoffMin, x.cfg.PollMax, failures)
			if crm.Forbidden(err) {
				pause = schedule.Doubled(x.cfg.BackoffMin, x.cfg.BackoffMax, failures)
			} else if failures == 0 && ctx.Err() == nil {
				x.deps.Logger.Warn("cannot list the units that a cluster already runs, will retry", "cluster", cluster, "err", err)
			}
			failures, retry = failures+1, time.After(pause)
		}
		// The fleet replaces a client a moment after its cluster has changed, and then asks again. So if a
		// request came during the first listing, that may have read the former Kubernetes.
		if !first || err != nil || len(again) == 0 {
			tried()
		}
		select {
		case <-ctx.Done():
			return
		case <-retry:
		case _, wanted = <-again:
		}
	}
}

// setRefusing records how a listing has ended, unless its goroutine was taken off the index.
func (x *noteIndex) setRefusing(cluster string, again chan struct{}, refusing bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	switch {
	case x.listers[cluster] != again:
	case refusing:
		x.refusing[cluster] = true
	default:
		delete(x.refusing, cluster)
	}
}

// awaitCallable waits for the first probe of a cluster, and reports whether its Kubernetes may be
// called. If not, it takes the goroutine off the index: the first listing begins anew, and is
// waited for, when the cluster answers.
func (x *noteIndex) awaitCallable(ctx context.Context, cluster string, again chan struct{}) bool {
	for began := time.Now(); time.Since(began) < probePatience; {
		if view, _ := x.deps.Inventory.Cluster(cluster); !isUnprobed(view.Health.Reason) || !wait.For(ctx, x.cfg.PollMin) {
			break
		}
	}
	for {
		callable := x.kubernetesOf(cluster) != nil
		x.mu.Lock()
		current, requested := x.listers[cluster] == again, len(again) > 0
		switch {
		case requested:
			<-again // the cluster may have become callable just now
		case current && !callable:
			delete(x.listers, cluster)
		}
		x.mu.Unlock()
		if !requested {
			return callable
		}
	}
}

// listNotes adds the units of a cluster that have no record to the index.
func (x *noteIndex) listNotes(ctx context.Context, cluster string) error {
	kubernetes := x.kubernetesOf(cluster)
	if kubernetes == nil {
		return nil // WakeCluster asks again
	}
	notes, err := kubernetes.Notes(ctx, crm.Origin{Term: x.deps.Fence(cluster, x.term)}, "")
	if err != nil || len(notes) == 0 {
		return err
	}
	recorded := map[[2]string]bool{}
	for _, unit := range x.deps.Inventory.UnitsOn(cluster) {
		recorded[[2]string{unit.Deployment, unit.Unit}], recorded[[2]string{unit.Deployment, unit.CRMID}] = true, true
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, note := range notes {
		ref := storage.UnitRef{Cluster: cluster, Unit: note.Unit}
		if !recorded[[2]string{note.Deployment, note.Unit}] && !slices.Contains(x.unrecorded[note.Deployment], ref) {
			x.unrecorded[note.Deployment] = append(x.unrecorded[note.Deployment], ref)
		}
	}
	return nil
}

// sitesOf returns the sites of weight 0 that a deployment names. The caller holds mu.
func (x *noteIndex) sitesOf(d *model.Deployment) (named []string) {
	for site, environments := range x.sites {
		if inventory.Names(d, site, environments) {
			named = append(named, site)
		}
	}
	return named
}

// clustersOf returns the clusters in which a deployment may have units without a record. While first
// listings are under way, listed is closed when they have ended; otherwise it is nil.
func (x *noteIndex) clustersOf(d *model.Deployment) (clusters []string, listed <-chan struct{}) {
	x.mu.Lock()
	defer x.mu.Unlock()
	clusters = slices.AppendSeq(x.sitesOf(d), maps.Keys(x.refusing))
	for _, ref := range x.unrecorded[d.Key] {
		clusters = append(clusters, ref.Cluster)
	}
	slices.Sort(clusters)
	select {
	case <-x.listed:
	default:
		listed = x.listed
	}
	return slices.Compact(clusters), listed
}

// clustersToAsk returns all clusters that a deployment may ask for its claim.
func (x *noteIndex) clustersToAsk(d *model.Deployment) []string {
	x.mu.Lock()
	defer x.mu.Unlock()
	return slices.AppendSeq(x.sitesOf(d), maps.Keys(x.listers))
}

// drop takes the units of a deployment that have got a record off the index.
func (x *noteIndex) drop(key string, units []model.UnitStatus) {
	recorded := func(ref storage.UnitRef) bool { _, exists := storage.FindUnit(units, ref); return exists }
	x.mu.Lock()
	defer x.mu.Unlock()
	if left := slices.DeleteFunc(x.unrecorded[key], recorded); len(left) > 0 {
		x.unrecorded[key] = left
	} else {
		delete(x.unrecorded, key)
	}
}
