package rollout

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// Baseline is a member's part of the first revision of a group that running deployments have joined. It has the
// member's good content, so it changes no unit.
type Baseline struct {
	// Revision lacks its time and its author.
	Revision model.Revision
	// Status is the status to record with it.
	Status *model.RolloutStatus
}

// Baselines returns the members' parts of a baseline, or nil if none is due. A member that has no revision yet gets no
// part. It reads only the deployments, their packages and their histories.
func Baselines(members []Subject) []*Baseline {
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
	all.mark(parts)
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

// goodContent returns the deployment's good revision under a new number. It is withdrawn if there is none.
func (s *Subject) goodContent(number uint64) model.Revision {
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

// completeStatus returns the status of a baseline if the rollouts of all members are complete, and otherwise nil.
// Without it, the sites that are behind would hold up a rollout that changes nothing.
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

// Rejoins returns the parts that deleted members have had in the group's revisions, if they are applied again with the
// same content. The group's digest proves that. Each element is one revision, with a part or nil for each member. Such
// a member is then only repaired. The parts lack their authors.
func Rejoins(members []Subject) (revisions [][]*model.Revision) {
	all := subjects(members)
	old := slices.IndexFunc(all, func(s Subject) bool { return s.Deployment.Revision != 0 })
	isNew := func(s *Subject) bool { return s.Deployment.Revision == 0 }
	lacksPlan := func(s *Subject) bool { return isNew(s) && s.Plan == nil }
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
