package documents

import (
	"cmp"

	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// dryRunCommands runs commands on an in-memory overlay of the current state, with the same rules as at commit, and
// passes the result to the callback look. It stops at the first rejected command and returns that rejection. The
// callback must not keep anything that the overlay returns.
func dryRunCommands(rq web.Request, commands []storage.Command, look func(after storage.Reader, results []storage.Result) error) (storage.ReadInfo, error) {
	if rq.Node.NewMachine == nil || rq.Node.PlanInput == nil {
		return storage.ReadInfo{}, plans.ErrNoPlans()
	}
	return rq.View(storage.ReadOptions{}, func(r storage.Reader) error {
		after, results, err := plans.ApplyToOverlay(rq, r, commands)
		if err != nil {
			return err
		}
		return look(after, results)
	})
}

// wouldWord describes what a write would do, for a dry run.
func wouldWord(o storage.Outcome) string {
	switch o {
	case storage.Created:
		return plans.WouldCreate
	case storage.Unchanged:
		return plans.WouldNothing
	}
	return plans.WouldUpdate
}

// dryRunDeployment responds with the predicted result of storing a deployment.
func dryRunDeployment(rq web.Request, w pinnedWrite, d model.Deployment, pre web.Precondition) error {
	answer, err := planOf(rq, w, pre)
	if err != nil {
		return err
	}
	plans.WarnTargets(rq, 0, w.puts...) // planOf has waited for the clusters
	rq.WarnUndefinedFunctions(d)
	return rq.AnswerLarge(&answer)
}

// planOf returns the plan for a deployment as it would be stored.
func planOf(rq web.Request, w pinnedWrite, pre web.Precondition) (plans.Answer, error) {
	var subject plans.Subject
	info, err := dryRunCommands(rq, w.commands(), func(after storage.Reader, results []storage.Result) error {
		var err error
		subject, err = plans.ReadSubject(after, w.puts[0].Key)
		subject.Would, subject.LoseObjectsHint = wouldWord(results[len(results)-1].Outcome), loseObjectsApplyHint
		return err
	})
	if err != nil {
		return plans.Answer{}, pre.TranslateError(err)
	}
	if err := rq.WaitForClusterView(info.Index); err != nil {
		return plans.Answer{}, err
	}
	return plans.Make(rq, subject, true)
}

// packagePlan is the predicted result of storing a package.
type packagePlan struct {
	ID string `json:"id"`
	// Would is what the write would do to the package: create, update or nothing.
	Would string `json:"would"`
	// Deployments lists the package's deployments and what would happen to their units.
	Deployments []plans.DeploymentPlan `json:"deployments"`
	// Plans holds the full plans of the embedded deployments.
	Plans []plans.Answer `json:"plans"`
	// Omitted is how many deployments were skipped because there are too many.
	Omitted int `json:"omitted"`
}

// dryRunPackage responds with the predicted result of storing a package and its embedded
// deployments.
func dryRunPackage(rq web.Request, cmd storage.PutPackage, w pinnedWrite, pre web.Precondition) error {
	commands, embedded := w.commands(cmd), w.puts
	answer := packagePlan{ID: cmd.Name, Deployments: []plans.DeploymentPlan{}, Plans: []plans.Answer{}}
	would := map[string]string{}
	var subjects []plans.Subject
	look := func(r storage.Reader) error {
		expected, err := expect(r, cmd, embedded)
		if err != nil {
			return err
		}
		if _, err := partsOf(cmd, w, expected); err != nil {
			return err
		}
		after, _, err := plans.ApplyToOverlay(rq, r, []storage.Command{plans.AsOne(commands)})
		if err != nil {
			return err
		}
		answer.Would, answer.Omitted, subjects = wouldWord(expected[0].outcome), 0, subjects[:0]
		for i, c := range embedded {
			would[c.Key] = wouldWord(expected[i+1].outcome)
		}
		all := plans.NewSubjectReader(after)
		return storage.ByPackage.Scan(after, cmd.Name, "", func(key string) (bool, error) {
			if _, isEmbedded := would[key]; len(subjects) >= plans.MaxPackagePlans && !isEmbedded {
				answer.Omitted++
				return true, nil
			}
			subject, err := all.Read(key)
			subject.Would = cmp.Or(would[key], plans.WouldNothing)
			subjects = append(subjects, subject)
			return true, err
		})
	}
	if rq.Node.NewMachine == nil || rq.Node.PlanInput == nil {
		return plans.ErrNoPlans()
	}
	info, err := rq.View(storage.ReadOptions{}, look)
	if err != nil {
		return pre.TranslateError(err)
	}
	if err := rq.WaitForClusterView(info.Index); err != nil {
		return err
	}
	for _, subject := range subjects {
		_, isEmbedded := would[subject.Deployment.Key]
		subject.LoseObjectsHint = loseObjectsApplyHint
		if !isEmbedded {
			subject.LoseObjectsHint = plans.LoseObjectsResumeHint(subject.Deployment.Key) // apply can allow it only for the deployments in its files
		}
		planned, err := plans.Make(rq, subject, isEmbedded)
		if err != nil {
			return err
		}
		if isEmbedded {
			answer.Plans = append(answer.Plans, planned)
		}
		answer.Deployments = append(answer.Deployments, planned.Short())
	}
	plans.WarnTargets(rq, 0, embedded...)
	return rq.AnswerLarge(&answer)
}

// GetDeploymentPlan returns where a deployment should run now, and why.
func GetDeploymentPlan(rq web.Request, key string) error {
	if rq.Node.PlanInput == nil {
		return plans.ErrNoPlans()
	}
	opts, err := rq.ReadOptions()
	if err != nil {
		return err
	}
	var subject plans.Subject
	info, err := rq.View(opts, func(r storage.Reader) error {
		var err error
		subject, err = plans.ReadSubject(r, key)
		subject.Would = plans.WouldNothing
		return err
	})
	if err != nil {
		return err
	}
	if err := rq.WaitForClusterView(info.Index); err != nil {
		return err
	}
	answer, err := plans.Make(rq, subject, true)
	if err != nil {
		return err
	}
	return rq.AnswerLarge(&answer)
}

// loseObjectsApplyHint is the command to suggest if a deployment's new file would make it lose its stored objects. The
// flag confirms that loss.
const loseObjectsApplyHint = "oprc-pm apply -f FILE --lose-objects"
