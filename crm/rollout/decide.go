package rollout

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// Decision is what a rollout does now.
type Decision struct {
	Status model.RolloutStatus
	// Steps has an entry for each cluster, in the given order.
	Steps []Step
	// Again is the time until the decision may change without an outside event; 0 means never.
	Again time.Duration
	// WindowChange is the same for the windows, which go by the wall clock.
	WindowChange time.Duration
	// EndsLift means that the rollout for which an operator has lifted the windows has just ended or failed.
	EndsLift bool
	// PassesSoFar means that the update runs somewhere, and has passed wherever it runs.
	PassesSoFar bool
	// FailedIn names the clusters that make the rollout, or a catch-up, fail in this decision.
	FailedIn []string
	// Withdraws reports whether a cluster is due a revision of the group that lacks this member. It may be nil.
	Withdraws func(cluster string) bool
}

// Step is the decision about one cluster.
type Step struct {
	Due Due
	// Begins is the change that the gates have just admitted, or 0.
	Begins Change
	// Wait is why the cluster does not get the update. GoodWait is why it does not get the good revision
	// meanwhile, although it should.
	Wait, GoodWait Hold
	// InWave, Unchecked and FailsCheck are the new marks of the cluster's unit.
	InWave, Unchecked, FailsCheck bool
	// Checks means that the check is to be called there. With Unchecked, it is that of the good revision.
	Checks bool
	// Revocable means that the change that begins must not interrupt the cluster's unit once its window has closed.
	Revocable bool
	// Excuse is the new mark of the cluster's units. Examines means that the check of its running revision is to be called.
	Excuse   string
	Examines bool
	// Prepares means that the cluster is being prepared for a change. FetchesModules and FetchesGood mean that it should
	// get the modules of the update, or of the good revision.
	Prepares, FetchesModules, FetchesGood bool
	// BacksUp is the revision before which the cluster is to have a backup now, or 0.
	BacksUp uint64
	// ChangedFrom and Setback are new marks of the cluster's units. GoesBack is set while a setback restores a revision.
	ChangedFrom uint64
	Setback     model.Setback
	GoesBack    *Earlier
}

// Hold returns the objection that matters most: a cluster that can't even get the good revision may have no unit.
func (s Step) Hold() Hold {
	if s.GoodWait.IsNotable() && s.GoodWait.Cause != s.Wait.Cause {
		return s.GoodWait
	}
	return s.Wait
}

// Due is the revision that a cluster is to have.
type Due uint8

const (
	// DueNeither means that the cluster keeps what it has.
	DueNeither Due = iota
	// DueUpdate means the update.
	DueUpdate
	// DueGood means the good revision.
	DueGood
)

// Change is the kind of a change to one cluster.
type Change uint8

const (
	// Release gives the update to a cluster.
	Release Change = iota + 1
	// Repair gives the good revision to a cluster without a unit.
	Repair
	// Return gives the good revision to a cluster that runs a rejected one.
	Return
	// CatchUp gives the good revision to a cluster that runs an older one.
	CatchUp
)

// round holds the facts of one decision. assess sets them before any cluster is admitted.
type round struct {
	Policy
	Clock
	// previous is the last recorded status, which may be about another revision or generation.
	previous model.RolloutStatus
	// wasBehind holds the clusters of previous.Behind.
	wasBehind map[string]bool
	// all are the selected clusters. members are those by which the update is judged, which leaves out the optional
	// ones: a site that never ran the class neither fails nor holds a rollout that another runs, nor does one
	// that is set aside.
	all, members fleet
	optional     map[*Cluster]bool
	// open means that the update is being rolled out. completes means that this decision ends that.
	open, completes bool
	// needsApproval means that the update is not good without a user's approval.
	needsApproval bool
	// hasWindows means that some cluster has one. windows is set by windowVerdict.
	hasWindows bool
	windows    model.WindowWait
	absence    absence
	wave       wave
	failure    failure
	pace       pace

	// steps are in the order of all, and order lists their indices in the order of admission.
	steps []Step
	order []int
}

