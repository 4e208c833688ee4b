package rollout

import (
	"time"

	"github.com/oprc/oprc-pm/model"
)

// Policy is what a rollout is asked to do: the deployment's settings with their defaults, and the update.
type Policy struct {
	model.Rollout
	Update
	// Deadline is how long the rollout may go without progress.
	Deadline time.Duration
	// RollsBack means that a failure gives the update up.
	RollsBack bool
	// BacksUpFirst means that a cluster is backed up just before a release or a catch-up changes it.
	BacksUpFirst bool
	// Examines means that the check of its running revision is called then too.
	Examines bool
	// AllOrNone means that no cluster is excused, because the user wants no partial rollout.
	AllOrNone bool
	// Untried are the keys of the members whose content no site has passed with.
	Untried []string
	// OneFirst means that one site must pass before all others change together.
	OneFirst bool
	// Differs is a message if the clusters run something else than a restore or an import recorded. No
	// cluster gets anything then.
	Differs string
	// Members are the keys of a group's members. Discord holds all releases while they disagree.
	Members []string
	Discord Hold
}

// Update describes the newest revision, and how it relates to the good one.
type Update struct {
	// Generation and Revision identify the rollout. Name is the revision's display name.
	Generation, Revision uint64
	Name                 string
	// Passed means that the update is the good revision, with the placement that it has passed in.
	Passed bool
	// Rollback means that the update restores a good revision, and that some clusters may still have to return.
	Rollback bool
	// Unapproved means that only canaries may get the update.
	Unapproved bool
	// LiftsWindows means that only frozen clusters wait for a window to get the update.
	LiftsWindows bool
	// Good is the number of the good revision, or 0 if there is none. GoodOrigin is the number under which its
	// content was released, which is lower after a rollback.
	Good, GoodOrigin uint64
	// GoodIsProvisional means that it became good only by being replaced. GoodCheck is the check of a catch-up, or nil.
	GoodIsProvisional bool
	GoodCheck         *model.RolloutCheck
	Fallback          Fallback
	// Hindrance explains FallbackHindered.
	Hindrance string
	// Unknown lists the targets that have no place.
	Unknown []string
	// HeldElsewhere means that the update would lose the objects of a cluster that it no longer selects.
	HeldElsewhere bool
	// Unplanned means that the update has no plan, so clusters can get only the good revision.
	Unplanned bool
}

// Fallback says what becomes of an update that is given up.
type Fallback uint8

const (
	// FallbackNone means that there is no good revision, so the update's units are removed.
	FallbackNone Fallback = iota
	// FallbackSame means that the good revision asks for the same as the update, which is never given up.
	FallbackSame
	// FallbackRestore means that the good revision is written into the deployment's document.
	FallbackRestore
	// FallbackHindered means that the good revision can't be written. The rollout fails, and the clusters
	// return all the same.
	FallbackHindered
)

// Defaults are the operator's values for settings that a deployment leaves out.
type Defaults struct {
	Deadline          time.Duration
	RollbackOnPartial bool
}

// NewPolicy returns the policy by which a deployment rolls out an update.
func NewPolicy(d *model.Deployment, update Update, defaults Defaults) Policy {
	p := Policy{Update: update}
	if d.Rollout != nil {
		p.Rollout = *d.Rollout
	}
	whole := defaults.RollbackOnPartial
	if d.RollbackOnPartial != nil {
		whole = *d.RollbackOnPartial
	}
	namesNoOrder := p.Strategy == "" && p.Way() == model.RolloutParallel && len(p.Canaries()) == 0
	isCautious := d.Everywhere() && (p.Check != nil || d.Defaults.Safe)
	p.OneFirst = isCautious && namesNoOrder && !update.Passed
	p.Strategy, p.Deadline = p.Way(), p.ProgressDeadline.Or(defaults.Deadline)
	p.RollsBack = !update.Rollback && (whole || p.OnFailure == model.OnFailureRollback)
	p.AllOrNone = whole
	if d.Everywhere() && p.MaxOffline == nil {
		p.MaxOffline = new(model.Share("50%"))
		if whole {
			p.MaxOffline = new(model.Share("0"))
		}
	}
	if update.Rollback {
		// One broken cluster must not keep the rejected revision in the others.
		p.Soak, p.Canary, p.Check, p.OnFailure = nil, nil, nil, model.OnFailureContinue
	}
	return p
}

// parallel reports whether the size of a wave has no limit.
func (p *Policy) parallel() bool { return p.Strategy == model.RolloutParallel }

// continues reports whether the rollout goes on without the clusters in which it fails.
func (p *Policy) continues() bool { return p.OnFailure == model.OnFailureContinue }

// tests reports whether a wave must do more than run.
func (p *Policy) tests() bool { return p.Check != nil || p.Soak.Value() > 0 }

// Clock is the time of a decision.
type Clock struct {
	// Now is the time to record, and that of the windows. Other waits are not measured with it, because wall clocks jump.
	Now time.Time
	// Stalled is how long the previous status has been without progress.
	Stalled time.Duration
	// Progressed means that a unit has just got on without a change of its phase, as by compiling a module.
	Progressed bool
}
