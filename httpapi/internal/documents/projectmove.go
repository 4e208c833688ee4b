package documents

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// maxMovedPackages limits how many packages one request moves.
const maxMovedPackages = 1000

// MovePackages moves packages and their deployments into the project named in the path.
func MovePackages(rq web.Request, project string) error {
	var wanted struct {
		Packages []string `json:"packages"`
	}
	if err := rq.DecodeOptionalBody(&wanted); err != nil {
		return err
	}
	dryRun, _, err := rq.QueryBool("dry_run")
	if err != nil {
		return err
	}
	key, err := rq.IdempotencyKey()
	if err != nil {
		return err
	}
	slices.Sort(wanted.Packages)
	names := slices.Compact(wanted.Packages)
	if len(names) == 0 || len(names) > maxMovedPackages {
		return web.InvalidField("packages", "packages must name 1 to %d packages", maxMovedPackages)
	}
	command := storage.MovePackages{Names: names, Project: project}
	answer := model.ProjectMove{Project: project, Packages: names}
	if dryRun {
		return dryRunMove(rq, command, answer)
	}
	if _, err := rq.View(storage.ReadOptions{}, func(r storage.Reader) error { return addSecrets(&answer, r) }); err != nil {
		return err
	}
	result, err := rq.Apply(command, web.CommandID(key, ""))
	if err != nil {
		return err
	}
	answer.Status = web.OutcomeText(result.Outcome)
	if _, err := rq.View(storage.ReadOptions{Consistency: storage.Stale, MinIndex: result.Index}, func(r storage.Reader) error { return addDeployments(&answer, r) }); err != nil {
		return err
	}
	return rq.AnswerValue(answer)
}

func dryRunMove(rq web.Request, command storage.MovePackages, answer model.ProjectMove) error {
	if err := rq.CheckSpelling(); err != nil {
		return err
	}
	if rq.Node.NewMachine == nil {
		return model.Errorf(model.CodeUnavailable, "this node does not support dry runs")
	}
	_, err := rq.View(storage.ReadOptions{}, func(r storage.Reader) error {
		_, results, err := plans.ApplyToOverlay(rq, r, []storage.Command{command})
		if err != nil {
			return err
		}
		answer.Would = wouldWord(results[0].Outcome)
		if err := addSecrets(&answer, r); err != nil {
			return err
		}
		return addDeployments(&answer, r)
	})
	return rq.AnswerResult(answer, err)
}

// addDeployments fills a.Deployments with the keys of the deployments of a.Packages.
func addDeployments(a *model.ProjectMove, r storage.Reader) error {
	a.Deployments = []string{}
	for _, name := range a.Packages {
		err := storage.ByPackage.Scan(r, name, "", func(key string) (bool, error) {
			a.Deployments = append(a.Deployments, key)
			return true, nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// addSecrets fills a.Secrets with the Kubernetes Secrets that each moved deployment will use in its new project. r is
// the state before the move.
func addSecrets(a *model.ProjectMove, r storage.Reader) error {
	a.Secrets = map[string][]string{}
	for _, name := range a.Packages {
		document, err := r.Get(storage.PackageKey(name))
		if err != nil {
			return err
		}
		if document == nil || cmp.Or(storage.ProjectOf(document), model.DefaultProject) == a.Project {
			continue
		}
		pkg, err := model.ParsePackage(bytes.Clone(document))
		if err != nil {
			return fmt.Errorf("read package %q: %w", name, err)
		}
		err = storage.ByPackage.Scan(r, name, "", func(key string) (bool, error) {
			d, _, err := web.ReadDeployment(r, key)
			d.Project = a.Project
			if names := plan.SecretsOf(&d, &pkg); len(names) > 0 && d.DeletionRequestedAt == nil {
				a.Secrets[key] = names
			}
			return true, err
		})
		if err != nil {
			return err
		}
	}
	return nil
}
