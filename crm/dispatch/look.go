package dispatch

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// callLook is the only call that an unverified record gets. It changes nothing in the cluster.
const callLook = "look"

// onlyReads reports whether a call asks the CRM for no change.
func onlyReads(call string) bool { return call == callStatus || call == callLook }

// sighting is what a look has seen of a unit.
type sighting struct {
	gone bool
	// functions is a digest of the unit's functions. It is empty without access to Kubernetes, which blind reports.
	functions string
	blind     bool
	// others are the deployment's other units in the cluster.
	others []crm.Note
}

// look finds out what a cluster runs under a record's id, and beside it. A release that changed the data grid
// has left a unit of another id, so the recorded one merely looks lost.
func look(ctx context.Context, cluster crm.Cluster, c unitCall) callResult {
	id := cmp.Or(c.record.CRMID, c.record.ID)
	seen := &sighting{blind: cluster.Kubernetes == nil}
	var err error
	if seen.blind {
		err = askPhase(ctx, cluster, c, id).err
	} else {
		seen.functions, err = cluster.Kubernetes.RunningFunctions(ctx, c.from, id)
	}
	if seen.gone = crm.ClassOf(err) == crm.ClassNotFound; seen.gone {
		err = nil
	}
	if err == nil && !seen.blind {
		seen.others, err = cluster.Kubernetes.Notes(ctx, c.from, c.class)
		seen.others = slices.DeleteFunc(notesFor(c.key, seen.others), func(note crm.Note) bool { return note.Unit == id })
	}
	if err != nil {
		return callResult{call: c.call, err: err}
	}
	return callResult{call: c.call, seen: seen}
}

// applySighting is applyResult for a look. The data grid of a unit never changes, so only its functions can differ
// from the record. A record that ends up as Differs may still match the plan, see verifier.adopt.
func applySighting(record model.UnitStatus, seen *sighting, now time.Time) (next model.UnitStatus, gone bool) {
	recorded := record.Verification.Functions
	record.Verification, record.LastError, record.Attempts, record.NextRetryAt = model.Verification{}, "", 0, nil
	switch {
	case seen.gone && len(seen.others) > 0:
		return record, true
	case seen.gone && plan.CouldServe(record):
		if seen.blind { // a newer unit may run in its place
			record.Verification.State = model.Differs
		}
		return lose(record, now), false
	case seen.gone:
	case seen.blind:
		record.Verification = model.Verification{State: model.Unseen, Functions: recorded}
	case seen.functions != recorded, record.Phase == model.UnitDeleting: // a later rollback may have kept the unit
		if !plan.CouldServe(record) {
			record = enter(record, model.UnitDeploying, foundText, now)
		}
		record.CRMID, record.StandsFor, record.Runs = cmp.Or(record.CRMID, record.ID), unknownContent, ""
		record.Verification = model.Verification{State: model.Differs, Functions: seen.functions}
	}
	return record, false
}
