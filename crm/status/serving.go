package status

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

func (o observer) ready() model.Condition {
	kind := model.ConditionReady
	switch {
	case o.Desired.Deleting:
		return verdict(kind, model.ConditionFalse, "Deleting", "the deployment is deleted")
	case o.Desired.Unplanned && o.unplannedCondition() == model.DeploymentRunning:
		return verdict(kind, model.ConditionTrue, "Running", "%s", o.withServing("there is no plan to carry out"))
	case o.Desired.Unplanned:
		return verdict(kind, model.ConditionFalse, "NotPlanned", "%s", o.withServing("there is no plan to carry out"))
	case o.givenUp():
		return verdict(kind, model.ConditionFalse, "RolledBack", "%s", o.withServing(fmt.Sprintf("revision %d was given up", o.Progress.Revision)))
	}
	running, behind := 0, o.leftBehind()
	for _, unit := range o.wanted {
		if unit.Phase == model.UnitRunning && !slices.Contains(behind, unit.Cluster) {
			running++
		}
	}
	total := len(o.Desired.Plan.Units) + len(o.Desired.Plan.MissingTargets()) - len(behind)
	if running < total {
		return verdict(kind, model.ConditionFalse, "UnitsNotRunning", "%s", o.withServing(fmt.Sprintf("%d of %d units run", running, total)))
	}
	return verdict(kind, model.ConditionTrue, "Running", "%d of %d units run", running, total)
}

// leftBehind returns the clusters that a complete rollout did not wait for, and that still lack its revision.
func (o observer) leftBehind() []string {
	if o.Progress.Phase != model.RolloutComplete {
		return nil
	}
	return o.Progress.BehindClusters()
}

// withServing appends to a text which units outside the plan are running, and where.
func (o observer) withServing(text string) string {
	if serving := o.serving(); serving != "" {
		return text + "; " + serving
	}
	return text
}

// serving lists the running units that are not part of the plan, by revision.
func (o observer) serving() string {
	if len(o.Records) == len(o.wanted) {
		return "" // there are no others
	}
	wanted := map[storage.UnitRef]bool{}
	for _, unit := range o.wanted {
		wanted[storage.RefOf(unit)] = true
	}
	clusters := map[uint64][]string{}
	for _, unit := range o.Records {
		if unit.Phase == model.UnitRunning && !wanted[storage.RefOf(unit)] {
			clusters[unit.Revision] = append(clusters[unit.Revision], unit.Cluster)
		}
	}
	var texts []string
	for _, revision := range slices.Sorted(maps.Keys(clusters)) {
		where := model.NameList(slices.Compact(clusters[revision])) // the records are sorted
		texts = append(texts, fmt.Sprintf("the units of revision %d run in %s", revision, where))
	}
	return strings.Join(texts, ", ")
}

// condition returns the one-word status that clients of the platform's original API read: the worst status among the
// selected clusters. DOWN is an alarm: in some cluster no unit of the deployment is running. If an older unit is
// running but the desired unit is not, the status is DEPLOYING. Clients stop waiting at RUNNING, so that status is
// returned only once the rollout is complete.
func (o observer) condition() model.DeploymentCondition {
	switch {
	case o.Desired.Deleting:
		return model.DeploymentDeleted
	case o.Desired.Unplanned:
		return o.unplannedCondition()
	case len(o.Desired.Plan.MissingTargets()) > 0:
		return model.DeploymentDown
	}
	replaced := map[string]string{}
	for _, place := range o.Places {
		if place.Replaces != "" {
			replaced[place.Cluster] = place.Replaces
		}
	}
	units := o.Desired.DueUnits()
	due := make(map[string]string, len(units))
	for i := range units {
		due[units[i].TargetCluster] = units[i].ID
	}
	worst, behind := model.DeploymentRunning, o.leftBehind()
	for _, cluster := range o.Desired.Selected() {
		unit, exists := storage.FindUnit(o.Records, storage.UnitRef{Cluster: cluster, Unit: due[cluster]})
		c := o.conditionIn(unit, exists, o.serves(cluster, replaced[cluster]))
		excused := slices.Contains(behind, cluster) && (c != model.DeploymentDown || o.Progress.Reason != model.RolloutFailing)
		if isDownIn(o.Records, cluster) && slices.Contains(o.Progress.BehindClusters(), cluster) && !o.isOffline(cluster) {
			c, excused = model.DeploymentDown, false // the rollout goes on without it, but a person must know
		}
		if severity(c) > severity(worst) && !excused {
			worst = c
		}
	}
	if worst == model.DeploymentRunning && o.Progress.Phase != model.RolloutComplete {
		return model.DeploymentDeploying
	}
	return worst
}

// conditionIn returns the status for one selected cluster. exists means that the desired unit is recorded there. served
// means that some unit of the deployment runs there, or in the cluster from which the deployment is moving there.
func (o observer) conditionIn(unit model.UnitStatus, exists, served bool) model.DeploymentCondition {
	switch {
	case exists && unit.Phase == model.UnitRunning && !o.givenUp():
		return model.DeploymentRunning
	case served:
		return model.DeploymentDeploying
	case o.givenUp(), !exists && o.Progress.Phase == model.RolloutFailed:
		return model.DeploymentDown // nothing is running, and nothing will start
	case !exists:
		return model.DeploymentDeploying
	}
	return conditionOf(unit.Phase)
}

// serves reports whether a unit is running in cluster, or in replaced, the cluster from which the deployment is moving
// there. Units in replaced do not count while it is unreachable, since its outage may well be the reason for the move.
func (o observer) serves(cluster, replaced string) bool {
	return runsIn(o.Records, cluster) || replaced != "" && o.Outage(replaced) == nil && runsIn(o.Records, replaced)
}

func runsIn(records []model.UnitStatus, cluster string) bool {
	return slices.ContainsFunc(plan.UnitsIn(records, cluster), func(u model.UnitStatus) bool { return u.Phase == model.UnitRunning })
}

func isDownIn(records []model.UnitStatus, cluster string) bool {
	return !runsIn(records, cluster) && slices.ContainsFunc(plan.UnitsIn(records, cluster), func(u model.UnitStatus) bool { return u.Phase == model.UnitDown })
}

// unplannedCondition returns the status while the deployment has no plan. Nothing changes then, so the status describes
// the clusters in which the deployment is already placed. A deployment that runs in all of them is not DOWN; it is
// RUNNING if the rollout of its current generation is complete.
func (o observer) unplannedCondition() model.DeploymentCondition {
	down := model.DeploymentDown
	if o.Desired.AwaitsProbes() {
		down = model.DeploymentPending
	}
	unserved := func(p model.PlacedCluster) bool { return !o.serves(p.Cluster, p.Replaces) }
	if len(o.Places) == 0 || slices.ContainsFunc(o.Places, unserved) {
		return down
	}
	if p := o.Progress; p != nil && p.Generation == o.Deployment.Generation && p.Phase == model.RolloutComplete {
		return model.DeploymentRunning
	}
	return model.DeploymentDeploying
}

func conditionOf(phase model.UnitPhase) model.DeploymentCondition {
	switch phase {
	case model.UnitRunning:
		return model.DeploymentRunning
	case model.UnitDeploying:
		return model.DeploymentDeploying
	case model.UnitDown:
		return model.DeploymentDown
	}
	return model.DeploymentPending
}

// severity ranks conditions, because existing clients expect the worst one to win.
func severity(c model.DeploymentCondition) int {
	return slices.Index([]model.DeploymentCondition{
		model.DeploymentRunning, model.DeploymentPending, model.DeploymentDeploying, model.DeploymentDown,
	}, c)
}
