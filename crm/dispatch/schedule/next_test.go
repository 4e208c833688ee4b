package schedule

import (
	"errors"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/unitphase"
	"github.com/oprc/oprc-pm/model"
)

const (
	ms, second, minute = time.Millisecond, time.Second, time.Minute
	// interval is the time between looks at a running unit without a watch.
	interval = 10 * second
	// noJitter is the chance that leaves each delay as it is.
	noJitter = 0.5
)

var (
	timing = &Timing{
		PollMin: 50 * ms, PollMax: 3 * second, SettledPollInterval: 30 * second, WatchedPollInterval: 6 * time.Hour,
		BackoffMin: 200 * ms, BackoffMax: 30 * second, BackoffLong: 5 * minute, RefusedRetryInterval: 5 * minute,
		LateDeployPeriod: 10 * second, CopyPeriod: 5 * second, GridShutdownTime: 35 * second, ProgressDeadline: 10 * minute,
	}
	begin = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
)

// pause is an event of the tests: play lets that much time pass.
type pause time.Duration

func (pause) next(_ *Timing, s State, _ TimeAndJitter) State { return s }

// play returns the state of a new unit after some events, and the time then.
func play(events []Event, chance float64) (State, time.Time) {
	s, now := State{}, begin
	for _, e := range events {
		if d, is := e.(pause); is {
			now = now.Add(time.Duration(d))
		}
		s = timing.Next(s, e, TimeAndJitter{Now: now, Random: chance})
	}
	return s, now
}

// story joins events and lists of events.
func story(parts ...any) (events []Event) {
	for _, part := range parts {
		if list, is := part.([]Event); is {
			events = append(events, list...)
		} else {
			events = append(events, part.(Event))
		}
	}
	return events
}

func times(n int, parts ...any) []Event { return slices.Repeat(story(parts...), n) }

// answer returns the end of a call for a record in some phase.
func answer(phase model.UnitPhase, o decision.Result, changes ...func(*CallEnded)) CallEnded {
	a := CallEnded{Record: &model.UnitStatus{Phase: phase}, Result: &o, PollInterval: interval}
	for _, change := range changes {
		change(&a)
	}
	return a
}

func failure(call string, class crm.Class, status int) CallEnded {
	return answer(model.UnitPending, decision.Result{Call: call, Err: &crm.CallError{Class: class, Status: status}})
}

func seen(was model.UnitPhase, v unitphase.Verdict, changes ...func(*CallEnded)) CallEnded {
	return answer(was, decision.Result{Call: decision.CallStatus, Verdict: v}, changes...)
}

func need(call string, change func(*NeededCall)) NeededCall {
	n := NeededCall{Call: call, ClusterExists: true, MayCall: true}
	if change != nil {
		change(&n)
	}
	return n
}

func inherited(record model.UnitStatus) []Event {
	return story(PhaseEntered{record.Phase}, RecordInherited{Before: &record, Record: &record, WallClock: begin})
}

// These are the usual steps in the life of a unit.
var (
	deployed    = answer(model.UnitPending, decision.Result{Call: decision.CallDeploy})
	unavailable = failure(decision.CallDeploy, crm.ClassRetryable, http.StatusServiceUnavailable)
	unanswered  = failure(decision.CallDeploy, crm.ClassRetryable, 0)
	unknown     = failure(decision.CallStatus, crm.ClassNotFound, http.StatusNotFound)
	starting    = seen(model.UnitDeploying, unitphase.Verdict{Phase: model.UnitDeploying})
	running     = seen(model.UnitRunning, unitphase.Verdict{Phase: model.UnitRunning, Stable: true})
	down        = seen(model.UnitDown, unitphase.Verdict{Phase: model.UnitDown})
	gone        = answer(model.UnitDeleting, decision.Result{Call: decision.CallDelete})
	hint        = WatchEvent{interval}
	idleLook    = story(CallQueued{IsWatched: true}, running)
	resting     = story(PhaseEntered{model.UnitRunning}, times(2, idleLook))
	comparison  = story(CallQueued{ComparesObjects: true, IsWatched: true}, running)
	carried     = story(PhaseEntered{model.UnitRunning}, CallQueued{ComparesObjects: true},
		seen(model.UnitRunning, unitphase.Verdict{Phase: model.UnitRunning}, func(a *CallEnded) { a.Result.ObjectsCopied, a.Result.CopiedAt = true, begin }),
		PhaseEntered{model.UnitDeleting})
)

