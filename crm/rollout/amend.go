package rollout

import (
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// amend updates s.History with the effect of the newest revision on earlier ones, and returns the changed revisions. A
// rollback marks the revisions that it undoes as rejected. An urgent fix (a revision that may ignore the clusters'
// maintenance windows) takes the good status from a provisionally good revision; see demotedByUrgentFix. A new
// Rejection is left empty, because only the leader knows its time.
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

// MayReject reports whether a revision that has failed the rollout's check should be marked as rejected. It should only
// if there is a good revision (one that has passed its rollout) with other content to go back to.
func (h History) MayReject(r *model.Revision) bool {
	good := h.Good()
	return good != nil && !r.HasContentOf(good)
}

// demotedByUrgentFix is called when the newest revision is an urgent fix. It returns the provisionally good revision,
// if any, with its good status removed. A revision is provisionally good if it became good only because a newer one
// replaced it while it waited for windows. If it stayed good, a rollback of the fix would give it to clusters that
// never ran it.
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
