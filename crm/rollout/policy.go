package rollout

import (
	"time"

	"github.com/oprc/oprc-pm/model"
)

// Policy is what a rollout is asked to do. It holds the deployment's rollout settings with their defaults, and
// describes the update (the newest revision).
type Policy struct {
	model.Rollout
	Update
	// Deadline is how long the rollout may go without progress.
	Deadline time.Duration
	// RollsBack means that the update is rolled back automatically if it fails.
	RollsBack bool
	// BacksUpFirst means that a cluster is backed up just before a release or a catch-up changes it.
	BacksUpFirst bool
	// RunsPreCheck means that, just before a cluster changes, the check (the method in rollout.check) of its current
	// revision is called. That shows whether the cluster is sick, that is, already failing before the change.
	RunsPreCheck bool
	// AllOrNone means that failures at sick clusters count too, because the user wants no partial rollout.
	AllOrNone bool
	// UntriedMembers is set only in a group of deployments (its members) that share one rollout. It has the keys of the
	// members whose content has not passed at any site.
	UntriedMembers []string
	// OneSiteFirst means that one site must pass before all others change together.
	OneSiteFirst bool
	// MismatchMessage is set if the clusters run something else than is recorded, as after a restore or an import. No
	// cluster is changed then.
	MismatchMessage string
	// Members are the keys of a group's members. ConflictHold blocks all releases while their settings conflict.
	Members      []string
	ConflictHold Hold
}

// Update describes the newest revision, and how it relates to the good revision, which is the newest one that has
// passed its rollout.
type Update struct {
	// Generation and Revision identify the rollout. Name is the revision's display name.
	Generation, Revision uint64
	Name                 string
	// Passed means that the update is the good revision, and that its placement has not changed since it passed.
	Passed bool
	// Rollback means that the update restores a good revision, and that some clusters may still have to change back to
	// it.
	Rollback bool
	// Unapproved means that only canaries may get the update.
	Unapproved bool
	// LiftsWindows means that an operator lets the update ignore the clusters' maintenance windows. Frozen clusters,
	// whose window never opens, still wait.
	LiftsWindows bool
	// Good is the number of the good revision, or 0 if there is none. GoodOrigin is the number under which its
	// content was released, which is lower after a rollback.
	Good, GoodOrigin uint64
	// GoodIsProvisional means that the good revision became good only because a newer one replaced it while it waited
	// for windows. GoodCheck is the check for clusters that catch up with the good revision, or nil.
	GoodIsProvisional bool
	GoodCheck         *model.RolloutCheck
	// Fallback says what happens if the update is given up.
	Fallback Fallback
	// Hindrance says why the good revision can't be restored, if Fallback is FallbackHindered.
	Hindrance string
	// UnknownTargets lists the deployment's targets that are not registered.
	UnknownTargets []string
	// LosesObjectsElsewhere means that the update would lose the objects of a cluster that it no longer selects.
	LosesObjectsElsewhere bool
	// Unplanned means that the update has no plan, so clusters can get only the good revision.
	Unplanned bool
}

// Fallback says what becomes of an update that is given up.
type Fallback uint8

const (
	// FallbackNone means that there is no good revision, so the update's units are removed.
	FallbackNone Fallback = iota
	// FallbackSame means that the good revision asks for the same as the update, so the update is never rolled back.
	FallbackSame
	// FallbackRestore means that the good revision is written into the deployment's document.
	FallbackRestore
	// FallbackHindered means that the good revision can't be written into the deployment's document. The rollout then
	// ends as Failed, but the clusters still go back to the good revision.
	FallbackHindered
)

// Defaults are the operator's values for settings that a deployment leaves out.
type Defaults struct {
	Deadline time.Duration
	// RollbackOnPartial is the default of rollback_on_partial, which rolls an update back unless it runs in all
	// clusters.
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
	p.OneSiteFirst = isCautious && namesNoOrder && !update.Passed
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
		// A rollback has no soak time (see tests), canary or check, and continues after failures: one broken cluster
		// must not keep the other clusters on the rejected revision.
		p.Soak, p.Canary, p.Check, p.OnFailure = nil, nil, nil, model.OnFailureContinue
	}
	return p
}

// parallel reports whether there is no limit to the size of a wave, which is a set of clusters that change together.
func (p *Policy) parallel() bool { return p.Strategy == model.RolloutParallel }

// continues reports whether the rollout goes on without the clusters in which it fails.
func (p *Policy) continues() bool { return p.OnFailure == model.OnFailureContinue }

// tests reports whether it is not enough that the units of a wave start. They must also keep running for a soak time,
// or pass a check.
func (p *Policy) tests() bool { return p.Check != nil || p.Soak.Value() > 0 }

// Clock holds the time inputs of a decision.
type Clock struct {
	// Now is the wall-clock time. It is recorded in the status, and decides which windows are open. Other waits are not
	// measured with it, because wall clocks jump.
	Now time.Time
	// StalledFor is how long the rollout has made no progress.
	StalledFor time.Duration
	// Progressed means that a unit has just made progress without changing its phase, for example by compiling a
	// module.
	Progressed bool
}
