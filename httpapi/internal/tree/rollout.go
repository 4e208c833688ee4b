package tree

import (
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// RollsOut reports whether a rollout of the deployment is under way, or waits for a user.
func RollsOut(d *model.Deployment) bool {
	status := d.RolloutStatus
	return status != nil && d.DeletionRequestedAt == nil && status.Phase != model.RolloutComplete && status.Phase != model.RolloutRolledBack
}

var stageOrder = []model.RolloutStage{model.StageNew, model.StageFailed, model.StageMoving, model.StageNext, model.StageOld, model.StageEmpty}

// step is a cluster of a rollout, with the facts that decide when its turn comes.
type step struct {
	model.RolloutStep
	reachable, serves bool
}

func (s step) waits() bool { return s.Stage == model.StageOld || s.Stage == model.StageEmpty }

// RolloutOf compares the units of a deployment that RollsOut with its planned units. The revision in
// a unit's record can't tell old from new: a unit that a revision leaves unchanged keeps its number.
// changes are the steps to the plan. The result is nil if there is no plan.
func RolloutOf(d Deployment, planned []model.DeploymentUnit, changes []plan.Change, clusters Clusters) *model.ResourceRollout {
	if len(planned) == 0 {
		return nil
	}
	units := map[string][]model.UnitStatus{}
	for _, unit := range d.Units {
		units[unit.Cluster] = append(units[unit.Cluster], unit)
	}
	status := d.Document.RolloutStatus
	steps := make([]step, len(planned))
	for i, unit := range planned {
		steps[i] = stepOf(unit, units[unit.TargetCluster], status)
		info, exists := clusters(unit.TargetCluster)
		steps[i].reachable = exists && plan.Reachable(info.Health)
	}
	// A failed rollout starts no further wave, unless it is told to.
	if spec := d.Document.Rollout; status.Phase != model.RolloutFailed || spec.FailureAction() == model.OnFailureContinue {
		markNext(steps, spec, changes)
	}
	rollout := &model.ResourceRollout{Revision: status.Revision, Phase: status.Phase, Message: status.Message}
	for _, stage := range stageOrder {
		for _, s := range steps {
			if s.Stage == stage {
				rollout.Steps = append(rollout.Steps, s.RolloutStep)
			}
		}
	}
	return rollout
}

// stepOf compares the records of one cluster with the unit that is planned there.
func stepOf(planned model.DeploymentUnit, records []model.UnitStatus, status *model.RolloutStatus) step {
	s := step{RolloutStep: model.RolloutStep{Cluster: planned.TargetCluster, Stage: model.StageEmpty}}
	s.serves = slices.ContainsFunc(records, func(r model.UnitStatus) bool { return r.Phase == model.UnitRunning })
	at := slices.IndexFunc(records, func(r model.UnitStatus) bool { return r.ID == planned.ID && r.Content() == planned.Content() })
	switch {
	case at < 0 && slices.ContainsFunc(records, func(r model.UnitStatus) bool { return r.Phase != model.UnitDeleting }):
		s.Stage = model.StageOld
	case at < 0:
	case records[at].Phase == model.UnitRunning && records[at].Runs == "":
		s.Stage = model.StageNew
	case records[at].Phase == model.UnitDown || isStuck(records[at], status):
		s.Stage = model.StageFailed
	default:
		s.Stage = model.StageMoving
	}
	return s
}

// markNext marks the clusters of the next wave, in the dispatcher's order (rollout.pick in package
// dispatch): reachable ones first, and among those the ones that serve, unless too many are down.
func markNext(steps []step, spec *model.Rollout, changes []plan.Change) {
	held := map[string]bool{}
	for _, change := range changes {
		held[change.Cluster] = held[change.Cluster] || change.Waits
	}
	room, spare := len(steps), len(steps)
	hasOld := slices.ContainsFunc(steps, func(s step) bool { return s.Stage == model.StageOld })
	if spec.Way() == model.RolloutWaves && hasOld {
		room, spare = spec.Wave.Of(len(steps), 1, 1), spec.MaxUnavailable.Of(len(steps), 1, 1)
	}
	// The next wave begins once the current one serves, so only the waiting clusters count as down.
	for _, s := range steps {
		if s.waits() && !s.serves {
			spare--
		}
	}
	for _, wanted := range []struct{ reachable, serves bool }{{true, true}, {true, false}, {false, true}, {false, false}} {
		for i := range steps {
			s := &steps[i]
			may := room > 0 && !held[s.Cluster] && (spare > 0 || !s.serves)
			if may && s.waits() && s.reachable == wanted.reachable && s.serves == wanted.serves {
				s.Stage = model.StageNext
				room--
			}
		}
	}
}
