package decision

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// A rollout admits a change while the cluster's maintenance window is open, but the calls may come much later. So the
// unit's record is marked with OldRevision, and the window is checked again before each call. If the window has closed
// while the old version still serves, the change is revoked, and the cluster waits for the rollout to admit it again.

// markRevocable sets OldRevision in the records that a decision has begun to change, so that the change can be revoked
// if the window closes. before holds the records from before the decision, and units holds the new ones. Both are
// sorted.
func (r rolloutResult) markRevocable(before, units []model.UnitStatus, now time.Time) {
	for i, step := range r.Steps {
		c := &r.Clusters[i]
		if c.Window == nil {
			continue
		}
		there := plan.UnitsIn(units, c.Name)
		for j := range there {
			u := &there[j]
			was, existed := storage.FindUnit(before, storage.RefOf(*u))
			isChanged := !existed || was.Content() != u.Content() || was.Phase == model.UnitDeleting && u.Phase != model.UnitDeleting
			makesRoom := existed && was.Phase != model.UnitDeleting && u.Successor != ""
			switch {
			case step.Revocable && (isChanged || makesRoom):
				u.OldRevision = cmp.Or(was.OldRevision, c.Revision, 1)
				if was.Runs != "" && u.Runs != "" {
					u.Runs = unknownContent // the earlier change may not have arrived
				}
			case isChanged:
				u.OldRevision = 0
			case u.OldRevision != 0 && u.Runs != "" && step.Due == rollout.DueNeither:
				*u = takeBack(*u, now) // no call is due for a change that is no longer wanted
				u.OldRevision = 0
			}
		}
	}
}

// ServingUnit returns the id of the unit that serves until a revocable change has begun, or "" if the record has
// no such change.
func ServingUnit(in *Input, units []model.UnitStatus, record model.UnitStatus) string {
	leaves := func() bool { return !in.Desired.Unplanned && in.Desired.Plan.UnitIn(record.Cluster) == nil }
	if record.OldRevision == 0 || leaves() {
		return ""
	}
	return servingUntil(record, units)
}

func servingUntil(record model.UnitStatus, units []model.UnitStatus) string {
	if record.Runs != "" || record.Phase == model.UnitDeleting {
		return record.CRMID
	}
	there := plan.UnitsIn(units, record.Cluster)
	if at := slices.IndexFunc(there, func(u model.UnitStatus) bool { return u.ID != record.ID && plan.CouldServe(u) }); at >= 0 {
		return there[at].CRMID
	}
	return ""
}

// revoke returns a unit's record with its pending change undone, because the window closed before the change began. It
// is pure.
func revoke(record model.UnitStatus, o Result, now time.Time) model.UnitStatus {
	old := record.OldRevision
	if old == 0 || o.Content != record.Content() {
		return record // a newer decision has taken over
	}
	record.OldRevision, record.InWave = 0, false
	phase := model.UnitDeploying // the next status call finds the old version
	switch runs := record.Runs; {
	case record.Phase == model.UnitDeleting:
		record.Successor = ""
	case runs == "":
		phase = model.UnitDeleting
	case o.MayHaveArrived:
		record = takeBack(record, now)
	default:
		record.StandsFor, record.Runs, record.Revision = runs, "", old
		if runs == record.ID {
			record.StandsFor = ""
		}
		record.Phase = model.UnitRunning
	}
	return withMessage(enter(record, phase, "", now), model.ReasonWindowClosed, "its window closed before the change had begun")
}

// RevokeTogether applies to a group of deployments that are released together. It makes sure that a closing window
// revokes the changes of all members at a site, or of none. Once the site has accepted one member's change, the other
// changes go ahead. Until every member's call has a result, the revocations stay pending and are not recorded.
func RevokeTogether(members []Stored, pending []Pending) {
	begun, revoked, silent := map[string]bool{}, map[string]bool{}, map[string]bool{}
	for i := range members {
		for _, u := range members[i].Units {
			if !interrupts(u, members[i].Units) {
				continue
			}
			switch o, isKnown := pending[i].Results[storage.RefOf(u)]; {
			case o.revokes(u):
				revoked[u.Cluster] = true
			case isKnown && o.accepts(u):
				begun[u.Cluster] = true
			default:
				silent[u.Cluster] = true
			}
		}
	}
	for i := range members {
		maps.DeleteFunc(pending[i].Results, func(ref storage.UnitRef, o Result) bool {
			u, _ := storage.FindUnit(members[i].Units, ref)
			return o.revokes(u) && silent[u.Cluster] && !begun[u.Cluster]
		})
		pending[i].begun, pending[i].revoked = begun, revoked
	}
	maps.DeleteFunc(revoked, func(cluster string, _ bool) bool { return silent[cluster] })
}

// interrupts reports whether a record has a revocable change that replaces a serving unit. The first unit of a group's
// new member replaces nothing, so it is revoked or deployed according to what happens to the other members.
func interrupts(record model.UnitStatus, units []model.UnitStatus) bool {
	return record.OldRevision != 0 && servingUntil(record, units) != ""
}

// accepts reports whether a result says that the cluster has accepted the present change of a record.
func (o Result) accepts(record model.UnitStatus) bool {
	return o.Err == nil && !o.Revoked && !OnlyReads(o.Call) && o.Content == record.Content()
}

// revokes reports whether a result revokes the present change of a record.
func (o Result) revokes(record model.UnitStatus) bool {
	return o.Revoked && record.OldRevision != 0 && o.Content == record.Content()
}
