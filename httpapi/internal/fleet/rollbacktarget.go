package fleet

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// rollbackTarget returns the number of the revision to roll back to, and chooses one if wanted is 0. gone returns those
// of the given clusters and environments that no longer exist. A revision that targets one of them is never chosen
// automatically.
func (g group) rollbackTarget(wanted uint64, gone func(envs []string) ([]string, error)) (uint64, error) {
	if wanted != 0 {
		return wanted, g.requireRevision(wanted)
	}
	r, present := g.defaultTarget()
	switch {
	case r == nil && g[0].PinnedTo() == 0:
		return 0, model.Errorf(model.CodeConflict, "%s has no earlier revision that ran everywhere; choose a revision%s", g, g.preGroupHint())
	case r == nil:
		return 0, model.Errorf(model.CodeConflict, "%s was rolled back to revision %d, and no earlier retained revision ran everywhere; choose a revision%s", g, g[0].PinnedTo(), g.preGroupHint())
	case !r.HasContentOf(&present) && g.sameButProject(r.Revision, present.Revision):
		return 0, model.Errorf(model.CodeConflict, "revision %d of %s would be next, but it has the same document as the present one; "+
			"if oprc-pm project move gave it other Secrets, move the package back, or else choose the revision to roll back to", r.Revision, g)
	case g[0].Everywhere() && (r.Withdrawn || r.Deployment.Everywhere()):
		return r.Revision, nil // such a deployment does not miss a site
	}
	lost, err := gone(slices.DeleteFunc(slices.Clone(r.Deployment.TargetEnvs), func(env string) bool { return slices.Contains(g[0].TargetEnvs, env) }))
	if err == nil && len(lost) > 0 {
		err = model.Errorf(model.CodeConflict, "revision %d of %s would be next, but it runs in %s, which no longer exists; choose the revision to roll back to",
			r.Revision, g, model.NameList(lost))
	}
	return r.Revision, err
}

// refuseSecondRollback guards against a manual rollback just after an automatic one. It applies if the user names no
// revision, and refuses a target that is older than the revision that the leader has already restored. The user
// probably means to undo the bad revision, but would undo the restored one.
func (g group) refuseSecondRollback(target uint64, allowed model.Allowed) error {
	good := g[0].PinnedTo()
	if target >= good || !g.any(member.wasRolledBackByLeader) || !g.any(func(m member) bool { return m.differsIn(target, good) }) {
		return nil
	}
	text := fmt.Sprintf("%s was rolled back to revision %d automatically, so a further undo would replace that good version with revision %d. "+
		"To go there, run oprc-pm rollout undo %s --to-revision %[3]d", g, good, target, shell.Quote(g[0].Key))
	return allowed.Refuse(model.CodeConflict, model.Mistake{Kind: model.MistakeUndo, Subject: g[0].Key, Message: text})
}

// refuseEmptyPromotion guards against an undo of a promotion that has changed nothing here. Such a promotion starts no
// revision, so the undo would take back the release before it.
func (g group) refuseEmptyPromotion(target uint64) error {
	newest := g[0].part(g.newest())
	if !newest.Repinned || newest.GoodSince == nil || g[0].PinnedTo() != 0 || newest.PackageVersion != g[0].Pin() {
		return nil
	}
	return model.Errorf(model.CodeConflict, "version %s has changed nothing in %s, so an undo would go further back, to revision %d; if you mean that, run oprc-pm rollout undo %s --to-revision %[3]d",
		newest.PackageVersion, g, target, shell.Quote(g[0].Key))
}

// wasRolledBackByLeader reports whether the member is pinned to an earlier revision because the leader rolled it back
// automatically.
func (m member) wasRolledBackByLeader() bool {
	// The leader's rollback raises the deployment's generation by one, and the status is updated only later. So also
	// accept a status from the previous generation that announces the rollback.
	if m.RolledBack() != nil || m.RolloutStatus.AboutToReturn() && m.Generation == m.RolloutStatus.Generation+1 {
		return true
	}
	// A pause or a change of the package clears RolledBack. The history then still shows that the previous revision was
	// rejected for a failure, and not by a user.
	failure := m.part(m.Revision - 1).Rejected
	isAutomatic := m.Rollout != nil && m.Rollout.OnFailure == model.OnFailureRollback
	return isAutomatic && m.part(m.Revision).ReturnTarget() == m.PinnedTo() && failure != nil && failure.Cause != "" && failure.By == ""
}

// leaveTheGroup tells a user how to roll a deployment back to a revision that is not one of its group's.
const leaveTheGroup = "leave the group first: remove rollout.group from the deployment, and apply it"

// requireRevision refuses a revision that is not stored, or that dates from before the group had its current members.
func (g group) requireRevision(number uint64) error {
	common := g.common()
	isEarlier := g[0].Group() != "" && len(common) > 0 && number < common[0].Group.Since
	switch {
	case common.Find(number) != nil:
		return nil
	case isEarlier, g[0].history.Find(number) != nil:
		return model.Errorf(model.CodeConflict, "revision %d is from before %s had its present members, so nothing was changed; to return to it, %s", number, g, leaveTheGroup)
	}
	return revisionMissing(g[0].Key, number)
}

