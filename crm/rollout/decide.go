package rollout

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// Decision is what a rollout does now. In this file, the update is the newest revision, and the good revision is the
// newest one that has passed. A wave is a set of clusters that change together, and the check is a method call that
// must succeed in them. A cluster's window is the time in which it may change.
type Decision struct {
	// Status is the rollout status to record.
	Status model.RolloutStatus
	// Steps has an entry for each cluster, in the given order.
	Steps []Step
	// RequeueAfter is the time until the decision may change without an outside event; 0 means never.
	RequeueAfter time.Duration
	// UntilWindowChange is the time until the next relevant window opens or closes, or 0. It is separate from
	// RequeueAfter because windows follow the wall clock.
	UntilWindowChange time.Duration
	// EndsWindowOverride means that an operator had let this rollout ignore the clusters' windows, and that the rollout
	// has just ended or failed.
	EndsWindowOverride bool
	// PassesSoFar means that the update (the newest revision) runs in some cluster, and has passed wherever it runs.
	PassesSoFar bool
	// FailedIn names the clusters that make the rollout, or a catch-up, fail in this decision.
	FailedIn []string
	// Withdraws reports whether this deployment must leave a cluster. That happens only in a group of deployments that
	// share one rollout, when the cluster is to run a revision of the group that does not include this deployment. The
	// function may be nil.
	Withdraws func(cluster string) bool
}

// Step is the decision about one cluster.
type Step struct {
	// Due is the revision that the cluster should have.
	Due DueRevision
	// Begins is the change that this decision starts in the cluster, or 0.
	Begins Change
	// UpdateHold is why the cluster does not get the update. GoodHold is why it does not get the good revision in the
	// meantime, although it needs it.
	UpdateHold, GoodHold Hold
	// InWave, Unchecked and FailsCheck are the new values of the fields with these names in the cluster's unit record.
	InWave, Unchecked, FailsCheck bool
	// CallsCheck means that the check is to be called in the cluster. If Unchecked is set, it is the check of the good
	// revision.
	CallsCheck bool
	// Revocable means that the change in Begins is cancelled if the cluster's window closes before the change has
	// interrupted the running unit.
	Revocable bool
	// PriorSickness is the new value of Excuse in the cluster's unit records. It says how the site was sick (already
	// down, or failing its check) before its change. CallsPreCheck means that the check of the cluster's current
	// revision is to be called.
	PriorSickness string
	CallsPreCheck bool
	// IsPreparing means that the cluster is being prepared for a change. FetchesModules means that it should download
	// the WebAssembly modules of the update, and FetchesGoodModules those of the good revision.
	IsPreparing, FetchesModules, FetchesGoodModules bool
	// BackupBeforeRevision asks for a backup of the cluster now. It is the number of the revision that the cluster is
	// about to get, or 0 for no backup.
	BackupBeforeRevision uint64
	// ChangedFrom and Setback are the new values of the fields with these names in the cluster's unit records.
	// RevertsTo is set while a site that could not start its new pods goes back to its previous revision.
	ChangedFrom uint64
	Setback     model.Setback
	RevertsTo   *EarlierRevision
}

// Hold returns the most important reason why the cluster waits. GoodHold comes first, because a cluster that cannot
// even get the good revision may have no unit at all.
func (s Step) Hold() Hold {
	if s.GoodHold.IsReportable() && s.GoodHold.Cause != s.UpdateHold.Cause {
		return s.GoodHold
	}
	return s.UpdateHold
}

// DueRevision says which revision a cluster should have.
type DueRevision uint8

const (
	// DueNeither means that the cluster keeps what it has.
	DueNeither DueRevision = iota
	// DueUpdate means that the cluster should have the update, which is the newest revision.
	DueUpdate
	// DueGood means that the cluster should have the good revision.
	DueGood
)

// Change is the kind of a change to one cluster.
type Change uint8

const (
	// Release gives the update to a cluster.
	Release Change = iota + 1
	// Repair gives the good revision to a cluster without a unit.
	Repair
	// ReturnToGood gives the good revision to a cluster that runs a rejected one.
	ReturnToGood
	// CatchUp gives the good revision to a cluster that runs an older one.
	CatchUp
)

// round holds the facts of one decision. assess computes them before any cluster is allowed to change.
type round struct {
	Policy
	Clock
	// previous is the last recorded status, which may be about another revision or generation.
	previous model.RolloutStatus
	// wasBehind holds the clusters of previous.Behind.
	wasBehind map[string]bool
	// all are the selected clusters. members are the clusters whose results count for the update, and optional marks
	// the others. A site is optional if it never ran the class while another site runs it, or if it was sick before the
	// update and still is. An optional site neither fails nor delays the rollout.
	all, members fleet
	optional     map[*Cluster]bool
	// open means that the update is being rolled out. completes means that this decision completes the rollout.
	open, completes bool
	// needsApproval means that the update cannot become good without a user's approval.
	needsApproval bool
	// hasWindows means that some cluster has a window. windows describes the wait for windows, and is set by
	// windowVerdict.
	hasWindows bool
	windows    model.WindowWait
	absence    absence
	wave       wave
	failure    failure
	pace       pace

	// steps has one entry for each cluster of all, in the same order. order lists their indices in the order in which
	// the clusters may begin to change.
	steps []Step
	order []int
}

