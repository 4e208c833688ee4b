package dispatch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/dispatch/queue"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// checks calls the check method of a rollout: a method of the deployed class that tells whether a revision works. The
// results are kept only in the leader's memory, so a new leader calls the checks again.
type checks struct {
	*scope
	// isRoutine gives the calls the lowest priority.
	isRoutine bool

	// mu guards the maps, which are keyed by deployment, and everything in them.
	mu    sync.Mutex
	units map[string]map[storage.UnitRef]*unitCheck
	// last holds the final check of a revision that a new release is about to replace, while the release waits for that
	// check; see replaced.go.
	last map[string]*lastCheck
}

// unitCheck is the in-memory state of the check of one unit.
type unitCheck struct {
	rollout.Check
	// attempt and content identify the rollout attempt, and the unit's configuration, that the results apply to.
	attempt attempt
	content string
	// began is the unit's last phase transition time. Okay applies only to the phase that began then.
	began time.Time
	// due is the earliest time of the next call.
	due time.Time
	rest
	// runs means that the unit was RUNNING at the last reconcile.
	runs bool
}

// attempt identifies one attempt of a rollout. Resuming a rollout creates a new generation of the deployment, so the
// check is repeated. If the deployment is in a group that is released together, each new revision of the group also
// repeats the check, because the other members may have changed.
type attempt struct{ generation, groupRevision uint64 }

func attemptOf(d *model.Deployment, revision uint64) attempt {
	if d.Group() == "" {
		revision = 0
	}
	return attempt{d.Generation, revision}
}

// renewed returns the check state that applies to a unit's current record. It starts afresh for a new attempt or new
// unit content. The failure count survives a restart of the unit, because the check itself may have caused the restart.
// c may be nil.
func (c *unitCheck) renewed(now attempt, unit *model.UnitStatus) *unitCheck {
	if c == nil || c.attempt != now || c.content != unit.Content() {
		c = &unitCheck{attempt: now, content: unit.Content()}
	}
	if !c.began.Equal(unit.LastTransitionTime) {
		c.began, c.Okay, c.retrySoon = unit.LastTransitionTime, false, true
	}
	c.runs = unit.Phase == model.UnitRunning
	return c
}

// results returns the check results for a deployment's units. units must be sorted.
func (x *checks) results(d *model.Deployment, units []model.UnitStatus) map[storage.UnitRef]rollout.Check {
	x.mu.Lock()
	defer x.mu.Unlock()
	states := x.units[d.Key]
	results := make(map[storage.UnitRef]rollout.Check, len(states))
	for ref, state := range states {
		if unit, exists := storage.FindUnit(units, ref); exists {
			states[ref] = state.renewed(attemptOf(d, d.Revision), &unit)
			results[ref] = states[ref].Check
		}
	}
	return results
}

// start starts the calls of the check that are due, and returns the time until the next one.
func (x *checks) start(ctx context.Context, d *model.Deployment, decided *decision.Decision) (again time.Duration) {
	x.mu.Lock()
	defer x.mu.Unlock()
	states, now := map[storage.UnitRef]*unitCheck{}, attemptOf(d, decided.Observed.Revision)
	for ref, state := range x.units[d.Key] {
		if unit, _ := storage.FindUnit(decided.Units, ref); unit.InWave || unit.Unchecked {
			states[ref] = state.renewed(now, &unit)
		}
	}
	for _, call := range decided.Checks {
		ref := storage.RefOf(call.Unit)
		state := states[ref].renewed(now, &call.Unit)
		states[ref] = state
		if state.Failures < model.CheckFailures || call.Unit.Unchecked {
			again = decision.Sooner(again, x.callIfDue(ctx, decided, call, state))
		}
	}
	keep(x.units, d.Key, states)
	return again
}

// startPreChecks starts the pre-checks that are due, and returns the time until the next one. A pre-check calls the
// running revision's check before a release, to tell whether the site was already failing before the change. It is
// repeated until it succeeds. Pre-checks use a separate value of the type checks.
func (x *checks) startPreChecks(ctx context.Context, d *model.Deployment, decided *decision.Decision) (again time.Duration) {
	x.mu.Lock()
	defer x.mu.Unlock()
	states, now := map[storage.UnitRef]*unitCheck{}, attemptOf(d, decided.Observed.Revision)
	for _, call := range decided.PreChecks {
		ref := storage.RefOf(call.Unit)
		state := x.units[d.Key][ref].renewed(now, &call.Unit)
		states[ref] = state
		if !state.Okay {
			again = decision.Sooner(again, x.callIfDue(ctx, decided, call, state))
		}
	}
	keep(x.units, d.Key, states)
	return again
}

// enqueue puts a call of a check into the call queue. The caller holds mu.
func (x *checks) enqueue(ctx context.Context, key string, call decision.CheckCall, state *unitCheck) {
	priority := queue.PriorityNew // the repeated calls of a long soak must not keep other releases from beginning
	if x.isRoutine {
		priority = queue.PriorityRoutine
	} else if state.due.IsZero() {
		priority = queue.PriorityInProgress
	}
	state.Busy = true
	x.limiter.Submit(&queue.Ticket{Limit: queue.LimitKey{Cluster: call.Unit.Cluster, Kind: queue.CheckCalls}, Key: key, Priority: priority, Call: func() {
		x.mu.Lock()
		isCurrent := x.units[key][storage.RefOf(call.Unit)] == state && state.runs // the call may have waited for minutes
		state.Busy = isCurrent
		x.mu.Unlock()
		if isCurrent {
			x.check(ctx, call.Check, call.Unit, state)
		}
		x.queue.Add(key)
	}})
}

