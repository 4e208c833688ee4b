package dispatch

import (
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/internal/observe/tracing"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
)

// ReasonDeleted is the reason of a deployment's last event.
const ReasonDeleted = "DeploymentDeleted"

func (in input) event(kind model.EventType, reason, format string, args ...any) model.Event {
	by := in.stored.deployment.MadeBy()
	return model.Event{
		At: in.now, Type: kind, Kind: model.EventAboutDeployment, Name: in.stored.deployment.Key,
		Reason: reason, Message: fmt.Sprintf(format, args...), RequestID: by.ID, TraceID: tracing.IDOf(by.TraceParent),
		ChangedBy: in.by,
	}
}

// wantedBy returns the author of the change to the deployment or its package, if this decision is
// the first to act on that change. Later decisions have no author. revision is the current
// revision, or nil if there is no plan.
func (in input) wantedBy(revision *model.Revision) model.ChangedBy {
	d := in.stored.deployment
	switch {
	case revision != nil && revision.Revision != d.Revision:
		return revision.ChangedBy
	case d.ObservedGeneration != d.Generation:
		return d.ChangedBy
	}
	return model.ChangedBy{}
}

// planEvents returns events for the notable changes of a decision. It compares with the recorded
// state, so each change is reported exactly once, in the command that makes it.
func (in input) planEvents(d decision, moves []movement) []model.Event {
	var events []model.Event
	for _, left := range in.desired.left {
		e := in.event(model.EventWarning, "Evicted", "leaves cluster %s: %s", left.Cluster, left.Message)
		if left.Reason == model.AvoidDrain {
			e.Type = model.EventNormal
		}
		e.Cluster = left.Cluster
		events = append(events, e)
	}
	events = append(events, in.placeEvents(d, moves)...)
	events = append(events, in.fitEvents(d)...)
	events = append(events, in.unitEvents(d)...)
	events = append(events, in.objectEvents(d)...)
	events = append(events, in.replicationEvents(d)...)
	events = append(events, in.backupEvents()...)
	events = append(events, in.rolloutEvents(d.observed.RolloutStatus, d.name)...)
	// A unit that the rollout has not reached also runs, so Ready alone would report each wave.
	runs := func(o model.DeploymentObserved) bool {
		return isTrue(o.Conditions, ConditionReady) && o.Condition == model.DeploymentRunning
	}
	if runs(d.observed) && !runs(in.stored.deployment.DeploymentObserved) {
		behind := d.observed.RolloutStatus.BehindClusters()
		clusters := slices.DeleteFunc(in.desired.selected(), func(cluster string) bool { return slices.Contains(behind, cluster) })
		where := model.NameList(clusters)
		if sites := d.observed.Status.Sites; sites != nil {
			where = sites.String()
		}
		events = append(events, in.event(model.EventNormal, "DeploymentRunning", "runs in %s", where))
	}
	if d.observed.SiteSelection != "" {
		return fewerEvents(events)
	}
	return events
}

// placeEvents returns events about where the deployment was placed or moved.
func (in input) placeEvents(d decision, moves []movement) []model.Event {
	var events []model.Event
	for _, m := range moves {
		reason, text := "Moved", "moves from cluster %s to %s"
		if m.back {
			reason, text = "Failback", "goes back from cluster %s to %s"
		}
		e := in.event(model.EventNormal, reason, text, m.from, m.to)
		e.Cluster = m.to
		events = append(events, e)
	}
	var came []string
	for _, p := range d.observed.PlacedOn {
		if !isPlaced(in.stored.deployment.PlacedOn, p.Cluster) && !moved(moves, p.Cluster) {
			came = append(came, p.Cluster)
		}
	}
	if len(came) > 0 {
		events = append(events, in.event(model.EventNormal, "Placed", "placed in %s", model.NameList(came)))
	}
	return events
}

