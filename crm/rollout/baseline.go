package rollout

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// Baseline is one deployment's part of the revision that a group starts with when running deployments join it. The
// deployments of a group (its members) share one rollout. The baseline has the content of the member's good revision
// (the newest one that has passed), so it changes no unit.
type Baseline struct {
	// Revision is the revision to store. Its creation time and its author are not set yet.
	Revision model.Revision
	// Status is the rollout status to record together with Revision.
	Status *model.RolloutStatus
}

// Baselines returns a Baseline for each member of a group, or nil if the group needs no baseline revision. The entry of
// a member that has no revision yet is nil. Baselines reads only the members' deployments, packages and histories.
func Baselines(members []DeploymentInput) []*Baseline {
	all := subjects(members)
	if all.areAligned() {
		return nil
	}
	parts := make([]model.Revision, len(all))
	var standing model.Revision
	for i := range all {
		parts[i] = all[i].goodContent(all.newest() + 1)
		standing.GoodSince, standing.Provisional = cmp.Or(standing.GoodSince, parts[i].GoodSince), standing.Provisional || parts[i].Provisional
	}
	if standing.GoodSince == nil {
		return nil
	}
	all.assignGroupRevision(parts)
	baselines, complete := make([]*Baseline, len(all)), all.completeStatus(parts[0].Revision)
	for i, part := range parts {
		d := all[i].Deployment
		if d.Revision == 0 {
			continue
		}
		part.GoodSince, part.Provisional = standing.GoodSince, standing.Provisional
		baselines[i] = &Baseline{part, d.RolloutStatus}
		if complete != nil {
			baselines[i].Status = new(*complete)
			baselines[i].Status.Generation = d.RolloutStatus.Generation
		}
	}
	return baselines
}

// goodContent returns a copy of the deployment's good revision under a new number. If there is no good revision, the
// result is marked Withdrawn, which means that the member has no units in it.
func (s *DeploymentInput) goodContent(number uint64) model.Revision {
	d, good := s.Deployment, s.History.Good()
	if good == nil || good.Withdrawn {
		return withdrawnRevision(d, number)
	}
	whole, _ := plan.Complete(*good, d.Project, plan.KnownClasses(s.History, s.Package)...) // findGood reports an unknown class
	return model.Revision{
		Revision: number, DeploymentKey: d.Key, Generation: good.Generation, PackageResourceVersion: s.History[len(s.History)-1].PackageResourceVersion,
		Template: good.Template, Deployment: good.Deployment, Bindings: good.Bindings, Class: whole.Class, VolumeByDefault: good.VolumeByDefault,
		GoodSince: cmp.Or(good.GoodSince, &good.CreatedAt), Provisional: good.Provisional,
		Cause: fmt.Sprintf("joined group %s with revision %d", d.Group(), good.Revision),
	}
}

// completeStatus returns a Complete status for the baseline revision if the rollouts of all members are complete, and
// otherwise nil. Without that status, the baseline revision would start a rollout that changes nothing, and yet waits
// for the sites that earlier rollouts have left behind.
func (all subjects) completeStatus(number uint64) *model.RolloutStatus {
	var status model.RolloutStatus
	var behind, missed []string
	for i := range all {
		d := all[i].Deployment
		if d.Revision == 0 {
			continue
		}
		if d.RolloutStatus == nil || d.RolloutStatus.Phase != model.RolloutComplete {
			return nil
		}
		status = *d.RolloutStatus
		behind, missed = append(behind, status.BehindClusters()...), append(missed, status.MissedClusters()...)
	}
	slices.Sort(behind)
	slices.Sort(missed)
	status.Revision, status.Behind, status.Missed = number, listOf(slices.Compact(behind)), listOf(slices.Compact(missed))
	return &status
}

// RejoinedParts reconstructs the revisions of group members that were deleted and then applied again with the same
// content. The digest of each group revision proves that the content is the same. Such a member needs no new rollout;
// its units are only recreated.
//
// Each element of the result is one group revision, with an entry for each member. The entry is nil for a member that
// was not deleted. The revisions have no authors.
func RejoinedParts(members []DeploymentInput) (revisions [][]*model.Revision) {
	all := subjects(members)
	old := slices.IndexFunc(all, func(s DeploymentInput) bool { return s.Deployment.Revision != 0 })
	isNew := func(s *DeploymentInput) bool { return s.Deployment.Revision == 0 }
	lacksPlan := func(s *DeploymentInput) bool { return isNew(s) && s.Plan == nil }
	if old < 0 || !all.any(isNew) || all.any(lacksPlan) || !all.areAligned() {
		return nil
	}
	for _, r := range all[old].History {
		whole, own := make([]model.Revision, len(all)), make([]*model.Revision, len(all))
		for i := range all {
			if !isNew(&all[i]) {
				whole[i] = *cmp.Or(all[i].History.Find(r.Revision), &model.Revision{Withdrawn: true})
				continue
			}
			whole[i] = all[i].newRevision(r.Revision)
			part := &whole[i]
			part.CreatedAt, part.Group, part.Cause, part.Rejoined = r.CreatedAt, r.Group, placeholderOf(r).Cause, true
			part.GoodSince, part.Provisional, part.Rejected, own[i] = r.GoodSince, r.Provisional, r.Rejected, part
		}
		if digestOf(whole) == r.Group.Content {
			revisions = append(revisions, own)
		}
	}
	return revisions
}
