package dispatch

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Types of a deployment's conditions, see model.
const (
	ConditionPlanned     = model.ConditionPlanned
	ConditionDispatched  = model.ConditionDispatched
	ConditionReady       = model.ConditionReady
	ConditionProgressing = model.ConditionProgressing
	ConditionReachable   = model.ConditionReachable
)

// Reasons of conditions, see model.
const (
	ReasonStranded       = model.ReasonStranded
	ReasonAwaitingProbes = model.ReasonAwaitingProbes
	ReasonObjectsAtStake = model.ReasonObjectsAtStake
)

// view holds the inputs of a deployment's status, apart from the desired state.
type view struct {
	records  []model.UnitStatus
	places   []model.PlacedCluster
	progress *model.RolloutStatus
	revision uint64
	// holds says why clusters wait, by name.
	holds map[string]rollout.Hold
}

// observe computes a deployment's status. It is pure and stable: if nothing changed, it returns the
// status that the deployment already has.
func (in input) observe(v view) model.DeploymentObserved {
	o := observer{input: in, view: v, wanted: recordsOf(in.desired.plan.Units, v.records)}
	d := in.stored.deployment
	claim, persistent := o.persistence()
	replicated := o.replicated()
	verdicts := slices.Concat([]model.Condition{o.planned(), o.dispatched(), o.ready(), o.progressing(), o.reachable()}, persistent, replicated, in.backedUp)
	for i := range verdicts {
		verdicts[i].LastTransitionTime = transitionTime(d.Conditions, verdicts[i], in.now)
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
		Revision:           v.revision,
		RolloutStatus:      v.progress,
		PlacedOn:           v.places,
		AvoidedClusters:    in.desired.avoided,
		ShardType:          in.shardType,
		DefaultCluster:     in.defaultCluster,
		VolumeClaim:        claim,
		SiteSelection:      o.siteSelection(),
		RestoreIndex:       in.stored.restore,
		BackupStatus:       in.backups,
	}
	if observed.SiteSelection != "" {
		o.countSites(&observed)
	}
	return observed
}

// transitionTime keeps the time of a condition whose status did not change.
func transitionTime(old []model.Condition, c model.Condition, now time.Time) time.Time {
	for _, before := range old {
		if before.Type == c.Type && before.Status == c.Status {
			return before.LastTransitionTime
		}
	}
	return now
}

// recordsOf returns the records of planned units, in their order.
func recordsOf(planned []model.DeploymentUnit, units []model.UnitStatus) []model.UnitStatus {
	records := make([]model.UnitStatus, 0, len(planned))
	for _, unit := range planned {
		if record, exists := findUnit(units, storage.UnitRef{Cluster: unit.TargetCluster, Unit: unit.ID}); exists {
			records = append(records, record)
		}
	}
	return records
}

type observer struct {
	input
	view
	// wanted are the records of the plan's units. Units that have not been started have no record.
	wanted []model.UnitStatus
}

func verdict(kind string, status model.ConditionStatus, reason, format string, args ...any) model.Condition {
	return model.Condition{Type: kind, Status: status, Reason: reason, Message: fmt.Sprintf(format, args...)}
}