// fitEvents returns an event if there is no eligible cluster to move to, or too few eligible
// clusters.
func (in input) fitEvents(d decision) []model.Event {
	at := slices.IndexFunc(d.observed.Conditions, func(c model.Condition) bool { return c.Type == ConditionPlanned })
	now := d.observed.Conditions[at]
	var before model.Condition
	if at := slices.IndexFunc(in.stored.deployment.Conditions, func(c model.Condition) bool { return c.Type == ConditionPlanned }); at >= 0 {
		before = in.stored.deployment.Conditions[at]
	}
	news := now.Reason != before.Reason
	switch now.Reason {
	case ReasonStranded:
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
func (in input) unitEvents(d decision) []model.Event {
	var events []model.Event
	for _, unit := range d.units {
		old, exists := findUnit(in.stored.units, refOf(unit))
		if !exists {
			continue
		}
		var reason, message string
		switch {
		case plan.IsRefused(unit) && !plan.IsRefused(old):
			reason, message = "UnitRefused", unit.LastError
		case plan.CouldServe(old) && unit.Phase == model.UnitPending:
			reason, message = "UnitLost", "the cluster no longer knows the unit, which is deployed again"
		case old.Phase == model.UnitRunning && unit.Phase == model.UnitDown:
			reason, message = "UnitDown", unit.Message
		default:
			continue
		}
		e := in.event(model.EventWarning, reason, "%s", message)
		e.Cluster, e.Unit = unit.Cluster, unit.ID
		events = append(events, e)
	}
	return events
}

// rolloutEvents returns events for the steps of a rollout. A deployment's first revision does not
// count as a rollout unless something goes wrong. name is the revision's display name.
func (in input) rolloutEvents(now *model.RolloutStatus, name string) []model.Event {
	before := in.stored.deployment.RolloutStatus
	if now == nil {
		return nil
	}
	var was model.RolloutPhase
	if before != nil {
		was = before.Phase
	}
	var events []model.Event
	add := func(kind model.EventType, reason, format string, args ...any) {
		events = append(events, in.event(kind, reason, format, args...))
	}
	another := before == nil || before.Generation != now.Generation || before.Revision != now.Revision
	if now.Revision > 1 && (before == nil || before.Revision != now.Revision) {
		add(model.EventNormal, "RolloutStarted", "rolling out %s to %s", name, model.Counted(int(now.Total), "cluster"))
	}
	newReason := before == nil || before.Revision != now.Revision || before.Reason != now.Reason
	switch {
	case !newReason:
	case now.Reason == model.RolloutAwaitingApproval:
		add(model.EventNormal, string(now.Reason), "%s: %s; to approve it, run %s", name, now.Message, fmt.Sprintf("oprc-pm rollout resume %s --revision %d", shell.Quote(in.stored.deployment.Key), now.Revision))
	case now.Reason == model.RolloutNoCanary, now.Reason == model.RolloutClustersLost, now.Reason == model.RolloutCheckUnreachable, now.Reason == model.RolloutClustersDiffer:
		add(model.EventWarning, string(now.Reason), "%s: %s", name, now.Message)
	case now.Reason == model.RolloutFailing && now.Phase == model.RolloutComplete:
		add(model.EventWarning, "CatchUpFailed", "%s; the other clusters stay as they are", now.Message)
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
		add(model.EventWarning, "RolloutFailed", "%s: %s", name, now.Message)
	case model.RolloutRolledBack:
		add(model.EventWarning, "RolledBack", "%s", now.Message) // the message starts with the name
	case model.RolloutComplete:
		if before != nil && was != model.RolloutComplete && (now.Revision > 1 || was != model.RolloutProgressing) {
			where := "everywhere"
			if in.desired.plan.Everywhere() {
				where = fmt.Sprintf("in %d of %s", now.Updated, model.Counted(int(now.Total), "site"))
			} else if behind := now.BehindClusters(); len(behind) > 0 {
				where = "in all clusters that are online, but not yet in " + model.NameList(behind)
			}
			add(model.EventNormal, "RolloutComplete", "revision %d runs %s", now.Revision, where)
		}
	}
	return events
}

func isTrue(conditions []model.Condition, kind string) bool {
	return slices.ContainsFunc(conditions, func(c model.Condition) bool {
		return c.Type == kind && c.Status == model.ConditionTrue
	})
}
