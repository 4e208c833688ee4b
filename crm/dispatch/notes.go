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
	// firstProbeTimeout is how long the first listing of a cluster's notes waits for the cluster's first health probe.
	// A note (crm.Note) is metadata on a unit in Kubernetes that names the unit's deployment.
	firstProbeTimeout = 10 * time.Second
	// quickFailure is the time within which a failed listing counts as refused by Kubernetes. A slower failure counts
	// as a hang.
	quickFailure = 2 * time.Second
)

// noteIndex tells a new deployment in which clusters it may already have units without a record, so that it need not
// ask all clusters. It is built from notes (crm.Note), the metadata that names a unit's deployment. Each cluster with
// access to Kubernetes has a goroutine that lists the notes there.
type noteIndex struct {
	*scope

	// mu guards the fields below.
	mu sync.Mutex
	// ctx is the context for the listing goroutines. It is nil before followNotes is called and after its context has
	// ended; no goroutine starts then.
	ctx context.Context
	// listers holds, by cluster, the channel that asks its goroutine for another listing. Closing
	// the channel ends the goroutine after the listing that is under way.
	listers map[string]chan struct{}
	// listed is closed once each goroutine in listers has finished its first listing, successfully or not. It is
	// replaced when another goroutine starts.
	listed chan struct{}
	// unrecorded holds, by deployment, the units that had a note but no record when they were
	// listed. They may be gone by now.
	unrecorded map[string][]storage.UnitRef
	// refusing holds the clusters whose last listing failed within quickFailure. The fault may be over, and a query
	// that fails quickly costs little, so each new deployment queries these clusters directly.
	refusing map[string]bool
	// sites holds the environments of each untrusted site, which is a site with the placement weight 0. Such a site may
	// have been stolen or may hang, so its notes are not listed in the background. Only a deployment that names the
	// site queries it, waits for it, and trusts its answer.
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

// listChanged restarts the listing of a cluster if its name now refers to a different Kubernetes. The inventory calls
// it for each change of a cluster, so a deployment that is stored after the change waits for the new listing.
func (x *noteIndex) listChanged(c inventory.Change) {
	x.mu.Lock()
	defer x.mu.Unlock()
	same := c.Before != nil && c.After != nil && decision.SameTime(c.Before.Spec.CreatedAt, c.After.Spec.CreatedAt) &&
		!inventory.IsUntrustedSite(&c.After.Spec) && c.Before.Spec.BaseURL == c.After.Spec.BaseURL && reflect.DeepEqual(c.Before.Spec.Kubernetes, c.After.Spec.Kubernetes)
	if again := x.listers[c.Cluster]; again != nil && !same {
		close(again)
		delete(x.listers, c.Cluster)
		delete(x.refusing, c.Cluster)
	}
	x.startLister(c.Cluster)
}

// listAgain requests another listing of a cluster's notes. It is called when the cluster answers again, gets a new
// client, or runs unknown units.
func (x *noteIndex) listAgain(cluster string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	select {
	case x.listers[cluster] <- struct{}{}:
	default: // already requested, or there is no goroutine
		x.startLister(cluster)
	}
}

// startLister starts the goroutine that lists a cluster's notes, if we have access to the cluster's Kubernetes and no
// such goroutine exists. The caller holds mu.
func (x *noteIndex) startLister(cluster string) {
	delete(x.sites, cluster)
	if view, _ := x.deps.Inventory.Cluster(cluster); inventory.IsUntrustedSite(&view.Spec) {
		x.sites[cluster] = view.Spec.Environments
		return
	}
	if x.ctx == nil || x.listers[cluster] != nil || !x.capabilitiesOf(cluster).HasKubernetesAccess() {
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
		x.limiter.Read(ctx, cluster, queue.PriorityInProgress, func() {
			began := time.Now()
			err = x.listNotes(ctx, cluster)
			x.setRefusing(cluster, again, err != nil && time.Since(began) < quickFailure)
		})
		if err == nil {
			failures = 0
		} else {
			// Retry soon, because new deployments may miss the cluster's units until a listing succeeds.
			pause := schedule.ExponentialDelay(x.cfg.BackoffMin, x.cfg.PollMax, failures)
			if crm.IsForbidden(err) {
				pause = schedule.ExponentialDelay(x.cfg.BackoffMin, x.cfg.BackoffMax, failures)
			} else if failures == 0 && ctx.Err() == nil {
				x.deps.Logger.Warn("cannot list the units that a cluster already runs, will retry", "cluster", cluster, "err", err)
			}
			failures, retry = failures+1, time.After(pause)
		}
		// The fleet replaces a client shortly after its cluster has changed, and another listing is then requested. So
		// if a request arrived during the first listing, that listing may have read the old Kubernetes, and new
		// deployments must wait for the next one.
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

// setRefusing records whether a cluster's last listing failed quickly. The channel again identifies the calling
// goroutine. If that goroutine is no longer the cluster's entry in listers, nothing is recorded.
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

// awaitCallable waits for the first health probe of a cluster, and reports whether its Kubernetes may be called. If
// not, it removes the calling goroutine from listers. When the cluster answers later, a new goroutine starts, and new
// deployments wait for its first listing.
func (x *noteIndex) awaitCallable(ctx context.Context, cluster string, again chan struct{}) bool {
	for began := time.Now(); time.Since(began) < firstProbeTimeout; {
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
	notes, err := kubernetes.UnitNotes(ctx, crm.Origin{Term: x.deps.Fence(cluster, x.term)}, "")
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

// sitesOf returns the untrusted sites (see noteIndex.sites) that a deployment names. The caller holds mu.
func (x *noteIndex) sitesOf(d *model.Deployment) (named []string) {
	for site, environments := range x.sites {
		if inventory.RefersToCluster(d, site, environments) {
			named = append(named, site)
		}
	}
	return named
}

// clustersOf returns the clusters in which a deployment may have units without a record. If some cluster's first
// listing is still under way, listed is a channel that is closed when all first listings have ended. Otherwise listed
// is nil.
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

// clustersToAsk returns all clusters in which a new deployment may search for an existing volume claim.
func (x *noteIndex) clustersToAsk(d *model.Deployment) []string {
	x.mu.Lock()
	defer x.mu.Unlock()
	return slices.AppendSeq(x.sitesOf(d), maps.Keys(x.listers))
}

// drop removes from the index those units of a deployment that now have a record.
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
