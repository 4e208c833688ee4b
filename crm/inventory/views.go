package inventory

import (
	"iter"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// ClusterView is a cluster as it is recorded. It is a copy, but what its fields
// point to is shared and must not be changed.
type ClusterView struct {
	Spec model.Cluster
	// Health is the cluster's recorded health. If none is recorded, it is Unknown with the reason NotProbed.
	Health model.ClusterHealth
	// StatusObservedAt is when this node saw Health.Status begin, on its own monotonic clock. It is zero if the status
	// began before this node started to watch. In contrast, Health.Since uses the clock of the node that was the leader
	// then.
	StatusObservedAt time.Time
	// Units counts the units recorded in the cluster, in any phase.
	Units int
}

// ReasonNotProbed is the reason of a cluster's health when none is recorded.
const ReasonNotProbed = "NotProbed"

// UnitRef is the part of a unit's record that locates the unit.
type UnitRef struct {
	Deployment, Cluster, Unit string
	// CRMID is the CRM's id for the unit. It is empty until the CRM has answered.
	CRMID string
	Phase model.UnitPhase
	// NeedsUplink means that the unit would not start while its site is offline. It is false for a unit that is being
	// deleted.
	NeedsUplink bool
	// Ailment is the reason code of a problem that the unit has, if an operator should look at the cluster because of
	// it; otherwise "". See model.UnitStatus.Ailment.
	Ailment string
}

// ids returns the ids under which the unit can be found.
func (r *UnitRef) ids() []string {
	if r.CRMID == "" || r.CRMID == r.Unit {
		return []string{r.Unit}
	}
	return []string{r.Unit, r.CRMID}
}

// view builds a ClusterView; entry must hold a document.
func (s *snapshot) view(name string, entry *clusterEntry) ClusterView {
	units, _ := s.counts.Get(name)
	view := ClusterView{Spec: *entry.spec, StatusObservedAt: entry.noted, Units: units}
	if entry.health != nil {
		view.Health = *entry.health
	} else {
		view.Health = model.ClusterHealth{ClusterName: name, Status: model.ClusterUnknown, Reason: ReasonNotProbed, Message: "the cluster has not been probed yet"}
	}
	return view
}

// Clusters returns all clusters, sorted by name. The slice is shared and immutable; do not modify
// it. Calls between two changes return the same slice.
func (i *Inventory) Clusters() []ClusterView {
	s := i.current.Load()
	return s.list.get(s.views)
}

func (s *snapshot) views() []ClusterView {
	views := make([]ClusterView, 0, s.clusters.Len())
	s.clusters.Scan(func(name string, entry *clusterEntry) bool {
		if entry.spec != nil {
			views = append(views, s.view(name, entry))
		}
		return true
	})
	return views
}

// Specs yields all clusters as they are stored, sorted by name. It copies nothing, so do not modify them.
func (i *Inventory) Specs() iter.Seq[*model.Cluster] {
	return func(yield func(*model.Cluster) bool) {
		i.current.Load().clusters.Scan(func(_ string, entry *clusterEntry) bool { return entry.spec == nil || yield(entry.spec) })
	}
}

// Cluster returns one cluster, and false when there is none of that name.
func (i *Inventory) Cluster(name string) (ClusterView, bool) {
	s := i.current.Load()
	entry, known := s.clusters.Get(name)
	if !known || entry.spec == nil {
		return ClusterView{}, false
	}
	return s.view(name, entry), true
}

// ClassOf returns the PACKAGE.CLASS of a deployment, or "" if the deployment does not exist.
func (i *Inventory) ClassOf(deployment string) string {
	class, _ := i.current.Load().classes.Get(deployment)
	return class
}

// Infos returns the summaries of all clusters for the API's cluster list, sorted by name. The caller owns the slice;
// what its elements point to is shared.
func (i *Inventory) Infos() []model.ClusterInfo {
	views := i.Clusters()
	infos := make([]model.ClusterInfo, len(views))
	for n := range views {
		infos[n] = views[n].Info()
	}
	return infos
}

// Info returns the summary of the cluster for the API's cluster list.
func (v *ClusterView) Info() model.ClusterInfo {
	return model.ClusterInfo{
		Name: v.Spec.Name, Health: v.Health, BaseURL: v.Spec.BaseURL, Protocol: v.Spec.Protocol,
		Labels: v.Spec.Labels, Environments: v.Spec.Environments, Weight: v.weight(),
		Protected: v.Spec.IsProtected(), Cordoned: v.Spec.Cordoned, Draining: v.Spec.Draining, ManagedBy: v.Spec.ManagedBy, Window: v.Spec.Window,
		PreviousWindow: v.Spec.PreviousWindow, Units: v.Units, Capacity: v.capacity(), ResourceVersion: v.Spec.ResourceVersion,
	}
}

func (v *ClusterView) weight() uint32 {
	if v.Spec.Weight != nil {
		return *v.Spec.Weight
	}
	return model.DefaultWeight
}

// capacity returns the capacity from the document, or else the one that the CRM reports; nil means
// no limit.
func (v *ClusterView) capacity() *uint32 {
	switch {
	case v.Spec.Capacity != nil:
		return v.Spec.Capacity
	case v.Health.Load != nil:
		return v.Health.Load.Capacity
	}
	return nil
}

// UnitsOn returns the units recorded in a cluster, sorted by deployment and
// unit. The caller owns the slice.
func (i *Inventory) UnitsOn(cluster string) []UnitRef {
	s := i.current.Load()
	count, _ := s.counts.Get(cluster)
	return collect(make([]UnitRef, 0, count), s, cluster)
}

// Ailments returns the reasons of the problems that units have in a cluster (UnitRef.Ailment), one for each affected
// deployment.
func (i *Inventory) Ailments(cluster string) (all []string) {
	last := ""
	under(i.current.Load().ailing, func(_ string, ref *UnitRef) bool {
		if ref.Deployment != last {
			all, last = append(all, ref.Ailment), ref.Deployment
		}
		return true
	}, cluster)
	return all
}

func collect(refs []UnitRef, s *snapshot, cluster string) []UnitRef {
	under(s.units, func(_ string, ref *UnitRef) bool {
		refs = append(refs, *ref)
		return true
	}, cluster)
	return refs
}

// RunningUnits counts the units that are recorded as running, except in unhealthy clusters: their
// records show only the last known state.
func (i *Inventory) RunningUnits() (running int) {
	s := i.current.Load()
	s.units.Scan(func(_ string, ref *UnitRef) bool {
		if health := s.entry(ref.Cluster).health; ref.Phase == model.UnitRunning && (health == nil || health.Status != model.ClusterUnhealthy) {
			running++
		}
		return true
	})
	return running
}

// FindUnit returns the units that have the given id, either as our own id for the unit or as the CRM's, sorted by
// cluster. The caller owns the slice.
func (i *Inventory) FindUnit(id string) []UnitRef {
	var refs []UnitRef
	under(i.current.Load().ids, func(_ string, ref *UnitRef) bool {
		refs = append(refs, *ref)
		return true
	}, id)
	return refs
}
