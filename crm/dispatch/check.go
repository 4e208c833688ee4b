package dispatch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/dispatch/queue"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// hopelessCheckIntervals is the pause after a catch-up has failed its check, which may go on for days.
const hopelessCheckIntervals = 6

// unitCheck is the in-memory state of the check of one unit. It is guarded by run.mu.
type unitCheck struct {
	rollout.Check
	// generation and content identify what was checked. A resume makes a new generation, and so
	// repeats the check.
	generation uint64
	content    string
	// began is when the unit's phase began that Okay is about.
	began time.Time
	// due is the time of the next call.
	due time.Time
}

// checkOf returns the state of a unit's check. Failures outlast a restart of the unit, because the
// call may have caused it. The caller holds mu.
func (t *unitCache) checkOf(generation uint64, unit model.UnitStatus) *unitCheck {
	if t.check == nil || t.check.generation != generation || t.check.content != unit.Content() {
		t.check = &unitCheck{generation: generation, content: unit.Content()}
	}
	if !t.check.began.Equal(unit.LastTransitionTime) {
		t.check.began, t.check.Okay = unit.LastTransitionTime, false
	}
	return t.check
}

// callChecks starts the calls of the check that are due, and returns the time until the next one.
func (r *run) callChecks(ctx context.Context, in decision.Input, d decision.Decision) (again time.Duration) {
	deployment := in.Stored.Deployment
	for _, call := range d.Checks {
		unit := call.Unit
		r.mu.Lock()
		t := r.cacheOf(deployment.Key).units[storage.RefOf(unit)]
		state := t.checkOf(deployment.Generation, unit)
		wait := time.Until(state.due)
		starts := !state.Busy && wait <= 0 && (state.Failures < model.CheckFailures || unit.Unchecked)
		if starts {
			state.Busy = true
		} else if !state.Busy {
			again = decision.Sooner(again, max(wait, 0))
		}
		r.mu.Unlock()
		if starts {
			p := queue.Begins // the repeated calls of a long soak must not keep other releases from beginning
			if state.due.IsZero() {
				p = queue.Finishes
			}
			r.turns.Submit(&queue.Ticket{Lane: queue.LaneKey{Cluster: unit.Cluster, Kind: queue.CheckLane}, Key: deployment.Key, Priority: p, Call: func() {
				r.mu.Lock()
				isCurrent := t.check == state && t.phase == model.UnitRunning // the call may have waited for minutes
				state.Busy = isCurrent
				r.mu.Unlock()
				if isCurrent {
					r.check(ctx, call.Check, unit, state)
				}
				r.queue.Add(deployment.Key)
			}})
		}
	}
	return again
}

// check makes one call, and adds its result to state.
func (r *run) check(ctx context.Context, check model.RolloutCheck, unit model.UnitStatus, state *unitCheck) {
	next := time.Now().Add(r.cfg.CheckInterval)
	if unit.Unchecked && unit.FailsCheck {
		next = time.Now().Add(hopelessCheckIntervals * r.cfg.CheckInterval)
	}
	outcome, partition, err := r.invoke(ctx, check, unit)
	r.mu.Lock()
	defer r.mu.Unlock()
	state.Busy, state.due = false, next
	state.Okay = err == nil && outcome == "" && state.began.Equal(unit.LastTransitionTime)
	switch {
	case err != nil:
		// The first cause stays, because a text that changes would be written after each call.
		state.Unreached = cmp.Or(state.Unreached, causeText(err))
	case outcome != "":
		state.Failures, state.Outcome, state.Command, state.Unreached = state.Failures+1, outcome, invokeCommand(unit.DeploymentKey, unit.Cluster, check, partition), ""
	default:
		state.Failures, state.Unreached = 0, ""
	}
}

// invoke calls the check's method as oprc-pm invoke does. outcome says how the method failed, and is ""
// if it succeeded. An error means that the call did not reach the method.
func (r *run) invoke(ctx context.Context, check model.RolloutCheck, unit model.UnitStatus) (outcome string, partition uint32, _ error) {
	if r.cfg.AssumeChecksPass {
		return "", 0, nil
	}
	pods := r.reach(unit.Cluster).Pods
	if pods == nil {
		return "", 0, errors.New(model.NoAccessText)
	}
	finding, cancel := context.WithTimeout(ctx, r.cfg.CheckTimeout)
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
	calling, cancel := context.WithTimeout(ctx, r.cfg.CheckTimeout)
	defer cancel()
	lagExplains := r.watchLag()
	result, err := pods.Invoke(calling, grid, collection.Name, call)
	switch {
	case err != nil && lagExplains():
		return "", 0, errors.New("the leader is too busy to wait for the answer")
	case model.CodeOf(err) == model.CodeUnknownOutcome && !errors.Is(err, model.ErrCallCut):
		return "gave no answer", call.Partition, nil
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
