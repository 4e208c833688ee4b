package fleet

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/httpapi/internal/documents"
	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// PauseDeployment answers POST /api/v1/deployments/{key}/pause. Like a resume, it acts on all members of the
// deployment's group (deployments that share one rollout).
func PauseDeployment(rq web.Request) error {
	return pause(rq, true, "paused")
}

// ResumeDeployment lifts the pause of a rollout. It also retries a rollout that has failed or lost its clusters. Such a
// stop applies to one generation of the deployment, so the rollout is first paused, which creates a new generation. If
// the rollout waits because the clusters run something other than what the stored documents ask for, a resume allows
// the rollout to replace what they run. If the request names a revision, ResumeDeployment only approves that revision.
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
		_, _, err := documents.ChangeGroup(rq, "retry", func(_ storage.Reader, members documents.Members) error {
			if stoppedRollout(members) {
				pauseAll(members, true)
			}
			return nil
		})
		if err != nil {
			return err
		}
		// The client's If-Match was checked by the pause, which has created a new version. It must not be checked
		// again.
		rq.Ctx.Request.Header.Del(fasthttp.HeaderIfMatch)
	}
	return pause(rq, false, "resumed")
}

// approve lets a revision proceed beyond its canary clusters, if its rollout waits for an approval.
func approve(rq web.Request, number uint64) error {
	members, res, err := documents.ChangeGroup(rq, "approve "+strconv.FormatUint(number, 10), func(r storage.Reader, members documents.Members) error {
		for _, d := range members {
			if err := approveMember(r, d, number); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	word := "approved"
	if res.Outcome == storage.Unchanged {
		word = web.OutcomeText(res.Outcome)
	}
	return answerChange(rq, members, word, fmt.Sprintf("Revision %d is approved", number), res, number)
}

// approveMember records in one member's document that the member's revision with the given number is approved.
func approveMember(r storage.Reader, d *model.Deployment, number uint64) error {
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
}

// rolloutStopped reports whether the rollout of the current generation waits for a retry.
func rolloutStopped(rq web.Request) (stopped bool, err error) {
	name, err := rq.PathParam("key")
	if err != nil {
		return false, err
	}
	_, err = rq.View(storage.ReadOptions{}, func(r storage.Reader) error {
		members, err := documents.ReadMembers(r, name)
		stopped = err == nil && stoppedRollout(members)
		return err
	})
	if model.CodeOf(err) == model.CodeNotFound {
		return false, nil // the resume reports it, with regard to If-Match
	}
	return stopped, err
}

func stoppedRollout(members documents.Members) bool {
	return !slices.ContainsFunc(members, isPaused) && slices.ContainsFunc(members, func(d *model.Deployment) bool {
		s := d.RolloutStatus
		return s != nil && (s.Phase == model.RolloutFailed || s.Reason == model.RolloutClustersLost) && s.Generation == d.Generation
	})
}

func isPaused(d *model.Deployment) bool { return d.Rollout != nil && d.Rollout.Paused }

// AllowObjectLoss gives a user's permission for a change that deletes data grids together with their objects. The
// rollout of such a change waits for this permission. It covers only the deployment's current plan; a later plan waits
// again. It does not cover the other members of a group.
func AllowObjectLoss(rq web.Request) error {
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
		made = plans.MergeWithUnits(made, subject, in.Clusters)
		// If the update was given up and its rollback is blocked, the update deletes no more objects, but the rollback
		// may. So give the permission for the plan of the rollback's target, the last revision that passed its rollout.
		wasGivenUp := d.RolloutStatus != nil && d.RolloutStatus.Cause == model.CauseRollbackHindered
		if good := plans.ReadRollout(rq.Node, subject, in, &made).GoodPlan; wasGivenUp && good != nil {
			made = *good
		}
		if lost = len(made.UnitsAtStake) > 0; lost {
			d.AllowLoss(made.LossPermission(subject.Deployment.Generation))
		}
		return nil
	})
	if err != nil {
		return err
	}
	word, message := "allowed", "The change may delete data grids and the objects in them"
	if !lost {
		word, message = web.OutcomeText(storage.Unchanged), "No change of the deployment is waiting for this permission"
	}
	return rq.AnswerJSON(fasthttp.StatusOK, append(appendChange(nil, d.Key, word, message, res), '}', '\n'))
}

func pause(rq web.Request, paused bool, word string) error {
	members, res, err := documents.ChangeGroup(rq, word, func(_ storage.Reader, members documents.Members) error {
		// A user who lifts a pause may not know that the clusters run something other than what the stored documents
		// ask for. So that resume does not allow the rollout to replace what they run. That takes another resume, sent
		// while no member is paused.
		if !paused && !slices.ContainsFunc(members, isPaused) && slices.ContainsFunc(members, (*model.Deployment).ClustersDiffer) {
			for _, d := range members {
				d.ChangeRollout(func(r *model.Rollout) { r.Approved = d.Override() })
			}
		}
		pauseAll(members, paused)
		return nil
	})
	if err != nil {
		return err
	}
	if res.Outcome == storage.Unchanged {
		word = web.OutcomeText(res.Outcome)
	}
	message := "Rollout " + word
	if d := members[0]; !paused && res.Outcome == storage.Unchanged && d.AwaitsApproval() {
		message += fmt.Sprintf(`: it waits for an approval; to give it, send {"revision": %d}`, d.Revision)
	}
	return answerChange(rq, members, word, message, res, 0)
}

func pauseAll(members documents.Members, paused bool) {
	for _, d := range members {
		setPaused(d, paused)
	}
}

// setPaused pauses or resumes a deployment's rollout. It removes the rollout section if that becomes empty, so that
// pausing and resuming restores the original document.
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

// answerChange responds to a change of a deployment, or of its group. It omits revision if that is 0.
func answerChange(rq web.Request, members documents.Members, word, message string, res storage.Result, revision uint64) error {
	body := appendChange(nil, members[0].Key, word, message, res)
	if revision != 0 {
		body = append(body, `,"revision":`...)
		body = strconv.AppendUint(body, revision, 10)
	}
	if name := members[0].Group(); name != "" {
		keys, err := json.Marshal(members.Keys())
		if err != nil {
			return fmt.Errorf("encode the members of group %s: %w", name, err)
		}
		body = web.AppendJSONString(append(body, `,"group":`...), name, false)
		body = append(append(body, `,"members":`...), keys...)
	}
	return rq.AnswerJSON(fasthttp.StatusOK, append(body, '}', '\n'))
}

// appendChange appends the answer to a change, without its closing brace.
func appendChange(dst []byte, id, word, message string, res storage.Result) []byte {
	dst = append(documents.AppendOutcome(dst, id, word, message), `,"generation":`...)
	return strconv.AppendUint(dst, res.Generation, 10)
}
