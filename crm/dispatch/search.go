package dispatch

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// searches finds the units and the PersistentVolumeClaims that new or restored deployments already have in the
// clusters, but that no record mentions.
type searches struct {
	*scope
	notes *noteIndex
	// observe is called for each unit that is found.
	observe func(deployment string, unit storage.UnitRef, found decision.Result)
	// planInput is Dispatcher.PlanInput.
	planInput func(model.Deployment, model.Package) plan.Input

	mu    sync.Mutex
	byKey map[string]*search
}

// search is the state of the search for one deployment's existing units and claim. A leader searches only once for each
// deployment.
type search struct {
	done bool
	// claimIn is the cluster in which the search found a claim, and claimMade is when that claim was created.
	claimIn   string
	claimMade time.Time
}

// maxFound limits how many units of one deployment are adopted from one cluster. Normally there are at most two: the
// old and the new unit of a rollout.
const maxFound = 8

// maxConcurrentSearches is how many clusters one search queries concurrently.
const maxConcurrentSearches = 8

// seek looks for the units and the claim that a new deployment already has. For a deployment that was restored from a
// backup, it looks for the units that were created after that backup. It returns true while the search is in progress;
// nothing is planned until the search ends and queues the deployment again.
func (x *searches) seek(ctx context.Context, s decision.Stored) (bool, error) {
	d := s.Deployment
	mayLackRecords := decision.IsNew(d) && len(s.Units) == 0 || s.WasRestored()
	if !mayLackRecords || d.Everywhere() || d.DeletionRequestedAt != nil {
		x.notes.drop(d.Key, s.Units)
		return false, nil
	}
	// Wait for the inventory, so that each cluster that was registered before the deployment has begun its first
	// listing of notes. A note is metadata on a unit in Kubernetes that names the unit's deployment.
	waitCtx, cancel := context.WithTimeout(ctx, x.cfg.StoreTimeout)
	defer cancel()
	if err := x.deps.Inventory.WaitFor(waitCtx, s.Index); err != nil {
		return false, fmt.Errorf("wait for inventory: %w", err)
	}
	clusters, listed := x.notes.clustersOf(&d)
	needed := listed != nil || len(clusters) > 0 || x.seeksClaim(s)
	x.mu.Lock()
	defer x.mu.Unlock()
	k := x.byKey[d.Key]
	if k == nil && needed {
		k = &search{}
		x.byKey[d.Key] = k
		x.wg.Go(func() {
			if listed != nil {
				<-listed
			}
			x.search(ctx, s, k)
		})
	}
	return k != nil && !k.done, nil
}

// search queries the clusters and stores the result in k. It does not look k up in byKey, which may meanwhile hold the
// search of a recreated deployment with the same key.
func (x *searches) search(ctx context.Context, s decision.Stored, k *search) {
	var group errgroup.Group
	group.SetLimit(maxConcurrentSearches)
	clusters, _ := x.notes.clustersOf(&s.Deployment)
	for _, cluster := range clusters {
		group.Go(func() error { x.searchIn(ctx, s.Deployment, cluster); return nil })
	}
	if x.seeksClaim(s) {
		for _, cluster := range x.notes.clustersToAsk(&s.Deployment) {
			group.Go(func() error { x.searchClaim(ctx, &s.Deployment, cluster, k); return nil })
		}
	}
	_ = group.Wait() // no goroutine returns an error
	x.mu.Lock()
	k.done = true
	x.mu.Unlock()
	x.queue.Add(s.Deployment.Key)
}

// searchIn passes to observe each unit of a deployment that exists in a cluster now. It does not rely on noteIndex,
// because a unit may have been deleted since it was listed. An unreachable cluster is skipped, and is searched before
// anything is deployed there.
func (x *searches) searchIn(ctx context.Context, d model.Deployment, cluster string) {
	kubernetes := x.kubernetesOf(cluster)
	if kubernetes == nil {
		return
	}
	notes, err := x.notesOf(ctx, cluster, kubernetes, d.Key, d.PackageName+"."+d.ClassKey, kube.OwnerOf(&d))
	if err != nil {
		x.deps.Logger.Warn("cannot check whether a cluster already runs a new deployment", "cluster", cluster, "deployment", d.Key, "err", err)
		return
	}
	for _, note := range notes {
		x.observe(d.Key, storage.UnitRef{Cluster: cluster, Unit: note.Unit}, decision.Result{FoundUnit: &note})
	}
}

// notesFor filters notes down to the units of one deployment. It drops units that hold the objects of another project.
func notesFor(key string, owner kube.ClaimOwner, notes []crm.Note) []crm.Note {
	notes = slices.DeleteFunc(notes, func(note crm.Note) bool { return note.Deployment != key || !owner.MayUseClaimOf(note.Owner) })
	return notes[:min(len(notes), maxFound)]
}

// seeksClaim reports whether all clusters must be searched for a new deployment's existing claim. That is the case if
// the deployment may get a volume and names no cluster.
func (x *searches) seeksClaim(s decision.Stored) bool {
	d := &s.Deployment
	named := func(name string) bool { _, exists := x.deps.Inventory.Cluster(name); return exists }
	if s.Package == nil || !decision.IsNew(*d) || slices.ContainsFunc(d.TargetEnvs, named) {
		return false
	}
	class, _ := d.ClassIn(s.Package)
	d.Defaults = x.deps.defaultsOf(*d)
	return class.IsPersistent() || plan.MayGetVolume(d, class) && len(x.notes.clustersToAsk(d)) > 0 && !x.needsCopies(*d, *s.Package)
}

// needsCopies reports whether a new deployment needs several clusters to meet its availability requirement. An old
// claim must not pin such a deployment to one cluster.
func (x *searches) needsCopies(d model.Deployment, pkg model.Package) bool {
	if d.NFRRequirements.Availability == nil {
		return false
	}
	made, _ := plan.Make(x.planInput(d, pkg)) // a plan that fails has no units
	return len(made.Units) > 1
}

// searchClaim finds the claim that an earlier deployment of this name left in a cluster, so that
// the new one is placed there. If there are several claims, the newest wins.
func (x *searches) searchClaim(ctx context.Context, d *model.Deployment, cluster string, k *search) {
	pods := x.reach(cluster).Pods
	if pods == nil || !x.deps.Gate.Allow(cluster) {
		return
	}
	// Ignore errors: a cluster that does not answer yields no claim, and so is not chosen.
	claim, _ := pods.CheckVolume(ctx, crm.Origin{Deployment: d.Key}, model.DeploymentUnit{
		DeploymentKey: d.Key, PackageName: d.PackageName, ClassKey: d.ClassKey, Volume: &model.UnitVolume{Claim: plan.ClaimNameOf(d)},
	})
	x.mu.Lock()
	defer x.mu.Unlock()
	if claim.CreatedAt.After(k.claimMade) && !claim.IsForeignTo(d) {
		k.claimIn, k.claimMade = cluster, claim.CreatedAt
	}
}

// claimOf returns the cluster in which a deployment's claim was found, or "".
func (x *searches) claimOf(key string) string {
	x.mu.Lock()
	defer x.mu.Unlock()
	return cmp.Or(x.byKey[key], &search{}).claimIn
}

func (x *searches) forget(key string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	delete(x.byKey, key)
}
