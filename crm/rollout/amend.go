package rollout

import (
	"cmp"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// amend applies to History what the update says about the revisions before it, and returns those that have changed.
// A new rejection is empty, because only the leader knows its time.
func (s *Subject) amend(update *model.Revision) (amended []model.Revision) {
	if update.Revision != s.Deployment.Revision {
		amended = s.rejectedBy(update)
	} else if update.LiftsWindows {
		amended = s.History.doubtedByAFix()
	}
	if len(amended) > 0 {
		s.History = slices.Clone(s.History)
	}
	for _, r := range amended {
		*s.History.Find(r.Revision) = r
	}
	return amended
}

// rejectedBy returns the revisions that a new one rejects: those that it undoes, or the one that it replaces after a
// failed check. A revision that never ran says nothing about its content.
func (s *Subject) rejectedBy(update *model.Revision) (rejected []model.Revision) {
	status, good, target := s.Deployment.RolloutStatus, s.History.Good(), s.History.restores(update)
	for _, r := range s.History {
		if good == nil || r.Rejected != nil || r.HasContentOf(good) || r.HasContentOf(cmp.Or(s.History.Find(target), good)) {
			continue
		}
		ran := r.GoodSince != nil || r.Provisional || slices.ContainsFunc(s.Stored, func(u model.UnitStatus) bool { return u.Revision == r.Revision })
		failed := status != nil && status.Revision == r.Revision && status.Reason == model.RolloutCheckFailed
		if isUndone := target != 0 && r.Revision > target; failed || isUndone && ran {
			r.Rejected = &model.Rejection{}
			rejected = append(rejected, r)
		}
	}
	return rejected
}

// doubtedByAFix returns the revision that is no longer good, because its successor is urgent. A failure of the fix
// would otherwise give it to clusters that never had it.
func (h History) doubtedByAFix() []model.Revision {
	for i, r := range slices.Backward(h) {
		switch {
		case r.Provisional && r.GoodSince != nil && h[:i].Good() != nil:
			r.GoodSince = nil
			return []model.Revision{r}
		case r.Provisional, h.hasPassed(&r):
			return nil
		}
	}
	return nil
}
