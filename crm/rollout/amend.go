package rollout

import (
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// amend updates s.History with the effect of the newest revision on earlier ones: a rollback rejects revisions, and an
// urgent fix demotes a provisionally good one. It returns the changed revisions. A new Rejection is left empty, because
// only the leader knows its time.
func (s *DeploymentInput) amend(update *model.Revision, all subjects) (amended []model.Revision) {
	if update.Revision != s.Deployment.Revision {
		amended = s.rejectedBy(update, all)
	} else if update.LiftsWindows {
		amended = s.History.demotedByUrgentFix()
	}
	if len(amended) > 0 {
		s.History = slices.Clone(s.History)
	}
	for _, r := range amended {
		*s.History.Find(r.Revision) = r
	}
	return slices.DeleteFunc(amended, isPlaceholder)
}

// rejectedBy returns the revisions that a new rollback revision undoes, marked as rejected. A revision that never ran
// is not rejected, because nothing is known about its content.
func (s *DeploymentInput) rejectedBy(update *model.Revision, all subjects) (rejected []model.Revision) {
	target := s.History.Find(s.History.restores(update))
	if target == nil {
		return nil
	}
	for _, r := range s.History {
		isUndone := r.Revision > target.Revision && !r.HasContentOf(update) && !r.HasContentOf(target)
		hadPassed := r.GoodSince != nil || r.Provisional
		if isUndone && r.Rejected == nil && (hadPassed || all.haveUnitOf(r.Revision)) {
			r.Rejected = &model.Rejection{}
			rejected = append(rejected, r)
		}
	}
	return rejected
}

// MayReject reports whether a failed check should mark a revision as rejected. It should only if there is a good
// revision with other content to go back to.
func (h History) MayReject(r *model.Revision) bool {
	good := h.Good()
	return good != nil && !r.HasContentOf(good)
}

// demotedByUrgentFix returns the provisionally good revision, if any, with its good status removed, because an urgent
// fix follows it. Otherwise a rollback of the fix would give that revision to clusters that never ran it.
func (h History) demotedByUrgentFix() []model.Revision {
	for i, r := range slices.Backward(h) {
		switch {
		case r.Revision == r.Group.Since: // the members have no earlier revision in common
			return nil
		case r.Provisional && r.GoodSince != nil && h[:i].Good() != nil:
			r.GoodSince = nil
			return []model.Revision{r}
		case r.Provisional, h.hasPassed(&r):
			return nil
		}
	}
	return nil
}
