package fleet

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// returnTo returns the target revision of a rollback, and chooses one if wanted is 0. gone returns the targets that no
// longer exist; a revision with such targets is never chosen automatically.
func returnTo(d model.Deployment, revisions rollout.History, wanted uint64, gone func(envs []string) ([]string, error)) (model.Revision, error) {
	if wanted != 0 {
		if r := revisions.Find(wanted); r != nil {
			return *r, nil
		}
		return model.Revision{}, revisionMissing(d.Key, wanted)
	}
	r, present := defaultTarget(&d, revisions)
	switch {
	case r == nil && d.PinnedTo() != 0:
		return model.Revision{}, model.Errorf(model.CodeConflict, "deployment %q was rolled back to revision %d, and no earlier retained revision ran everywhere; choose a revision", d.Key, d.PinnedTo())
	case r == nil:
		return model.Revision{}, model.Errorf(model.CodeConflict, "deployment %q has no earlier revision that ran everywhere; choose a revision", d.Key)
	case !r.HasContentOf(&present) && sameButProject(*r, present):
		return *r, model.Errorf(model.CodeConflict, "revision %d of deployment %q would be next, but it has the same document as the present one; "+
			"if oprc-pm project move gave it other Secrets, move the package back, or else choose the revision to roll back to", r.Revision, d.Key)
	case d.Everywhere() && r.Deployment.Everywhere():
		return *r, nil // such a deployment does not miss a site
	}
	lost, err := gone(slices.DeleteFunc(slices.Clone(r.Deployment.TargetEnvs), func(env string) bool { return slices.Contains(d.TargetEnvs, env) }))
	if err == nil && len(lost) > 0 {
		err = model.Errorf(model.CodeConflict, "revision %d of deployment %q would be next, but it runs in %s, which no longer exists; choose the revision to roll back to",
			r.Revision, d.Key, model.NameList(lost))
	}
	return *r, err
}

// defaultTarget returns the revision that an undo restores, or nil. present is the revision that the document asks
// for, or zero if the document has changed since that one passed.
func defaultTarget(d *model.Deployment, h rollout.History) (target *model.Revision, present model.Revision) {
	newest, pin := *cmp.Or(h.Find(d.Revision), &model.Revision{}), h.Find(d.PinnedTo())
	isRead := newest.Generation == d.Generation || d.RolloutStatus != nil && d.RolloutStatus.Generation == d.Generation
	isOpen := newest.GoodSince == nil
	hasReturned := !isOpen && (newest.IsReturn() || d.PinnedTo() == newest.Revision)
	switch {
	case pin != nil && (hasReturned || !isRead):
		return wayBackFrom(h, *pin), *pin // each further undo goes back one more
	case isOpen: // if the file was reverted, its content is what the user wants
		return cmp.Or(newestWayBack(h, newest.HasContentOf), newestWayBack(h, nil)), newest
	case newest.Generation != d.Generation:
		return newestWayBack(h, nil), model.Revision{}
	}
	return wayBackFrom(h, newest), newest
}

// wayBackFrom returns the newest good revision before another one that differs from it, or nil.
func wayBackFrom(h rollout.History, from model.Revision) *model.Revision {
	return newestWayBack(h, func(r *model.Revision) bool {
		return r.Revision < from.Revision && (r.Template != from.Template || classesDiffer(*r, from))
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

// rollbackWarning says why a rollback does less than its user may expect, or returns "".
func rollbackWarning(h rollout.History, to model.Revision, units []model.UnitStatus) string {
	if h.Rejects(to.Revision) {
		return fmt.Sprintf("revision %d was rejected, so it goes out as an ordinary release, and waits for windows", to.Revision)
	}
	runsNewer := func(u model.UnitStatus) bool { return u.Revision > to.Revision }
	next := wayBackFrom(h, to)
	if next == nil || h[len(h)-1].GoodSince != nil || !h.IsWayBack(&to) || slices.ContainsFunc(units, runsNewer) {
		return ""
	}
	return fmt.Sprintf("no cluster runs anything newer than revision %d, so none goes back; if that revision is the bad one, run oprc-pm rollout undo %s --to-revision %d",
		to.Revision, to.DeploymentKey, next.Revision)
}

// classesDiffer reports whether two revisions are known to have different classes.
func classesDiffer(a, b model.Revision) bool {
	return a.Class != nil && b.Class != nil && !a.Runs(*b.Class)
}

// sameButProject reports whether two revisions may differ only in the project of their Secrets,
// which no rollback changes.
func sameButProject(a, b model.Revision) bool {
	return len(plan.SecretsOf(&a.Deployment, &model.Package{})) > 0 && reflect.DeepEqual(a.Deployment, b.Deployment) && !classesDiffer(a, b)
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