// preGroupHint returns a hint on how to roll back to a revision from before the group had its current members, or "" if
// there is no such revision.
func (g group) preGroupHint() string {
	common := g.common()
	if g[0].Group() == "" || len(common) == 0 || common[0].Group.Since == 1 {
		return ""
	}
	return fmt.Sprintf("; for one before %d, %s", common[0].Group.Since, leaveTheGroup)
}

// defaultTarget returns the revision that a rollback restores if the user names none, or nil. present is the revision
// that matches the members' stored documents. present is the zero value if a document has changed since the newest
// revision passed its rollout.
func (g group) defaultTarget() (target *model.Revision, present model.Revision) {
	h := g.common()
	newest, pin := *cmp.Or(h.Find(g.newest()), &model.Revision{}), g.pin()
	isNewest := func(m member) bool { return m.part(newest.Revision).Generation == m.Generation }
	isRead := g.all(func(m member) bool {
		return isNewest(m) || m.RolloutStatus != nil && m.RolloutStatus.Generation == m.Generation
	})
	isOpen := newest.GoodSince == nil
	switch {
	case pin != nil && (!isRead || !isOpen && (newest.IsReturn() || pin.Revision == newest.Revision)):
		return g.goodRevisionBefore(pin.Revision), *pin // each further undo goes back one more
	case isOpen: // if the file was reverted, its content is what the user wants
		return cmp.Or(newestGoodRevision(h, newest.HasContentOf), newestGoodRevision(h, nil)), newest
	case !g.all(isNewest):
		return newestGoodRevision(h, nil), model.Revision{}
	}
	return g.goodRevisionBefore(newest.Revision), newest
}

// goodRevisionBefore returns the newest good revision (one that has passed its rollout) that is older than revision
// from, and differs from it in some member's content. It returns nil if there is none.
func (g group) goodRevisionBefore(from uint64) *model.Revision {
	return newestGoodRevision(g.common(), func(r *model.Revision) bool {
		return r.Revision < from && g.any(func(m member) bool { return m.differsIn(r.Revision, from) })
	})
}

// newestGoodRevision returns the newest revision that is good, is not rejected, and satisfies fits, or nil. A nil fits
// accepts any revision.
func newestGoodRevision(h rollout.History, fits func(*model.Revision) bool) *model.Revision {
	for i := range slices.Backward(h) {
		if h.IsGoodRollbackTarget(&h[i]) && (fits == nil || fits(&h[i])) {
			return &h[i]
		}
	}
	return nil
}

// rollbackWarning says why a rollback does less than its user may expect, or returns "". units are those of all members.
func (g group) rollbackWarning(to uint64, units []model.UnitStatus) string {
	h := g.common()
	if h.Rejects(to) {
		return fmt.Sprintf("revision %d was rejected, so it goes out as an ordinary release, and waits for windows", to)
	}
	runsNewer := func(u model.UnitStatus) bool { return u.Revision > to }
	next := g.goodRevisionBefore(to)
	if next == nil || h[len(h)-1].GoodSince != nil || !h.IsGoodRollbackTarget(h.Find(to)) || slices.ContainsFunc(units, runsNewer) {
		return ""
	}
	return fmt.Sprintf("no cluster runs anything newer than revision %d, so none goes back; if that revision is the bad one, run oprc-pm rollout undo %s --to-revision %d",
		to, g[0].Key, next.Revision)
}

// classesDiffer reports whether two revisions are known to have different classes.
func classesDiffer(a, b model.Revision) bool {
	return a.Class != nil && b.Class != nil && !a.Runs(*b.Class)
}

// sameButProject reports whether the only difference between two revisions may be that the package was moved to another
// project, which gives the deployments other Secrets. A rollback can't undo such a move.
func (g group) sameButProject(one, other uint64) bool {
	mayHaveMoved := func(m member) bool {
		a, b := m.part(one), m.part(other)
		return len(plan.SecretsOf(&a.Deployment, &model.Package{})) > 0 && reflect.DeepEqual(a.Deployment, b.Deployment) && !classesDiffer(a, b)
	}
	return g.any(mayHaveMoved) && g.all(func(m member) bool { return mayHaveMoved(m) || !m.differsIn(one, other) })
}

// goneTargets returns a function that finds the targets that are neither a cluster nor a cluster's
// environment.
func goneTargets(r storage.Reader) func(envs []string) ([]string, error) {
	return func(envs []string) ([]string, error) {
		if len(envs) == 0 {
			return nil, nil
		}
		clusters, err := storage.DecodeClusters(r)
		return slices.DeleteFunc(envs, func(env string) bool {
			return slices.ContainsFunc(clusters, func(c model.Cluster) bool { return c.Name == env || slices.Contains(c.Environments, env) })
		}), err
	}
}
