package rollout

import (
	"bytes"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// This file compares the documents and the units of a deployment with its revisions.

// contentOf classifies a unit that matches neither the plan of the newest revision nor that of the good revision (the
// newest one that has passed). The unit's revision number shows only whether the unit is rejected or older than the
// good revision, because a unit keeps its number through the revisions that leave it unchanged.
func (h History) contentOf(record *model.UnitStatus, good *model.Revision) Content {
	switch own := h.Find(record.Revision); {
	case good == nil, record.Revision == 0, record.Content() == plan.UnknownContent:
		return HasOther
	case h.Rejects(record.Revision):
		return HasRejected
	case record.Revision >= good.Revision, own != nil && own.Template == good.Template:
		return HasOther
	}
	return HasOlder
}

// updates returns, for each deployment (member) of a group, the revision that its plan belongs to. That is the newest
// stored revision, or a new one whose author and time are not set yet. asksReturn means that the members' documents are
// a rollback to a good revision.
func (all subjects) updates() (updates []model.Revision, asksReturn bool) {
	number, pin := all.newest(), all[0].Deployment.PinnedTo()
	isNew := !all.areAligned() || all.any((*DeploymentInput).differs)
	asksReturn = !all.any(func(s *DeploymentInput) bool { return s.Deployment.PinnedTo() != pin || !s.asksReturn(isNew) })
	if newest := all[0].History.Find(number); asksReturn && !isNew && pin != number && pin != newest.ReturnTarget() {
		// The user has applied the old content again, and has then requested a rollback to it. Applying the content
		// marked no revision as rejected, so the rollback needs a revision of its own.
		isNew = all.any((*DeploymentInput).isUnread)
	}
	if !isNew {
		return all.revisionsAt(number), asksReturn
	}
	overrides := all.any(func(s *DeploymentInput) bool { return s.Deployment.IsOverridden() })
	for i := range all {
		update := all[i].newRevision(number + 1)
		if overrides {
			update.Overrides, update.Cause = true, "resumed over differing clusters"
		} else if asksReturn {
			update.Cause = model.ReturnCause(pin)
		}
		updates = append(updates, update)
	}
	all.assignGroupRevision(updates)
	return updates, asksReturn
}

// differs reports whether the deployment asks for other content than its newest revision has.
func (s *DeploymentInput) differs() bool {
	d, newest := s.Deployment, s.History.Find(s.Deployment.Revision)
	if newest == nil || d.IsOverridden() || newest.Withdrawn != d.IsWithdrawn() {
		return true
	}
	return !newest.Withdrawn && !newest.IsPlannedAs(s.Plan.Template, s.Plan.ClassSpec)
}

// isUnread reports whether no decision has been recorded for the deployment's generation.
func (s *DeploymentInput) isUnread() bool {
	return s.Deployment.RolloutStatus == nil || s.Deployment.RolloutStatus.Generation != s.Deployment.Generation
}

func (s *DeploymentInput) newRevision(number uint64) model.Revision {
	d, p := s.Deployment, s.Plan
	if d.IsWithdrawn() {
		return withdrawnRevision(d, number)
	}
	return model.Revision{
		Revision: number, DeploymentKey: d.Key, Generation: d.Generation,
		Template: p.Template, Deployment: DocumentForRevision(*d, p), Bindings: p.Bindings, Class: &p.ClassSpec, VolumeByDefault: p.Defaults.Volume,
	}
}

// asksReturn reports whether a document is a rollback to a good revision. isNew means that the newest revision has
// other content than the document. The field return_to alone proves nothing, because it stays set when a user edits the
// document or the package changes.
func (s *DeploymentInput) asksReturn(isNew bool) bool {
	d, p, h := s.Deployment, s.Plan, s.History
	target, pinned := h.Find(d.PinnedTo()), len(d.Functions) > 0 || d.PinnedClass() != nil || d.Pin() != ""
	switch {
	case target == nil, target.GoodSince == nil, d.IsOverridden(): // after an override, even a good revision must pass again
		return false
	case d.Group() != "" && !target.SharesGroupWith(&h[len(h)-1]):
		return false
	case target.Withdrawn, d.IsWithdrawn():
		return target.Withdrawn == d.IsWithdrawn()
	case !pinned:
		return false
	}
	now, newest := DocumentForRevision(*d, p), &h[len(h)-1]
	allowed, _ := WithAllowedPlacement(*target, d, s.Cluster)
	restored := withSitesOf(allowed.Deployment, &now, func(string) bool { return true })
	switch {
	case !sameSpec(restored, now):
		return false
	case !isNew && newest.ReturnTarget() == target.Revision:
		return true // the rollbacks of earlier releases go on as they began
	case h.Rejects(target.Revision), !isNew && h[:len(h)-1].Rejects(target.Revision):
		return false // it is an ordinary release, also after it has passed
	case len(restored.EnvOverrides) != len(target.Deployment.EnvOverrides):
		return target.Runs(p.ClassSpec) && d.Rollout.Approved == approvalOfOverrides(d) // the template covers the overrides
	}
	return target.IsPlannedAs(p.Template, p.ClassSpec)
}

// DocumentForRevision returns a deployment as a revision stores it: with all that its plan took from the package, and
// without the fields that the control plane writes. The result is never paused, so that a later rollback to this
// revision takes effect.
func DocumentForRevision(d model.Deployment, p *plan.Plan) model.Deployment {
	d.Meta, d.DeploymentObserved = model.Meta{}, model.DeploymentObserved{}
	d.Functions, d.ODGM, d.EnvOverrides = p.Functions, p.Grid, p.Overrides
	d.PackageVersion = d.Pin()
	d.MarkReturn(0)
	d.ChangeRollout(func(r *model.Rollout) { r.Paused, r.LoseObjects, r.Approved = false, "", "" })
	return d
}

// sameSpec reports whether two documents are equal apart from their rollout settings and their pins.
func sameSpec(a, b model.Deployment) bool {
	a.PackageVersion = b.PackageVersion
	one, err := model.EncodeDeployment(a.WithPolicyOf(&b))
	if err != nil {
		return false
	}
	other, err := model.EncodeDeployment(b)
	return err == nil && bytes.Equal(one, other)
}