// These errors mean that a check did not reach its method, for a reason that does not count against the site.
var (
	errNoAccess   = errors.New(model.NoAccessText)
	errLeaderBusy = errors.New("the leader is too busy to wait for the answer")
	errSiteAway   = errors.New("the site does not answer")
)

// unanswered is the outcome of a call that has timed out.
const unanswered = "gave no answer"

// check calls a unit's check method once, and adds the result to state.
func (x *checks) check(ctx context.Context, check model.RolloutCheck, unit model.UnitStatus, state *unitCheck) {
	next := time.Now().Add(x.cfg.CheckInterval)
	outcome, partition, err := x.invoke(ctx, check, unit)
	isAway := (err != nil || outcome == unanswered) && x.isAway(ctx, unit.Cluster)
	if isAway {
		outcome, err = "", errSiteAway
		x.deps.ProbeSoon(unit.Cluster)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if state.SiteUnreachable {
		state.UnreachedReason = ""
	}
	state.SiteUnreachable = isAway
	state.Busy, state.due = false, next
	state.calls++
	if outcome != "" && state.Failures == 0 { // the earlier calls did not reach the method
		state.calls = 1
	}
	state.Okay = err == nil && outcome == "" && state.began.Equal(unit.LastTransitionTime)
	state.UnreachedCalls++
	if err == nil || isAway || errors.Is(err, errNoAccess) || errors.Is(err, errLeaderBusy) {
		state.UnreachedCalls = 0
	}
	switch {
	case err != nil:
		// Keep the first cause, because a changing text would cause a write to the store after each call.
		state.UnreachedReason = cmp.Or(state.UnreachedReason, causeText(err))
	case outcome != "":
		state.Failures, state.Outcome, state.Command, state.UnreachedReason = state.Failures+1, outcome, invokeCommand(unit.DeploymentKey, unit.Cluster, check, partition), ""
	default:
		state.Failures, state.UnreachedReason, state.calls, state.restarts = 0, "", 0, 0
	}
	if x.isRoutine {
		state.NextCallAt = next.Add(x.backoffOf(state, &unit)).Unix()
	}
}

// invoke calls the check's method as oprc-pm invoke does. outcome says how the method failed, and is ""
// if it succeeded. An error means that the call did not reach the method.
func (x *checks) invoke(ctx context.Context, check model.RolloutCheck, unit model.UnitStatus) (outcome string, partition uint32, _ error) {
	if x.cfg.AssumeChecksPass {
		return "", 0, nil
	}
	pods := x.reach(unit.Cluster).Pods
	if pods == nil {
		return "", 0, errNoAccess
	}
	finding, cancel := context.WithTimeout(ctx, x.cfg.CheckTimeout)
	defer cancel()
	grid, err := pods.RunningGrid(finding, cmp.Or(unit.CRMID, unit.ID))
	if err != nil {
		return "", 0, err
	}
	collection := grid.Collections[0]
	if _, known := collection.Methods[check.Method]; !known {
		return "does not exist", 0, nil
	}
	call := model.Call{Method: check.Method, Object: strings.ToLower(check.Object), Payload: []byte(check.Data)}
	if len(collection.Held) > 0 {
		call.Partition = collection.Held[0]
	}
	if err := collection.Fit(&call); err != nil {
		return "", 0, err
	}
	calling, cancel := context.WithTimeout(ctx, x.cfg.CheckTimeout)
	defer cancel()
	lagExplains := x.watchLag()
	result, err := pods.Invoke(calling, grid, collection.Name, call)
	switch {
	case err != nil && lagExplains():
		return "", 0, errLeaderBusy
	case model.CodeOf(err) == model.CodeUnknownOutcome && !errors.Is(err, model.ErrCallCut):
		return unanswered, call.Partition, nil
	case err != nil:
		return "", 0, err
	case result.Status != model.CallOkay:
		return "answered " + string(result.Status), call.Partition, nil
	}
	return "", 0, nil
}

func causeText(err error) string {
	if call, is := errors.AsType[*crm.CallError](err); is {
		return call.Message
	}
	if known, is := errors.AsType[*model.Error](err); is {
		return crm.Printable(known.Message)
	}
	return crm.Printable(err.Error())
}

// invokeCommand returns the command with which a developer repeats the call of a check.
func invokeCommand(key, cluster string, check model.RolloutCheck, partition uint32) string {
	const longestData = 100
	words := []string{"oprc-pm invoke", shell.Quote(key), shell.Quote(check.Method), "--cluster", shell.Quote(cluster)}
	if check.Object != "" {
		words = append(words, "--object", shell.Quote(check.Object))
		if partition != 0 {
			words = append(words, fmt.Sprint("--partition ", partition))
		}
	}
	switch {
	case len(check.Data) > longestData || slices.ContainsFunc([]byte(check.Data), func(b byte) bool { return b < ' ' }):
		words = append(words, "--data DATA")
	case check.Data != "":
		words = append(words, "--data", shell.Quote(check.Data))
	}
	return strings.Join(words, " ")
}

func (x *checks) forget(key string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	delete(x.units, key)
	delete(x.last, key)
}
