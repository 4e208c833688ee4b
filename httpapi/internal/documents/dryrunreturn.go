package documents

import (
	"cmp"
	"fmt"

	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// DryRunReturn responds with the predicted result of a rollback. change determines the target
// revision, and describes it in to, for each member.
func DryRunReturn(rq web.Request, change groupChange, to *[]plans.Return) error {
	pre, err := dryRunPrecondition(rq)
	if err != nil {
		return err
	}
	c, err := prepareChange(rq, ReadMembers, change)
	if err != nil {
		return pre.Explain(err)
	}
	read := c.members[0].ResourceVersion
	subjects := make([]plans.Subject, len(c.members))
	info, err := rehearse(rq, c.commands(cmp.Or(pre.Pick(read), read)), func(after storage.Reader, results []storage.Result) (err error) {
		all := plans.NewSubjects(after)
		for i := 0; i < len(subjects) && err == nil; i++ {
			subjects[i], err = all.Read(c.members[i].Key)
			subjects[i].Would, subjects[i].Lose = wouldWord(results[i].Outcome), loseLater(c.members[i].Key)
		}
		return err
	})
	if err != nil {
		return pre.Explain(err)
	}
	if err := rq.AwaitInventory(info.Index); err != nil {
		return err
	}
	answers := make([]model.Plan, len(subjects))
	for i, s := range subjects {
		planned, err := planOfReturn(rq, s, i == 0)
		if err != nil {
			return err
		}
		rollback := (*to)[i]
		planned.Revision, planned.Restores, planned.Notice = rollback.Revision, rollback.Restores, rollback.Notice
		answers[i] = planned.Plan
	}
	answers[0].Others = answers[1:]
	return rq.AnswerLarge(&answers[0])
}

// planOfReturn plans one member. A withdrawn one has no plan.
func planOfReturn(rq web.Request, s plans.Subject, explain bool) (plans.Answer, error) {
	d := &s.Deployment
	if !d.IsWithdrawn() {
		return plans.Make(rq, s, explain)
	}
	text := fmt.Sprintf("revision %d of group %s lacks this deployment, so it is withdrawn", d.PinnedTo(), d.Group())
	return plans.Answer{Plan: model.Plan{ID: d.Key, Would: s.Would, Reason: model.ReasonWithdrawn, Message: text}}, nil
}
