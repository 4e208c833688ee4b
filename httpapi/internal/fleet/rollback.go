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
	"github.com/oprc/oprc-pm/httpapi/internal/preview"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// RollbackDeployment replaces the current revision with an earlier one, in all members of the deployment's group
// (deployments that share one rollout). The deployment keeps its current rollout and failover settings. A pause is
// lifted, because a user who asks for a rollback wants it to take effect.
func RollbackDeployment(rq web.Request) error {
	wanted, err := wantedRevision(rq)
	if err != nil {
		return err
	}
	dryRun, _, err := rq.QueryBool("dry_run")
	if err != nil {
		return err
	}
	allowed := web.AllowedMistakes(rq)
	var begun uint64
	if wanted == 0 && !dryRun {
		name, err := rq.PathParam("key")
		if err != nil {
			return err
		}
		if begun, err = documents.FirstAttemptIndex(rq, "rollback of "+name); err != nil {
			return err
		}
	}
	var returns []plans.Rollback
	returned := false
	change := func(r storage.Reader, members documents.Members) error {
		g, err := readGroup(r, members)
		if err != nil {
			return err
		}
		// This is a retry of a rollback that was made, but whose response was lost. Repeating the rollback would go
		// back one revision further.
		if returned = begun != 0 && g[0].ResourceVersion > begun && g.pin() != nil; returned {
			returns = []plans.Rollback{{Revision: g[0].PinnedTo()}}
			return nil
		}
		covered := editionsOf(members)
		if returns, err = g.rollBack(rq, r, wanted, allowed); err != nil {
			return err
		}
		return preview.Check(rq, covered, members[0].Revision, returns[0].Revision)
	}
	if dryRun {
		return documents.DryRunRollback(rq, change, &returns)
	}
	members, res, err := documents.ChangeGroup(rq, "rollback "+strconv.FormatUint(wanted, 10), change)
	if err != nil {
		return err
	}
	return answerRollback(rq, members, returns[0], res, res.Outcome != storage.Unchanged || returned)
}

func editionsOf(members documents.Members) (editions []preview.Edition) {
	for _, d := range members {
		editions = append(editions, preview.EditionOf(d.Key, d.Meta))
	}
	return editions
}

func answerRollback(rq web.Request, members documents.Members, to plans.Rollback, res storage.Result, hasChanged bool) error {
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

// rollBack changes the members' documents in memory to those of the target revision, and returns a description of the
// rollback for each member. A rollback pins a deployment to the revision's class and functions, so that it no longer
// follows its package. rollBack pins all members or none, because an unpinned member would follow later changes of the
// package while the others do not.
func (g group) rollBack(rq web.Request, r storage.Reader, wanted uint64, allowed model.Allowed) ([]plans.Rollback, error) {
	number, err := g.rollbackTarget(wanted, goneTargets(r))
	if err == nil && wanted == 0 {
		err = g.refuseSecondRollback(number, allowed)
	}
	if err == nil && wanted == 0 {
		err = g.refuseEmptyPromotion(number)
	}
	if err != nil {
		return nil, err
	}
	returns := slices.Repeat([]plans.Rollback{{Revision: number}}, len(g))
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
	for i, subject := range append([]plans.Subject{named}, named.OtherMembers...) { // they have the order of g
		if targets[i], err = g[i].targetOf(rq, r, subject, number); err != nil {
			return nil, err
		}
		returns[i].RestoredDocument, units = targets[i].moved, append(units, subject.RecordedUnits...)
	}
	returns[0].Notice = g.rollbackWarning(number, units)
	if at := slices.IndexFunc(targets, func(t target) bool { return t.forbidden != "" }); at >= 0 {
		returns[0].Notice = fmt.Sprintf("revision %d names cluster %s, which is protected now, so deployment %s keeps its present placement", number, targets[at].forbidden, g[at].Key)
	}
	return returns, g.restore(targets)
}

func (g group) liftPause() {
	for _, m := range g {
		setPaused(m.Deployment, false)
	}
}

// target is the revision that a member is rolled back to, with the member's current package.
type target struct {
	model.Revision
	pkg *model.Package
	// moved is set if the rollback keeps the deployment's current selection of sites, and that selection differs from
	// the revision's. It is then the revision's deployment document with the current selection. Otherwise it is nil.
	moved *model.Deployment
	// forbidden is a cluster that the revision names, and that the deployment may no longer use.
	forbidden string
}

// targetOf returns the revision that this member is rolled back to, or an error if that revision can't run.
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
	to.Revision, to.forbidden = rollout.WithAllowedPlacement(to.Revision, m.Deployment, storedClusters(r))
	if to.forbidden != "" {
		to.moved = new(to.Deployment)
	}
	return to, nil
}

// atTodaysSites returns the target revision of a rollback, changed to select the sites that the deployment selects now.
// It applies only to deployments with placement.everywhere. The revision is returned unchanged if the current selection
// can't be planned, or if it drops sites that hold objects, which may be due to a mistyped selector.
func atTodaysSites(node *web.Node, r storage.Reader, s plans.Subject, h rollout.History, to model.Revision) model.Revision {
	if !s.Deployment.Everywhere() || node.PlanInput == nil {
		return to
	}
	moved := h.WithCurrentSites(to, &s.Deployment, storedClusters(r))
	s.Deployment = moved.Restore(&s.Deployment)
	in := plans.Input(node, s)
	if made, err := plan.Make(in); err != nil || plans.MergeWithUnits(made, s, in.Clusters).DropsSites {
		return to
	}
	return moved
}

// storedClusters returns a function that reads a cluster, or returns the zero value for the name of an environment.
func storedClusters(r storage.Reader) func(name string) model.Cluster {
	return func(name string) model.Cluster {
		document, _ := r.Get(storage.ClusterKey(name))
		cluster, _ := model.ParseCluster(document)
		return cluster
	}
}

// restore overwrites each member's document, in memory, with the member's target revision. If the rollback would change
// nothing, it only lifts the pause.
func (g group) restore(targets []target) error {
	// rejects is true if the rollback must mark a later revision as rejected. A user who applies the old file again
	// restores the content, but rejects no revision. So the rollback is then needed even if the documents already have
	// the target's content.
	h, to := g.common(), &targets[0].Revision
	rejects := h.IsGoodRollbackTarget(to) && slices.ContainsFunc(h, func(r model.Revision) bool {
		return r.Revision > to.Revision && !r.HasContentOf(to) && !h.Rejects(r.Revision)
	})
	isNeeded := rejects || g.isHalfPinned()
	for i, m := range g {
		same, err := m.hasContentOf(targets[i])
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

// hasContentOf reports whether the member's document already has the content of the rollback's target.
func (m member) hasContentOf(to target) (bool, error) {
	if to.Withdrawn || m.IsWithdrawn() {
		return to.Withdrawn == m.IsWithdrawn(), nil
	}
	restored := to.Deployment.WithPolicyOf(m.Deployment)
	if restored.PackageVersion != "" { // the pin stands for the class and the functions
		restored.Functions = []model.FunctionDeploymentSpec{}
		return sameDocument(*m.Deployment, restored)
	}
	if m.PinnedClass() != nil {
		restored.PackageVersion = m.PackageVersion
	}
	same, err := sameDocument(*m.Deployment, restored)
	class, _ := m.ClassIn(to.pkg)
	return same && to.Runs(class), err
}

// isAt reports whether a deployment already runs a revision, or is rolling it out. A rollback to that revision should
// be skipped: its only effect would be to pin the class and the functions, so that the deployment stops following its
// package. isAt is false if the rollout of the revision has failed, so that a rollback can retry it.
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
