package dispatch

import (
	"cmp"
	"context"
	"slices"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/decision"
)

// makeVerifyCall finds out what a cluster runs under a record's id, and which other units of the deployment it runs.
// The other units matter if the record is out of date, as after a restore: a later release may have replaced the unit
// by one with another id. The recorded unit would then wrongly seem lost.
func makeVerifyCall(ctx context.Context, cluster crm.ClusterAccess, c unitCall) decision.Result {
	id := cmp.Or(c.record.CRMID, c.record.ID)
	seen := &decision.UnitObservation{NoKubernetesAccess: cluster.Kubernetes == nil}
	var err error
	if seen.NoKubernetesAccess {
		err = askPhase(ctx, cluster, c, id).Err
	} else {
		seen.FunctionsDigest, err = cluster.Kubernetes.RunningFunctions(ctx, c.from, id)
	}
	seen.Gone = crm.ClassOf(err) == crm.ClassNotFound
	if seen.Gone {
		err = nil
	}
	if err == nil && !seen.NoKubernetesAccess {
		seen.OtherUnits, err = cluster.Kubernetes.UnitNotes(ctx, c.from, c.class)
		seen.OtherUnits = slices.DeleteFunc(notesFor(c.key, c.from.Owner, seen.OtherUnits), func(note crm.Note) bool { return note.Unit == id })
	}
	if err != nil {
		return decision.Result{Call: c.call, Err: err}
	}
	return decision.Result{Call: c.call, Observation: seen}
}
