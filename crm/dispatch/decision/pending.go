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
	Results   map[storage.UnitRef]Result
	Reports   map[storage.UnitRef]Result
	Evictions map[string]*Eviction
	Stuck     []string
	ClaimIn   string
	// begun and revoked are the clusters in which the change of the deployment's group has begun, or is revoked.
	begun, revoked map[string]bool
}

// Apply updates the records with the pending updates. A call's own result is fresher than an
// outside observation.
func (p Pending) Apply(s Stored, now time.Time) []model.UnitStatus {
	moved := make([]model.UnitStatus, 0, len(s.Units))
	for _, unit := range s.Units {
		ref, gone := storage.RefOf(unit), false
		if p.begun[unit.Cluster] {
			unit.OldRevision = 0
		}
		if o, seen := p.Reports[ref]; seen && o.Found == nil {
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

// A control plane that was rebuilt from documents has no record of the units that its predecessor
// created, or of where they are. It would create empty units next to them, and clients would reach
// the old and the new units at random. So for each new deployment it looks for notes on existing
// units, see crm/dispatch/seek.go, and continues with the units that it finds.

// foundText is the message in the record of a unit that was found this way.
const foundText = "found running, without a record of it"

// addFound adds the records of units that were found.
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
			ID: note.Unit, DeploymentKey: d.Key, Cluster: ref.Cluster, Generation: d.Generation, Revision: d.Revision, Phase: model.UnitDeploying, LastTransitionTime: now, Grid: note.Grid, Stateful: note.Stateful, Copies: note.Copies, Verification: model.Verification{State: model.Unverified},
			UnitCall:    model.UnitCall{CRMID: note.Unit, Message: foundText, Served: note.Stateful},
			UnitStorage: model.UnitStorage{Volume: note.Volume},
		})
		if last := s.lastSeenIn(ref.Cluster); last != nil && p.Results[storage.RefOf(*last)].Found != nil {
			goBack(&units[len(units)-1], last, now)
		}
	}
	if len(units) > count {
		slices.SortFunc(units, storage.CompareUnits)
	}
	return units
}

// lastSeenIn returns the record of a cluster in which this control plane has seen the deployment run since the last
// restore, or nil.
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

// goBack describes a unit that was found in place of the last one. The site has started from an old disk, so the records
// of the other sites stay trusted, and this one changes in its turn. It keeps its number, or a second backup before
// that revision would have the old objects.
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
			if o.Found != nil {
				add(ref.Cluster, o.Found)
			}
			if o.Seen != nil {
				for _, note := range o.Seen.Others {
					add(ref.Cluster, &note)
				}
			}
		}
	}
	return all
}

// PlaceFound marks a new deployment as placed in the clusters where its units or its claim were
// found.
func (p Pending) PlaceFound(d *model.Deployment) {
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
	if len(d.PlacedOn) == 0 && p.ClaimIn != "" {
		d.ShardType, d.VolumeClaim, d.PlacedOn = plan.CopyingShards, plan.ClaimOf(d), []model.PlacedCluster{{Cluster: p.ClaimIn}}
		d.Defaults.Volume = d.Defaults.Safe
	}
	slices.SortFunc(d.PlacedOn, func(a, b model.PlacedCluster) int { return cmp.Compare(a.Cluster, b.Cluster) })
}

// TakeFoundDefaults gives a deployment the defaults of the units that were found, so that its plan continues them. A
// site's unit is found only after the first plan. Once a recorded unit has served, the recorded defaults stay.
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

// NoVolume returns why a deployment falls back to memory, or "" if it does not. With the safe defaults, a claim
// that is only slow to bind is no such cause.
func (p Pending) NoVolume(d *model.Deployment, units []model.UnitStatus) string {
	if slices.ContainsFunc(units, plan.ServedOnVolume) {
		return ""
	}
	for ref, o := range p.Results {
		if o.ClaimIsSlow && d.Defaults.Safe {
			continue
		}
		// A deployment that sets odgm.volume has asked for one explicitly, so it may wait for its
		// volume.
		if unit, _ := storage.FindUnit(units, ref); o.NoVolume != "" && unit.Volume != nil && unit.Volume.Request == nil {
			return "cluster " + ref.Cluster + ": " + o.NoVolume
		}
	}
	return ""
}
