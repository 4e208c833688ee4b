package dispatch

import (
	"cmp"
	"context"
	"slices"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/decision"
)

// look finds out what a cluster runs under a record's id, and beside it. A release that changed the data grid
// has left a unit of another id, so the recorded one merely looks lost.
func look(ctx context.Context, cluster crm.Cluster, c unitCall) decision.Result {
	id := cmp.Or(c.record.CRMID, c.record.ID)
	seen := &decision.Sighting{Blind: cluster.Kubernetes == nil}
	var err error
	if seen.Blind {
		err = askPhase(ctx, cluster, c, id).Err
	} else {
		seen.Functions, err = cluster.Kubernetes.RunningFunctions(ctx, c.from, id)
	}
	seen.Gone = crm.ClassOf(err) == crm.ClassNotFound
	if seen.Gone {
		err = nil
	}
	if err == nil && !seen.Blind {
		seen.Others, err = cluster.Kubernetes.Notes(ctx, c.from, c.class)
		seen.Others = slices.DeleteFunc(notesFor(c.key, c.from.Owner, seen.Others), func(note crm.Note) bool { return note.Unit == id })
	}
	if err != nil {
		return decision.Result{Call: c.call, Err: err}
	}
	return decision.Result{Call: c.call, Seen: seen}
}
