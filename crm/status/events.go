package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

func (in Input) event(kind model.EventType, reason, format string, args ...any) model.Event {
	return model.Event{
		At: in.Now, Type: kind, Kind: model.EventAboutDeployment, Name: in.Deployment.Key,
		Reason: reason, Message: fmt.Sprintf(format, args...), RequestID: in.Deployment.MadeBy().ID, TraceID: in.TraceID,
		ChangedBy: in.By,
	}
}

// Events returns events for the notable changes of a decision; observed is the result of Observe. It
// compares with the recorded state, so each change is reported exactly once, in the command that
// makes it.
func Events(in Input, observed model.DeploymentObserved) []model.Event {
	var events []model.Event
	if d := &in.Deployment; d.MadeBy().Promotion != "" && d.ObservedGeneration != d.Generation {
		events = append(events, in.event(model.EventNormal, "Promoted", "%s of package %s: %s", cmp.Or(d.PackageVersion, model.Latest), d.PackageName, d.MadeBy().Promotion))
	}
	for _, left := range in.Desired.NewlyAvoided {
		e := in.event(model.EventWarning, "Evicted", "leaves cluster %s: %s", left.Cluster, left.Message)
		if left.Reason == model.AvoidDrain {
			e.Type = model.EventNormal
		}
		e.Cluster = left.Cluster
		events = append(events, e)
	}
	events = append(events, in.placeEvents(observed)...)
	events = append(events, in.fitEvents(observed)...)
	events = append(events, in.unitEvents()...)
	events = append(events, in.diskEvents()...)
	events = append(events, in.objectEvents(observed)...)
	events = append(events, in.replicationEvents(observed)...)
	events = append(events, in.troubleEvents(events)...)
	events = append(events, in.answerEvents()...)
	events = append(events, in.backupEvents()...)
	events = append(events, in.deliveryEvents()...)
	events = append(events, in.rolloutEvents(observed.RolloutStatus, in.RevisionName)...)
	events = append(events, in.missedEvents(observed.RolloutStatus)...)
	events = append(events, in.waveEvents(observed.RolloutStatus)...)
	// The condition Ready is also true between the stages of a rollout, while the clusters that it has not reached yet
	// keep running. So testing Ready alone would cause an event after each stage.
	runs := func(o model.DeploymentObserved) bool {
		return isTrue(o.Conditions, model.ConditionReady) && o.Condition == model.DeploymentRunning
	}
	if runs(observed) && !runs(in.Deployment.DeploymentObserved) {
		behind := observed.RolloutStatus.BehindClusters()
		clusters := slices.DeleteFunc(in.Desired.Selected(), func(cluster string) bool { return slices.Contains(behind, cluster) })
		where := model.NameList(clusters)
		if sites := observed.Status.Sites; sites != nil {
			where = sites.String()
		}
		events = append(events, in.event(model.EventNormal, "DeploymentRunning", "runs in %s", where))
	}
	if observed.SiteSelection != "" {
		return fewerEvents(events)
	}
	return events
}

// DeletedEvent returns the event that says that nothing is left of a deleted deployment.
func DeletedEvent(in Input) model.Event {
	return in.event(model.EventNormal, model.ReasonDeleted, "all units are gone")
}

// placeEvents returns events about where the deployment was placed or moved.
func (in Input) placeEvents(observed model.DeploymentObserved) []model.Event {
	var events []model.Event
	for _, m := range in.Moves {
		reason, text := "Moved", "moves from cluster %s to %s"
		if m.IsFailback {
			reason, text = "Failback", "goes back from cluster %s to %s"
		}
		e := in.event(model.EventNormal, reason, text, m.From, m.To)
		e.Cluster = m.To
		events = append(events, e)
	}
	var came []string
	for _, p := range observed.PlacedOn {
		if !plan.IsPlaced(in.Deployment.PlacedOn, p.Cluster) && !moved(in.Moves, p.Cluster) {
			came = append(came, p.Cluster)
		}
	}
	if len(came) > 0 {
		events = append(events, in.event(model.EventNormal, "Placed", "placed in %s", model.NameList(came)).In(came))
	}
	return events
}