func (o observer) planned() model.Condition {
	kind, p := ConditionPlanned, o.desired.plan
	switch {
	case o.desired.deleting:
		return verdict(kind, model.ConditionTrue, "Deleting", "all units are to be removed")
	case o.desired.planErr != nil:
		return verdict(kind, model.ConditionFalse, o.desired.planErr.Reason, "%s", o.desired.planErr.Message)
	case len(p.UnknownEnvs) > 0:
		return verdict(kind, model.ConditionFalse, plan.ReasonUnknownEnvironment, "%s", unknownMessage(p.UnknownEnvs))
	case p.NoAccess != "":
		return verdict(kind, model.ConditionFalse, model.ReasonSecretsNeedAccess, "%s", p.NoAccess)
	case p.Shortfall != "" && len(o.desired.unprobed) > 0:
		return verdict(kind, model.ConditionFalse, ReasonAwaitingProbes, "%s; %s", p.Shortfall, awaitingText(o.desired.unprobed))
	case p.Shortfall != "":
		return verdict(kind, model.ConditionFalse, plan.ReasonNoFit, "%s", p.Shortfall)
	case len(p.Stranded)+len(o.desired.stuck) > 0:
		return verdict(kind, model.ConditionTrue, ReasonStranded, "should leave %s, but no other cluster fits", model.NameList(o.desired.staying()))
	}
	clusters, each := o.desired.selected(), "each of "
	if len(clusters) == 1 {
		each = ""
	}
	return verdict(kind, model.ConditionTrue, "Planned", "one unit in %s%s", each, model.NameList(clusters))
}

// staying returns the clusters that the deployment should leave but cannot.
func (desired desiredState) staying() []string {
	clusters := slices.Concat(desired.plan.Stranded, desired.stuck)
	slices.Sort(clusters)
	return slices.Compact(clusters)
}

