package dispatch

import (
	"reflect"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// decision is what is to be done about a deployment.
type decision struct {
	// units are the records to store before any call is made.
	units []model.UnitStatus
	// observed is what the deployment reports.
	observed model.DeploymentObserved
	// revision is the revision to write, if not nil.
	revision *model.Revision
	// name is the revision's display name.
	name   string
	events []model.Event
	// checks are the units in which the rollout's check is to be called.
	checks []model.UnitStatus
	// forget means that nothing is left of a deleted deployment.
	forget bool
	// returnTo is the document that replaces the deployment's in a rollback.
	returnTo *model.Deployment
	// again is the time until the decision may change without an outside event; 0 means never.
	again time.Duration
	// asksRevisions means that the revisions must be read before deciding.
	asksRevisions bool
}

// decide works out what is to be done. It is pure.
func decide(in input, h revisionHistory) decision {
	switch {
	case in.desired.deleting:
		return in.decideDeletion()
	case in.desired.unplanned:
		return in.decideWithoutPlan()
	}
	if s := in.stored; !h.loaded && s.deployment.Revision > 0 && (s.revision == nil || !s.revision.IsPlannedAs(in.desired.plan.Template, in.desired.plan.ClassSpec) || mayReturn(s.deployment)) {
		return decision{asksRevisions: true}
	}
	revision, isNew := nextRevision(in.stored, in.desired.plan, h, in.now)
	rollback, target := rollbackTargetOf(in.stored, in.desired.plan, h, in.canPinClass)
	places, moves := settlePlaces(in.stored.deployment.PlacedOn, in.desired.plan.Placed, in.units)
	roll := in.rollout(revision, rollback, places, h.returnsToGood(in.stored.deployment, in.desired.plan, revision.Revision))
	var p progress
	if in.desired.plan.Everywhere() {
		p = in.advanceSites(roll, revision.GoodSince != nil)
		if in.desired.plan.HoldsAll() {
			places = in.stored.deployment.PlacedOn // the previous file must find its volume again
		}
	} else {
		p = roll.advance()
	}
	rolledBack := p.status.Phase == model.RolloutRolledBack
	if p.asksRollbackTarget || rolledBack && rollback == rollbackUnknown {
		return decision{asksRevisions: true}
	}
	d := decision{again: p.again, name: roll.name}
	d.units = diff(desiredStep{
		desiredState: in.desired, start: p.start, places: places, known: in.known, open: in.open, revision: revision.Revision, capabilities: in.capabilities,
		hold: rolledBack && rollback.isEarlier(), withdraw: rolledBack && !rollback.isEarlier(),
	}, in.units, in.now)
	roll.markWave(p, in.desired, d.units)
	markLeaving(in.desired.plan.Leaving, d.units)
	if in.desired.plan.Everywhere() {
		in.markUntried(d.units)
	}
	if !rolledBack {
		d.checks = p.calls
	}
	if rolledBack && roll.carried(model.RolloutRolledBack) {
		d.returnTo = target // the decision to roll back is already recorded
	}
	if p.status.Phase == model.RolloutComplete {
		var news bool
		revision, news = proven(revision, in.stored, in.desired.plan, in.now)
		isNew = isNew || news
	}
	if class := &in.desired.plan.ClassSpec; isNew || !reflect.DeepEqual(revision.Class, class) {
		revision.Class = class // a revision of release 0.9 gets its class while the package still has it
		d.revision = &revision
	}
	in.by = in.wantedBy(&revision)
	d.observed = in.observe(view{records: d.units, places: places, progress: &p.status, revision: revision.Revision})
	d.events = in.planEvents(d, moves)
	return d
}

func (in input) decideDeletion() decision {
	d := decision{units: diff(desiredStep{desiredState: in.desired, known: in.known, open: in.open}, in.units, in.now)}
	if len(d.units) == 0 {
		d.forget = true
		in.by = in.stored.deployment.ChangedBy
		d.events = []model.Event{in.event(model.EventNormal, ReasonDeleted, "all units are gone")}
		return d
	}
	old := in.stored.deployment
	d.observed = in.observe(view{records: d.units, places: old.PlacedOn, progress: old.RolloutStatus, revision: old.Revision})
	return d
}

func (in input) decideWithoutPlan() decision {
	old := in.stored.deployment
	d := decision{units: diff(desiredStep{desiredState: in.desired, known: in.known, open: in.open}, in.units, in.now)}
	d.observed = in.observe(view{records: d.units, places: old.PlacedOn, progress: old.RolloutStatus, revision: old.Revision})
	in.by = in.wantedBy(nil)
	d.events = in.planEvents(d, nil)
	return d
}

// rollout returns the current state of the deployment's rollout.
func (in input) rollout(revision model.Revision, rollback rollbackTarget, placed []model.PlacedCluster, returning bool) rollout {
	d := in.stored.deployment
	r := rollout{
		before: d.RolloutStatus, generation: d.Generation, revision: revision.Revision, name: nameOf(revision, d.PackageName),
		clusters: clusterStates(in.desired, placed, in.units, in.open, func(cluster string) bool { return in.outage != nil && in.outage(cluster) != nil }), unknown: in.desired.plan.Missing(),
		partial: in.cfg.RollbackOnPartial, deadline: in.cfg.ProgressDeadline, rollback: rollback,
		stood: in.insight.stood, now: in.now, noAccess: in.desired.plan.NoAccess,
		key: d.Key, returning: returning,
	}
	if d.Rollout != nil {
		r.spec = *d.Rollout
	}
	if returning {
		r.spec.Strategy = r.spec.Way()
		r.spec.Soak, r.spec.Canary, r.spec.Check = nil, nil, nil
	}
	r.unapproved = plan.NeedsApproval(&r.spec, revision)
	// Release 0.8 marked no units, so all that it has changed count as the current wave.
	unmarked := r.before != nil && r.before.Reason == "" && r.before.Phase != model.RolloutComplete
	for i := range r.clusters {
		p := &r.clusters[i]
		ref := refOf(p.unit)
		p.ran, p.heard, p.check = in.insight.ran[ref], in.insight.heard[ref], in.insight.checks[ref]
		p.inWave = p.inWave || unmarked && r.gated() && p.unit.Revision == r.revision
		if in.site != nil {
			offline, environments := in.site(p.cluster)
			p.offline, p.canary = offline, r.unapproved && r.spec.IsCanary(p.cluster, environments)
		}
		p.untouched = p.offline && !r.wasSent(*p)
		if in.openedShard(p.unit) {
			r.opened, r.stood = true, 0
		}
	}
	if d.RollbackOnPartial != nil {
		r.partial = *d.RollbackOnPartial
	}
	return r
}

// command returns the command to record, or nil if everything is already recorded.
func (in input) command(d decision) *storage.RecordUnitStatus {
	c := storage.RecordUnitStatus{
		Deployment: in.stored.deployment.Key, Generation: in.stored.deployment.Generation,
		Forget: d.forget, Revision: d.revision, Events: d.events, ChangedBy: in.stored.deployment.ChangedBy,
	}
	if made := in.stored.deployment.CreatedAt; made != nil {
		c.Created = *made
	}
	c.Put, c.Remove = changes(in.stored.units, d.units)
	if d.forget {
		return &c
	}
	if d.revision != nil && d.revision.Revision > keptRevisions {
		c.KeepRevisionsFrom = d.revision.Revision - keptRevisions + 1
	}
	if !sameObserved(d.observed, in.stored.deployment.DeploymentObserved) {
		c.Observed = &d.observed
	}
	if len(c.Put) == 0 && len(c.Remove) == 0 && c.Observed == nil && c.Revision == nil && len(c.Events) == 0 {
		return nil
	}
	return &c
}