// fitEvents returns an event if there is no eligible cluster to move to, or too few eligible
// clusters.
func (in Input) fitEvents(observed model.DeploymentObserved) []model.Event {
	at := slices.IndexFunc(observed.Conditions, func(c model.Condition) bool { return c.Type == model.ConditionPlanned })
	now := observed.Conditions[at]
	var before model.Condition
	if at := slices.IndexFunc(in.Deployment.Conditions, func(c model.Condition) bool { return c.Type == model.ConditionPlanned }); at >= 0 {
		before = in.Deployment.Conditions[at]
	}
	news := now.Reason != before.Reason
	switch now.Reason {
	case model.ReasonStranded:
		news = news || now.Message != before.Message // stranded in a different cluster
	case plan.ReasonNoFit:
	default:
		return nil
	}
	if !news {
		return nil
	}
	return []model.Event{in.event(model.EventWarning, "NoFit", "%s", now.Message)}
}

// unitEvents returns events about individual units.
func (in Input) unitEvents() []model.Event {
	var events []model.Event
	for _, unit := range in.Records {
		old, exists := storage.FindUnit(in.Stored, storage.RefOf(unit))
		if !exists {
			continue
		}
		kind, reason, message := model.EventWarning, "", ""
		switch {
		case plan.IsRefused(unit) && !plan.IsRefused(old):
			reason, message = "UnitRefused", unit.LastError
		case unit.Reason == model.ReasonWindowClosed && old.OldRevision != 0:
			reason, message = model.ReasonWindowClosed, strings.TrimSuffix(unit.Message+", so the old version serves until the next one; "+cmp.Or(old.LastError, old.Message), "; ")
		case plan.CouldServe(old) && unit.Phase == model.UnitPending:
			reason, message = "UnitLost", "the cluster no longer knows the unit, which is deployed again"
		case old.Phase == model.UnitRunning && unit.Phase == model.UnitDown:
			reason, message = "UnitDown", unit.Message
		case unit.IsCutOff() && !old.IsCutOff():
			reason, message = model.ReasonGatewayFailing, "calls through the gateway fail: "+unit.GatewayFailure
		case unit.GatewayFailure == "" && old.IsCutOff():
			kind, reason, message = model.EventNormal, "GatewayRecovered", "the gateway no longer fails"
		default:
			continue
		}
		e := in.event(kind, reason, "%s", message)
		e.Cluster, e.Unit = unit.Cluster, unit.ID
		events = append(events, e)
	}
	return events
}

