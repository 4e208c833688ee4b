package fleet

import (
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/httpapi/internal/documents"
	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// IgnoreWindows lets the current rollout of a deployment, or of its whole rollout group, change clusters outside their
// maintenance windows. The permission is stored in the revision and not in the deployment's document, because a
// developer may write that document but may not override windows.
func IgnoreWindows(rq web.Request, key string) error {
	if rq.Node.PlanInput == nil {
		return plans.ErrNoPlans()
	}
	subject, err := web.Query(rq, func(r storage.Reader) (plans.Subject, error) { return plans.ReadSubject(r, key) })
	if err != nil {
		return err
	}
	revision, err := presentRevision(rq.Node, subject)
	if err != nil {
		return err
	}
	d := &subject.Deployment
	members, records := documents.Members{d}, []storage.RecordUnitStatus{liftOf(rq, d, revision)}
	for _, other := range subject.OtherMembers {
		members = append(members, &other.Deployment)
		if other.NewestRevision != nil { // a member that was withdrawn before its first revision has no part
			records = append(records, liftOf(rq, &other.Deployment, *other.NewestRevision))
		}
	}
	if s := d.RolloutStatus; revision.LiftsWindows || s.Phase == model.RolloutComplete && s.Behind == nil {
		return answerChange(rq, members, "unchanged", fmt.Sprintf("Revision %d waits for no window", d.Revision), storage.Result{Generation: d.Generation}, d.Revision)
	}
	var command storage.Command = records[0]
	if len(records) > 1 {
		command = storage.RecordGroup{Members: records}
	}
	res, err := rq.Apply(command, "")
	if err != nil {
		return err
	}
	res.Generation = d.Generation
	return answerChange(rq, members, "lifted", fmt.Sprintf("Revision %d ignores windows", d.Revision), res, d.Revision)
}

// liftOf returns the command that lets a deployment's revision change clusters outside their windows.
func liftOf(rq web.Request, d *model.Deployment, revision model.Revision) storage.RecordUnitStatus {
	revision.LiftsWindows = true
	text := fmt.Sprintf("revision %d changes clusters outside their windows, until its rollout ends", d.Revision)
	return storage.RecordUnitStatus{Deployment: d.Key, Generation: d.Generation, Revision: &revision, Events: []model.Event{{
		At: time.Now().UTC(), Type: model.EventWarning, Kind: model.EventAboutDeployment, Name: d.Key, Reason: "WindowsLifted", Message: text, RequestID: rq.ID(),
	}}}
}

// presentRevision returns the revision that matches the stored deployment and its package. It fails if the leader has
// not begun the rollout of that revision yet. Otherwise a user who applies a fix and at once asks to ignore windows
// would speed up the faulty revision before the fix.
func presentRevision(node *web.Node, subject plans.Subject) (model.Revision, error) {
	d, in := &subject.Deployment, plans.Input(node, subject)
	if persistent := d.Persistent(); persistent.Reason == model.ReasonNoVolume {
		in.NoVolume = persistent.Message
	}
	var kept *plan.Plan
	switch made, err := plan.Make(in); {
	case d.DeletionRequestedAt != nil:
		return model.Revision{}, model.Errorf(model.CodeConflict, "deployment %q is being deleted", d.Key)
	case d.IsWithdrawn(): // it needs no plan
	case err != nil:
		return model.Revision{}, model.Errorf(model.CodeConflict, "deployment %q cannot be planned: %v", d.Key, err)
	default:
		kept = new(plans.MergeWithUnits(made, subject, in.Clusters))
	}
	found := plans.ReadRollout(node, subject, in, kept)
	if found.Policy.Unplanned {
		return model.Revision{}, model.Errorf(model.CodeConflict, "a member of group %s cannot be planned; oprc-pm describe deployment %s names it", d.Group(), d.Key)
	}
	if s := d.RolloutStatus; found.Update.Revision != d.Revision || s == nil || s.Generation != d.Generation {
		return model.Revision{}, model.Errorf(model.CodeUnavailable, "the rollout of the last change to deployment %q has not begun yet; try again", d.Key)
	}
	return found.Update, nil
}
