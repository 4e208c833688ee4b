package dispatch

import (
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// question holds all inputs of a decision about a deployment.
type question struct {
	s situation
	// units are s.units, updated with the latest outcomes.
	units []model.UnitStatus
	w     wish
	cfg   Config
	// known reports whether a cluster exists, and open whether it may be called. silence returns
	// its outage, or nil if it is reachable.
	known, open func(cluster string) bool
	silence     func(cluster string) *silence
	// manners returns how a cluster's CRM handles units.
	manners func(cluster string) plan.Manners
	// shardType is the shard type of the data grids if the deployment does not set one.
	shardType string
	// defaultCluster is the cluster to use if the deployment does not specify a placement.
	defaultCluster string
	// waits means that more can be done once all nodes are upgraded.
	waits bool
	// now is the time to record. Waits are measured with the insight instead.
	now     time.Time
	insight insight
	// by is the author of the change that the decision acts on, see wantedBy.
	by model.ChangedBy
}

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
func decide(q question, l lookup) decision {
	switch {
	case q.w.deleting:
		return q.decideDeletion()
	case q.w.unplanned:
		return q.decideWithoutPlan()
	}
	if s := q.s; !l.loaded && s.deployment.Revision > 0 && (s.revision == nil || s.revision.Template != q.w.plan.Template) {
		return decision{asksRevisions: true}
	}
	revision, isNew := nextRevision(q.s, q.w.plan, l, q.now)
	haven, target := refugeOf(q.s, q.w.plan, l)
	places, moves := settlePlaces(q.s.deployment.PlacedOn, q.w.plan.Placed, q.units)
	roll := q.rollout(revision, haven, places)
	p := roll.advance()
	rolledBack := p.status.Phase == model.RolloutRolledBack
	if p.asksRefuge || rolledBack && haven == refugeUnknown {
		return decision{asksRevisions: true}
	}
	d := decision{again: p.again, name: roll.name}
	d.units = diff(step{
		wish: q.w, start: p.start, places: places, known: q.known, open: q.open, revision: revision.Revision, manners: q.manners,
		hold: rolledBack && haven == refugeElsewhere, withdraw: rolledBack && haven != refugeElsewhere,
	}, q.units, q.now)
	if rolledBack && roll.carried(model.RolloutRolledBack) {
		d.returnTo = target // the decision to roll back is already recorded
	}
	if p.status.Phase == model.RolloutComplete {
		var news bool
		revision, news = proven(revision, q.s, q.w.plan, q.now)
		isNew = isNew || news
	}
	if isNew {
		d.revision = &revision
	}
	q.by = q.wantedBy(&revision)
	d.observed = q.observe(view{records: d.units, places: places, progress: &p.status, revision: revision.Revision})
	d.events = q.planEvents(d, moves)
	return d
}

func (q question) decideDeletion() decision {
	d := decision{units: diff(step{wish: q.w, known: q.known, open: q.open}, q.units, q.now)}
	if len(d.units) == 0 {
		d.forget = true
		q.by = q.s.deployment.ChangedBy
		d.events = []model.Event{q.event(model.EventNormal, ReasonDeleted, "all units are gone")}
		return d
	}
	old := q.s.deployment
	d.observed = q.observe(view{records: d.units, places: old.PlacedOn, progress: old.RolloutStatus, revision: old.Revision})
	return d
}

func (q question) decideWithoutPlan() decision {
	old := q.s.deployment
	d := decision{units: diff(step{wish: q.w, known: q.known, open: q.open}, q.units, q.now)}
	d.observed = q.observe(view{records: d.units, places: old.PlacedOn, progress: old.RolloutStatus, revision: old.Revision})
	q.by = q.wantedBy(nil)
	d.events = q.planEvents(d, nil)
	return d
}

// rollout returns the current state of the deployment's rollout.
func (q question) rollout(revision model.Revision, haven refuge, placed []model.PlacedCluster) rollout {
	d := q.s.deployment
	r := rollout{
		before: d.RolloutStatus, generation: d.Generation, revision: revision.Revision, name: nameOf(revision, d.PackageName),
		places: placesNow(q.w, placed, q.units, q.open, func(cluster string) bool { return q.silence != nil && q.silence(cluster) != nil }), unknown: q.w.plan.Missing(),
		partial: q.cfg.RollbackOnPartial, deadline: q.cfg.ProgressDeadline, refuge: haven,
		stood: q.insight.stood, now: q.now,
	}
	for i := range r.places {
		p := &r.places[i]
		p.ran, p.heard = q.insight.ran[refOf(p.unit)], q.insight.heard[refOf(p.unit)]
	}
	if d.Rollout != nil {
		r.spec = *d.Rollout
	}
	if d.RollbackOnPartial != nil {
		r.partial = *d.RollbackOnPartial
	}
	return r
}

// command returns the command to record, or nil if everything is already recorded.
func (q question) command(d decision) *storage.RecordUnitStatus {
	c := storage.RecordUnitStatus{
		Deployment: q.s.deployment.Key, Generation: q.s.deployment.Generation,
		Forget: d.forget, Revision: d.revision, Events: d.events, ChangedBy: q.s.deployment.ChangedBy,
	}
	if made := q.s.deployment.CreatedAt; made != nil {
		c.Created = *made
	}
	c.Put, c.Remove = changes(q.s.units, d.units)
	if d.forget {
		return &c
	}
	if d.revision != nil && d.revision.Revision > keptRevisions {
		c.KeepRevisionsFrom = d.revision.Revision - keptRevisions + 1
	}
	if !sameObserved(d.observed, q.s.deployment.DeploymentObserved) {
		c.Observed = &d.observed
	}
	if len(c.Put) == 0 && len(c.Remove) == 0 && c.Observed == nil && c.Revision == nil && len(c.Events) == 0 {
		return nil
	}
	return &c
}
