package decision

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/model"
)

// sign sets the time, author and cause of the new revision of each deployment in g, and of the rejections of the
// revisions that a rollback undoes. It also copies each deployment's revision history from its rollout.Situation into
// its Input.
func (g Group) sign(situations rollout.Group) {
	var by model.ChangedBy
	var begun []int
	for i := range g {
		s := &situations[i]
		g[i].History = s.History
		if !s.Policy.Unplanned && s.Update.Revision != g[i].Stored.Deployment.Revision {
			s.Update = g[i].sign(s.Update)
			by, begun = cmp.Or(by, s.Update.ChangedBy), append(begun, i)
		}
	}
	for _, i := range begun {
		situations[i].Update.ChangedBy = by // also for a member that stays as it is
		g[i].signRejections(situations[i].Amended, by)
	}
}

// sign gives a new revision its time, its author and its cause.
func (in Input) sign(revision model.Revision) model.Revision {
	s := in.Stored
	revision.CreatedAt = in.Now
	if s.Package != nil {
		revision.PackageResourceVersion = s.Package.ResourceVersion
	}
	revision.Changed = changedSince(s, revision)
	if revision.Changed != model.RevisionPackage {
		revision.RequestID, revision.Promotion = s.Deployment.MadeBy().ID, s.Deployment.MadeBy().Promotion
	}
	revision.ChangedBy = senderOf(s, revision.Changed)
	revision.Cause = cmp.Or(revision.Cause, causeOf(&s.Deployment, revision, in.History))
	return revision
}

// senderOf returns the author of a new revision: the last user to change the deployment or its
// package, depending on which changed. A revision that only comes from planning again has no
// author.
func senderOf(s Stored, changed string) model.ChangedBy {
	d := s.Deployment
	switch {
	case changed == model.RevisionPackage && s.Package != nil:
		return s.Package.ChangedBy
	case changed == model.RevisionBoth && s.Package != nil && d.UpdatedAt != nil && s.Package.UpdatedAt != nil && s.Package.UpdatedAt.After(*d.UpdatedAt):
		return s.Package.ChangedBy
	case changed == model.RevisionPackage, changed == "" && s.Revision != nil:
		return model.ChangedBy{}
	}
	return d.ChangedBy
}

// causeOf returns the cause to record for a new revision that has the same content as an earlier one, or "". It is not
// used for a rollback to a good revision, one that has passed its rollout. The cause names a rollback only if one was
// requested, and not if a user just applies an old document again.
func causeOf(d *model.Deployment, revision model.Revision, history rollout.History) string {
	cause := ""
	for _, earlier := range history {
		if revision.Withdrawn || !earlier.IsPlannedAs(revision.Template, *revision.Class) {
			continue
		}
		if revision.Changed != model.RevisionPackage && d.PinnedTo() == earlier.Revision && earlier.GoodSince == nil {
			return model.ReturnCause(earlier.Revision)
		}
		cause = fmt.Sprintf("same as revision %d", earlier.Revision)
	}
	return cause
}

// changedSince returns whether a change of the deployment, of its package, or of both led to a new revision, or "" if
// neither changed. The deployment counts as changed only if no rollout has acted on its current generation yet.
func changedSince(s Stored, revision model.Revision) string {
	if s.Revision == nil {
		return ""
	}
	acted := s.Deployment.RolloutStatus
	deployment := acted == nil || acted.Generation != s.Deployment.Generation
	pkg := s.Revision.PackageResourceVersion != revision.PackageResourceVersion && s.Deployment.PackageVersion == ""
	switch {
	case deployment && pkg:
		return model.RevisionBoth
	case deployment:
		return model.RevisionDeployment
	case pkg:
		return model.RevisionPackage
	}
	return ""
}

// nameOf returns a revision's display name, including the change that led to it.
func nameOf(revision model.Revision, pkg string) string {
	name := fmt.Sprintf("revision %d", revision.Revision)
	if revision.Group.Name != "" {
		name += " of group " + revision.Group.Name
	}
	if revision.IsReturn() {
		return fmt.Sprintf("%s (%s)", name, revision.Cause)
	}
	if revision.Group.Name != "" {
		return name // Changed differs between the members
	}
	switch revision.Changed {
	case model.RevisionDeployment:
		return fmt.Sprintf("revision %d (the deployment changed)", revision.Revision)
	case model.RevisionPackage:
		return fmt.Sprintf("revision %d (package %s changed)", revision.Revision, pkg)
	case model.RevisionBoth:
		return fmt.Sprintf("revision %d (the deployment and package %s changed)", revision.Revision, pkg)
	}
	return name
}

