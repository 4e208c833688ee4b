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

// returnTo returns the number of a rollback's target, and chooses one if wanted is 0. gone returns the targets that no
// longer exist; a revision with such targets is never chosen automatically.
func (g group) returnTo(wanted uint64, gone func(envs []string) ([]string, error)) (uint64, error) {
	if wanted != 0 {
		return wanted, g.requireRevision(wanted)
	}
	r, present := g.defaultTarget()
	switch {
	case r == nil && g[0].PinnedTo() == 0:
		return 0, model.Errorf(model.CodeConflict, "%s has no earlier revision that ran everywhere; choose a revision%s", g, g.wayOut())
	case r == nil:
		return 0, model.Errorf(model.CodeConflict, "%s was rolled back to revision %d, and no earlier retained revision ran everywhere; choose a revision%s", g, g[0].PinnedTo(), g.wayOut())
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

// refuseSecondRollback refuses a default target that precedes the revision to which the leader has rolled back by itself.
// The caller has heard of the bad release, and would take the good one away.
func (g group) refuseSecondRollback(target uint64, allowed model.Allowed) error {
	good := g[0].PinnedTo()
	if target >= good || !g.any(member.wasRolledBackByLeader) || !g.any(func(m member) bool { return m.differsIn(target, good) }) {
		return nil
	}
	text := fmt.Sprintf("%s was rolled back to revision %d automatically, so a further undo would replace that good version with revision %d. "+
		"To go there, run oprc-pm rollout undo %s --to-revision %[3]d", g, good, target, shell.Quote(g[0].Key))
	return allowed.Refuse(model.CodeConflict, model.Mistake{Kind: model.MistakeUndo, Subject: g[0].Key, Message: text})
}

// wasRolledBackByLeader reports whether the member's pin comes from an automatic rollback.
func (m member) wasRolledBackByLeader() bool {
	// The status lags behind the leader's own write, which makes one generation.
	if m.RolledBack() != nil || m.RolloutStatus.AboutToReturn() && m.Generation == m.RolloutStatus.Generation+1 {
		return true
	}
	// A pause or a change of the package clears RolledBack, but the history still has a failure that no user has undone.
	failure := m.part(m.Revision - 1).Rejected
	isAutomatic := m.Rollout != nil && m.Rollout.OnFailure == model.OnFailureRollback
	return isAutomatic && m.part(m.Revision).ReturnTarget() == m.PinnedTo() && failure != nil && failure.Cause != "" && failure.By == ""
}

// leaveTheGroup says how a deployment gets back to a revision of its own.
const leaveTheGroup = "leave the group first: remove rollout.group from the deployment, and apply it"

// requireRevision refuses a revision that is not stored, or that is not the group's.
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

// wayOut returns a hint if members have revisions from before their group, and otherwise "".
func (g group) wayOut() string {
	common := g.common()
	if g[0].Group() == "" || len(common) == 0 || common[0].Group.Since == 1 {
		return ""
	}
	return fmt.Sprintf("; for one before %d, %s", common[0].Group.Since, leaveTheGroup)
}

// defaultTarget returns the revision that an undo restores, or nil. present is the revision that the documents ask
// for, or zero if a document has changed since that one passed.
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
		return g.wayBackFrom(pin.Revision), *pin // each further undo goes back one more
	case isOpen: // if the file was reverted, its content is what the user wants
		return cmp.Or(newestWayBack(h, newest.HasContentOf), newestWayBack(h, nil)), newest
	case !g.all(isNewest):
		return newestWayBack(h, nil), model.Revision{}
	}
	return g.wayBackFrom(newest.Revision), newest
}

// wayBackFrom returns the newest good revision before another one in which some member differs, or nil.
func (g group) wayBackFrom(from uint64) *model.Revision {
	return newestWayBack(g.common(), func(r *model.Revision) bool {
		return r.Revision < from && g.any(func(m member) bool { return m.differsIn(r.Revision, from) })
	})
}

// newestWayBack returns the newest good and unrejected revision that fits, or nil. fits may be nil.
func newestWayBack(h rollout.History, fits func(*model.Revision) bool) *model.Revision {
	for i := range slices.Backward(h) {
		if h.IsWayBack(&h[i]) && (fits == nil || fits(&h[i])) {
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
	next := g.wayBackFrom(to)
	if next == nil || h[len(h)-1].GoodSince != nil || !h.IsWayBack(h.Find(to)) || slices.ContainsFunc(units, runsNewer) {
		return ""
	}
	return fmt.Sprintf("no cluster runs anything newer than revision %d, so none goes back; if that revision is the bad one, run oprc-pm rollout undo %s --to-revision %d",
		to, g[0].Key, next.Revision)
}

// classesDiffer reports whether two revisions are known to have different classes.
func classesDiffer(a, b model.Revision) bool {
	return a.Class != nil && b.Class != nil && !a.Runs(*b.Class)
}

// sameButProject reports whether two revisions may differ only in the project of their Secrets,
// which no rollback changes.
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
