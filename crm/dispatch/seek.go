package dispatch

import (
	"context"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// search is the progress of the search for already running units of a new deployment.
type search int

const (
	notSought search = iota
	seeking
	sought
)

// maxFound limits the units of one deployment that a cluster can have recorded. A rollout leaves at most two.
const maxFound = 8

// seekingAtOnce is how many clusters one search queries concurrently.
const seekingAtOnce = 8

// seek looks for the units and the claim that a new deployment already has, and for the units that a
// restored one got after its backup. It returns true while the search is in progress; nothing is
// planned until then. When the search ends, it queues the deployment again.
func (r *run) seek(ctx context.Context, s decision.Stored) bool {
	d := s.Deployment
	mayLackRecords := decision.IsNew(d) && len(s.Units) == 0 || s.WasRestored()
	if !mayLackRecords || d.Everywhere() || d.DeletionRequestedAt != nil {
		r.notes.drop(d.Key, s.Units)
		return false
	}
	// The first listing of a cluster that was registered before the deployment must have begun.
	waitCtx, cancel := context.WithTimeout(ctx, r.cfg.StoreTimeout)
	defer cancel()
	if r.deps.Inventory.WaitFor(waitCtx, s.Index) != nil {
		r.queue.AddAfter(d.Key, r.backoff(d.Key))
		return true
	}
	clusters, listed := r.notes.clustersOf(&d)
	needed := listed != nil || len(clusters) > 0 || r.seeksClaim(s)
	r.mu.Lock()
	defer r.mu.Unlock()
	k := r.cacheOf(d.Key)
	if k.sought == notSought && needed {
		k.sought = seeking
		r.wg.Go(func() {
			if listed != nil {
				<-listed
			}
			r.search(ctx, s, k)
		})
	}
	return k.sought == seeking
}

// search asks the clusters. It fills k, which is not the cache of a deployment that was created
// again meanwhile.
func (r *run) search(ctx context.Context, s decision.Stored, k *deploymentCache) {
	var group errgroup.Group
	group.SetLimit(seekingAtOnce)
	clusters, _ := r.notes.clustersOf(&s.Deployment)
	for _, cluster := range clusters {
		group.Go(func() error { r.searchIn(ctx, s.Deployment, cluster); return nil })
	}
	if r.seeksClaim(s) {
		r.notes.mu.Lock()
		clusters = slices.AppendSeq(r.notes.sitesOf(&s.Deployment), maps.Keys(r.notes.listers))
		r.notes.mu.Unlock()
		for _, cluster := range clusters {
			group.Go(func() error { r.searchClaim(ctx, &s.Deployment, cluster, k); return nil })
		}
	}
	_ = group.Wait() // no goroutine returns an error
	r.mu.Lock()
	k.sought = sought
	r.mu.Unlock()
	r.queue.Add(s.Deployment.Key)
}

// searchIn reports the units of a deployment that exist in a cluster now: one that was listed may
// have been deleted since. An unreachable cluster is searched again before anything is deployed
// there.
func (r *run) searchIn(ctx context.Context, d model.Deployment, cluster string) {
	kubernetes := r.kubernetesOf(cluster)
	if kubernetes == nil {
		return
	}
	notes, err := r.notesOf(ctx, cluster, kubernetes, d.Key, d.PackageName+"."+d.ClassKey)
	if err != nil {
		r.deps.Logger.Warn("cannot check whether a cluster already runs a new deployment", "cluster", cluster, "deployment", d.Key, "err", err)
		return
	}
	for _, note := range notes {
		r.observe(d.Key, storage.UnitRef{Cluster: cluster, Unit: note.Unit}, decision.Result{Found: &note})
	}
}

// notesFor keeps the notes of one deployment.
func notesFor(key string, notes []crm.Note) []crm.Note {
	notes = slices.DeleteFunc(notes, func(note crm.Note) bool { return note.Deployment != key })
	return notes[:min(len(notes), maxFound)]
}

// seeksClaim reports whether a new deployment asks all clusters for its claim: its class is
// persistent, and it names no cluster.
func (r *run) seeksClaim(s decision.Stored) bool {
	d := &s.Deployment
	if s.Package == nil {
		return false
	}
	class, _ := d.ClassIn(s.Package)
	named := func(name string) bool { _, exists := r.deps.Inventory.Cluster(name); return exists }
	return decision.IsNew(*d) && class.IsPersistent() && !slices.ContainsFunc(d.TargetEnvs, named)
}

// searchClaim finds the claim that an earlier deployment of this name left in a cluster, so that
// the new one is placed there. If there are several claims, the newest wins.
func (r *run) searchClaim(ctx context.Context, d *model.Deployment, cluster string, k *deploymentCache) {
	pods := r.reach(cluster).Pods
	if pods == nil || !r.deps.Gate.Allow(cluster) {
		return
	}
	// A cluster that does not answer cannot be chosen.
	claim, _ := pods.CheckVolume(ctx, crm.Origin{Deployment: d.Key}, model.DeploymentUnit{
		DeploymentKey: d.Key, PackageName: d.PackageName, ClassKey: d.ClassKey, Volume: &model.UnitVolume{Claim: plan.ClaimOf(d)},
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	if claim.CreatedAt.After(k.claimMade) {
		k.claimIn, k.claimMade = cluster, claim.CreatedAt
	}
}
