package rollout

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// History holds the stored revisions of a deployment, the oldest first.
type History []model.Revision

// Find returns a revision, or nil if it is not stored.
func (h History) Find(number uint64) *model.Revision {
	for i := range h {
		if h[i].Revision == number {
			return &h[i]
		}
	}
	return nil
}

// restores returns the number of the good revision that a rollback to r restored, or 0 if r is no such rollback.
func (h History) restores(r *model.Revision) uint64 {
	number := r.ReturnTarget()
	if number == 0 || cmp.Or(h.Find(number), r).GoodSince == nil { // the target may no longer be stored
		return 0
	}
	return number
}

// Good returns the newest revision that has passed, or nil. A rollback to such a revision is good from its start,
// so the result is never a rejected revision.
func (h History) Good() *model.Revision {
	for i := range slices.Backward(h) {
		if h[i].GoodSince != nil || h.restores(&h[i]) != 0 {
			return &h[i]
		}
	}
	return nil
}

// Rejects reports whether a rollback has undone a revision: it lies between the rollback and its target.
func (h History) Rejects(number uint64) bool {
	for i := range h {
		if target := h.restores(&h[i]); target != 0 && target < number && number < h[i].Revision {
			return true
		}
	}
	return false
}

// contentOf classifies a unit that neither plan has. Numbers can't tell more, because a unit keeps its number
// through the revisions that leave it unchanged.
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

// updateOf returns the revision that a plan belongs to: the newest one, or a new one without its author and
// time. asksReturn means that the document is a rollback to a good revision.
func (h History) updateOf(d *model.Deployment, p *plan.Plan) (update model.Revision, asksReturn bool) {
	newest, target := h.Find(d.Revision), h.Find(d.PinnedTo())
	isNew := newest == nil || d.IsOverridden() || !newest.IsPlannedAs(p.Template, p.ClassSpec)
	if isNew {
		update = model.Revision{
			Revision: d.Revision + 1, DeploymentKey: d.Key, Generation: d.Generation,
			Template: p.Template, Deployment: Document(*d, p), Bindings: p.Bindings, Class: &p.ClassSpec,
		}
	} else {
		update = *newest
	}
	if d.IsOverridden() {
		update.Overrides, update.Cause = true, "resumed over differing clusters"
		return update, false // the clusters run something else, so even a good revision must pass again
	}
	// The mark return_to alone proves nothing: it stays if a user edits the document, or the package changes.
	pinned := len(d.Functions) > 0 || d.PinnedClass() != nil
	if target == nil || target.GoodSince == nil || !pinned {
		return update, false
	}
	// Release 0.9 rolled back to the functions alone, and its rollbacks go on as they began.
	sameUnits := target.IsPlannedAs(p.Template, p.ClassSpec) || update.ReturnTarget() == target.Revision
	if asksReturn = sameUnits && sameSpec(target.Deployment, Document(*d, p)); asksReturn && isNew {
		update.Cause = model.ReturnCause(target.Revision)
	}
	return update, asksReturn
}

// Document returns a deployment as a revision stores it: with all that its plan took from the package, and
// without the fields that the control plane writes. It is never paused, because a rollback to it should take effect.
func Document(d model.Deployment, p *plan.Plan) model.Deployment {
	d.Meta, d.DeploymentObserved = model.Meta{}, model.DeploymentObserved{}
	d.Functions, d.ODGM, d.EnvOverrides = p.Functions, p.Grid, p.Overrides
	d.MarkReturn(0)
	d.ChangeRollout(func(r *model.Rollout) { r.Paused, r.LoseObjects, r.Approved = false, "", "" })
	return d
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
