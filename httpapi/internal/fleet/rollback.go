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

// RollbackDeployment replaces the current revision with an earlier one. The settings that
// control how changes are made (rollout, failover) are kept. A pause is lifted, because a user who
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
	var begun uint64
	if wanted == 0 && !dryRun {
		name, err := rq.PathParam("key")
		if err != nil {
			return err
		}
		if begun, err = begunBefore(rq, "rollback of "+name); err != nil {
			return err
		}
	}
	var to plans.Return
	returned := false
	change := func(r storage.Reader, d *model.Deployment) (err error) {
		// The rollback was made, but its response was lost. Repeating it would roll back one
		// revision further.
		if returned = begun != 0 && d.ResourceVersion > begun && d.PinnedTo() != 0; returned {
			to.Revision = d.PinnedTo()
			return nil
		}
		to, err = rollBack(rq, r, d, wanted)
		return err
	}
	if dryRun {
		return documents.DryRunReturn(rq, change, &to)
	}
	d, res, err := documents.ChangeDeployment(rq, "rollback "+strconv.FormatUint(wanted, 10), change)
	if err != nil {
		return err
	}
	word, message := "rolled_back", fmt.Sprintf("Deployment returns to revision %d", to.Revision)
	if res.Outcome == storage.Unchanged && !returned {
		word, message = "unchanged", fmt.Sprintf("Deployment is at revision %d", to.Revision)
	}
	if to.Notice != "" {
		rq.Warn(to.Notice)
	}
	return answerChange(rq, d.Key, word, message, res, to.Revision)
}

// rollBack changes d into the document of a rollback to one of its revisions.
func rollBack(rq web.Request, r storage.Reader, d *model.Deployment, wanted uint64) (answer plans.Return, _ error) {
	revisions, err := storage.DecodeRevisions(r, d.Key)
	if err != nil {
		return answer, err
	}
	to, err := returnTo(*d, revisions, wanted, goneTargets(r))
	if err != nil {
		return answer, err
	}
	answer.Revision = to.Revision
	if isAt(*d, to) {
		setPaused(d, false)
		return answer, nil
	}
	if err := plans.MissingModule(rq, to.Deployment.Functions); err != nil {
		return answer, model.Errorf(model.CodeOf(err), "revision %d can't run, so nothing was changed: %s", to.Revision, web.AsModelError(err).Message)
	}
	pkg, err := storage.DecodePackageFor(r, &to.Deployment)
	if err != nil {
		return answer, err
	}
	to, known := plan.Complete(to, d.Project, plan.KnownClasses(revisions, cmp.Or(pkg, &model.Package{}))...)
	if !known {
		return answer, model.Errorf(model.CodeConflict, "revision %d of deployment %q was stored without its class, and the class has changed since, so nothing was changed; "+
			"apply the former package", to.Revision, d.Key)
	}
	subject, err := plans.ReadSubject(r, d.Key)
	if err != nil {
		return answer, err
	}
	answer.Notice = rollbackWarning(revisions, to, subject.Have)
	if moved := atTodaysSites(rq.Node, r, subject, revisions, to); !reflect.DeepEqual(moved.Deployment, to.Deployment) {
		to, answer.Restores = moved, &moved.Deployment
	}
	return answer, restore(d, to, revisions, cmp.Or(pkg, &model.Package{}), olderNode(rq.Node, "0.10"))
}

// olderNode returns an error that names a node that is older than a release.
func olderNode(node *web.Node, release string) error {
	if node.KnowFields == nil {
		return nil
	}
	return node.KnowFields(release)
}

// atTodaysSites gives the target of a rollback the sites of today, unless their selection is held as a likely mistake.
// A leader of release 0.10 would take the result for a release, which waits for windows.
func atTodaysSites(node *web.Node, r storage.Reader, s plans.Subject, h rollout.History, to model.Revision) model.Revision {
	if !s.Deployment.Everywhere() || node.PlanInput == nil || olderNode(node, "0.11") != nil {
		return to
	}
	moved := h.AtTodaysSites(to, &s.Deployment, func(name string) model.Cluster {
		document, _ := r.Get(storage.ClusterKey(name)) // the name may be that of an environment
		cluster, _ := model.ParseCluster(document)
		return cluster
	})
	s.Deployment = moved.Restore(&s.Deployment, true)
	in := plans.Input(node, s)
	if made, err := plan.Make(in); err != nil || plans.Keep(node, made, s, in.Clusters).DropsSites {
		return to
	}
	return moved
}

// restore writes a revision into d. It refuses a rollback that would run the revision's functions with another
// class. cannotPin names the nodes of release 0.9.
func restore(d *model.Deployment, to model.Revision, h rollout.History, pkg *model.Package, cannotPin error) error {
	same, err := sameDocument(*d, to.Deployment.WithPolicyOf(d))
	if err != nil {
		return err
	}
	// A file that was merely reverted has rejected nothing.
	rejects := h.IsWayBack(&to) && slices.ContainsFunc(h, func(r model.Revision) bool {
		return r.Revision > to.Revision && !r.HasContentOf(&to) && !h.Rejects(r.Revision)
	})
	if class, _ := d.ClassIn(pkg); same && to.Runs(class) && !rejects {
		setPaused(d, false)
		return nil
	}
	if declared, _ := to.Deployment.ClassIn(pkg); cannotPin != nil && !to.Runs(declared) {
		return model.Errorf(model.CodeFailedPrecondition, "the class has changed since revision %d, so apply the former package, or finish the upgrade: %s",
			to.Revision, web.AsModelError(cannotPin).Message)
	}
	*d = h.Restore(to, d, cannotPin == nil)
	return nil
}

// begunBefore returns the index at which an earlier request with the same Idempotency-Key began, or
// 0 if this is the first. It is for changes that are relative to the current state. A client that
// retries after a lost response wants its original change, not a second one on top of it or on top
// of later changes. what names the change.
func begunBefore(rq web.Request, what string) (index uint64, err error) {
	key, err := rq.IdempotencyKey()
	if err != nil || key == "" {
		return 0, err
	}
	res, err := rq.Apply(storage.Barrier{}, web.RequestID(key, what))
	rq.Ctx.SetUserValue(web.AuditedName{}, nil) // the name is in the path
	if err != nil || !res.Duplicate {
		return 0, err
	}
	return res.Index, nil
}

// isAt reports whether a deployment runs a revision, or is rolling it out. A rollback to that
// revision would only pin the deployment to the revision's class and functions, whereas a deployment that
// names no functions follows its package. A failed revision is worth retrying.
func isAt(d model.Deployment, r model.Revision) bool {
	s := d.RolloutStatus
	return s != nil && s.Revision == r.Revision && s.Generation == d.Generation && d.ObservedGeneration == d.Generation &&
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
