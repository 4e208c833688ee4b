package status

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Observe computes a deployment's status. It is pure and stable: if nothing changed, it returns the
// status that the deployment already has.
func Observe(in Input) model.DeploymentObserved {
	o := observer{Input: in, wanted: RecordsOf(in.Desired.Plan.Units, in.Records)}
	d := in.Deployment
	claim, persistent := o.persistence()
	replicated := o.replicated()
	verdicts := slices.Concat([]model.Condition{o.planned(), o.dispatched(), o.ready(), o.progressing(), o.reachable()}, persistent, replicated, in.BackedUp, o.gatewayReaches(), o.volumeHasRoom(), o.delivered(), o.objectsKept(), o.answers())
	for i := range verdicts {
		verdicts[i].LastTransitionTime = transitionTime(d.Conditions, verdicts[i], in.Now)
	}
	var request *model.RequestNote
	if by := d.MadeBy(); by.ID != "" {
		request = &by
	}
	observed := model.DeploymentObserved{
		LastRequest:        request,
		ObservedGeneration: d.Generation,
		Condition:          o.condition(),
		Conditions:         verdicts,
		Status:             o.summary(len(replicated) > 0 && replicated[0].Status == model.ConditionFalse),
		Revision:           in.Revision,
		RolloutStatus:      in.Progress,
		PlacedOn:           in.Places,
		AvoidedClusters:    in.Desired.Avoided,
		ShardType:          in.ShardType,
		Defaults:           d.Defaults,
		DefaultCluster:     in.DefaultCluster,
		VolumeClaim:        claim,
		SiteSelection:      o.siteSelection(),
		RestoreIndex:       in.RestoreIndex,
		BackupStatus:       in.Backups,
	}
	if observed.SiteSelection != "" {
		o.countSites(&observed)
	}
	return observed
}

// transitionTime returns the LastTransitionTime for a condition: the old time if its status did not change, and
// otherwise now.
func transitionTime(old []model.Condition, c model.Condition, now time.Time) time.Time {
	for _, before := range old {
		if before.Type == c.Type && before.Status == c.Status {
			return before.LastTransitionTime
		}
	}
	return now
}

// RecordsOf returns the records of planned units, in their order.
func RecordsOf(planned []model.DeploymentUnit, units []model.UnitStatus) []model.UnitStatus {
	records := make([]model.UnitStatus, 0, len(planned))
	for _, unit := range planned {
		if record, exists := storage.FindUnit(units, storage.UnitRef{Cluster: unit.TargetCluster, Unit: unit.ID}); exists {
			records = append(records, record)
		}
	}
	return records
}

type observer struct {
	Input
	// wanted are the records of the plan's units. Units that have not been started have no record.
	wanted []model.UnitStatus
}

func verdict(kind string, status model.ConditionStatus, reason, format string, args ...any) model.Condition {
	return model.Condition{Type: kind, Status: status, Reason: reason, Message: fmt.Sprintf(format, args...)}
}

func (o observer) planned() model.Condition {
	kind, p := model.ConditionPlanned, o.Desired.Plan
	switch {
	case o.Desired.Deleting:
		return verdict(kind, model.ConditionTrue, "Deleting", "all units are to be removed")
	case o.Desired.PlanErr != nil:
		return verdict(kind, model.ConditionFalse, o.Desired.PlanErr.Reason, "%s", o.Desired.PlanErr.Message)
	case len(p.UnknownEnvs) > 0:
		return verdict(kind, model.ConditionFalse, plan.ReasonUnknownEnvironment, "%s", unknownMessage(p.UnknownEnvs))
	case p.BlockedReason != "":
		return verdict(kind, model.ConditionFalse, model.ReasonSecretsNeedAccess, "%s", p.BlockedReason)
	case p.Shortfall != "" && len(o.Desired.Unprobed) > 0:
		return verdict(kind, model.ConditionFalse, model.ReasonAwaitingProbes, "%s; %s", p.Shortfall, AwaitingProbesText(o.Desired.Unprobed))
	case p.Shortfall != "":
		return verdict(kind, model.ConditionFalse, plan.ReasonNoFit, "%s", p.Shortfall)
	case len(p.Stranded)+len(o.Desired.Stuck) > 0:
		return verdict(kind, model.ConditionTrue, model.ReasonStranded, "should leave %s, but no other cluster fits", model.NameList(o.Desired.StrandedClusters()))
	case p.BrokenRule != "":
		return verdict(kind, model.ConditionTrue, model.ReasonRuleBroken, "%s", p.BrokenRule)
	}
	clusters, each := o.Desired.Selected(), "each of "
	if len(clusters) == 1 {
		each = ""
	}
	return verdict(kind, model.ConditionTrue, "Planned", "one unit in %s%s", each, model.NameList(clusters))
}

