package status

import (
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// failingSilently returns the units with a failure that changes no phase, and has no condition or event of its own; see
// model.UnitVerdict.IsSilent.

func failingSilently(units []model.UnitStatus) (found []model.UnitStatus) {
	for i := range units {
		if units[i].Verdict().IsSilent() {
			found = append(found, units[i])
		}
	}
	return found
}

// answers returns the condition Answers with the status False if some unit fails silently. Otherwise the deployment
// does not have this condition.
func (o observer) answers() []model.Condition {
	failing := failingSilently(o.Records)
	if len(failing) == 0 {
		return nil
	}
	first, others := failing[0].Verdict(), ""
	if clusters := plan.ClustersOf(failing); len(clusters) > 1 {
		others = "it fails in " + model.NameList(clusters) + "; "
	}
	return []model.Condition{verdict(model.ConditionAnswers, model.ConditionFalse, first.Reason, "%sin %s, %s", others, failing[0].Cluster, first.Text())}
}

// answerEvents returns an event when a silent failure (see failingSilently) begins, and when it ends. The outage of a
// central service can make the deployment's check, a test call of one method, fail at all sites. So only the first site
// that fails the check and the last site that recovers get an event.
func (in Input) answerEvents() (events []model.Event) {
	before, now := failingSilently(in.Stored), failingSilently(in.Records)
	for _, u := range unlike(now, before) {
		text := u.Verdict().Text()
		if u.Verdict().Reason == model.ReasonCheckFails {
			text += "; further sites get no event, so see oprc-pm describe deployment " + u.DeploymentKey
		}
		events = append(events, in.unitEvent(u, model.ReasonUnitFailing, "%s", text))
	}
	for _, u := range unlike(before, now) {
		if !slices.ContainsFunc(plan.UnitsIn(in.Records, u.Cluster), func(next model.UnitStatus) bool { return next.Verdict().Fails() }) {
			e := in.unitEvent(u, model.ReasonUnitRecovered, "the failure %s has ended", u.Verdict().Reason)
			e.Type = model.EventNormal
			events = append(events, e)
		}
	}
	return events
}

// unlike finds the failures that occur in units but not in others, and returns one unit for each of them. A failed
// check counts as the same failure in all clusters.
func unlike(units, others []model.UnitStatus) (found []model.UnitStatus) {
	known := map[[2]string]bool{}
	for i, u := range slices.Concat(others, units) {
		failure := [2]string{u.Verdict().Reason, u.Cluster}
		if failure[0] == model.ReasonCheckFails {
			failure[1] = ""
		}
		if i >= len(others) && !known[failure] {
			found = append(found, u)
		}
		known[failure] = true
	}
	return found
}
