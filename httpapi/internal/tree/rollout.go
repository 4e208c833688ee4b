package tree

import (
	"cmp"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/model"
)

// IsRollingOut reports whether a rollout of the deployment is under way, or waits for a user or a cluster.
func IsRollingOut(d *model.Deployment) bool {
	status := d.RolloutStatus
	return status != nil && d.DeletionRequestedAt == nil && status.Phase != model.RolloutRolledBack &&
		(status.Phase != model.RolloutComplete || len(status.BehindClusters()) > 0)
}

var stageOrder = []model.RolloutStage{
	model.StageNew, model.StageSoaking, model.StageFailed, model.StageMoving, model.StageNext, model.StageOld, model.StageEmpty, model.StageBehind,
}

// RolloutOf describes the recorded progress of a deployment's rollout, cluster by cluster. Call it only if IsRollingOut
// is true. It returns nil if the rollout covers no cluster.
func RolloutOf(s rollout.Situation, now time.Time) *model.ResourceRollout {
	status := s.Previous // that of a group has the generation of the whole group
	if len(s.Clusters) == 0 {
		return nil
	}
	turns, clock := map[string]int{}, rollout.Clock{Now: now}
	for i, wave := range rollout.Preview(s.Policy, status, s.Clusters, clock).Waves {
		for _, cluster := range wave.Clusters {
			if !wave.Offline {
				turns[cluster] = i + 1
			}
		}
	}
	shown := &model.ResourceRollout{
		Revision: status.Revision, Group: status.Group, Members: status.GroupMembers(), Phase: status.Phase, Reason: status.Reason, Message: status.Text(),
	}
	for i, decided := range rollout.Decide(s.Policy, status, s.Clusters, clock).Steps {
		c := &s.Clusters[i]
		step := model.RolloutStep{Cluster: c.Name, Stage: stageOf(c), Wave: turns[c.Name], Canary: c.Canary}
		switch {
		case c.Link == rollout.Offline && slices.Contains(status.BehindClusters(), c.Name):
			step.Stage = model.StageBehind
		case step.Wave == 1 && decided.UpdateHold.Cause != model.CauseStopped && status.Reason != model.RolloutClustersDiffer:
			step.Stage = model.StageNext
		}
		shown.Steps = append(shown.Steps, step)
	}
	slices.SortStableFunc(shown.Steps, func(a, b model.RolloutStep) int {
		return cmp.Or(slices.Index(stageOrder, a.Stage)-slices.Index(stageOrder, b.Stage), a.Wave-b.Wave)
	})
	return shown
}

func stageOf(c *rollout.Cluster) model.RolloutStage {
	switch unit := c.Unit; {
	case c.Has == rollout.HasNone:
		return model.StageEmpty
	case c.Has != rollout.HasUpdate:
		return model.StageOld
	case unit == nil, unit.Successor != "": // a member of a group may have lost its unit
		return model.StageMoving
	case unit.Verdict().Fails():
		return model.StageFailed
	case c.State != rollout.Running:
		return model.StageMoving
	case c.InWave:
		return model.StageSoaking
	}
	return model.StageNew
}