func (o observer) dispatched() model.Condition {
	kind := model.ConditionDispatched
	switch {
	case o.Desired.Deleting:
		return verdict(kind, model.ConditionFalse, "Deleting", "units left in %s", model.NameList(plan.ClustersOf(o.Records)))
	case o.Desired.Unplanned:
		return verdict(kind, model.ConditionFalse, model.ReasonNotPlanned, "there is no plan to carry out")
	case o.givenUp():
		return verdict(kind, model.ConditionFalse, "RolledBack", "%s", o.Progress.Message)
	}
	var waiting, refused, held []string
	for _, unit := range o.wanted {
		switch {
		case plan.IsRefused(unit):
			refused = append(refused, unit.Cluster)
		case unit.Runs != "", unit.Phase == model.UnitPending && unit.Reason == model.ReasonWaitingForCluster:
			held = append(held, unit.Cluster)
		case unit.Phase == model.UnitPending:
			waiting = append(waiting, unit.Cluster)
		}
	}
	switch {
	case len(refused) > 0:
		return verdict(kind, model.ConditionFalse, "Refused", "refused by %s", model.NameList(refused))
	case len(waiting) > 0:
		return verdict(kind, model.ConditionFalse, "Dispatching", "not yet accepted by %s", model.NameList(append(waiting, held...)))
	case len(held) > 0:
		return verdict(kind, model.ConditionFalse, "WaitingForCluster", "waiting for %s", model.NameList(held))
	case len(o.notBegun()) > 0:
		return verdict(kind, model.ConditionFalse, "RollingOut", "not yet begun in %s", model.NameList(o.notBegun()))
	}
	return verdict(kind, model.ConditionTrue, "Accepted", "accepted by %s", model.NameList(o.Desired.Selected()))
}

// notBegun returns the clusters of the plan that the rollout has not reached.
func (o observer) notBegun() []string {
	var clusters []string
	for _, unit := range o.Desired.Plan.Units {
		if record, exists := storage.FindUnit(o.Records, storage.UnitRef{Cluster: unit.TargetCluster, Unit: unit.ID}); !exists || record.Content() != unit.Content() {
			clusters = append(clusters, unit.TargetCluster)
		}
	}
	return clusters
}

func (o observer) givenUp() bool {
	return o.Progress != nil && o.Progress.Phase == model.RolloutRolledBack && o.Progress.Generation == o.Deployment.Generation
}

func (o observer) progressing() model.Condition {
	kind := model.ConditionProgressing
	switch {
	case o.Desired.Deleting:
		return verdict(kind, model.ConditionFalse, "Deleting", "the deployment is deleted")
	case o.Desired.Unplanned:
		return verdict(kind, model.ConditionFalse, model.ReasonNotPlanned, "there is no plan to carry out")
	case o.Desired.Plan.ChangeWouldLoseObjects():
		return verdict(kind, model.ConditionFalse, model.ReasonObjectsAtStake, "the change waits: %s", o.Desired.Plan.ObjectLossText())
	case o.Progress.Phase == model.RolloutPaused && o.Progress.Cause == model.CauseAccess:
		return verdict(kind, model.ConditionFalse, model.ReasonSecretsNeedAccess, "%s", o.Progress.Text())
	}
	switch o.Progress.Phase {
	case model.RolloutComplete:
		text := o.Deployment.RevisionText(o.Progress.Revision) + " is rolled out"
		if o.Progress.Text() != "" {
			text += "; " + o.Progress.Text() + o.unitMessage()
		}
		for _, unit := range o.Desired.Plan.AwaitingHandover {
			text += fmt.Sprintf("; unit %s stays in %s until others have its objects", unit.Unit, unit.Cluster)
		}
		return verdict(kind, model.ConditionTrue, "Complete", "%s", text)
	case model.RolloutProgressing:
		return verdict(kind, model.ConditionTrue, "RollingOut", "%s", o.Progress.Text()+o.unitMessage())
	}
	reason := string(o.Progress.Phase)
	if o.Progress.Phase == model.RolloutPaused && o.Progress.Reason != model.RolloutHeld {
		reason = cmp.Or(string(o.Progress.Reason), reason)
	}
	return verdict(kind, model.ConditionFalse, reason, "%s", o.Progress.Text())
}

