package dispatch

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/storage"
)

// providers tells the deployments with constraints what their dependencies run in each cluster. A reconcile of a
// dependency publishes that here, and wakes the dependents if it has changed. So a rollout beside a dependency that
// stands still decodes none of its records.
type providers struct {
	*scope
	records *records
	planner *planner
	// format is the newest format of the state that a reconcile has seen.
	format atomic.Int32

	// mu guards the fields below.
	mu sync.Mutex
	// dependents holds the keys of the deployments that constrain each package, and needs the reverse.
	dependents map[string]map[string]bool
	needs      map[string][]string
	// byKey holds the deployments of the constrained packages.
	byKey map[string]*provider
	// awaited holds the providers for whose next plan a dependent waits.
	awaited map[string]bool
}

// provider is a rollout.Provider with the state that it describes. It never changes.
type provider struct {
	rollout.Provider
	generation, restoreIndex uint64
}

// beginsVersions reports whether a reconcile is the first to see that the state uses versions. All deployments must
// then be reconciled, so that their units name their versions.
func (x *providers) beginsVersions(format int) bool {
	before := int(x.format.Swap(int32(format)))
	return before != 0 && before < storage.VersionsFormat && format >= storage.VersionsFormat
}

// read sets in.Providers. From then on, a change of one of them queues the deployment.
func (x *providers) read(ctx context.Context, in *decision.Input) error {
	if in.Stored.Format < storage.VersionsFormat {
		return nil
	}
	packages := in.ConstrainedPackages()
	x.subscribe(in.Stored.Deployment.Key, packages)
	if len(packages) == 0 {
		return nil
	}
	generations, err := x.list(ctx, packages)
	if err != nil {
		return err
	}
	for _, key := range slices.Sorted(maps.Keys(generations)) {
		p, err := x.current(ctx, key, in.Stored.LastRestoreIndex)
		if err != nil {
			return err
		}
		if p == nil {
			continue
		}
		found := p.Provider
		if p.generation != generations[key] { // its next reconcile is due, and may select other clusters
			found.SeenIndex = 0
		}
		in.Providers = append(in.Providers, found)
		x.replanIfBehind(in, &found)
	}
	return nil
}

// list returns the generation of each deployment of the packages.
func (x *providers) list(ctx context.Context, packages []string) (generations map[string]uint64, _ error) {
	_, err := x.view(ctx, func(reader storage.Reader) (err error) {
		generations = map[string]uint64{}
		for i := 0; err == nil && i < len(packages); i++ {
			err = storage.ByPackage.Scan(reader, packages[i], "", func(key string) (bool, error) {
				document, err := reader.Get(storage.DeploymentKey(key))
				if err != nil {
					return false, err
				}
				stamp, err := storage.ReadStamp(document)
				generations[key] = stamp.Generation
				return true, err
			})
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("list the deployments of dependencies: %w", err)
	}
	return generations, nil
}

// current returns a provider, or nil if it has just been removed. One that has published nothing since the last
// restore is read from the store, and queued.
func (x *providers) current(ctx context.Context, key string, restoreIndex uint64) (*provider, error) {
	x.mu.Lock()
	known := x.byKey[key]
	x.mu.Unlock()
	if known != nil && known.restoreIndex == restoreIndex {
		return known, nil
	}
	found, err := x.records.load(ctx, []string{key}, nil)
	if err != nil || len(found) == 0 {
		return nil, err
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.byKey[key] == known { // otherwise its reconcile has been faster
		x.byKey[key] = &provider{found[0].UnplannedProvider(), found[0].Deployment.Generation, found[0].LastRestoreIndex}
		x.queue.Add(key)
	}
	return x.byKey[key], nil
}

// replanIfBehind has a provider planned again if the dependent selects a cluster that is newer than that plan. A new
// cluster does not wake the deployments that it does not concern, so they would never tell that.
func (x *providers) replanIfBehind(in *decision.Input, p *rollout.Provider) {
	for i := 0; p.SeenIndex > 0 && i < len(in.Desired.Plan.Units); i++ {
		cluster := in.Desired.Plan.Units[i].TargetCluster
		if !p.Clusters[cluster].IsPlaced && in.Site(cluster).Index > p.SeenIndex {
			x.mu.Lock()
			x.awaited[p.Key] = true
			x.mu.Unlock()
			x.planner.forget(p.Key)
			x.queue.Add(p.Key)
			return
		}
	}
}

// subscribe replaces the packages whose changes wake a deployment.
func (x *providers) subscribe(key string, packages []string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, pkg := range packages {
		if x.dependents[pkg] == nil {
			x.dependents[pkg] = map[string]bool{}
		}
		x.dependents[pkg][key] = true
	}
	for _, pkg := range x.needs[key] {
		if !slices.Contains(packages, pkg) {
			delete(x.dependents[pkg], key)
		}
		if len(x.dependents[pkg]) == 0 {
			delete(x.dependents, pkg)
			maps.DeleteFunc(x.byKey, func(_ string, p *provider) bool { return p.Package == pkg })
		}
	}
	x.needs[key] = packages
	if len(packages) == 0 {
		delete(x.needs, key)
	}
}

// publish notes a recorded decision, if some deployment constrains its package.
func (x *providers) publish(in *decision.Input, d *decision.Decision) {
	s := &in.Stored
	if s.Format < storage.VersionsFormat {
		return
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	var next *provider
	if len(x.dependents[s.Deployment.PackageName]) > 0 {
		next = &provider{in.Provider(d, in.PlanIndex), s.Deployment.Generation, s.LastRestoreIndex}
	}
	x.replace(s.Deployment.Key, next)
}

// forget drops a deployment that no longer exists.
func (x *providers) forget(key string) {
	x.subscribe(key, nil)
	x.mu.Lock()
	defer x.mu.Unlock()
	x.replace(key, nil)
}

// replace stores a provider, or removes it for nil, and wakes the dependents that this may concern. The caller holds mu.
func (x *providers) replace(key string, next *provider) {
	before := x.byKey[key]
	x.byKey[key] = next
	if next == nil {
		delete(x.byKey, key)
	}
	if before != nil && next != nil && before.isLike(next) && !x.awaited[key] {
		return
	}
	delete(x.awaited, key)
	for _, p := range []*provider{before, next} {
		if p == nil {
			continue
		}
		for dependent := range x.dependents[p.Package] {
			x.queue.Add(dependent)
		}
	}
}

// isLike reports whether two providers differ at most in how recent their plans are.
func (p *provider) isLike(other *provider) bool {
	isSameState := p.generation == other.generation && p.restoreIndex == other.restoreIndex && p.Package == other.Package
	isSamePlan := (p.SeenIndex == 0) == (other.SeenIndex == 0) && slices.Equal(p.Unprobed, other.Unprobed)
	return isSameState && isSamePlan && maps.Equal(p.Clusters, other.Clusters)
}