// Decide returns the revision that each cluster should have, and the status to record. previous is the recorded status,
// or nil.
func Decide(policy Policy, previous *model.RolloutStatus, clusters []Cluster, clock Clock) Decision {
	_, decided := decide(policy, previous, clusters, clock)
	return decided
}

func decide(policy Policy, previous *model.RolloutStatus, clusters []Cluster, clock Clock) (*round, Decision) {
	r := assess(policy, previous, clusters, clock)
	if r.setBackObstructed() {
		r = assess(policy, previous, clusters, clock)
	}
	r.admit()
	if r.reopensWave() {
		r = assess(policy, previous, clusters, clock)
		r.admit()
	}
	status := r.status()
	for i, c := range r.all {
		step := &r.steps[i]
		step.InWave, step.CallsCheck = r.staysInWave(c, *step), r.callsCheck(c)
		step.FailsCheck = r.failsInWave(c, *step)
		r.checkCatchUp(c, step)
		r.recordExcuse(c, step)
		r.recordAttempt(c, c, step)
		step.Revocable, step.FetchesModules = r.isRevocable(c, step.Begins), step.FetchesModules || r.fetchesModules(c, *step)
	}
	hasFailed := status.Phase == model.RolloutFailed && r.previous.Phase != model.RolloutFailed
	endsLift := r.LiftsWindows && (hasFailed || status.Phase == model.RolloutComplete && r.isIdle())
	passes := r.isActive() && r.wave.passed && r.failure.reason == "" && r.members.any((*Cluster).hasTried)
	return r, Decision{
		Status: status, Steps: r.steps, RequeueAfter: r.requeueAfter(status), UntilWindowChange: r.windowChange(), EndsWindowOverride: endsLift, PassesSoFar: passes,
		FailedIn: r.failedIn(status),
	}
}

func assess(policy Policy, previous *model.RolloutStatus, clusters []Cluster, clock Clock) *round {
	r := &round{Policy: policy, Clock: clock, all: make(fleet, len(clusters)), steps: make([]Step, len(clusters))}
	for i := range clusters {
		r.all[i] = &clusters[i]
	}
	if previous != nil {
		r.previous = *previous
	}
	if behind := previous.BehindClusters(); len(behind) > 0 {
		r.wasBehind = make(map[string]bool, len(behind))
		for _, name := range behind {
			r.wasBehind[name] = true
		}
	}
	r.readWindows()
	r.readPreparations()
	r.open = r.isOpen()
	r.excuseSick()
	r.findMembers()
	if r.open {
		r.needsApproval = r.findsApprovalNeeded()
		r.absence = r.findAbsence()
		r.wave = r.evaluateWave()
		r.findAwaitingHealthyPeer()
		r.failure = r.findFailure()
		r.completes = r.hasPassed()
	}
	r.pace = r.findPace()
	return r
}

// admit gives each cluster the update, unless a gate (one of the functions in gates.go) makes the cluster wait. A
// cluster that must wait gets the good revision instead, if it needs that revision and no gate blocks that change.
func (r *round) admit() {
	r.admitEach()
	if slices.Contains(r.pace.isUnprepared[:], true) {
		clear(r.steps) // now the gate knows that the wave is not ready
		clear(r.pace.begun[:])
		r.admitEach()
	}
}

func (r *round) admitEach() {
	for _, i := range r.sortForAdmission() {
		c, step := r.all[i], &r.steps[i]
		step.Due = dueSoFar(c)
		if r.releases(c) {
			if step.UpdateHold = r.firstHold(c, Release); step.UpdateHold == (Hold{}) {
				r.begin(step, DueUpdate, Release)
				continue
			}
			r.prepare(c, step, Release, step.UpdateHold)
		}
		change := r.fallbackOf(c)
		if change == 0 || step.UpdateHold.isLastStep() || change == CatchUp && !r.catchesUp(c, step.UpdateHold) {
			continue
		}
		hold := r.firstHold(c, change)
		r.prepare(c, step, change, hold)
		switch {
		case hold == Hold{}:
			r.begin(step, DueGood, change)
		case r.Passed && step.UpdateHold == Hold{}:
			step.UpdateHold = hold // the good revision is the update
		default:
			step.GoodHold = hold
		}
	}
}

func (r *round) begin(step *Step, due DueRevision, change Change) {
	step.Due, step.Begins = due, change
	r.pace.begun[change]++
	if r.Passed {
		step.UpdateHold = Hold{}
	}
}

