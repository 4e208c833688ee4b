package dispatch

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// A control plane that was rebuilt from documents has no record of the units that its predecessor
// created, or of where they are. It would create empty units next to them, and clients would reach
// the old and the new units at random. So for each new deployment it looks for notes on existing
// units, see seek.go, and continues with the units that it finds.

// foundText is the message in the record of a unit that was found this way.
const foundText = "found running, without a record of it"

// noteFor returns the note to attach to a unit.
func noteFor(d model.Deployment, record model.UnitStatus) crm.Note {
	if record.Grid == "" {
		return crm.Note{} // the unit's original settings are unknown
	}
	note := crm.Note{
		Unit: cmp.Or(record.CRMID, record.ID), Deployment: d.Key,
		Grid: record.Grid, Stateful: record.Stateful, Copies: record.Copies, ShardType: d.ShardType, Volume: record.Volume,
	}
	if at := slices.IndexFunc(d.PlacedOn, func(p model.PlacedCluster) bool { return p.Cluster == record.Cluster }); at >= 0 {
		note.Nodes = d.PlacedOn[at].NodeIDs
	}
	return note
}

// findRunning looks for a unit that already runs in a cluster, before a new one is deployed there.
// The cluster may have been unreachable when the deployment was new. If there are several units, it
// prefers one whose data grid can be kept.
func (r *run) findRunning(ctx context.Context, cluster crm.Cluster, c unitCall) (o callResult) {
	if cluster.Kubernetes == nil || !c.first || c.call != callDeploy {
		return callResult{}
	}
	o = callResult{call: c.call}
	var notes []crm.Note
	notes, o.err = r.notesOf(ctx, c.record.Cluster, cluster.Kubernetes, c.key, c.class)
	for i, note := range notes {
		switch {
		case note.Unit == c.unit.ID:
			// It is the unit that we are about to deploy, but it may have been changed in place since.
			if o = look(ctx, cluster, c); o.err == nil && (o.seen.gone || c.record.CRMID != "") {
				return callResult{}
			}
			return o
		case o.found == nil || o.found.Grid != c.record.Grid && note.Grid == c.record.Grid:
			o.found = &notes[i]
		}
	}
	return o
}

// addFound adds the records of units that were found.
func (p pendingUpdates) addFound(d model.Deployment, units []model.UnitStatus, now time.Time) []model.UnitStatus {
	count := len(units)
	for ref, note := range p.found() {
		isIt := func(u model.UnitStatus) bool {
			return u.Cluster == ref.Cluster && (u.ID == note.Unit || u.CRMID == note.Unit)
		}
		if slices.ContainsFunc(units, isIt) {
			continue
		}
		units = append(units, model.UnitStatus{
			ID: note.Unit, CRMID: note.Unit, DeploymentKey: d.Key, Cluster: ref.Cluster,
			Generation: d.Generation, Revision: d.Revision, Phase: model.UnitDeploying, Message: foundText, LastTransitionTime: now,
			Grid: note.Grid, Stateful: note.Stateful, Copies: note.Copies, Served: note.Stateful, Volume: note.Volume,
			Verification: model.Verification{State: model.Unverified},
		})
	}
	if len(units) > count {
		slices.SortFunc(units, storage.CompareUnits)
	}
	return units
}

func (p pendingUpdates) found() map[storage.UnitRef]*crm.Note {
	var all map[storage.UnitRef]*crm.Note
	add := func(cluster string, note *crm.Note) {
		if all == nil {
			all = map[storage.UnitRef]*crm.Note{}
		}
		all[storage.UnitRef{Cluster: cluster, Unit: note.Unit}] = note
	}
	for _, heard := range []map[storage.UnitRef]callResult{p.results, p.reports} {
		for ref, o := range heard {
			if o.found != nil {
				add(ref.Cluster, o.found)
			}
			if o.seen != nil {
				for _, note := range o.seen.others {
					add(ref.Cluster, &note)
				}
			}
		}
	}
	return all
}

// placeFound marks a new deployment as placed in the clusters where its units or its claim were
// found.
func (p pendingUpdates) placeFound(d *model.Deployment) {
	if !isNew(*d) || d.Everywhere() {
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
	if len(d.PlacedOn) == 0 && p.claimIn != "" {
		d.ShardType, d.VolumeClaim, d.PlacedOn = plan.CopyingShards, plan.ClaimOf(d), []model.PlacedCluster{{Cluster: p.claimIn}}
	}
	slices.SortFunc(d.PlacedOn, func(a, b model.PlacedCluster) int { return cmp.Compare(a.Cluster, b.Cluster) })
}
