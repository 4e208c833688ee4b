package plan

import (
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// A deployment with model.DeploymentDefaults.Safe gets defaults that protect its objects, unless the user's deployment
// or class says otherwise. Its first plan decides whether a class that does not set state_spec.persistent gets a
// volume. Later plans follow that recorded decision.

// decidesVolume reports whether the next plan of a deployment decides its Defaults.Volume.
func decidesVolume(d *model.Deployment) bool { return d.Defaults.Safe && NeverPlaced(d) }

// asksForVolume reports whether the user's settings for a new deployment or its class demand a volume.
func asksForVolume(d *model.Deployment, class model.Class) bool {
	return class.PersistentOr(d.ODGM != nil && d.ODGM.Volume != nil)
}

// MayGetVolume reports whether a new deployment gets a volume by default, if its clusters are suitable. The default
// never overrides a conflicting setting of the user, such as failover or a shard type that replicates.
func MayGetVolume(d *model.Deployment, class model.Class) bool {
	if !d.Defaults.Safe || !class.LeavesOutPersistent() || !HasObjects(d, class) {
		return false
	}
	failsOver := d.Failover != nil && d.Failover.Enabled
	return !failsOver && (d.Everywhere() || !asksForCopies(d)) && volumeObstacle(d, class) == ""
}

// asksForCopies reports whether a deployment asks for replication, by its shard type or its replica count. A data grid
// on a volume does not replicate.
func asksForCopies(d *model.Deployment) bool {
	return d.ODGM != nil && (valueOr(d.ODGM.ShardType, ownShardsOnly) != ownShardsOnly || valueOr(d.ODGM.ReplicaCount, 1) > 1)
}

// makeFirst makes the first plan of a deployment that does not run everywhere, and so decides Defaults.Volume. Unless
// the user asks for a volume, it first plans with the objects in memory, and uses a volume only if that plan needs a
// single cluster. So the default volume never lowers the number of clusters.
func makeFirst(in Input, class model.Class) (Plan, error) {
	in.Deployment.Defaults.Volume = false
	byDefault := !asksForVolume(&in.Deployment, class)
	if byDefault {
		p, err := makeInMemory(in, class)
		if err != nil || !MayGetVolume(&in.Deployment, class) || !p.needsOneCluster(&in.Deployment) {
			return p, err
		}
		c := in.cluster(p.Units[0].TargetCluster)
		p.VolumeUndecided = c.AccessUndetected && in.PreviewOnly
		if hasNoVolumes := !c.AccessUndetected && !c.Capabilities.Platform && !c.Capabilities.HasKubernetesAccess(); p.VolumeUndecided || hasNoVolumes {
			return p, nil
		}
	}
	p, err := makePersistent(in, class)
	p.Defaults.Volume = p.Volume() != nil || byDefault && p.NoVolume != "" // in memory too, so that later plans go on saying why
	return p, err
}

// needsOneCluster reports whether a plan has one unit, and would not have more in a larger fleet.
func (p *Plan) needsOneCluster(d *model.Deployment) bool {
	if len(p.Units) != 1 || p.Requirements.Clusters != 1 || p.Shortfall != "" {
		return false
	}
	isNamed := slices.Contains(d.TargetEnvs, p.Units[0].TargetCluster)
	isFixed := d.Placement != nil && d.Placement.Clusters != nil
	lacksAvailability := d.NFRRequirements.Availability != nil && p.Requirements.AchievedAvailability < p.Requirements.Availability
	return isNamed || isFixed || !lacksAvailability
}

// sitesGetVolumes decides Defaults.Volume for a deployment that runs everywhere. Only the platform's CRM supports
// volumes, so there is no volume by default unless some site runs that CRM. isKnown is false until the kind of CRM is
// known for some site.
func (w *work) sitesGetVolumes(sites []int, class model.Class) (gets, isKnown bool) {
	if asks := asksForVolume(w.d, class); asks || len(sites) == 0 || !MayGetVolume(w.d, class) {
		return asks, true
	}
	for _, site := range sites {
		if c := &w.clusters[site]; !c.AccessUndetected {
			gets, isKnown = gets || c.Capabilities.Platform, true
		}
	}
	return gets, isKnown
}

// awaitVolumeFacts returns the error for a first plan that can't know yet whether a cluster supports volumes. The plan
// must wait, because a deployment that starts in memory never gets a volume later.
func awaitVolumeFacts(cluster string) error {
	return Errorf(model.ReasonAwaitingProbes, "a class with objects waits for the first answer of cluster %s and of its Kubernetes, to know whether it has volumes", cluster)
}

// oneCore is the CPU limit with which a data grid uses a single thread.
const oneCore model.Quantity = "1"

// limitOverlap sets a default CPU limit of one core, so that the data grid runs only one call of a WebAssembly module
// at a time. Concurrent calls to one object would lose updates. Data grids that replicate get no such limit, because
// they can lose updates anyway.
func (w *work) limitOverlap(grid *model.UnitODGM, class model.Class, functions []model.FunctionDeploymentSpec) {
	if !w.d.Defaults.Safe || grid.CPULimit != nil || valueOr(grid.ShardType, "") != ownShardsOnly {
		return
	}
	if HasObjects(w.d, class) && len(ModuleURLs(functions)) > 0 {
		grid.CPULimit, grid.CPULimitIsDefault = new(oneCore), true
	}
}
