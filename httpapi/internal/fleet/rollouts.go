package fleet

import (
	"bytes"
	"cmp"
	"fmt"
	"strconv"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/httpapi/internal/documents"
	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// PauseDeployment answers POST /api/v1/deployments/{key}/pause.
func PauseDeployment(rq web.Request) error {
	return pause(rq, true, "paused")
}

// ResumeDeployment lifts a pause. It retries a rollout that has stopped: a stop belongs to one
// generation, so pausing first creates a new one. It lets the documents replace what differing
// clusters run. Or it only approves the revision that the request names.
func ResumeDeployment(rq web.Request) error {
	revision, err := wantedRevision(rq)
	if err != nil {
		return err
	}
	if revision != 0 {
		return approve(rq, revision)
	}
	stopped, err := rolloutStopped(rq)
	if err != nil {
		return err
	}
	if stopped {
		_, _, err := documents.ChangeDeployment(rq, "retry", func(_ storage.Reader, d *model.Deployment) error {
			if stoppedRollout(d) {
				setPaused(d, true)
			}
			return nil
		})
		if err != nil {
			return err
		}
		// The client's version matched, and the pause has created a new one.
		rq.Ctx.Request.Header.Del(fasthttp.HeaderIfMatch)
	}
	return pause(rq, false, "resumed")
}

// approve lets a revision go beyond its canaries, if its rollout waits for that.
func approve(rq web.Request, number uint64) error {
	d, res, err := documents.ChangeDeployment(rq, "approve "+strconv.FormatUint(number, 10), func(r storage.Reader, d *model.Deployment) error {
		revision, found, err := storage.DecodeRevision(r, d.Key, number)
		switch {
		case err != nil:
			return err
		case !found || number != d.Revision:
			return model.Errorf(model.CodeConflict, "deployment %q is at revision %d, not %d; nothing was approved", d.Key, d.Revision, number)
		case d.Rollout != nil && d.Rollout.Approved == revision.Approval():
			return nil // the request was repeated
		case !d.AwaitsApproval():
			return model.Errorf(model.CodeConflict, "revision %d of deployment %q does not wait for an approval; nothing was approved", number, d.Key)
		}
		d.ChangeRollout(func(r *model.Rollout) { r.Approved = revision.Approval() })
		return nil
	})
	if err != nil {
		return err
	}
	word := "approved"
	if res.Outcome == storage.Unchanged {
		word = web.OutcomeWord(res.Outcome)
	}
	return answerChange(rq, d.Key, word, fmt.Sprintf("Revision %d is approved", number), res, number)
}

// rolloutStopped reports whether the rollout of the current generation waits for a retry.
func rolloutStopped(rq web.Request) (stopped bool, err error) {
	name, err := rq.PathParam("key")
	if err != nil {
		return false, err
	}
	_, err = rq.View(storage.ReadOptions{}, func(r storage.Reader) error {
		d, found, err := web.ReadDeployment(r, name)
		stopped = found && stoppedRollout(&d)
		return err
	})
	return stopped, err
}

func stoppedRollout(d *model.Deployment) bool {
	s := d.RolloutStatus
	return s != nil && (s.Phase == model.RolloutFailed || s.Reason == model.RolloutClustersLost) &&
		s.Generation == d.Generation && (d.Rollout == nil || !d.Rollout.Paused)
}

// LoseObjects allows a deployment's change that is waiting, or about to wait, to delete data
// grids together with their objects. The permission covers only the current plan; a later plan
// waits again.
func LoseObjects(rq web.Request) error {
	if rq.Node.PlanInput == nil {
		return plans.ErrNoPlans()
	}
	lost := false
	d, res, err := documents.ChangeDeployment(rq, "lose objects", func(r storage.Reader, d *model.Deployment) error {
		subject, err := plans.ReadSubject(r, d.Key)
		if err != nil {
			return err
		}
		in := plans.Input(rq.Node, subject)
		made, err := plan.Make(in)
		if err != nil {
			return model.Errorf(model.CodeConflict, "deployment %q cannot be planned: %v", d.Key, err)
		}
		made = plans.Keep(rq.Node, made, subject, in.Clusters)
		// An update that was given up loses nothing more, but the way back may.
		wasGivenUp := d.RolloutStatus != nil && d.RolloutStatus.Cause == model.CauseRollbackHindered
		if good := plans.ReadRollout(rq.Node, subject, in, &made).GoodPlan; wasGivenUp && good != nil {
			made = *good
		}
		if lost = len(made.Stakes) > 0; lost {
			d.AllowLoss(made.Allowance(subject.Deployment.Generation))
		}
		return nil
	})
	if err != nil {
		return err
	}
	word, message := "allowed", "The change may delete data grids and the objects in them"
	if !lost {
		word, message = web.OutcomeWord(storage.Unchanged), "No change of the deployment is waiting for this permission"
	}
	return answerChange(rq, d.Key, word, message, res, 0)
}

func pause(rq web.Request, paused bool, word string) error {
	d, res, err := documents.ChangeDeployment(rq, word, func(_ storage.Reader, d *model.Deployment) error {
		// Who lifts a pause may not know of the difference, so that takes a resume of its own.
		liftsPause := d.Rollout != nil && d.Rollout.Paused
		if !paused && !liftsPause && d.ClustersDiffer() {
			d.ChangeRollout(func(r *model.Rollout) { r.Approved = d.Override() })
		}
		setPaused(d, paused)
		return nil
	})
	if err != nil {
		return err
	}
	if res.Outcome == storage.Unchanged {
		word = web.OutcomeWord(res.Outcome)
	}
	message := "Rollout " + word
	if !paused && res.Outcome == storage.Unchanged && d.AwaitsApproval() {
		message += fmt.Sprintf(`: it waits for an approval; to give it, send {"revision": %d}`, d.Revision)
	}
	return answerChange(rq, d.Key, word, message, res, 0)
}

// setPaused removes an empty rollout section, so that pausing and resuming restores the original
// document.
func setPaused(d *model.Deployment, paused bool) {
	d.ChangeRollout(func(r *model.Rollout) { r.Paused = paused })
}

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
	var cannotPin error
	if rq.Node.KnowFields != nil {
		cannotPin = rq.Node.KnowFields("0.10")
	}
	var to model.Revision
	returned := false
	change := func(r storage.Reader, d *model.Deployment) error {
		// The rollback was made, but its response was lost. Repeating it would roll back one
		// revision further.
		if returned = begun != 0 && d.ResourceVersion > begun && d.Rollout != nil && d.Rollout.ReturnTo != 0; returned {
			to.Revision = d.Rollout.ReturnTo
			return nil
		}
		revisions, err := storage.DecodeRevisions(r, d.Key)
		if err != nil {
			return err
		}
		if to, err = returnTo(*d, revisions, wanted, goneTargets(r)); err != nil {
			return err
		}
		if isAt(*d, to) {
			setPaused(d, false)
			return nil
		}
		if err := plans.MissingModule(rq, to.Deployment.Functions); err != nil {
			return model.Errorf(model.CodeOf(err), "revision %d can't run, so nothing was changed: %s", to.Revision, web.AsModelError(err).Message)
		}
		pkg, err := storage.DecodePackageFor(r, &to.Deployment)
		if err != nil {
			return err
		}
		return restore(d, to, revisions, cmp.Or(pkg, &model.Package{}), cannotPin)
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
	return answerChange(rq, d.Key, word, message, res, to.Revision)
}

// restore changes d into the document of a rollback to one of its revisions. It refuses a rollback that
// would run the revision's functions with another class. cannotPin names the nodes of release 0.9.
func restore(d *model.Deployment, to model.Revision, revisions []model.Revision, pkg *model.Package, cannotPin error) error {
	to, known := plan.Complete(to, d.Project, plan.KnownClasses(revisions, pkg)...)
	if !known {
		return model.Errorf(model.CodeConflict, "revision %d of deployment %q was stored without its class, and the class has changed since, so nothing was changed; "+
			"apply the former package", to.Revision, d.Key)
	}
	same, err := sameDocument(*d, to.Deployment.WithPolicyOf(d))
	if err != nil {
		return err
	}
	if class, _ := d.ClassIn(pkg); same && to.Runs(class) {
		setPaused(d, false)
		return nil
	}
	if declared, _ := to.Deployment.ClassIn(pkg); cannotPin != nil && !to.Runs(declared) {
		return model.Errorf(model.CodeFailedPrecondition, "the class has changed since revision %d, so apply the former package, or finish the upgrade: %s",
			to.Revision, web.AsModelError(cannotPin).Message)
	}
	*d = to.Restore(d, cannotPin == nil)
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

// wantedRevision reads the body {"revision": 3}. With no body, or with 0, the server chooses.
func wantedRevision(rq web.Request) (uint64, error) {
	if len(bytes.TrimSpace(rq.Ctx.PostBody())) == 0 {
		return 0, nil
	}
	body, err := web.DecodeBody(rq, model.DecodeRollback)
	return body.Revision, err
}

// answerChange responds to a change of a deployment. It omits revision if that is 0.
func answerChange(rq web.Request, id, word, message string, res storage.Result, revision uint64) error {
	body := documents.AppendOutcome(nil, id, word, message)
	body = append(body, `,"generation":`...)
	body = strconv.AppendUint(body, res.Generation, 10)
	if revision != 0 {
		body = append(body, `,"revision":`...)
		body = strconv.AppendUint(body, revision, 10)
	}
	return rq.AnswerJSON(fasthttp.StatusOK, append(body, '}', '\n'))
}
