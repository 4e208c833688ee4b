package fleet

import (
	"bytes"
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
