package dispatch

import (
	"fmt"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// The units of the current wave have the mark InWave. It is written with the change itself, so no
// crash can separate the two, and it is removed only when the wave has passed its soak and check.

// waveState is how far the current wave is with its soak and its check.
type waveState struct {
	// passed means that the next wave may start. done means that the rollout need not wait for this
	// wave: it has passed, or it is the last one and has no check.
	passed, done bool
	// soakLeft is the rest of the soak. soakEnds is its end by the recorded times, for display.
	soakLeft time.Duration
	soakEnds time.Time
	// calls holds the units in which the check is to be called.
	calls []model.UnitStatus
	// trouble says what is wrong with the check, if anything, and reason is the kind of trouble.
	trouble string
	reason  model.RolloutReason
}

// currentWave judges the running units of the current wave.
func (r rollout) currentWave(away absence) waveState {
	var w waveState
	members := slices.DeleteFunc(slices.Clone(r.clusters), func(c clusterState) bool { return !c.inWave || c.stage != stageFresh || c.offline })
	soak, whole := r.spec.Soak.Value(), len(r.blockers(away)) == 0
	for _, c := range members {
		if left := soak - c.ran; left > w.soakLeft {
			w.soakLeft = left
		}
		if ends := c.unit.LastTransitionTime.Add(soak); ends.After(w.soakEnds) {
			w.soakEnds = ends
		}
	}
	w.passed = whole && w.soakLeft == 0
	if r.spec.Check == nil {
		w.done = w.passed || whole && !r.awaitsApproval() && !slices.ContainsFunc(r.clusters, clusterState.waits)
		return w
	}
	soaked := w.passed
	for _, c := range members {
		if !soaked || !c.check.okay {
			w.calls = append(w.calls, c.unit)
		}
		w.passed = w.passed && c.check.okay && !c.check.busy
	}
	w.done = w.passed
	w.reason, w.trouble = r.checkTrouble()
	return w
}

// checkTrouble returns the worst result of the check in the current wave, or "" if all is well. The
// text has nothing of the method's answer, because viewers read it.
func (r rollout) checkTrouble() (reason model.RolloutReason, text string) {
	var worst, unreached clusterState
	for _, c := range r.clusters {
		switch {
		case !c.inWave:
		case c.check.failures > worst.check.failures && (!c.offline || c.check.failures >= model.CheckFailures):
			worst = c
		case c.check.unreached != "" && unreached.cluster == "" && c.stage == stageFresh && !c.offline:
			unreached = c
		}
	}
	method, failed := r.spec.Check.Method, worst.check
	switch {
	case failed.failures >= model.CheckFailures:
		return model.RolloutCheckFailed, fmt.Sprintf("the check failed in %s: method %s %s, %d times in a row; the call was %s",
			worst.cluster, method, failed.outcome, model.CheckFailures, invokeCommand(r.key, worst.cluster, *r.spec.Check, failed.partition))
	case failed.failures > 0 && failed.unreached == "":
		return model.RolloutFailing, fmt.Sprintf("the check is failing in %s: method %s %s (%d of %d failures)", worst.cluster, method, failed.outcome, failed.failures, model.CheckFailures)
	case failed.failures > 0:
		unreached = worst
	case unreached.cluster == "":
		return "", ""
	}
	return model.RolloutCheckUnreachable, fmt.Sprintf("the check can't call method %s in %s: %s; the rollout waits until a call succeeds, or rollout.check is removed",
		method, unreached.cluster, unreached.check.unreached)
}

// gated reports whether a wave must do more than run.
func (r rollout) gated() bool { return r.spec.Check != nil || r.spec.Soak.Value() > 0 }

// markWave records in units which of them belong to the current wave. The units are sorted.
func (r rollout) markWave(p progress, desired desiredState, units []model.UnitStatus) {
	for i, place := range r.clusters {
		planned := desired.plan.Units[i]
		there := unitsIn(units, place.cluster)
		at := slices.IndexFunc(there, func(u model.UnitStatus) bool { return u.ID == planned.ID && u.Content() == planned.Content() })
		if at < 0 {
			continue
		}
		switch {
		case !r.gated(), p.status.Phase == model.RolloutComplete:
			there[at].InWave = false
		case place.stage != stageFresh:
			there[at].InWave = place.inWave || !place.offline || place.stage == stageEmpty
		default:
			there[at].InWave = place.inWave && (!p.passed || place.offline)
		}
		// A new leader has no results yet, and makes no calls if the rollout has stopped.
		failed := place.check.failures > 0 || there[at].FailsCheck && !place.check.okay && place.stage == stageFresh
		there[at].FailsCheck = failed && there[at].InWave && r.spec.Check != nil
	}
}
