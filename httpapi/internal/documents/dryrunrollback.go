package documents

import (
	"cmp"
	"fmt"

	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// DryRunRollback responds with the predicted result of a rollback. The function change rolls the members back in
// memory, and must fill *to with a description of the rollback for each member.
func DryRunRollback(rq web.Request, change groupChange, to *[]plans.Rollback) error {
	pre, err := dryRunPrecondition(rq)
	if err != nil {
		return err
	}
	c, err := prepareChange(rq, ReadMembers, change)
	if err != nil {
		return pre.TranslateError(err)
	}
	read := c.members[0].ResourceVersion
	subjects := make([]plans.Subject, len(c.members))
	info, err := dryRunCommands(rq, c.commands(cmp.Or(pre.ExpectedVersion(read), read)), func(after storage.Reader, results []storage.Result) (err error) {
		all := plans.NewSubjectReader(after)
		for i := 0; i < len(subjects) && err == nil; i++ {
			subjects[i], err = all.Read(c.members[i].Key)
			subjects[i].Would, subjects[i].LoseObjectsHint = wouldWord(results[i].Outcome), plans.LoseObjectsResumeHint(c.members[i].Key)
		}
		return err
	})
	if err != nil {
		return pre.TranslateError(err)
	}
	if err := rq.WaitForClusterView(info.Index); err != nil {
		return err
	}
	answers := make([]model.Plan, len(subjects))
	for i, s := range subjects {
		planned, err := planOfRollback(rq, s, i == 0)
		if err != nil {
			return err
		}
		rollback := (*to)[i]
		planned.Revision, planned.Restores, planned.Notice = rollback.Revision, rollback.RestoredDocument, rollback.Notice
		answers[i] = planned.Plan
	}
	answers[0].Others = answers[1:]
	return rq.AnswerLarge(&answers[0])
}

// planOfRollback plans one deployment of a group that is rolled back together. If the deployment was not in the group
// at the target revision, it is withdrawn (it no longer runs), and has no plan.
func planOfRollback(rq web.Request, s plans.Subject, explain bool) (plans.Answer, error) {
	d := &s.Deployment
	if !d.IsWithdrawn() {
		return plans.Make(rq, s, explain)
	}
	text := fmt.Sprintf("revision %d of group %s lacks this deployment, so it is withdrawn", d.PinnedTo(), d.Group())
	return plans.Answer{Plan: model.Plan{ID: d.Key, Would: s.Would, Reason: model.ReasonWithdrawn, Message: text}}, nil
}
