package rollout

import (
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// The deployments of a group (its members) share one rollout, and a member is tested only at the sites where it runs.
// If the rollout leaves all those sites behind, for example because they are offline, the group's revision still
// becomes good (it counts as passed), but the member's revision is marked Untried. If the member then fails at the
// first site that gets it, the Untried revisions lose their good status. The rollout opens again, and on_failure
// applies.

// IsUntried reports whether the content of a member's revision has not passed at any site. The revision need not be
// stored yet.
func (h History) IsUntried(r *model.Revision, units []model.UnitStatus) bool {
	hasProved := func(earlier model.Revision) bool { return earlier.Template == r.Template && isTried(earlier) }
	if r.Group.Name == "" || r.Withdrawn || slices.ContainsFunc(h, hasProved) {
		return false
	}
	return !h.hasUnit(r, units, passes)
}

func isTried(r model.Revision) bool { return r.GoodSince != nil && !r.Untried }

func passes(u *model.UnitStatus) bool {
	return u.Phase == model.UnitRunning && !u.Unchecked && !u.FailsCheck && u.Excuse == ""
}

// hasUnit reports whether a predicate is true for some unit that has the content of a revision.
func (h History) hasUnit(r *model.Revision, units []model.UnitStatus, is func(*model.UnitStatus) bool) bool {
	return slices.ContainsFunc(units, func(u model.UnitStatus) bool {
		own := h.Find(u.Revision)
		return is(&u) && (u.Revision == r.Revision || own != nil && own.Template == r.Template)
	})
}

// EvaluateUntried evaluates a member's good revision that is marked Untried. If the revision has now passed at a site,
// it is returned as passed. If it has failed at a site, doubted lists the numbers of the revisions that are no longer
// good, the oldest first.
func (h History) EvaluateUntried(units []model.UnitStatus) (passed *model.Revision, doubted []uint64) {
	good := h.Good()
	if good == nil || !good.Untried {
		return nil, nil
	}
	if h.hasUnit(good, units, func(u *model.UnitStatus) bool { return passes(u) && !u.InWave }) {
		return good, nil
	}
	fails := func(u *model.UnitStatus) bool {
		isOnTrial := (u.Unchecked || u.InWave) && u.Excuse == ""
		return isOnTrial && (u.Trouble != "" || u.FailsCheck)
	}
	if !h.hasUnit(good, units, fails) {
		return nil, nil
	}
	for i := range h {
		if h[i].Untried && h[i].Template == good.Template {
			doubted = append(doubted, h[i].Revision)
		}
	}
	if doubted[0] == good.Group.Since { // the members have no earlier revision in common
		return nil, nil
	}
	return nil, doubted
}

// untriedText names the members whose content has not passed at any site. It returns "" until the rest of the group has
// passed.
func untriedText(members []string, v verdict) string {
	if hasPassed := v.phase == model.RolloutComplete || v.reason == model.RolloutAwaitingApproval; !hasPassed || len(members) == 0 {
		return ""
	}
	return "no site has tried this version of " + model.NameList(members) + " yet"
}
