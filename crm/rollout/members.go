package rollout

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// The deployments of a group (its members) share one rollout. A revision of a group is stored as one revision of each
// member, called that member's part. All parts have the same number, the same good or rejected status, and the same
// model.GroupRevision, so each member's history gives the same answers. This file maintains that invariant.

// subjects are the members of a group, or one deployment that is in no group.
type subjects []DeploymentInput

func (all subjects) any(is func(*DeploymentInput) bool) bool {
	for i := range all {
		if is(&all[i]) {
			return true
		}
	}
	return false
}

// newest returns the highest revision number that any member has.
func (all subjects) newest() (number uint64) {
	for i := range all {
		number = max(number, all[i].Deployment.Revision)
	}
	return number
}

// haveUnitOf reports whether some member has a stored unit of a revision.
func (all subjects) haveUnitOf(number uint64) bool {
	return all.any(func(s *DeploymentInput) bool {
		return slices.ContainsFunc(s.StoredUnits, func(u model.UnitStatus) bool { return u.Revision == number })
	})
}

// areAligned reports whether the newest revisions of all members belong to the same group revision. A member that has
// no revision yet is ignored.
func (all subjects) areAligned() bool {
	name := all[0].Deployment.Group()
	var first *model.Revision
	return name == "" || !all.any(func(s *DeploymentInput) bool {
		r := s.History.Find(s.Deployment.Revision)
		first = cmp.Or(first, r)
		isAPart := r != nil && r.Group.Name == name && r.Group == first.Group && r.Revision == first.Revision
		return s.Deployment.Revision != 0 && !isAPart
	})
}

// align gives all members the same revision numbers. If the members have just joined the group, it adds a first common
// revision that changes no unit (see Baseline). It also adds placeholders for the group's revisions from before a
// member joined.
func (all subjects) align() {
	if all[0].Deployment.Group() == "" {
		if h := all[0].History; slices.ContainsFunc(h, isWithdrawn) { // it has left a group
			all[0].History = slices.DeleteFunc(slices.Clone(h), isWithdrawn)
		}
		return
	}
	for i, b := range Baselines(all) {
		if b != nil {
			d := *all[i].Deployment
			d.Revision, d.RolloutStatus = b.Revision.Revision, b.Status
			all[i].Deployment, all[i].History = &d, append(slices.Clip(all[i].History), b.Revision)
		}
	}
	if !all.areAligned() {
		return // no member has a good revision, so the update is the group's first
	}
	histories := make([]History, len(all))
	for i := range all {
		histories[i] = all[i].History
	}
	for i, h := range PadHistories(histories) {
		all[i].History = h
	}
}

// PadHistories returns the histories of a group's members with their gaps filled. For each revision of the group that
// does not include a member, that member's history gets a placeholder that is marked Withdrawn.
func PadHistories(histories []History) []History {
	var newest model.Revision
	for _, h := range histories {
		if len(h) > 0 && h[len(h)-1].Revision > newest.Revision {
			newest = h[len(h)-1]
		}
	}
	padded := slices.Clone(histories)
	for _, r := range slices.Concat(histories...) {
		for i, h := range padded {
			at, has := slices.BinarySearchFunc(h, r.Revision, func(own model.Revision, number uint64) int { return cmp.Compare(own.Revision, number) })
			if !has && r.SharesGroupWith(&newest) {
				padded[i] = slices.Insert(slices.Clip(h), at, placeholderOf(r))
			}
		}
	}
	return padded
}

func placeholderOf(r model.Revision) model.Revision {
	placeholder := model.Revision{
		Revision: r.Revision, CreatedAt: r.CreatedAt, Group: r.Group, Withdrawn: true,
		GoodSince: r.GoodSince, Provisional: r.Provisional, Rejected: r.Rejected,
	}
	if r.IsReturn() {
		placeholder.Cause = r.Cause
	}
	return placeholder
}

func isWithdrawn(r model.Revision) bool { return r.Withdrawn }

// isPlaceholder reports whether a revision was made by PadHistories. Such a revision is never stored.
func isPlaceholder(r model.Revision) bool { return r.Withdrawn && r.DeploymentKey == "" }

// withdrawnRevision returns the revision that a member stores for a group revision that does not include the member.
func withdrawnRevision(d *model.Deployment, number uint64) model.Revision {
	document := *d
	document.Meta, document.DeploymentObserved = model.Meta{}, model.DeploymentObserved{}
	return model.Revision{Revision: number, DeploymentKey: d.Key, Generation: d.Generation, Withdrawn: true, Deployment: document}
}

// revisionsAt returns each member's revision with the given number. If an operator has let one member's revision ignore
// the clusters' maintenance windows, that is set in all returned revisions.
func (all subjects) revisionsAt(number uint64) []model.Revision {
	lifts := all.any(func(s *DeploymentInput) bool { return s.History.Find(number).LiftsWindows })
	parts := make([]model.Revision, len(all))
	for i := range all {
		parts[i] = *all[i].History.Find(number)
		parts[i].LiftsWindows = lifts
	}
	return parts
}

// assignGroupRevision sets the same model.GroupRevision on the members' new revisions, which makes them one revision of
// the group.
func (all subjects) assignGroupRevision(parts []model.Revision) {
	group := model.GroupRevision{Name: all[0].Deployment.Group(), Since: parts[0].Revision}
	if group.Name == "" {
		return
	}
	if newest := all[0].History.Find(all.newest()); newest != nil && all.areAligned() {
		group.Since = newest.Group.Since
	}
	group.Content = digestOf(parts)
	for i := range parts {
		parts[i].Group = group
	}
}

// digestOf identifies the contents of all members together.
func digestOf(parts []model.Revision) string {
	var contents []string
	for _, r := range parts {
		if !r.Withdrawn {
			contents = append(contents, r.DeploymentKey+" "+r.ContentText())
		}
	}
	slices.Sort(contents)
	return fmt.Sprintf("%.8x", sha256.Sum256(fmt.Appendf(nil, "%q", contents)))
}

// shareGroupState copies into each member's situation the facts that depend on the whole group.
func (all subjects) shareGroupState(found Group) {
	lead, conflict, keys := found.lead().Policy, all.conflictHold(), make([]string, len(found))
	for i := range found {
		keys[i] = found[i].Key
	}
	for i := range found {
		p := &found[i].Policy
		p.Members, p.ConflictHold = keys, conflict
		if found[i].Withdrawn {
			p.Passed, p.Rollback = lead.Passed, lead.Rollback
		}
		if !p.Unplanned && !lead.Passed && found[i].Good != nil {
			all[i].restoreAll(&found[i])
		}
	}
}

// restoreAll sets the document that a rollback of the group would store for a member, even if the newest revision has
// not changed that member. A rollback pins each member's class to its old version. Without the document, this member
// would keep following its package, while the other members are pinned.
func (s *DeploymentInput) restoreAll(found *Situation) {
	if found.Withdrawn && !found.Good.Withdrawn {
		found.Policy.Fallback = FallbackRestore
	}
	if found.RollbackDocument != nil {
		return
	}
	now := *s.Deployment
	now.ChangeRollout(func(r *model.Rollout) { r.LoseObjects, r.Approved = "", "" })
	found.RollbackDocument = new(s.History.Restore(*found.Good, &now))
}

// conflictHold returns why the members cannot be released together, or the zero Hold.
func (all subjects) conflictHold() Hold {
	members := make([]*model.Deployment, len(all))
	for i := range all {
		members[i] = all[i].Deployment
	}
	text := model.GroupConflict(members)
	if text == "" {
		return Hold{}
	}
	return Hold{model.CauseGroup, text, UntilUserActs}
}