// revisionToStore returns the newest revision if it is new or has changed, and otherwise nil. A good revision, one that
// has passed its rollout, stores the deployment document that it last passed with. So a rollback returns to the
// clusters that this document selects.
func (in Input) revisionToStore(roll rolloutResult) *model.Revision {
	revision, d, p := roll.Update, &in.Stored.Deployment, &in.Desired.Plan
	hasPassed := roll.Status.Phase == model.RolloutComplete || roll.Policy.Rollback
	revision.LiftsWindows = revision.LiftsWindows && !roll.EndsWindowOverride
	hasNewOrigin := in.noteOrigin(&revision)
	isGood := revision.GoodSince != nil && revision.Rejected == nil && !revision.Provisional
	switch {
	case hasPassed && (!isGood || revision.Generation != d.Generation):
		revision.Provisional, revision.Rejected, revision.Untried = false, nil, len(roll.Policy.UntriedMembers) > 0
		revision.GoodSince, revision.Generation = cmp.Or(revision.GoodSince, &in.Now), d.Generation
		if !revision.Withdrawn {
			revision.Deployment, revision.Bindings, revision.Class = rollout.DocumentForRevision(*d, p), p.Bindings, &p.ClassSpec
		}
		revision.PackageResourceVersion = in.Stored.Package.ResourceVersion
	case roll.Status.Reason == model.RolloutCheckFailed && revision.Rejected == nil && in.History.MayReject(&revision):
		revision.Rejected = in.rejection(&roll.Status)
	case revision.Rejected != nil && roll.PassesSoFar:
		revision.Rejected = nil // a resume has disproved the failure
	case revision.Class == nil && slices.ContainsFunc(roll.Clusters, func(c rollout.Cluster) bool { return c.Has == rollout.HasUpdate }):
		revision.Class = &p.ClassSpec // it was stored without its class, and a recorded unit proves this one
	case revision.Revision == d.Revision && !roll.EndsWindowOverride && !hasNewOrigin:
		return nil
	}
	return &revision
}

// signRejections fills in the rejection of each revision that a rollback undoes: the time, and either the failure that
// caused the rollback or the user who requested it.
func (in Input) signRejections(rejected []model.Revision, by model.ChangedBy) {
	s := cmp.Or(in.Stored.Deployment.RolloutStatus, &model.RolloutStatus{})
	for i := range rejected {
		rejected[i].Rejected = in.rejection(s)
		if s.Phase != model.RolloutRolledBack {
			rejected[i].Rejected.ChangedBy = by
		}
	}
}

// rejection returns a rejection with the current time. If s shows a failed or rolled-back rollout, the rejection also
// has the cause and a cluster in which the rollout failed.
func (in Input) rejection(s *model.RolloutStatus) *model.Rejection {
	why := &model.Rejection{At: in.Now}
	if s.Phase == model.RolloutRolledBack || s.Phase == model.RolloutFailed {
		why.Cause = s.Message
		fails := func(u model.UnitStatus) bool {
			isTested := u.Revision == s.Revision || s.Group != "" && u.InWave // an unchanged member keeps its number
			return isTested && u.Excuse == "" && (u.FailsCheck || u.Failing())
		}
		for _, member := range in.group {
			if at := slices.IndexFunc(member.Units, fails); at >= 0 {
				why.Cluster = cmp.Or(why.Cluster, member.Units[at].Cluster)
			}
		}
	}
	return why
}

// dropUnused marks unused old revisions for deletion whenever a new revision is created. If deployments are released
// together as a group, a revision stays as long as any member uses it.
func (g Group) dropUnused(decisions []Decision) {
	if first := decisions[0].revision; first == nil || first.Revision == g[0].Stored.Deployment.Revision {
		return
	}
	histories, used := make([]rollout.History, len(g)), map[uint64]bool{}
	for i, in := range g {
		d := &decisions[i]
		histories[i] = append(slices.Clone(in.History), *d.revision)
		for _, r := range d.AmendedRevisions {
			*histories[i].Find(r.Revision) = r
		}
		d.dropped = histories[i].Unused(slices.Concat(in.Stored.Units, d.Units), in.Stored.Deployment.PinnedTo())
		for _, r := range histories[i] {
			used[r.Revision] = used[r.Revision] || r.SharesGroupWith(d.revision) && !slices.Contains(d.dropped, r.Revision)
		}
	}
	for i, history := range histories {
		d := &decisions[i]
		d.dropped = slices.DeleteFunc(d.dropped, func(number uint64) bool { return used[number] })
		for j := 0; len(d.dropped) > 0 && d.dropped[0] == history[j].Revision; j++ { // all releases can drop the oldest ones
			d.keepFrom, d.dropped = d.dropped[0]+1, d.dropped[1:]
		}
	}
}
