package decision

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/model"
)

// sign gives a new revision its time, its author and its cause.
func (in Input) sign(revision model.Revision) model.Revision {
	s := in.Stored
	revision.CreatedAt = in.Now
	if s.Package != nil {
		revision.PackageResourceVersion = s.Package.ResourceVersion
	}
	revision.Changed = changedSince(s, revision)
	if revision.Changed != model.RevisionPackage {
		revision.RequestID = s.Deployment.MadeBy().ID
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

// causeOf describes how a new revision that is no rollback to a good one relates to an identical earlier one. It
// counts as a return only if one was requested, not if a user just applies an old document again.
func causeOf(d *model.Deployment, revision model.Revision, history rollout.History) string {
	cause := ""
	for _, earlier := range history {
		if !earlier.IsPlannedAs(revision.Template, *revision.Class) {
			continue
		}
		if revision.Changed != model.RevisionPackage && d.PinnedTo() == earlier.Revision && earlier.GoodSince == nil {
			return model.ReturnCause(earlier.Revision)
		}
		cause = fmt.Sprintf("same as revision %d", earlier.Revision)
	}
	return cause
}

// changedSince returns which change led to a new revision. A generation that was already acted on
// does not count as a change.
func changedSince(s Stored, revision model.Revision) string {
	if s.Revision == nil {
		return ""
	}
	acted := s.Deployment.RolloutStatus
	deployment := acted == nil || acted.Generation != s.Deployment.Generation
	pkg := s.Revision.PackageResourceVersion != revision.PackageResourceVersion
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
	if revision.IsReturn() {
		return fmt.Sprintf("revision %d (%s)", revision.Revision, revision.Cause)
	}
	switch revision.Changed {
	case model.RevisionDeployment:
		return fmt.Sprintf("revision %d (the deployment changed)", revision.Revision)
	case model.RevisionPackage:
		return fmt.Sprintf("revision %d (package %s changed)", revision.Revision, pkg)
	case model.RevisionBoth:
		return fmt.Sprintf("revision %d (the deployment and package %s changed)", revision.Revision, pkg)
	}
	return fmt.Sprintf("revision %d", revision.Revision)
}

// revisionToStore returns the update if it is new or has changed, and otherwise nil. A good revision stores the
// document that it last passed with, so that a rollback returns to those clusters.
func (in Input) revisionToStore(roll rolled) *model.Revision {
	revision, d, p := roll.Update, &in.Stored.Deployment, &in.Desired.Plan
	hasPassed := roll.Status.Phase == model.RolloutComplete || roll.Policy.Rollback
	revision.LiftsWindows = revision.LiftsWindows && !roll.EndsLift
	isGood := revision.GoodSince != nil && revision.Rejected == nil && !revision.Provisional
	switch {
	case hasPassed && (!isGood || revision.Generation != d.Generation):
		revision.Provisional, revision.Rejected = false, nil
		revision.GoodSince, revision.Generation = cmp.Or(revision.GoodSince, &in.Now), d.Generation
		revision.Deployment, revision.Bindings, revision.Class = rollout.Document(*d, p), p.Bindings, &p.ClassSpec
		revision.PackageResourceVersion = in.Stored.Package.ResourceVersion
	case roll.Status.Reason == model.RolloutCheckFailed && revision.Rejected == nil && in.History.MayReject(&revision):
		revision.Rejected = in.rejection(&roll.Status)
	case revision.Rejected != nil && roll.PassesSoFar:
		revision.Rejected = nil // a resume has disproved the failure
	case revision.Class == nil && slices.ContainsFunc(roll.Clusters, func(c rollout.Cluster) bool { return c.Has == rollout.HasUpdate }):
		revision.Class = &p.ClassSpec // release 0.9 stored none, and a recorded unit proves this one
	case revision.Revision == d.Revision && !roll.EndsLift:
		return nil
	}
	return &revision
}

// signRejections gives their time and their cause or author to the rejections that a rollback brings.
func (in Input) signRejections(rejected []model.Revision, by model.ChangedBy) {
	s := cmp.Or(in.Stored.Deployment.RolloutStatus, &model.RolloutStatus{})
	for i := range rejected {
		rejected[i].Rejected = in.rejection(s)
		if s.Phase != model.RolloutRolledBack {
			rejected[i].Rejected.ChangedBy = by
		}
	}
}

// rejection returns one of now, with the failure that a status has.
func (in Input) rejection(s *model.RolloutStatus) *model.Rejection {
	why := &model.Rejection{At: in.Now}
	if s.Phase == model.RolloutRolledBack || s.Phase == model.RolloutFailed {
		why.Cause = s.Message
		fails := func(u model.UnitStatus) bool { return u.Revision == s.Revision && (u.FailsCheck || u.Failing()) }
		if at := slices.IndexFunc(in.Units, fails); at >= 0 {
			why.Cluster = in.Units[at].Cluster
		}
	}
	return why
}

// revisionsToDrop returns the two fields of storage.RecordUnitStatus. Only a new revision makes room for itself.
func (in Input) revisionsToDrop(d Decision) (keepFrom uint64, named []uint64) {
	if d.revision == nil || d.revision.Revision == in.Stored.Deployment.Revision {
		return 0, nil
	}
	history := append(slices.Clone(in.History), *d.revision)
	for _, r := range d.Amended {
		*history.Find(r.Revision) = r
	}
	named = history.Unused(slices.Concat(in.Stored.Units, d.Units), in.Stored.Deployment.PinnedTo())
	for i := 0; len(named) > 0 && named[0] == history[i].Revision; i++ { // all releases can drop the oldest ones
		keepFrom, named = named[0]+1, named[1:]
	}
	return keepFrom, named
}
