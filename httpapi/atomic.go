package httpapi

import (
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// losesClasses reports whether a package was refused because it drops classes that are deployed.
func losesClasses(err error) bool {
	if err == nil {
		return false
	}
	e := asModelError(err)
	return e.Code == model.CodeConflict && slices.ContainsFunc(e.Problems, func(p model.Problem) bool { return p.Path == "classes" })
}

// storeTogether stores a package and its embedded deployments atomically. The package drops
// classes, and the same request may move these deployments off them.
func (rq request) storeTogether(cmd storage.PutPackage, embedded []storage.PutDeployment, key string, pre precondition) error {
	commands := []storage.Command{cmd}
	for _, c := range embedded {
		commands = append(commands, c)
	}
	res, err := rq.apply(storage.Together{Commands: commands}, requestID(key, "together"))
	if err != nil {
		return pre.explain(err)
	}
	var outcomes []storage.Outcome
	_, err = rq.view(storage.ReadOptions{Consistency: storage.Stale, MinIndex: res.Index}, func(r storage.Reader) error {
		outcomes, err = outcomesOf(r, cmd, embedded, []storage.Result{res})
		return err
	})
	if err != nil {
		return err
	}
	rq.warnTargets(res.Index, embedded...)
	stored := make([]storedDeployment, len(embedded))
	for i, c := range embedded {
		stored[i] = storedDeployment{c.Key, outcomeWord(outcomes[i+1])}
	}
	return rq.answerJSON(createdOr200(outcomes[0]), rq.withWarnings(appendPackageAnswer(newAnswer(), cmd.Name, outcomeWord(outcomes[0]), stored)))
}

// outcomesOf returns the outcomes for a package and its embedded deployments. If they were stored
// together there is only one result, so the outcomes come from their documents in r, the state
// right after the write.
func outcomesOf(r storage.Reader, cmd storage.PutPackage, embedded []storage.PutDeployment, results []storage.Result) ([]storage.Outcome, error) {
	outcomes := make([]storage.Outcome, 0, len(embedded)+1)
	if len(results) == len(embedded)+1 {
		for _, result := range results {
			outcomes = append(outcomes, result.Outcome)
		}
		return outcomes, nil
	}
	keys := [][]byte{storage.PackageKey(cmd.Name)}
	for _, c := range embedded {
		keys = append(keys, storage.DeploymentKey(c.Key))
	}
	for _, key := range keys {
		document, err := r.Get(key)
		if err != nil {
			return nil, err
		}
		outcome := storage.Unchanged
		if document != nil {
			stamp, err := storage.ReadStamp(document)
			switch {
			case err != nil:
				return nil, fmt.Errorf("read %s: %w", key, err)
			case stamp.ResourceVersion < results[0].Index:
			case stamp.Generation == 1:
				outcome = storage.Created
			default:
				outcome = storage.Updated
			}
		}
		outcomes = append(outcomes, outcome)
	}
	return outcomes, nil
}