func compiling(age time.Duration) CallEnded {
	modules := model.UnitModules{State: model.ModulesCompiling}
	return seen(model.UnitDeploying, unitphase.Verdict{Phase: model.UnitDeploying, Modules: modules}, func(a *CallEnded) { a.ModuleStatusAge = age })
}

// TestNext says how long a unit waits for its next call after each story.
func TestNext(t *testing.T) {
	t.Parallel()
	oldPods := unitphase.Verdict{Phase: model.UnitRunning, OldPods: true}
	failedModule := unitphase.Verdict{Phase: model.UnitDown, Modules: model.UnitModules{State: model.ModulesFailed}}
	unseenEnd := answer(model.UnitDeleting, decision.Result{Call: decision.CallDelete}, func(a *CallEnded) { a.CannotSeeGridStop = true })
	outdated := unavailable
	outdated.IsOutdated = true
	for name, test := range map[string]struct {
		events []Event
		want   time.Duration
	}{
		"a new unit":                      {story(PhaseEntered{model.UnitPending}), 0},
		"accepted":                        {story(times(5, unavailable), deployed), 50 * ms},
		"first poll":                      {story(deployed, starting), 100 * ms},
		"fifth poll":                      {times(5, starting), 1600 * ms},
		"last eager poll":                 {times(30, starting), 3 * second},
		"first slow poll":                 {times(31, starting), 6 * second},
		"stuck":                           {times(40, starting), 30 * second},
		"a change polls from the start":   {story(times(40, starting), answer(model.UnitDeploying, decision.Result{Call: decision.CallChange}), starting), 100 * ms},
		"a pending call is polled":        {times(2, failure(decision.CallDelete, crm.ClassPending, 0)), 200 * ms},
		"an old unit is repaired quickly": {story(times(1000, starting), seen(model.UnitRunning, unitphase.Verdict{Phase: model.UnitDeploying})), 100 * ms},
		"a replaced data grid":            {story(times(40, starting), seen(model.UnitDown, unitphase.Verdict{Phase: model.UnitDeploying, GridPodReplaced: true})), 100 * ms},
		"a module has just failed":        {story(times(40, starting), seen(model.UnitDeploying, failedModule)), 100 * ms},
		"a module compiles":               {times(100, compiling(9*minute)), 3 * second},
		"a compilation is stuck":          {story(times(100, compiling(9*minute)), times(10, compiling(11*minute))), 30 * second},
		"a compilation goes on again":     {story(times(100, compiling(11*minute)), compiling(0)), 3 * second},
		"running":                         {story(running), interval},
		"old pods of a change":            {story(seen(model.UnitDeploying, oldPods)), second},
		"a pod stops later":               {story(seen(model.UnitRunning, oldPods)), interval},
		"just down":                       {story(down), 100 * ms},
		"down for long":                   {times(20, down), 30 * second},

		"first failure":                {story(unavailable), 200 * ms},
		"fifth failure":                {times(5, unavailable), 3200 * ms},
		"tenth failure":                {times(10, unavailable), 30 * second},
		"eleventh failure":             {times(11, unavailable), minute},
		"endless failures":             {times(1000, unavailable), 5 * minute},
		"an error of no call":          {story(answer(model.UnitDeleting, decision.Result{Call: decision.CallDelete, Err: errors.New("x")})), 200 * ms},
		"a success ends the backoff":   {story(times(9, unavailable), running, unavailable), 200 * ms},
		"a refused unit":               {story(failure(decision.CallDeploy, crm.ClassTerminal, http.StatusBadRequest)), 5 * minute},
		"a refused change":             {story(failure(decision.CallChange, crm.ClassTerminal, http.StatusBadRequest)), 30 * second},
		"a refused term":               {times(20, failure(decision.CallDeploy, crm.ClassFenced, http.StatusConflict)), minute},
		"an outdated failure":          {story(times(9, unavailable), outdated), 0},
		"a revoked change":             {story(times(9, unavailable), answer(model.UnitPending, decision.Result{Call: decision.CallChange, Revoked: true})), 0},
		"lost once":                    {story(unknown), 0},
		"lost again":                   {story(unknown, deployed, unknown), 400 * ms},
		"deployed after a loss":        {story(unknown, deployed), 150 * ms},
		"lost long after the last one": {story(unknown, deployed, running, unknown), 0},

		"a change ends a delay":                   {story(resting, ChangeBegan{}), 0},
		"a change ends a backoff":                 {story(times(9, unavailable), ChangeBegan{}, unavailable), 200 * ms},
		"a report of a loss":                      {story(resting, UnitLost{}), 0},
		"the cluster returns to a failing unit":   {story(PhaseEntered{model.UnitRunning}, times(9, unavailable), ClusterReturned{}), 0},
		"the cluster returns to a starting unit":  {story(PhaseEntered{model.UnitDeploying}, times(40, starting), ClusterReturned{}), 0},
		"the cluster returns to a running unit":   {story(PhaseEntered{model.UnitRunning}, running, ClusterReturned{}), interval},
		"another phase keeps the delay":           {story(PhaseEntered{model.UnitPending}, deployed, PhaseEntered{model.UnitDeploying}), 50 * ms},
		"a deletion ends a delay":                 {story(resting, PhaseEntered{model.UnitDeleting}), 0},
		"a unit is wanted again":                  {story(PhaseEntered{model.UnitDeleting}, times(9, unavailable), PhaseEntered{model.UnitPending}), 0},
		"a final deletion":                        {story(unavailable, PhaseEntered{model.UnitDeleting}, gone), 0},
		"a deploy call may still arrive":          {story(unanswered, pause(4*second), PhaseEntered{model.UnitDeleting}, gone), 6 * second},
		"an unseen data grid stops":               {story(unseenEnd), 35 * second},
		"an unseen data grid is waited for once":  {story(unseenEnd, pause(35*second), unseenEnd), 0},
		"a new leader spreads its looks":          {inherited(model.UnitStatus{Phase: model.UnitRunning}), 15 * second},
		"a new leader awaits old pods":            {inherited(model.UnitStatus{Phase: model.UnitRunning, UnitCall: model.UnitCall{OldPods: true}}), 0},
		"a new leader keeps to a recorded retry":  {inherited(model.UnitStatus{Phase: model.UnitPending, UnitCall: model.UnitCall{Attempts: 10, NextRetryAt: new(begin.Add(7 * second))}}), 7 * second},
		"a new leader distrusts a far retry":      {inherited(model.UnitStatus{Phase: model.UnitPending, UnitCall: model.UnitCall{Attempts: 2, NextRetryAt: new(begin.Add(time.Hour))}}), 400 * ms},
		"a new leader expects a late deploy call": {story(inherited(model.UnitStatus{Phase: model.UnitDeleting}), gone), 10 * second},

		"one idle look":                    {story(idleLook), interval},
		"two idle looks":                   {resting, 6 * time.Hour},
		"idle looks without a watch":       {times(5, CallQueued{}, running), interval},
		"the watch breaks during a look":   {story(idleLook, CallQueued{IsWatched: true}, WatchChanged{interval}, running), interval},
		"the watch ends":                   {story(resting, WatchChanged{interval}), interval / 2},
		"the watch ends for a polled unit": {story(idleLook, WatchChanged{interval}), interval},
		"a hint":                           {story(resting, hint), 50 * ms},
		"a second hint before the look":    {story(resting, times(20, hint)), 50 * ms},
		"a hint during a look":             {story(resting, CallQueued{IsWatched: true}, hint, running), 50 * ms},
		"one idle look after a hint":       {story(resting, hint, idleLook), interval},
		"a hint for a starting unit":       {story(PhaseEntered{model.UnitDeploying}, times(40, starting), hint), 30 * second},
		"a hint for a failing unit":        {story(PhaseEntered{model.UnitRunning}, times(10, unavailable), hint), 30 * second},
		"the last hint of a burst":         {story(resting, times(4, hint, idleLook), hint), 50 * ms},
		"a storm of hints":                 {story(resting, times(100, hint, idleLook), idleLook, hint), interval},
		"a hint long after a storm":        {story(resting, times(100, hint, idleLook), pause(minute), idleLook, hint), 50 * ms},
		"our own change of a resting unit": {story(resting, need(decision.CallStatus, func(n *NeededCall) { n.DesiredStateChanged = true })), 0},
		"a reconcile keeps a delay":        {story(resting, need(decision.CallStatus, nil)), 6 * time.Hour},

		"a unit begins to leave":       {story(resting, need(decision.CallStatus, func(n *NeededCall) { n.ComparesObjects = true })), 0},
		"a leaving unit never rests":   {story(times(3, comparison), need(decision.CallStatus, func(n *NeededCall) { n.ComparesObjects = true })), 1500 * ms},
		"many comparisons":             {times(10, comparison), 3 * second},
		"the objects are carried":      {carried, 5*second - endDelay},
		"the deletion is timed":        {story(pause(31*second), DeletionScheduled{begin}), 4*second - endDelay},
		"its time is just now":         {story(pause(5*second-endDelay), DeletionScheduled{begin}), 0},
		"its time has just passed":     {story(pause(5*second-endDelay+1), DeletionScheduled{begin}), 5*second - 1},
		"no copy was seen":             {story(DeletionScheduled{}), 0},
		"a withdrawn call is due anew": {story(running, pause(interval), CallQueued{}, CallWithdrawn{}), 0},
	} {
		s, now := play(test.events, noJitter)
		if got := max(0, s.Due().Sub(now)); got != test.want || s.IsBusy() {
			t.Errorf("%s: got a delay of %v (busy: %v), want %v", name, got, s.IsBusy(), test.want)
		}
	}
}

