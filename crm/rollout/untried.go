package rollout

import (
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// A member of a group has passed only where it ran. If all its sites are behind, the group's revision still becomes
// good, and the member's part has the mark Untried. If its first site then fails, those revisions are no longer good,
// so the rollout opens again, and on_failure applies.

// IsUntried reports whether no site has passed with the content of a member's revision, which need not be stored yet.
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

// hasUnit reports whether a condition holds for some unit with the content of a revision.
func (h History) hasUnit(r *model.Revision, units []model.UnitStatus, is func(*model.UnitStatus) bool) bool {
	return slices.ContainsFunc(units, func(u model.UnitStatus) bool {
		own := h.Find(u.Revision)
		return is(&u) && (u.Revision == r.Revision || own != nil && own.Template == r.Template)
	})
}

// FirstTrial judges the untried part of a member's good revision. It returns that revision if a site has passed with
// it. If a site has failed, it returns the numbers of the revisions that are no longer good, the oldest first.
func (h History) FirstTrial(units []model.UnitStatus) (passed *model.Revision, doubted []uint64) {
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

// untriedText names the members that no site has vouched for, once the others have passed.
func untriedText(members []string, v verdict) string {
	if hasPassed := v.phase == model.RolloutComplete || v.reason == model.RolloutAwaitingApproval; !hasPassed || len(members) == 0 {
		return ""
	}
	return "no site has tried this version of " + model.NameList(members) + " yet"
}
