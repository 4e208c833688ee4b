package dispatch

import (
	"cmp"
	"context"
	"slices"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/model"
)

// noteFor returns the metadata to attach to a unit in Kubernetes. It names the unit's deployment and settings, so that
// a rebuilt control plane can recognize the unit.
func noteFor(d model.Deployment, record model.UnitStatus) crm.Note {
	if record.Grid == "" {
		return crm.Note{} // the unit's original settings are unknown
	}
	note := crm.Note{
		Unit: cmp.Or(record.CRMID, record.ID), Deployment: d.Key,
		GridDigest: record.Grid, Stateful: record.Stateful, Replicates: record.Copies, ShardType: d.ShardType, Volume: record.Volume,
		Defaults: d.Defaults,
	}
	if record.Volume != nil {
		note.Owner = kube.OwnerOf(&d)
	}
	if at := slices.IndexFunc(d.PlacedOn, func(p model.PlacedCluster) bool { return p.Cluster == record.Cluster }); at >= 0 {
		note.Nodes = d.PlacedOn[at].NodeIDs
	}
	return note
}

// findRunning looks for a unit of the deployment that already runs in a cluster without a record, before a new unit is
// deployed there. The search that each new deployment starts with may have missed this cluster, if it was unreachable
// then. If there are several units, findRunning prefers one whose data grid can be kept.
func (x caller) findRunning(ctx context.Context, cluster crm.ClusterAccess, c unitCall) (o decision.Result) {
	if cluster.Kubernetes == nil || !c.first || c.call != decision.CallDeploy {
		return decision.Result{}
	}
	o = decision.Result{Call: c.call}
	var notes []crm.Note
	notes, o.Err = x.notesOf(ctx, c.record.Cluster, cluster.Kubernetes, c.key, c.class, c.from.Owner)
	for i, note := range notes {
		switch {
		case note.Unit == c.unit.ID:
			// It is the unit that we are about to deploy, but it may have been changed in place since.
			if o = makeVerifyCall(ctx, cluster, c); o.Err == nil && (o.Observation.Gone || c.record.CRMID != "") {
				return decision.Result{}
			}
			return o
		case o.FoundUnit == nil || o.FoundUnit.GridDigest != c.record.Grid && note.GridDigest == c.record.Grid:
			o.FoundUnit = &notes[i]
		}
	}
	return o
}
