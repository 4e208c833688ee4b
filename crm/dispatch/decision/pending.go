package decision

import (
	"cmp"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Pending holds new information about a deployment that is not yet recorded.
type Pending struct {
	// Results holds the results of the units' own calls.
	Results map[storage.UnitRef]Result
	// Reports holds observations of units from other sources, such as drift detection.
	Reports   map[storage.UnitRef]Result
	Evictions map[string]*Eviction
	// CannotLeave lists the clusters that the deployment could not leave when it was last asked to.
	CannotLeave []string
	// ClaimCluster is the cluster in which a new deployment's PersistentVolumeClaim was found to exist already, or "".
	ClaimCluster string
	// begun and revoked apply to a group of deployments that are released together. begun holds the clusters that have
	// accepted the change of some member. revoked holds the clusters in which the group's change is revoked, because
	// the cluster's maintenance window closed.
	begun, revoked map[string]bool
}

// Apply returns the stored unit records, updated with the pending results and reports. The result of a unit's own call
// is applied last, because it is fresher than a report.
func (p Pending) Apply(s Stored, now time.Time) []model.UnitStatus {
	moved := make([]model.UnitStatus, 0, len(s.Units))
	for _, unit := range s.Units {
		ref, gone := storage.RefOf(unit), false
		if p.begun[unit.Cluster] {
			unit.OldRevision = 0
		}
		if o, seen := p.Reports[ref]; seen && o.FoundUnit == nil {
			unit, gone = ApplyResult(unit, o, now)
		}
		if o, learnt := p.Results[ref]; learnt {
			unit, gone = ApplyResult(unit, o, now)
		}
		if p.revoked[unit.Cluster] {
			unit = revoke(unit, Result{Content: unit.Content()}, now)
		}
		if !gone {
			moved = append(moved, unit)
		}
	}
	return p.addFound(s, moved, now)
}

// A control plane that was rebuilt from users' documents has no record of the units that its predecessor created, or of
// where they are. It would create empty units next to them, and clients would reach the old and the new units at
// random. So for each new deployment it searches the clusters for units whose note (crm.Note, metadata in Kubernetes)
// names that deployment, and adopts them; see crm/dispatch/search.go.

// foundText is the message in the record of a unit that was found running in a cluster without a record.
const foundText = "found running, without a record of it"

// addFound adds a record for each unit that was found in a cluster and has no record yet.
func (p Pending) addFound(s Stored, units []model.UnitStatus, now time.Time) []model.UnitStatus {
	d, count := &s.Deployment, len(units)
	for ref, note := range p.found() {
		isIt := func(u model.UnitStatus) bool {
			return u.Cluster == ref.Cluster && (u.ID == note.Unit || u.CRMID == note.Unit)
		}
		if slices.ContainsFunc(units, isIt) {
			continue
		}
		units = append(units, model.UnitStatus{
			ID: note.Unit, DeploymentKey: d.Key, Cluster: ref.Cluster, Generation: d.Generation, Revision: d.Revision, Phase: model.UnitDeploying, LastTransitionTime: now, Grid: note.GridDigest, Stateful: note.Stateful, Copies: note.Replicates, Verification: model.Verification{State: model.Unverified},
			UnitCall:    model.UnitCall{CRMID: note.Unit, Message: foundText, Served: note.Stateful},
			UnitStorage: model.UnitStorage{Volume: note.Volume},
		})
		if last := s.lastSeenIn(ref.Cluster); last != nil && p.Results[storage.RefOf(*last)].FoundUnit != nil {
			goBack(&units[len(units)-1], last, now)
		}
	}
	if len(units) > count {
		slices.SortFunc(units, storage.CompareUnits)
	}
	return units
}

// lastSeenIn returns the deployment's unit record in a cluster, if this control plane has seen the deployment run there
// since the last restore. Otherwise it returns nil.
func (s Stored) lastSeenIn(cluster string) *model.UnitStatus {
	u := plan.NewestWanted(plan.UnitsIn(s.Units, cluster))
	if u == nil || s.WasRestored() || u.Verification.State != "" {
		return nil
	}
	if mayHaveObjects := u.GridPod != "" || u.InheritsClaim; !mayHaveObjects {
		return nil
	}
	return u
}

// goBack completes found, the record of a unit that was found at a site instead of last, the unit that we last saw
// there. This happens if the site has started from an old disk. The site is out of date, and our records are not. So
// found needs no verification, the other sites' records stay trusted, and the rollout updates this site as usual. found
// keeps the revision number of last. Otherwise a second backup before that revision would be made, and would hold the
// old disk's objects.
func goBack(found, last *model.UnitStatus, now time.Time) {
	if last.UsesClaim() {
		inherit(found, last)
	}
	found.Verification, found.Revision, found.WentBack = model.Verification{}, last.Revision, now.UnixMilli()
}

func (p Pending) found() map[storage.UnitRef]*crm.Note {
	var all map[storage.UnitRef]*crm.Note
	add := func(cluster string, note *crm.Note) {
		if all == nil {
			all = map[storage.UnitRef]*crm.Note{}
		}
		all[storage.UnitRef{Cluster: cluster, Unit: note.Unit}] = note
	}
	for _, heard := range []map[storage.UnitRef]Result{p.Results, p.Reports} {
		for ref, o := range heard {
			if o.FoundUnit != nil {
				add(ref.Cluster, o.FoundUnit)
			}
			if o.Observation != nil {
				for _, note := range o.Observation.OtherUnits {
					add(ref.Cluster, &note)
				}
			}
		}
	}
	return all
}

// PlaceWhereFound marks a new deployment as placed in the clusters where its units or its claim were
// found.
func (p Pending) PlaceWhereFound(d *model.Deployment) {
	if !IsNew(*d) || d.Everywhere() {
		return
	}
	for ref, note := range p.found() {
		d.ShardType = note.ShardType
		if note.Volume != nil {
			d.VolumeClaim = note.Volume.Claim
		}
		if !plan.IsPlaced(d.PlacedOn, ref.Cluster) {
			d.PlacedOn = append(d.PlacedOn, model.PlacedCluster{Cluster: ref.Cluster, NodeIDs: note.Nodes})
		}
	}
	if len(d.PlacedOn) == 0 && p.ClaimCluster != "" {
		d.ShardType, d.VolumeClaim, d.PlacedOn = plan.ReplicatingShardType, plan.ClaimNameOf(d), []model.PlacedCluster{{Cluster: p.ClaimCluster}}
		d.Defaults.Volume = d.Defaults.Safe
	}
	slices.SortFunc(d.PlacedOn, func(a, b model.PlacedCluster) int { return cmp.Compare(a.Cluster, b.Cluster) })
}

// TakeFoundDefaults handles a deployment whose units were found already running. It gives the deployment the set of
// defaults with which those units were created, so that its plan keeps them. This also applies after the first plan,
// because a unit at a site is found only then. Once a recorded unit has served, the recorded defaults stay.
func (p Pending) TakeFoundDefaults(s *Stored) {
	if slices.ContainsFunc(s.Units, func(u model.UnitStatus) bool { return u.Served || u.Phase == model.UnitRunning }) {
		return
	}
	common := model.DeploymentDefaults{Safe: true, Volume: true}
	for _, note := range p.found() {
		common.Safe = common.Safe && note.Defaults.Safe
		common.Volume = common.Volume && note.Defaults.Volume
		s.Deployment.Defaults = common
	}
}

// NoVolumeReason returns why a deployment must keep its objects in memory instead of on a volume, or "" if it need not.
// With Defaults.Safe, a PersistentVolumeClaim that is only slow to bind does not cause that fallback.
func (p Pending) NoVolumeReason(d *model.Deployment, units []model.UnitStatus) string {
	if slices.ContainsFunc(units, plan.ServedOnVolume) {
		return ""
	}
	for ref, o := range p.Results {
		if o.ClaimIsSlow && d.Defaults.Safe {
			continue
		}
		// A deployment that sets odgm.volume (Volume.Request) has asked for a volume explicitly. It waits for its
		// volume, and does not fall back to memory.
		if unit, _ := storage.FindUnit(units, ref); o.NoVolume != "" && unit.Volume != nil && unit.Volume.Request == nil {
			return "cluster " + ref.Cluster + ": " + o.NoVolume
		}
	}
	return ""
}
