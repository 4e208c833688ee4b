package dispatch

import (
	"bytes"
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// keptRevisions is how many revisions of a deployment are kept, besides the last
// good one.
const keptRevisions = 10

// revisionHistory holds a deployment's revisions. They are read only when needed.
type revisionHistory struct {
	loaded    bool
	revisions []model.Revision // the oldest first
}

// good returns the newest revision that ran in all its clusters, or nil if none did.
func (h revisionHistory) good() *model.Revision {
	for i := len(h.revisions) - 1; i >= 0; i-- {
		if h.revisions[i].GoodSince != nil {
			return &h.revisions[i]
		}
	}
	return nil
}

// mayReturn reports whether a deployment's rollout may be a rollback that is not complete.
func mayReturn(d model.Deployment) bool {
	s := d.RolloutStatus
	return d.PinnedTo() != 0 && (s == nil || s.Generation != d.Generation || s.Phase != model.RolloutComplete)
}

// returnsToGood reports whether the rollout of a revision is a rollback to a good one. The mark
// return_to alone does not prove that: it stays if a user edits the document, or the package changes.
func (h revisionHistory) returnsToGood(d model.Deployment, p plan.Plan, revision uint64) bool {
	to := d.PinnedTo()
	if to == 0 || len(d.Functions) == 0 && d.PinnedClass() == nil { // a rollback pins them
		return false
	}
	now, restored, wasThere := resolvedSpec(d, p), false, false
	same := func(earlier model.Revision) bool {
		earlier, known := plan.Complete(earlier, d.Project, p.ClassSpec)
		ofRelease09 := !known && d.PinnedClass() == nil // its rollbacks run the package's class
		return sameSpec(earlier.Deployment, now) && (ofRelease09 || earlier.Runs(p.ClassSpec))
	}
	for _, earlier := range h.revisions {
		if earlier.Revision == to {
			restored = earlier.GoodSince != nil && same(earlier)
		}
		if earlier.Revision == revision-1 && to != revision {
			wasThere = same(earlier)
		}
	}
	return restored && !wasThere
}

// nextRevision returns the revision that a plan belongs to: the newest one, or a new one if the
// desired state has changed.
func nextRevision(s storedState, p plan.Plan, h revisionHistory, now time.Time) (revision model.Revision, isNew bool) {
	if s.revision != nil && s.revision.IsPlannedAs(p.Template, p.ClassSpec) {
		return *s.revision, false
	}
	revision = model.Revision{
		Revision: s.deployment.Revision + 1, DeploymentKey: s.deployment.Key, Generation: s.deployment.Generation,
		Template: p.Template, CreatedAt: now, Deployment: resolvedSpec(s.deployment, p), Bindings: p.Bindings, Class: &p.ClassSpec,
	}
	if s.pkg != nil {
		revision.PackageResourceVersion = s.pkg.ResourceVersion
	}
	revision.Changed = changedSince(s, revision)
	if revision.Changed != model.RevisionPackage {
		revision.RequestID = s.deployment.MadeBy().ID
	}
	revision.ChangedBy = senderOf(s, revision.Changed)
	revision.Cause = causeOf(s, p, revision, h)
	return revision, true
}

// senderOf returns the author of a new revision: the last user to change the deployment or its
// package, depending on which changed. A revision that only comes from planning again has no
// author.
func senderOf(s storedState, changed string) model.ChangedBy {
	d := s.deployment
	switch {
	case changed == model.RevisionPackage && s.pkg != nil:
		return s.pkg.ChangedBy
	case changed == model.RevisionBoth && s.pkg != nil && d.UpdatedAt != nil && s.pkg.UpdatedAt != nil && s.pkg.UpdatedAt.After(*d.UpdatedAt):
		return s.pkg.ChangedBy
	case changed == model.RevisionPackage, changed == "" && s.revision != nil:
		return model.ChangedBy{}
	}
	return d.ChangedBy
}

// causeOf describes how a new revision relates to an identical earlier one. It counts as a rollback
// only if one was requested, not if a user just applies an old document again.
func causeOf(s storedState, p plan.Plan, revision model.Revision, h revisionHistory) string {
	if h.returnsToGood(s.deployment, p, revision.Revision) {
		return model.ReturnCause(s.deployment.PinnedTo())
	}
	same := uint64(0)
	for _, earlier := range h.revisions {
		if !earlier.IsPlannedAs(p.Template, p.ClassSpec) {
			continue
		}
		same = earlier.Revision
		wanted := revision.Changed != model.RevisionPackage && s.deployment.Rollout != nil
		if wanted && s.deployment.Rollout.ReturnTo == earlier.Revision {
			return model.ReturnCause(earlier.Revision)
		}
	}
	if same == 0 {
		return ""
	}
	return fmt.Sprintf("same as revision %d", same)
}

// changedSince returns which change led to a new revision. A generation that was already acted on
// does not count as a change.
func changedSince(s storedState, revision model.Revision) string {
	if s.revision == nil {
		return ""
	}
	acted := s.deployment.RolloutStatus
	deployment := acted == nil || acted.Generation != s.deployment.Generation
	pkg := s.revision.PackageResourceVersion != revision.PackageResourceVersion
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

// proven marks a revision that runs everywhere as good, and reports whether this changed it. The
// revision also stores the clusters that it now runs in, for a later rollback.
func proven(revision model.Revision, s storedState, p plan.Plan, now time.Time) (model.Revision, bool) {
	if revision.GoodSince != nil && revision.Generation == s.deployment.Generation {
		return revision, false
	}
	if revision.GoodSince == nil {
		revision.GoodSince = &now
	}
	revision.Generation = s.deployment.Generation
	revision.Deployment, revision.Bindings, revision.Class = resolvedSpec(s.deployment, p), p.Bindings, &p.ClassSpec
	if s.pkg != nil {
		revision.PackageResourceVersion = s.pkg.ResourceVersion
	}
	return revision, true
}

// resolvedSpec returns the user's document with everything that its plan depended on, and without
// the fields written by the control plane. It is never paused, because a rollback to it should take
// effect.
func resolvedSpec(d model.Deployment, p plan.Plan) model.Deployment {
	d.Meta, d.DeploymentObserved = model.Meta{}, model.DeploymentObserved{}
	d.Functions, d.ODGM, d.EnvOverrides = p.Functions, p.Grid, p.Overrides
	d.MarkReturn(0)
	d.ChangeRollout(func(r *model.Rollout) { r.Paused, r.LoseObjects, r.Approved = false, "", "" })
	return d
}

// rollbackTargetOf finds the target of a rollback, and the document to restore.
func rollbackTargetOf(s storedState, p plan.Plan, h revisionHistory, canPinClass func() error) (rollbackTarget, *model.Deployment) {
	if !h.loaded {
		return rollbackUnknown, nil
	}
	good := h.good()
	if good == nil {
		return rollbackNone, nil
	}
	now := resolvedSpec(s.deployment, p)
	whole, known := plan.Complete(*good, s.deployment.Project, plan.KnownClasses(h.revisions, s.pkg)...)
	sameClass := whole.Runs(p.ClassSpec)
	if sameClass && sameSpec(good.Deployment, now) {
		return rollbackToCurrent, nil
	}
	pin := known && (canPinClass == nil || canPinClass() == nil)
	if !pin && !sameClass {
		return rollbackInexact, nil
	}
	target := whole.Restore(&now, pin)
	return rollbackToEarlier, &target
}

// sameSpec reports whether two documents ask for the same, however they want it rolled out.
func sameSpec(a, b model.Deployment) bool {
	one, err := model.EncodeDeployment(a.WithPolicyOf(&b))
	if err != nil {
		return false
	}
	other, err := model.EncodeDeployment(b)
	return err == nil && bytes.Equal(one, other)
}
