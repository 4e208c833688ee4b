package fleet

import (
	"bytes"
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strconv"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/httpapi/internal/documents"
	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// RollbackDeployment replaces the current revision with an earlier one, in all members of the deployment's group. The
// settings that control how changes are made (rollout, failover) are kept. A pause is lifted, because a user who
// asks for a rollback wants it to take effect.
func RollbackDeployment(rq web.Request) error {
	wanted, err := wantedRevision(rq)
	if err != nil {
		return err
	}
	dryRun, _, err := rq.QueryBool("dry_run")
	if err != nil {
		return err
	}
	allowed := web.Allowed(rq)
	var begun uint64
	if wanted == 0 && !dryRun {
		name, err := rq.PathParam("key")
		if err != nil {
			return err
		}
		if begun, err = documents.BegunBefore(rq, "rollback of "+name); err != nil {
			return err
		}
	}
	var returns []plans.Return
	returned := false
	change := func(r storage.Reader, members documents.Members) error {
		g, err := readGroup(r, members)
		if err != nil {
			return err
		}
		// The rollback was made, but its response was lost. Repeating it would roll back one
		// revision further.
		if returned = begun != 0 && g[0].ResourceVersion > begun && g.pin() != nil; returned {
			returns = []plans.Return{{Revision: g[0].PinnedTo()}}
			return nil
		}
		returns, err = g.rollBack(rq, r, wanted, allowed)
		return err
	}
	if dryRun {
		return documents.DryRunReturn(rq, change, &returns)
	}
	members, res, err := documents.ChangeGroup(rq, "rollback "+strconv.FormatUint(wanted, 10), change)
	if err != nil {
		return err
	}
	return answerRollback(rq, members, returns[0], res, res.Outcome != storage.Unchanged || returned)
}

func answerRollback(rq web.Request, members documents.Members, to plans.Return, res storage.Result, hasChanged bool) error {
	subject := "Deployment"
	if name := members[0].Group(); name != "" {
		subject = "Group " + name
	}
	word, message := "rolled_back", fmt.Sprintf("%s returns to revision %d", subject, to.Revision)
	if !hasChanged {
		word, message = "unchanged", fmt.Sprintf("%s is at revision %d", subject, to.Revision)
	}
	if to.Notice != "" {
		rq.Warn(to.Notice)
	}
	return answerChange(rq, members, word, message, res, to.Revision)
}

// rollBack changes the members into the documents of a rollback, and describes it for each. It pins all members or
// none, because an unchanged one would otherwise follow its package while the others stay.
func (g group) rollBack(rq web.Request, r storage.Reader, wanted uint64, allowed model.Allowed) ([]plans.Return, error) {
	number, err := g.returnTo(wanted, goneTargets(r))
	if err == nil && wanted == 0 {
		err = g.refuseSecondRollback(number, allowed)
	}
	if err != nil {
		return nil, err
	}
	returns := slices.Repeat([]plans.Return{{Revision: number}}, len(g))
	if !g.isHalfPinned() && g.all(func(m member) bool { return m.isAt(number) }) {
		g.liftPause()
		return returns, nil
	}
	named, err := plans.ReadSubject(r, g[0].Key)
	if err != nil {
		return nil, err
	}
	targets := make([]target, len(g))
	var units []model.UnitStatus
	for i, subject := range append([]plans.Subject{named}, named.Others...) { // they have the order of g
		if targets[i], err = g[i].targetOf(rq, r, subject, number); err != nil {
			return nil, err
		}
		returns[i].Restores, units = targets[i].moved, append(units, subject.Have...)
	}
	returns[0].Notice = g.rollbackWarning(number, units)
	return returns, g.restore(targets)
}

func (g group) liftPause() {
	for _, m := range g {
		setPaused(m.Deployment, false)
	}
}

// target is the revision that a member returns to, with its class.
type target struct {
	model.Revision
	pkg *model.Package
	// moved is its document, if that has got the sites of today.
	moved *model.Deployment
}

// targetOf returns the member's part of a rollback, or why that can't run.
func (m member) targetOf(rq web.Request, r storage.Reader, subject plans.Subject, number uint64) (target, error) {
	to := target{Revision: m.part(number)}
	if to.Withdrawn {
		return to, nil
	}
	if err := plans.MissingModule(rq, to.Deployment.Functions); err != nil {
		return to, model.Errorf(model.CodeOf(err), "revision %d can't run, so nothing was changed: %s", number, web.AsModelError(err).Message)
	}
	pkg, err := storage.DecodePackageFor(r, &to.Deployment)
	if err != nil {
		return to, err
	}
	to.pkg = cmp.Or(pkg, &model.Package{})
	known := false
	if to.Revision, known = plan.Complete(to.Revision, m.Project, plan.KnownClasses(m.history, to.pkg)...); !known {
		return to, model.Errorf(model.CodeConflict, "revision %d of deployment %q was stored without its class, and the class has changed since, so nothing was changed; "+
			"apply the former package", number, m.Key)
	}
	if moved := atTodaysSites(rq.Node, r, subject, m.history, to.Revision); !reflect.DeepEqual(moved.Deployment, to.Deployment) {
		to.Revision, to.moved = moved, &moved.Deployment
	}
	return to, nil
}

// atTodaysSites gives the target of a rollback the sites of today, unless their selection is held as a likely mistake.
func atTodaysSites(node *web.Node, r storage.Reader, s plans.Subject, h rollout.History, to model.Revision) model.Revision {
	if !s.Deployment.Everywhere() || node.PlanInput == nil {
		return to
	}
	moved := h.AtTodaysSites(to, &s.Deployment, func(name string) model.Cluster {
		document, _ := r.Get(storage.ClusterKey(name)) // the name may be that of an environment
		cluster, _ := model.ParseCluster(document)
		return cluster
	})
	s.Deployment = moved.Restore(&s.Deployment)
	in := plans.Input(node, s)
	if made, err := plan.Make(in); err != nil || plans.Keep(made, s, in.Clusters).DropsSites {
		return to
	}
	return moved
}

// restore writes the targets into the members.
func (g group) restore(targets []target) error {
	// A file that was merely reverted has rejected nothing.
	h, to := g.common(), &targets[0].Revision
	rejects := h.IsWayBack(to) && slices.ContainsFunc(h, func(r model.Revision) bool {
		return r.Revision > to.Revision && !r.HasContentOf(to) && !h.Rejects(r.Revision)
	})
	isNeeded := rejects || g.isHalfPinned()
	for i, m := range g {
		same, err := m.asksFor(targets[i])
		if err != nil {
			return err
		}
		isNeeded = isNeeded || !same
	}
	if !isNeeded {
		g.liftPause()
		return nil
	}
	for i, m := range g {
		*m.Deployment = m.history.Restore(targets[i].Revision, m.Deployment)
	}
	return nil
}

// asksFor reports whether the member's document has the content of a target already.
func (m member) asksFor(to target) (bool, error) {
	if to.Withdrawn || m.IsWithdrawn() {
		return to.Withdrawn == m.IsWithdrawn(), nil
	}
	same, err := sameDocument(*m.Deployment, to.Deployment.WithPolicyOf(m.Deployment))
	class, _ := m.ClassIn(to.pkg)
	return same && to.Runs(class), err
}

// isAt reports whether a deployment runs a revision, or is rolling it out. A rollback to that
// revision would only pin the deployment to the revision's class and functions, whereas a deployment that
// names no functions follows its package. A failed revision is worth retrying.
func (m member) isAt(number uint64) bool {
	s := m.RolloutStatus
	return s != nil && s.Revision == number && s.Generation == m.Generation && m.ObservedGeneration == m.Generation &&
		s.Phase != model.RolloutFailed && s.Phase != model.RolloutRolledBack
}

// sameDocument reports whether two deployments have the same desired state.
func sameDocument(a, b model.Deployment) (bool, error) {
	one, err := model.EncodeDeployment(a)
	if err != nil {
		return false, fmt.Errorf("encode deployment: %w", err)
	}
	other, err := model.EncodeDeployment(b)
	if err != nil {
		return false, fmt.Errorf("encode deployment: %w", err)
	}
	return bytes.Equal(one, other), nil
}
