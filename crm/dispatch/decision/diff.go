package decision

import (
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/status"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// desiredStep is the target of diff: the desired state, as far as the rollout has progressed.
type desiredStep struct {
	status.Desired
	// hold means that everything stays as it is.
	hold bool
	// withdraw means that the new revision was abandoned. Its units are deleted, and the other units stay.
	withdraw bool
	// withdraws reports whether a cluster is going back to a revision of the deployment's group that does not include
	// this deployment. The function may be nil.
	withdraws func(cluster string) bool
	// start holds the clusters that the rollout allows to get a revision now. Only there may a unit be created or
	// changed.
	start map[string]bool
	// places are the clusters that the plan selects. If the deployment is moving, an entry also names the cluster that
	// it replaces.
	places []model.PlacedCluster
	// known reports whether a cluster exists, and open whether it may be called.
	known, open func(cluster string) bool
	// revision is the number of the newest revision, which is being rolled out.
	revision uint64
	// capabilities returns how a cluster's CRM handles units.
	capabilities func(cluster string) plan.Capabilities
}

// diff moves unit records toward the desired state: it returns the records to store before any call is made. Input and
// output are sorted. It is pure. The calls follow from each record's phase, see NextCall.
//
// A changed unit keeps its record if it can be changed in place, see plan.MatchRecorded; otherwise it gets a new
// record. One old unit stays until its replacement runs, in the same cluster or in the cluster that the deployment
// moves to. Other old units are deleted at once. A unit stays if its deletion would lose objects.
func diff(s desiredStep, have []model.UnitStatus, now time.Time) []model.UnitStatus {
	next := make([]model.UnitStatus, 0, max(len(have), len(s.Plan.Units)))
	wanted, selected := s.wanted()
	successors := map[string]string{}
	for ref, unit := range wanted {
		switch _, exists := storage.FindUnit(have, ref); {
		case exists, !s.start[ref.Cluster], s.hold, s.withdraw:
		case s.crowded(have, ref.Cluster):
			successors[ref.Cluster] = unit.Content()
		default:
			next = append(next, s.newRecord(*unit, now))
		}
	}
	kept := s.keptUnits(have, wanted, selected)
	for _, record := range have {
		record = s.move(record, wanted, selected, kept, now)
		record.Successor = ""
		if record.Phase == model.UnitDeleting {
			record.Successor = successors[record.Cluster]
		}
		next = append(next, record)
	}
	for i := range next {
		next[i] = s.note(next[i])
	}
	slices.SortFunc(next, storage.CompareUnits)
	return next
}

// crowded reports whether a new unit must wait until the old units in a cluster are gone. If two data grids in one
// cluster hold the same collection of objects, the cluster's gateways stay confused even after one is gone.
func (s desiredStep) crowded(have []model.UnitStatus, cluster string) bool {
	return s.oneAtATime(have, cluster) && slices.ContainsFunc(plan.UnitsIn(have, cluster), func(u model.UnitStatus) bool { return u.Adoption == "" })
}

// oneAtATime reports whether a cluster may have only one unit of the deployment at a time, because the deployed class
// has or had state. Units that share a volume may overlap, since the volume accepts one pod at a time.
func (s desiredStep) oneAtATime(have []model.UnitStatus, cluster string) bool {
	p := s.PlanIn(cluster)
	if !slices.ContainsFunc(plan.UnitsIn(have, cluster), func(u model.UnitStatus) bool { return !p.TakesOverVolume(&u) }) {
		return false
	}
	return s.capabilitiesOf(cluster).Platform &&
		(p.Stateful || slices.ContainsFunc(plan.UnitsIn(have, cluster), func(u model.UnitStatus) bool { return u.Stateful }))
}

// capabilitiesOf returns how a cluster's CRM handles units.
func (s desiredStep) capabilitiesOf(cluster string) plan.Capabilities {
	if s.capabilities == nil {
		return plan.Capabilities{}
	}
	return s.capabilities(cluster)
}

// wanted returns the units that should run at this point of the rollout, and the set of their clusters.
func (s desiredStep) wanted() (units map[storage.UnitRef]*model.DeploymentUnit, clusters map[string]bool) {
	due := s.DueUnits()
	units, clusters = make(map[storage.UnitRef]*model.DeploymentUnit, len(due)), make(map[string]bool, len(due))
	for i := range due {
		unit := &due[i]
		units[storage.UnitRef{Cluster: unit.TargetCluster, Unit: unit.ID}] = unit
		clusters[unit.TargetCluster] = true
	}
	return units, clusters
}

// move computes the next state of one record.
func (s desiredStep) move(record model.UnitStatus, wanted map[storage.UnitRef]*model.DeploymentUnit, selected map[string]bool, kept map[string]string, now time.Time) model.UnitStatus {
	unit := wanted[storage.RefOf(record)]
	switch {
	case s.Deleting:
		return enter(record, model.UnitDeleting, "deployment is deleted", now)
	case s.hold, record.Adoption != "", record.Verification.State == model.Unverified:
		return record
	case s.withdraws != nil && s.withdraws(record.Cluster) && !s.holdsObjects(record):
		return enter(record, model.UnitDeleting, "its group goes back to a revision without it", now)
	case s.Unplanned && s.Earlier[record.Cluster] == nil:
		return record
	case s.withdraw:
		return s.moveWithdrawn(record, unit != nil && record.Content() == unit.Content(), now)
	case unit != nil:
		return s.moveWanted(record, unit, now)
	case record.Runs != "" && (plan.IsRefused(record) || plan.CouldServe(record) && s.PlanIn(record.Cluster).LeavesUnchanged(record.Cluster)):
		// Drop the pending change, so that the unit gets status calls again, which show whether it still serves.
		return s.move(takeBack(record, now), wanted, selected, kept, now)
	}
	return s.moveUnwanted(record, selected[record.Cluster], kept[record.Cluster] == record.ID, now)
}

// moveWithdrawn is move for the case that the new revision was abandoned and its units are being removed. hasContent
// means that the record asks for what that revision runs.
func (s desiredStep) moveWithdrawn(record model.UnitStatus, hasContent bool, now time.Time) model.UnitStatus {
	if hasContent && record.Runs != "" && plan.CouldServe(record) {
		return takeBack(record, now)
	}
	if (hasContent || !plan.CouldServe(record)) && !s.holdsObjects(record) {
		return enter(record, model.UnitDeleting, fmt.Sprintf("revision %d was given up", s.revision), now)
	}
	return record
}

// moveWanted is move for a record whose unit is in the plan.
func (s desiredStep) moveWanted(record model.UnitStatus, unit *model.DeploymentUnit, now time.Time) model.UnitStatus {
	p := s.PlanIn(record.Cluster)
	if stake, _ := p.UnitAtStakeIn(record.Cluster); (stake.Claim != "" || p.BlocksAllNewUnits()) && record.Phase == model.UnitDeleting {
		return record // its pod would compete for the volume
	}
	if record.Phase == model.UnitDeleting && s.start[record.Cluster] {
		return enter(record, model.UnitPending, "wanted again", now)
	}
	return s.settle(record, *unit, now)
}

// moveUnwanted is move for a record whose unit is not in the plan. isSelected means that the plan has another unit in
// that cluster, and isKept that this unit must serve for now.
func (s desiredStep) moveUnwanted(record model.UnitStatus, isSelected, isKept bool, now time.Time) model.UnitStatus {
	switch p := s.PlanIn(record.Cluster); {
	case atStake(p.UnitsAtStake, record), atStake(p.AwaitingHandover, record):
		record.Runs = "" // the change in progress is no longer wanted
		return record
	case slices.Contains(p.UnknownEnvs, record.Cluster), isKept, !s.known(record.Cluster), p.LeavesUnchanged(record.Cluster):
		return record
	case isSelected && !s.start[record.Cluster] && plan.ServedOnVolume(record):
		return record // the unit is lost, but its record says which objects the claim has
	case isSelected:
		return enter(record, model.UnitDeleting, "replaced", now)
	case p.Everywhere() && p.BlocksAllNewUnits():
		return record
	}
	for _, place := range s.places {
		if place.Replaces == record.Cluster {
			return enter(record, model.UnitDeleting, "moved to cluster "+place.Cluster, now)
		}
	}
	return enter(record, model.UnitDeleting, "cluster is no longer a target", now)
}

// keptUnits returns the old unit to keep for now in each cluster: a running unit, or else the
// oldest accepted one. It keeps at most one, or a series of failed updates would fill the cluster.
func (s desiredStep) keptUnits(have []model.UnitStatus, wanted map[storage.UnitRef]*model.DeploymentUnit, selected map[string]bool) map[string]string {
	runs := make(map[string]bool, len(selected))
	for _, record := range have {
		if wanted[storage.RefOf(record)] != nil && record.Phase == model.UnitRunning {
			runs[record.Cluster] = true
		}
	}
	needed := make(map[string]bool, len(selected))
	for cluster := range selected {
		needed[cluster] = !runs[cluster] && (!s.start[cluster] || !s.oneAtATime(have, cluster))
	}
	for _, place := range s.places {
		if place.Replaces != "" && !selected[place.Replaces] && !runs[place.Cluster] {
			needed[place.Replaces] = true
		}
	}
	serves := func(u model.UnitStatus) bool { return selected[u.Cluster] && u.Phase == model.UnitRunning }
	if s.Plan.Everywhere() && !s.Plan.Stateful && len(selected) > 0 && !slices.ContainsFunc(have, serves) {
		for _, record := range have { // the class moves as a whole, so it must not stop first
			needed[record.Cluster] = needed[record.Cluster] || !selected[record.Cluster]
		}
	}
	best := map[string]model.UnitStatus{}
	kept := map[string]string{}
	for _, record := range have {
		if wanted[storage.RefOf(record)] != nil || !needed[record.Cluster] || !plan.CouldServe(record) || record.Adoption != "" {
			continue
		}
		if other, exists := best[record.Cluster]; !exists || betterOld(record, other) {
			best[record.Cluster], kept[record.Cluster] = record, record.ID
		}
	}
	return kept
}

// betterOld reports whether old unit a is more likely to serve than old unit b.
func betterOld(a, b model.UnitStatus) bool {
	if plan.ServedOnVolume(a) && plan.ServedOnVolume(b) && a.Revision != b.Revision {
		return a.Revision > b.Revision // the newer unit has taken over the volume
	}
	if aRuns, bRuns := a.Phase == model.UnitRunning, b.Phase == model.UnitRunning; aRuns != bRuns {
		return aRuns
	}
	return a.Generation < b.Generation
}

// note updates the message of a unit that needs a call, to show whether it is waiting for its
// cluster.
func (s desiredStep) note(record model.UnitStatus) model.UnitStatus {
	isKnown := s.known(record.Cluster)
	record = record.WithRegistration(isKnown)
	if !isKnown {
		return record
	}
	// Two reasons must not be overwritten. ReasonObjectsCarried means that the unit's objects were copied to other
	// clusters, which determines how it is deleted (see LeavingUnits). ReasonMachineLost tells a rollout not to wait
	// for the unit's pods.
	stays := record.Reason == model.ReasonObjectsCarried || record.Reason == model.ReasonMachineLost
	waits := record.Phase == model.UnitPending || record.Phase == model.UnitDeleting && !stays
	switch {
	case waits && !s.open(record.Cluster):
		return sayReason(record, model.ReasonWaitingForCluster)
	case record.Reason == model.ReasonWaitingForCluster:
		return withMessage(record, "", "")
	}
	return record
}

// enter moves a record to a phase, unless it is already in that phase.
func enter(record model.UnitStatus, phase model.UnitPhase, message string, now time.Time) model.UnitStatus {
	if record.Phase == phase {
		return record
	}
	record.Phase, record.LastError, record.LastTransitionTime = phase, "", now
	record.Attempts, record.NextRetryAt, record.Stuck, record.OldPods = 0, nil, false, false
	if phase != model.UnitDeploying && phase != model.UnitDown {
		record.OldRevision = 0 // no change is on its way any more
	}
	return withMessage(record, "", message)
}

// withMessage returns the record with a new reason and message. The message is about the whole unit, so Part and
// Function are cleared.
func withMessage(record model.UnitStatus, reason, message string) model.UnitStatus {
	record.Reason, record.Message, record.Part, record.Function = reason, message, "", ""
	return record
}

// sayReason returns the record with a new reason, and with the standard message for that reason.
func sayReason(record model.UnitStatus, reason string) model.UnitStatus {
	return withMessage(record, reason, model.UnitMessage(reason))
}

// changes returns the records to write and to remove in order to turn before into after. Both must be sorted.
func changes(before, after []model.UnitStatus) (put []model.UnitStatus, remove []storage.UnitRef) {
	for _, record := range after {
		if old, exists := storage.FindUnit(before, storage.RefOf(record)); !exists || !SameUnit(old, record) {
			put = append(put, record)
		}
	}
	for _, record := range before {
		if _, exists := storage.FindUnit(after, storage.RefOf(record)); !exists {
			remove = append(remove, storage.RefOf(record))
		}
	}
	return put, remove
}

// SameUnit reports whether two records say the same, so that storing one in place of the other changes nothing.
func SameUnit(a, b model.UnitStatus) bool {
	same := a.LastTransitionTime.Equal(b.LastTransitionTime) && SameTime(a.NextRetryAt, b.NextRetryAt) && reflect.DeepEqual(a.Volume, b.Volume)
	same = same && slices.Equal(a.OfflineObstacles(), b.OfflineObstacles())
	a.Volume, b.Volume, a.NeedsUplink, b.NeedsUplink = nil, nil, nil, nil
	a.LastTransitionTime, b.LastTransitionTime = time.Time{}, time.Time{}
	a.NextRetryAt, b.NextRetryAt = nil, nil
	return same && a == b
}

// SameTime reports whether two times are both nil, or the same instant.
func SameTime(a, b *time.Time) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.Equal(*b)
}

// markUntried sets Untried in the new records of sites that have never run the class. It also consults the stored
// records, because a replaced unit's record is removed by the same command that adds its successor's record.
func (in Input) markUntried(units []model.UnitStatus) {
	for i := range units {
		u := &units[i]
		p := in.Desired.PlanIn(u.Cluster)
		if !p.Everywhere() {
			continue
		}
		if _, old := storage.FindUnit(in.Units, storage.RefOf(*u)); !old {
			u.Untried = plan.NeverRanIn(in.Units, u.Cluster) && plan.NeverRanIn(in.Stored.Units, u.Cluster)
		}
		// An offline site may be selected again before its old unit has been deleted. It must then count as a site that
		// has never run the class.
		u.Untried = u.Untried || u.Phase == model.UnitDeleting && p.UnitIn(u.Cluster) == nil
	}
}
