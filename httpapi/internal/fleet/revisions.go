package fleet

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/httpapi/internal/documents"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// ListRevisions returns the retained revisions of a deployment, oldest first.
func ListRevisions(rq web.Request, key string) error {
	var docs [][]byte
	exists := false
	err := rq.Read(func(r storage.Reader) error {
		docs = docs[:0]
		doc, err := r.Get(storage.DeploymentKey(key))
		if exists = doc != nil; err != nil || !exists {
			return err
		}
		return storage.ListRevisions(r, key, func(_ uint64, record []byte) (bool, error) {
			docs = append(docs, bytes.Clone(record))
			return true, nil
		})
	})
	switch {
	case err != nil:
		return err
	case !exists:
		return web.DeploymentMissing(key)
	}
	return answerDocuments(rq, docs)
}

func revisionMissing(key string, number uint64) error {
	return model.Errorf(model.CodeNotFound, "deployment %q has no revision %d (any more)", key, number)
}

// revisionNumber reads the path parameter "revision".
func revisionNumber(rq web.Request) (uint64, error) {
	text, err := rq.PathParam("revision")
	if err != nil {
		return 0, err
	}
	number, err := strconv.ParseUint(text, 10, 64)
	if err != nil || number == 0 {
		return 0, web.InvalidField("revision", "path parameter revision must be a number from 1, not %q", web.Printable([]byte(text)))
	}
	return number, nil
}

// GetRevision answers GET /api/v1/deployments/{key}/revisions/{revision}.
func GetRevision(rq web.Request, key string) error {
	number, err := revisionNumber(rq)
	if err != nil {
		return err
	}
	view, err := rq.QueryView(web.ViewFull, web.ViewYAML)
	if err != nil {
		return err
	}
	var record []byte
	err = rq.Read(func(r storage.Reader) error {
		found, err := r.Get(storage.RevisionKey(key, number))
		record = bytes.Clone(found)
		return err
	})
	switch {
	case err != nil:
		return err
	case record == nil:
		return revisionMissing(key, number)
	case view == web.ViewYAML:
		var revision model.Revision
		if err := json.Unmarshal(record, &revision); err != nil {
			return fmt.Errorf("read revision %d of %q: %w", number, key, err)
		}
		return documents.AnswerWish(rq, revision.Deployment)
	}
	return rq.AnswerJSON(fasthttp.StatusOK, append(record, '\n'))
}

// returnTo chooses the target revision of a rollback. If wanted is 0, it chooses the newest
// revision that ran everywhere and whose desired state differs from the current one, unless a
// rollback has rejected it. If the current revision is itself a rollback, the search continues from that
// rollback's target. gone returns the targets that no longer exist; a revision with such targets is never
// chosen automatically.
func returnTo(d model.Deployment, revisions []model.Revision, wanted uint64, gone func(envs []string) ([]string, error)) (model.Revision, error) {
	var present model.Revision
	from := uint64(math.MaxUint64)
	if d.Rollout != nil && d.Rollout.ReturnTo != 0 {
		from = d.Rollout.ReturnTo
	}
	for _, r := range revisions {
		if r.Revision == wanted {
			return r, nil
		}
		if r.Revision == d.Revision && r.Generation == d.Generation {
			present = r
		}
		if r.Revision == from && present.Revision == 0 {
			present = r
		}
	}
	if wanted != 0 {
		return model.Revision{}, revisionMissing(d.Key, wanted)
	}
	for i := len(revisions) - 1; i >= 0; i-- {
		r := revisions[i]
		isPresent := r.Template == present.Template && !classesDiffer(r, present)
		isGood := r.GoodSince != nil && !rollout.History(revisions).Rejects(r.Revision)
		if r.Revision >= from || isPresent || !isGood {
			continue
		}
		if sameButProject(r, present) {
			return r, model.Errorf(model.CodeConflict, "revision %d of deployment %q would be next, but it has the same document as the present one; "+
				"if oprc-pm project move gave it other Secrets, move the package back, or else choose the revision to roll back to", r.Revision, d.Key)
		}
		lost, err := gone(slices.DeleteFunc(slices.Clone(r.Deployment.TargetEnvs), func(env string) bool { return slices.Contains(d.TargetEnvs, env) }))
		if err == nil && len(lost) > 0 {
			err = model.Errorf(model.CodeConflict, "revision %d of deployment %q would be next, but it runs in %s, which no longer exists; choose the revision to roll back to",
				r.Revision, d.Key, model.NameList(lost))
		}
		return r, err
	}
	if from != math.MaxUint64 {
		return model.Revision{}, model.Errorf(model.CodeConflict, "deployment %q was rolled back to revision %d, and no earlier retained revision ran everywhere; choose a revision", d.Key, from)
	}
	return model.Revision{}, model.Errorf(model.CodeConflict, "deployment %q has no earlier revision that ran everywhere; choose a revision", d.Key)
}

// classesDiffer reports whether two revisions are known to have different classes.
func classesDiffer(a, b model.Revision) bool {
	return a.Class != nil && b.Class != nil && !a.Runs(*b.Class)
}

// sameButProject reports whether two revisions may differ only in the project of their Secrets,
// which no rollback changes.
func sameButProject(a, b model.Revision) bool {
	return len(plan.SecretsOf(&a.Deployment, &model.Package{})) > 0 && reflect.DeepEqual(a.Deployment, b.Deployment) && !classesDiffer(a, b)
}

// goneTargets returns a function that finds the targets that are neither a cluster nor a cluster's
// environment.
func goneTargets(r storage.Reader) func(envs []string) ([]string, error) {
	return func(envs []string) ([]string, error) {
		if len(envs) == 0 {
			return nil, nil
		}
		clusters, err := storage.DecodeClusters(r)
		return slices.DeleteFunc(envs, func(env string) bool {
			return slices.ContainsFunc(clusters, func(c model.Cluster) bool { return c.Name == env || slices.Contains(c.Environments, env) })
		}), err
	}
}