func TestWaitsFor(t *testing.T) {
	t.Parallel()
	// Each row lifts the reason of the row above, so the table also pins their order.
	n := NeededCall{AwaitsVerification: true, HasUnrecordedResult: true, LacksSuccessors: true}
	s, now := play(story(running, CallQueued{}), noJitter)
	for _, step := range []struct {
		lift func()
		want WaitReason
	}{
		{func() {}, NoCallNeeded},
		{func() { n.Call = decision.CallDelete }, WaitForRegistration},
		{func() { n.ClusterExists = true }, WaitForVerification},
		{func() { n.AwaitsVerification = false }, WaitForPreviousCall},
		{func() { s = timing.Next(s, CallWithdrawn{}, TimeAndJitter{Now: now}) }, WaitForRecord},
		{func() { n.HasUnrecordedResult = false }, WaitForCluster},
		{func() { n.MayCall = true }, WaitForSuccessors},
		{func() { n.LacksSuccessors = false }, WaitForDueTime},
		{func() { now = s.Due() }, NoWait},
	} {
		step.lift()
		if got := s.WaitsFor(n, now); got != step.want {
			t.Errorf("%+v: got reason %d, want %d", n, got, step.want)
		}
	}
}

// Fault: The time that was chosen for the deletion of a leaving unit passes.
// Expected: Its objects are compared again, unless the deletion has begun.
func TestAMissedDeletionIsTimedAgain(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		event                 Event
		isTimed, isAboutToEnd bool
	}{
		"nothing happens":          {need(decision.CallDelete, nil), true, true},
		"its turn comes late":      {DeletionMissed{}, false, false},
		"the cluster is away":      {need(decision.CallDelete, func(n *NeededCall) { n.MayCall = false }), false, false},
		"the call fails":           {failure(decision.CallDelete, crm.ClassRetryable, 0), false, false},
		"the data grid is ending":  {failure(decision.CallDelete, crm.ClassPending, 0), true, false},
		"the unit is wanted again": {PhaseEntered{model.UnitRunning}, false, false},
	} {
		s, _ := play(story(carried, test.event), noJitter)
		if s.IsDeletionScheduled() != test.isTimed || s.AwaitsScheduledDeletion() != test.isAboutToEnd {
			t.Errorf("%s: got timed %v and about to end %v, want %v and %v", name, s.IsDeletionScheduled(), s.AwaitsScheduledDeletion(), test.isTimed, test.isAboutToEnd)
		}
	}
}

func TestChanceSpreadsRetries(t *testing.T) {
	t.Parallel()
	for chance, want := range map[float64]time.Duration{0: 21 * second, 1: 39 * second} {
		s, now := play(times(10, unavailable), chance)
		if got := s.Due().Sub(now).Round(ms); got != want {
			t.Errorf("chance %v: got %v, want %v", chance, got, want)
		}
	}
}

func TestDoubled(t *testing.T) {
	t.Parallel()
	for count, want := range map[int]time.Duration{0: 1, 1: 2, 2: 4, 3: 8, 4: 10, 5: 10, 1000: 10} {
		if got := ExponentialDelay(1, 10, count); got != want {
			t.Errorf("doubled %d times: got %d, want %d", count, got, want)
		}
	}
}
