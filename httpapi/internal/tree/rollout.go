package tree

import (
	"cmp"
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// RollsOut reports whether a rollout of the deployment is under way, or waits for a user or a cluster.
func RollsOut(d *model.Deployment) bool {
	status := d.RolloutStatus
	return status != nil && d.DeletionRequestedAt == nil && status.Phase != model.RolloutRolledBack &&
		(status.Phase != model.RolloutComplete || len(status.BehindClusters()) > 0)
}

var stageOrder = []model.RolloutStage{
	model.StageNew, model.StageSoaking, model.StageFailed, model.StageMoving, model.StageNext, model.StageOld, model.StageEmpty, model.StageBehind,
}

// RolloutOf compares the units of a deployment that RollsOut with its plan. newest is its newest
// revision. The result is nil if there is no plan.
func RolloutOf(d Deployment, newest *model.Revision, made plan.Plan, clusters Clusters) *model.ResourceRollout {
	if len(made.Units) == 0 {
		return nil
	}
	status, spec, units := d.Document.RolloutStatus, d.Document.Rollout, byCluster(d.Units)
	turns := map[string]int{}
	for i, wave := range Waves(&d.Document, newest, made, d.Units, clusters) {
		for _, cluster := range wave.Clusters {
			if !wave.Offline {
				turns[cluster] = i + 1
			}
		}
	}
	// A failed rollout starts no further wave, unless it is told to.
	goesOn := status.Phase != model.RolloutFailed || spec.FailureAction() == model.OnFailureContinue && status.Reason != model.RolloutCheckFailed
	rollout := &model.ResourceRollout{Revision: status.Revision, Phase: status.Phase, Reason: status.Reason, Message: status.Message}
	for _, unit := range made.Units {
		name := unit.TargetCluster
		info, _ := clusters(name)
		step := model.RolloutStep{Cluster: name, Stage: stageOf(made, unit, units[name], status), Wave: turns[name], Canary: spec.IsCanary(name, info.Environments)}
		switch {
		case slices.Contains(status.BehindClusters(), name) && !plan.Reachable(info.Health):
			step.Stage = model.StageBehind
		case step.Wave == 1 && goesOn:
			step.Stage = model.StageNext
		}
		rollout.Steps = append(rollout.Steps, step)
	}
	slices.SortStableFunc(rollout.Steps, func(a, b model.RolloutStep) int {
		return cmp.Or(slices.Index(stageOrder, a.Stage)-slices.Index(stageOrder, b.Stage), a.Wave-b.Wave)
	})
	return rollout
}

// stageOf compares the records of one cluster with the unit that is planned there. The revision in a
// record can't tell old from new: a unit that a revision leaves unchanged keeps its number.
func stageOf(made plan.Plan, planned model.DeploymentUnit, records []model.UnitStatus, status *model.RolloutStatus) model.RolloutStage {
	at := slices.IndexFunc(records, func(r model.UnitStatus) bool { return r.ID == planned.ID && r.Content() == planned.Content() })
	switch {
	case at < 0 && slices.ContainsFunc(records, func(r model.UnitStatus) bool { return r.Phase != model.UnitDeleting }):
		return model.StageOld
	case at < 0:
		return model.StageEmpty
	}
	switch unit := records[at]; {
	case unit.FailsCheck:
		return model.StageFailed
	case unit.Phase != model.UnitRunning && isFailing(unit, status):
		return model.StageFailed
	case unit.Phase != model.UnitRunning, unit.Runs != "", made.OldAnswers(unit, records):
		return model.StageMoving
	case unit.InWave:
		return model.StageSoaking
	}
	return model.StageNew
}

// Waves returns the waves that are still to start for a deployment to reach a plan. newest is its newest
// revision, or nil. A cluster whose change waits for a permission is in no wave.
func Waves(d *model.Deployment, newest *model.Revision, made plan.Plan, have []model.UnitStatus, clusters Clusters) []plan.Wave {
	revision, returns := model.Revision{Revision: d.Revision + 1}, false
	if newest != nil && newest.IsPlannedAs(made.Template, made.ClassSpec) {
		revision, returns = *newest, d.RolloutStatus != nil && d.RolloutStatus.Return
	}
	held := map[string]bool{}
	for _, change := range plan.Compare(made, have) {
		held[change.Cluster] = held[change.Cluster] || change.Waits
	}
	units, unapproved := byCluster(have), !returns && plan.NeedsApproval(d.Rollout, revision)
	var waiting []plan.WaitingCluster
	atOnce := true // without old units there is nothing for waves to protect
	for _, unit := range made.Units {
		stage := stageOf(made, unit, units[unit.TargetCluster], nil)
		if stage != model.StageOld && stage != model.StageEmpty || held[unit.TargetCluster] {
			continue
		}
		info, exists := clusters(unit.TargetCluster)
		c := plan.WaitingCluster{
			Name: unit.TargetCluster, Offline: !exists || !plan.Reachable(info.Health), Canary: unapproved && d.Rollout.IsCanary(unit.TargetCluster, info.Environments),
		}
		for _, old := range units[c.Name] {
			c.Revision, c.Serves = max(c.Revision, old.Revision), c.Serves || old.Phase == model.UnitRunning
		}
		waiting, atOnce = append(waiting, c), atOnce && stage == model.StageEmpty
	}
	// At max_unavailable, the dispatcher changes no cluster that serves before it has mended the others.
	isDown := func(c plan.WaitingCluster) bool { return !c.Serves && !c.Offline && (c.Canary || !unapproved) }
	down := slices.DeleteFunc(slices.Clone(waiting), func(c plan.WaitingCluster) bool { return !isDown(c) })
	total := len(made.Units)
	if atOnce || returns || d.Rollout.Way() != model.RolloutWaves || len(down) < d.Rollout.MaxUnavailable.Of(total, 1, 1) {
		return plan.Waves(d.Rollout, waiting, total, atOnce, returns)
	}
	return append(plan.Waves(d.Rollout, down, total, false, false), plan.Waves(d.Rollout, slices.DeleteFunc(waiting, isDown), total, false, false)...)
}

func byCluster(units []model.UnitStatus) map[string][]model.UnitStatus {
	found := map[string][]model.UnitStatus{}
	for _, unit := range units {
		found[unit.Cluster] = append(found[unit.Cluster], unit)
	}
	return found
}
