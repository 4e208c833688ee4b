package fleet

import (
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// LiftWindows lets the present rollout of a deployment change clusters outside their windows. The permission is
// stored in the revision, because a developer may write the deployment's document.
func LiftWindows(rq web.Request, key string) error {
	if rq.Node.PlanInput == nil {
		return plans.ErrNoPlans()
	}
	if err := olderNode(rq.Node, "0.10"); err != nil {
		return err
	}
	var subject plans.Subject
	if _, err := rq.View(storage.ReadOptions{}, func(r storage.Reader) (err error) {
		if _, err = web.ExistingDeployment(r, key); err == nil {
			subject, err = plans.ReadSubject(r, key)
		}
		return err
	}); err != nil {
		return err
	}
	revision, err := presentRevision(rq.Node, subject)
	if err != nil {
		return err
	}
	d := &subject.Deployment
	if s := d.RolloutStatus; revision.LiftsWindows || s.Phase == model.RolloutComplete && s.Behind == nil {
		return answerChange(rq, key, "unchanged", fmt.Sprintf("Revision %d waits for no window", d.Revision), storage.Result{Generation: d.Generation}, d.Revision)
	}
	revision.LiftsWindows = true
	text := fmt.Sprintf("revision %d changes clusters outside their windows, until its rollout ends", d.Revision)
	res, err := rq.Apply(storage.RecordUnitStatus{Deployment: key, Generation: d.Generation, Revision: &revision, Events: []model.Event{{
		At: time.Now().UTC(), Type: model.EventWarning, Kind: model.EventAboutDeployment, Name: key, Reason: "WindowsLifted", Message: text, RequestID: rq.ID(),
	}}}, "")
	if err != nil {
		return err
	}
	res.Generation = d.Generation
	return answerChange(rq, key, "lifted", fmt.Sprintf("Revision %d ignores windows", d.Revision), res, d.Revision)
}

// presentRevision returns the revision that the stored documents ask for. If a fix was stored just now, the
// request must not hurry the revision before it.
func presentRevision(node *web.Node, subject plans.Subject) (model.Revision, error) {
	d, in := &subject.Deployment, plans.Input(node, subject)
	if persistent := d.Persistent(); persistent.Reason == model.ReasonNoVolume {
		in.NoVolume = persistent.Message
	}
	made, err := plan.Make(in)
	switch {
	case d.DeletionRequestedAt != nil:
		return model.Revision{}, model.Errorf(model.CodeConflict, "deployment %q is being deleted", d.Key)
	case err != nil:
		return model.Revision{}, model.Errorf(model.CodeConflict, "deployment %q cannot be planned: %v", d.Key, err)
	}
	made = plans.Keep(node, made, subject, in.Clusters)
	update := plans.ReadRollout(node, subject, in, &made).Update
	if s := d.RolloutStatus; update.Revision != d.Revision || s == nil || s.Generation != d.Generation {
		return update, model.Errorf(model.CodeUnavailable, "the rollout of the last change to deployment %q has not begun yet; try again", d.Key)
	}
	return update, nil
}