// unitMessage returns the recorded message of the first unit that is starting or down, as a suffix for a condition's
// message. It does not use the cluster's live message, which may change constantly and must not cause a write each
// time.
func (o observer) unitMessage() string {
	for _, unit := range o.wanted {
		switch {
		case unit.Phase != model.UnitDeploying && unit.Phase != model.UnitDown, unit.Message == "", unit.Runs != "":
		case unit.LastError == "":
			return fmt.Sprintf("; %s says %s", unit.Cluster, unit.Message)
		}
	}
	return ""
}

// summary returns the status summary that clients of the platform's original API read. apart means that the data grids
// do not copy objects to each other.
func (o observer) summary(apart bool) *model.DeploymentStatusSummary {
	selected := o.Desired.Selected()
	if o.Desired.Deleting || o.Desired.Unplanned || o.givenUp() {
		selected = plan.ClustersOf(o.Records)
	}
	s := &model.DeploymentStatusSummary{
		ReplicationFactor:          uint32(len(selected)),
		SelectedEnvs:               selected,
		AchievedQuorumAvailability: o.availability(),
		LastError:                  o.lastError(),
		ObjectPlaces:               o.objectPlaces(),
	}
	if at := slices.IndexFunc(o.wanted, func(u model.UnitStatus) bool { return u.Phase != model.UnitRunning }); at >= 0 {
		s.UnitReason = o.wanted[at].Reason
	}
	if apart {
		s.ObjectPlaces, s.AchievedQuorumAvailability = min(s.ObjectPlaces, 1), nil
	}
	if len(o.Desired.Plan.UnitsAtStake) > 0 {
		s.HeldIn = plan.ClustersOf(slices.DeleteFunc(slices.Clone(o.Records), func(u model.UnitStatus) bool { return u.Phase == model.UnitDeleting }))
	}
	return s
}

// objectPlaces returns how many clusters hold the deployment's in-memory objects, or 0 if it has no such objects. An
// unreachable cluster is not counted, because its data grid may no longer have them.
func (o observer) objectPlaces() uint32 {
	if o.Capabilities == nil {
		return 0
	}
	holds := map[string]bool{}
	for _, unit := range o.Records {
		if o.inMemory(unit) {
			holds[unit.Cluster] = o.Outage(unit.Cluster) == nil
		}
	}
	if len(holds) == 0 {
		return 0
	}
	for _, place := range o.Places {
		if holds[place.Replaces] {
			holds[place.Cluster] = true // it inherits the data grid node of the place that it replaces
		}
	}
	return o.Desired.Plan.MinObjectCopies(func(cluster string) bool { return holds[cluster] })
}

// availability returns the availability that the plan achieves. Small changes are ignored, or every
// fluctuation of a cluster's availability would cause a write to every deployment.
func (o observer) availability() *float64 {
	if o.Desired.Deleting || o.Desired.Unplanned || len(o.Desired.Plan.Units) == 0 {
		return nil
	}
	now := math.Round(o.Desired.Plan.Requirements.AchievedAvailability*1e6) / 1e6
	if old := o.Deployment.Status; old != nil && old.AchievedQuorumAvailability != nil {
		before := *old.AchievedQuorumAvailability
		if ratio := (1 - now) / (1 - before); now == before || ratio > 0.8 && ratio < 1.25 {
			return &before
		}
	}
	return &now
}

// lastError returns the first problem, checking the plan, the units and the rollout in this order.
func (o observer) lastError() string {
	if !o.Desired.Deleting {
		if o.Desired.PlanErr != nil && !o.Desired.AwaitsProbes() {
			return o.Desired.PlanErr.Message
		}
		if len(o.Desired.Plan.UnknownEnvs) > 0 {
			return unknownMessage(o.Desired.Plan.UnknownEnvs)
		}
	}
	for _, units := range [...][]model.UnitStatus{o.wanted, o.Records} {
		for i := range units {
			if u := &units[i]; u.LastError != "" && !(o.Desired.Plan.Everywhere() && o.isOffline(u.Cluster)) {
				return u.Cluster + ": " + u.LastError
			}
		}
	}
	if !o.Desired.Deleting && !o.Desired.Unplanned && (o.givenUp() || o.Progress.Phase == model.RolloutFailed) {
		return o.Progress.Message
	}
	return ""
}