// dueSoFar returns the revision that an earlier decision gave to a cluster.
func dueSoFar(c *Cluster) DueRevision {
	switch c.Has {
	case HasUpdate:
		return DueUpdate
	case HasGood:
		return DueGood
	default:
		return DueNeither
	}
}

// releases reports whether a cluster is to get the update, provided that no gate objects.
func (r *round) releases(c *Cluster) bool {
	return r.open && !r.Rollback && c.Has != HasUpdate
}

// fallbackOf returns the kind of change that would give a cluster the good revision, or 0 if the cluster needs none.
func (r *round) fallbackOf(c *Cluster) Change {
	switch {
	case r.Good == 0, c.Has == HasGood, c.parts != nil && !slices.ContainsFunc(c.parts, lacksGood):
		return 0
	case c.Has == HasNone:
		return Repair
	case c.Has == HasUpdate && (c.Unchanged || !r.abandoned()):
		return 0
	case c.RunsOlderRevision && c.Window != nil: // a rollback is no reason to change it outside its window
		return CatchUp
	case c.Has == HasRejected, r.Rollback, r.abandoned() && c.Revision > r.Good:
		return ReturnToGood
	case c.Has == HasOlder, r.Passed && !r.open: // or the cluster has missed a change of its place
		return CatchUp
	}
	return 0
}

// sortForAdmission orders the clusters for their waves. Canaries come first. The other clusters are ordered by whether
// they answer, then by urgency, then by revision, and last by whether they serve. By revision, a rollback begins with
// the newest units, because they have the rejected revision. If clusters have windows, a release begins with the oldest
// units; otherwise short windows would always reach the same clusters.
func (r *round) sortForAdmission() []int {
	r.order = make([]int, len(r.all))
	for i := range r.order {
		r.order[i] = i
	}
	rank := func(c *Cluster) (highestFirst uint64) {
		switch {
		case r.Rollback:
			return c.Revision
		case r.hasWindows && c.Serves:
			return math.MaxUint64 - c.Revision
		}
		return 0
	}
	urgency := func(c *Cluster) int {
		if r.Rollback && c.excused {
			return -1
		}
		return c.urgency()
	}
	slices.SortStableFunc(r.order, func(i, j int) int {
		a, b := r.all[i], r.all[j]
		return cmp.Or(first(r.isCanary(a), r.isCanary(b)), cmp.Compare(a.Link, b.Link), cmp.Compare(urgency(b), urgency(a)),
			cmp.Compare(rank(b), rank(a)), first(a.Serves, b.Serves))
	})
	return r.order
}

// first compares so that true comes before false.
func first(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// beginning returns the clusters that begin to get the update with this decision.
func (r *round) beginning() (found fleet) {
	for i, step := range r.steps {
		if step.Begins == Release || step.Begins != 0 && r.Passed {
			found = append(found, r.all[i])
		}
	}
	return found
}

// atOnce is a wait so short that the next decision follows this one.
const atOnce = time.Millisecond

// answerPoll is how often a rollout checks whether an unresponsive cluster has answered. It must poll, because an
// answer changes no stored record, and so triggers no new decision.
const answerPoll = 2 * time.Second

// requeueAfter returns the time until the decision may change by itself, or 0.
func (r *round) requeueAfter(status model.RolloutStatus) time.Duration {
	if r.completes && r.all.any((*Cluster).waits) {
		return atOnce // the update is good now, so these clusters can catch up
	}
	waits := []time.Duration{r.pace.left}
	for i, c := range r.all {
		if r.steps[i].IsPreparing {
			waits = append(waits, r.Deadline-c.Preparation.Elapsed)
		}
		if r.steps[i].UpdateHold == unresponsiveHold || r.steps[i].GoodHold == unresponsiveHold {
			waits = append(waits, answerPoll)
		}
		if r.isObstructed(c) {
			waits = append(waits, r.Deadline-c.ObstacleAge)
		}
		if c.Has != HasUpdate {
			waits = append(waits, c.TimeUntilDown, r.pauseLeft(c))
		}
	}
	if !r.open {
		for _, c := range r.all.where(r.isCatchingUp) {
			waits = append(waits, r.Deadline-c.TimeInPhase)
		}
	}
	if r.isActive() {
		waits = append(waits, r.wave.soakLeft, r.failure.left)
	}
	if r.isActive() && len(r.wave.unconfirmed) > 0 {
		waits = append(waits, answerPoll)
	}
	if status.Phase == model.RolloutProgressing && len(r.beginning()) > 0 {
		waits = append(waits, r.Deadline) // in case no response ever arrives
	}
	if waits = slices.DeleteFunc(waits, func(wait time.Duration) bool { return wait <= 0 }); len(waits) == 0 {
		return 0
	}
	return slices.Min(waits)
}