// rolloutEvents returns events for the steps of a rollout. A deployment's first revision does not
// count as a rollout unless something goes wrong. name is the revision's display name.
func (in Input) rolloutEvents(now *model.RolloutStatus, name string) []model.Event {
	before := in.Deployment.RolloutStatus
	if now == nil {
		return nil
	}
	var was model.RolloutPhase
	if before != nil {
		was = before.Phase
	}
	var events []model.Event
	add := func(kind model.EventType, reason, format string, args ...any) {
		e := in.event(kind, reason, format, args...)
		e.Group = now.Group
		events = append(events, e)
	}
	addFailure := func(reason, format string, args ...any) {
		add(model.EventWarning, reason, format, args...)
		events[len(events)-1] = events[len(events)-1].In(in.FailedIn)
	}
	another := before == nil || before.Generation != now.Generation || before.Revision != now.Revision
	if in.Deployment.IsWithdrawn() { // the rollout goes on without it
		if before == nil || before.Revision != now.Revision {
			return []model.Event{in.event(model.EventWarning, model.ReasonWithdrawn, "%s", in.Desired.PlanErr.Message)}
		}
		return nil
	}
	if now.Revision > 1 && (before == nil || before.Revision != now.Revision) {
		if in.IsRollback && was != model.RolloutRolledBack {
			add(model.EventNormal, "RolloutUndone", "goes back to revision %d on request", in.Deployment.PinnedTo())
		}
		add(model.EventNormal, "RolloutStarted", "rolling out %s to %s", name, model.Counted(int(now.Total), "cluster"))
	}
	newReason := before == nil || before.Revision != now.Revision || before.Reason != now.Reason
	switch {
	case !newReason:
	case now.Reason == model.RolloutAwaitingApproval:
		add(model.EventNormal, string(now.Reason), "%s: %s; to approve it, run %s", name, now.Message, fmt.Sprintf("oprc-pm rollout resume %s --revision %d", shell.Quote(in.Deployment.Key), now.Revision))
	case now.Reason == model.RolloutNoCanary, now.Reason == model.RolloutClustersLost, now.Reason == model.RolloutCheckUnreachable, now.Reason == model.RolloutClustersDiffer:
		add(model.EventWarning, string(now.Reason), "%s: %s", name, now.Message)
	case now.Reason == model.RolloutFailing && now.Phase == model.RolloutComplete:
		addFailure("CatchUpFailed", "%s; the other clusters stay as they are", now.Message)
	}
	if now.Phase == was && !another {
		return events
	}
	if was == model.RolloutPaused && now.Phase != was && (before.Revision == now.Revision || before.Reason == model.RolloutHeld) {
		add(model.EventNormal, "RolloutResumed", "revision %d goes on", now.Revision)
	}
	switch now.Phase {
	case model.RolloutPaused:
		if was != model.RolloutPaused && now.Reason == model.RolloutHeld {
			add(model.EventNormal, "RolloutPaused", "%s", now.Message)
		}
	case model.RolloutFailed:
		addFailure("RolloutFailed", "%s: %s", name, now.Message)
	case model.RolloutRolledBack:
		addFailure("RolledBack", "%s", now.Message) // the message starts with the name
	case model.RolloutComplete:
		if before != nil && was != model.RolloutComplete && (now.Revision > 1 || was != model.RolloutProgressing) {
			where := "everywhere"
			if in.Desired.Plan.Everywhere() {
				where = fmt.Sprintf("in %d of %s", now.Updated, model.Counted(int(now.Total), "site"))
			} else if behind := now.BehindClusters(); len(behind) > 0 {
				where = "in all clusters that are online, but not yet in " + model.NameList(behind)
			}
			add(model.EventNormal, "RolloutComplete", "revision %d runs %s", now.Revision, where)
		}
	}
	return events
}

// missedEvents returns one event about the clusters that a rollout has left behind because they were offline during
// their maintenance window. The event comes only at the end of the rollout, because a short outage is not worth an
// event.
func (in Input) missedEvents(now *model.RolloutStatus) []model.Event {
	if now == nil || now.Phase != model.RolloutComplete || in.Deployment.IsWithdrawn() {
		return nil
	}
	told := map[string]bool{}
	if before := in.Deployment.RolloutStatus; before != nil && before.Phase == now.Phase && before.Revision == now.Revision {
		for _, name := range before.MissedClusters() {
			told[name] = true
		}
	}
	missed := slices.DeleteFunc(slices.Clone(now.MissedClusters()), func(name string) bool { return told[name] })
	if len(missed) == 0 {
		return nil
	}
	e := in.event(model.EventWarning, "WindowMissed", "%s has not reached the clusters that were offline in their window: %s; "+
		"they catch up in a later one, or in an emergency with oprc-pm rollout resume %s --now",
		in.Deployment.RevisionText(now.Revision), model.NameList(missed), shell.Quote(in.Deployment.Key))
	e.Group = now.Group
	return []model.Event{e.In(missed)}
}

func isTrue(conditions []model.Condition, kind string) bool {
	return slices.ContainsFunc(conditions, func(c model.Condition) bool {
		return c.Type == kind && c.Status == model.ConditionTrue
	})
}

// Movement is a deployment's move from one cluster to another.
type Movement struct {
	From, To string
	// IsFailback means that the deployment moves back to its original cluster: From was the stand-in for To.
	IsFailback bool
}

func moved(moves []Movement, to string) bool {
	return slices.ContainsFunc(moves, func(m Movement) bool { return m.To == to })
}