func (o observer) dispatched() model.Condition {
	kind := ConditionDispatched
	switch {
	case o.desired.deleting:
		return verdict(kind, model.ConditionFalse, "Deleting", "units left in %s", model.NameList(clustersOf(o.records)))
	case o.desired.unplanned:
		return verdict(kind, model.ConditionFalse, model.ReasonNotPlanned, "there is no plan to carry out")
	case o.givenUp():
		return verdict(kind, model.ConditionFalse, "RolledBack", "%s", o.progress.Message)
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
	return verdict(kind, model.ConditionTrue, "Accepted", "accepted by %s", model.NameList(o.desired.selected()))
}

// notBegun returns the clusters of the plan that the rollout has not reached.
func (o observer) notBegun() []string {
	var clusters []string
	for _, unit := range o.desired.plan.Units {
		if record, exists := findUnit(o.records, storage.UnitRef{Cluster: unit.TargetCluster, Unit: unit.ID}); !exists || record.Content() != unit.Content() {
			clusters = append(clusters, unit.TargetCluster)
		}
	}
	return clusters
}

func (o observer) givenUp() bool {
	return o.progress != nil && o.progress.Phase == model.RolloutRolledBack && o.progress.Generation == o.stored.deployment.Generation
}

func (o observer) progressing() model.Condition {
	kind := ConditionProgressing
	switch {
	case o.desired.deleting:
		return verdict(kind, model.ConditionFalse, "Deleting", "the deployment is deleted")
	case o.desired.unplanned:
		return verdict(kind, model.ConditionFalse, model.ReasonNotPlanned, "there is no plan to carry out")
	case o.desired.plan.ChangeWaits():
		return verdict(kind, model.ConditionFalse, ReasonObjectsAtStake, "the change waits: %s", o.desired.plan.StakesText())
	case o.progress.Phase == model.RolloutPaused && o.progress.Cause == model.CauseAccess:
		return verdict(kind, model.ConditionFalse, model.ReasonSecretsNeedAccess, "%s", o.progress.Text())
	}
	switch o.progress.Phase {
	case model.RolloutComplete:
		text := fmt.Sprintf("revision %d is rolled out", o.progress.Revision)
		if o.progress.Text() != "" {
			text += "; " + o.progress.Text() + o.hurdle()
		}
		for _, unit := range o.desired.plan.Leaving {
			text += fmt.Sprintf("; unit %s stays in %s until others have its objects", unit.Unit, unit.Cluster)
		}
		return verdict(kind, model.ConditionTrue, "Complete", "%s", text)
	case model.RolloutProgressing:
		return verdict(kind, model.ConditionTrue, "RollingOut", "%s", o.progress.Text()+o.hurdle())
	}
	reason := string(o.progress.Phase)
	if o.progress.Phase == model.RolloutPaused && o.progress.Reason != model.RolloutHeld {
		reason = cmp.Or(string(o.progress.Reason), reason)
	}
	return verdict(kind, model.ConditionFalse, reason, "%s", o.progress.Text())
}

// hurdle returns a cluster's recorded message about a unit in transition. The live message may
// change constantly, and must not cause a write each time.
func (o observer) hurdle() string {
	for _, unit := range o.wanted {
		switch {
		case unit.Phase != model.UnitDeploying && unit.Phase != model.UnitDown, unit.Message == "", unit.Runs != "":
		case unit.LastError == "":
			return fmt.Sprintf("; %s says %s", unit.Cluster, unit.Message)
		}
	}
	return ""
}

// summary returns the status that existing clients read. apart means that the data grids do not copy.
func (o observer) summary(apart bool) *model.DeploymentStatusSummary {
	selected := o.desired.selected()
	if o.desired.deleting || o.desired.unplanned || o.givenUp() {
		selected = clustersOf(o.records)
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
	if len(o.desired.plan.Stakes) > 0 {
		s.HeldIn = clustersOf(slices.DeleteFunc(slices.Clone(o.records), func(u model.UnitStatus) bool { return u.Phase == model.UnitDeleting }))
	}
	return s
}

// objectPlaces returns how many places hold objects that are lost if a pod stops, or 0 if there are
// no such objects. It is unknown whether a data grid in an unreachable cluster still has them.
func (o observer) objectPlaces() uint32 {
	if o.capabilities == nil {
		return 0
	}
	holds := map[string]bool{}
	for _, unit := range o.records {
		if o.inMemory(unit) {
			holds[unit.Cluster] = o.outage(unit.Cluster) == nil
		}
	}
	if len(holds) == 0 {
		return 0
	}
	for _, place := range o.places {
		if holds[place.Replaces] {
			holds[place.Cluster] = true // it inherits the data grid node of the place that it replaces
		}
	}
	return o.desired.plan.ObjectPlaces(func(cluster string) bool { return holds[cluster] })
}

// availability returns the availability that the plan achieves. Small changes are ignored, or every
// fluctuation of a cluster's availability would cause a write to every deployment.
func (o observer) availability() *float64 {
	if o.desired.deleting || o.desired.unplanned || len(o.desired.plan.Units) == 0 {
		return nil
	}
	now := math.Round(o.desired.plan.Requirements.AchievedAvailability*1e6) / 1e6
	if old := o.stored.deployment.Status; old != nil && old.AchievedQuorumAvailability != nil {
		before := *old.AchievedQuorumAvailability
		if ratio := (1 - now) / (1 - before); now == before || ratio > 0.8 && ratio < 1.25 {
			return &before
		}
	}
	return &now
}

// lastError returns the first problem, checking the plan, the units and the rollout in this order.
func (o observer) lastError() string {
	if !o.desired.deleting {
		if o.desired.planErr != nil && !o.desired.awaits() {
			return o.desired.planErr.Message
		}
		if len(o.desired.plan.UnknownEnvs) > 0 {
			return unknownMessage(o.desired.plan.UnknownEnvs)
		}
	}
	for _, unit := range slices.Concat(o.wanted, o.records) {
		if unit.LastError != "" && !(o.desired.plan.Everywhere() && o.isOffline(unit.Cluster)) {
			return unit.Cluster + ": " + unit.LastError
		}
	}
	if !o.desired.deleting && !o.desired.unplanned && (o.givenUp() || o.progress.Phase == model.RolloutFailed) {
		return o.progress.Message
	}
	return ""
}

// clustersOf returns the clusters of records that are sorted by cluster.
func clustersOf(units []model.UnitStatus) []string {
	clusters := make([]string, 0, len(units))
	for _, unit := range units {
		clusters = append(clusters, unit.Cluster)
	}
	return slices.Compact(clusters)
}
