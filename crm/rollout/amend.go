package rollout

import (
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// amend applies to History what the update says about the revisions before it, and returns those that have changed.
// A new rejection is empty, because only the leader knows its time.
func (s *Subject) amend(update *model.Revision, all subjects) (amended []model.Revision) {
	if update.Revision != s.Deployment.Revision {
		amended = s.rejectedBy(update, all)
	} else if update.LiftsWindows {
		amended = s.History.doubtedByAFix()
	}
	if len(amended) > 0 {
		s.History = slices.Clone(s.History)
	}
	for _, r := range amended {
		*s.History.Find(r.Revision) = r
	}
	return slices.DeleteFunc(amended, isPlaceholder)
}

// rejectedBy returns the revisions that a new one undoes. A revision that never ran says nothing about its content.
func (s *Subject) rejectedBy(update *model.Revision, all subjects) (rejected []model.Revision) {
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

// MayReject reports whether a failed check rejects a revision. It does not if there is nothing else to return to.
func (h History) MayReject(r *model.Revision) bool {
	good := h.Good()
	return good != nil && !r.HasContentOf(good)
}

// doubtedByAFix returns the revision that is no longer good, because its successor is urgent. A failure of the fix
// would otherwise give it to clusters that never had it.
func (h History) doubtedByAFix() []model.Revision {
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