// Decide returns the revision that each cluster is due, and the status to record. previous is the recorded
// status, or nil.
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
		step.InWave, step.Checks = r.staysInWave(c, *step), r.callsCheck(c)
		step.FailsCheck = r.failsInWave(c, *step)
		r.checkCatchUp(c, step)
		r.recordExcuse(c, step)
		r.recordAttempt(c, c, step)
		step.Revocable, step.FetchesModules = r.isRevocable(c, step.Begins), step.FetchesModules || r.fetchesModules(c, *step)
	}
	hasFailed := status.Phase == model.RolloutFailed && r.previous.Phase != model.RolloutFailed
	endsLift := r.LiftsWindows && (hasFailed || status.Phase == model.RolloutComplete && r.rests())
	passes := r.isActive() && r.wave.passed && r.failure.reason == "" && r.members.any((*Cluster).hasTried)
	return r, Decision{
		Status: status, Steps: r.steps, Again: r.again(status), WindowChange: r.windowChange(), EndsLift: endsLift, PassesSoFar: passes,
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
	r.readTurns()
	r.open = r.isOpen()
	r.excuseSick()
	r.findMembers()
	if r.open {
		r.needsApproval = r.findsApprovalNeeded()
		r.absence = r.findAbsence()
		r.wave = r.judgeWave()
		r.findUnjudged()
		r.failure = r.findFailure()
		r.completes = r.hasPassed()
	}
	r.pace = r.findPace()
	return r
}

// admit gives each cluster the update if the gates admit its release, and otherwise the good revision if it
// needs that and the gates admit it.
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
			if step.Wait = r.firstHold(c, Release); step.Wait == (Hold{}) {
				r.begin(step, DueUpdate, Release)
				continue
			}
			r.prepare(c, step, Release, step.Wait)
		}
		change := r.fallbackOf(c)
		if change == 0 || step.Wait.isLastStep() || change == CatchUp && !r.catchesUp(c, step.Wait) {
			continue
		}
		hold := r.firstHold(c, change)
		r.prepare(c, step, change, hold)
		switch {
		case hold == Hold{}:
			r.begin(step, DueGood, change)
		case r.Passed && step.Wait == Hold{}:
			step.Wait = hold // the good revision is the update
		default:
			step.GoodWait = hold
		}
	}
}

func (r *round) begin(step *Step, due Due, change Change) {
	step.Due, step.Begins = due, change
	r.pace.begun[change]++
	if r.Passed {
		step.Wait = Hold{}
	}
}

// dueSoFar returns the revision that an earlier decision gave to a cluster.
func dueSoFar(c *Cluster) Due {
	switch c.Has {
	case HasUpdate:
		return DueUpdate
	case HasGood:
		return DueGood
	default:
		return DueNeither
	}
}

// releases reports whether a cluster is to get the update, if the gates admit that.
func (r *round) releases(c *Cluster) bool {
	return r.open && !r.Rollback && c.Has != HasUpdate
}

// fallbackOf returns the change by which a cluster needs the good revision, or 0.
func (r *round) fallbackOf(c *Cluster) Change {
	switch {
	case r.Good == 0, c.Has == HasGood, c.parts != nil && !slices.ContainsFunc(c.parts, lacksGood):
		return 0
	case c.Has == HasNone:
		return Repair
	case c.Has == HasUpdate && (c.Unchanged || !r.abandoned()):
		return 0
	case c.Older && c.Window != nil: // a rollback is no reason to change it outside its window
		return CatchUp
	case c.Has == HasRejected, r.Rollback, r.abandoned() && c.Revision > r.Good:
		return Return
	case c.Has == HasOlder, r.Passed && !r.open: // or the cluster has missed a change of its place
		return CatchUp
	}
	return 0
}

// sortForAdmission orders the clusters for their waves: canaries first, then those that answer, by
// their urgency, and then those that serve. A return begins with the newest units, because those have the rejected revision.
// With windows, a release begins with the oldest, or short nights would always reach the same clusters.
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

// answerPoll is how often a rollout looks for the answer of a cluster that it waits for, which no record announces.
const answerPoll = 2 * time.Second

// again returns the time until the decision may change by itself, or 0.
func (r *round) again(status model.RolloutStatus) time.Duration {
	if r.completes && r.all.any((*Cluster).waits) {
		return atOnce // the update is good now, so these clusters can catch up
	}
	waits := []time.Duration{r.pace.left}
	for i, c := range r.all {
		if r.steps[i].Prepares {
			waits = append(waits, r.Deadline-c.Turn.For)
		}
		if r.steps[i].Wait == faltering || r.steps[i].GoodWait == faltering {
			waits = append(waits, answerPoll)
		}
		if r.isObstructed(c) {
			waits = append(waits, r.Deadline-c.ObstacleFor)
		}
		if c.Has != HasUpdate {
			waits = append(waits, c.DownIn, r.pauseLeft(c))
		}
	}
	if !r.open {
		for _, c := range r.all.where(r.isCatchingUp) {
			waits = append(waits, r.Deadline-c.For)
		}
	}
	if r.isActive() {
		waits = append(waits, r.wave.soakLeft, r.failure.left)
	}
	if r.isActive() && len(r.wave.unheard) > 0 {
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
