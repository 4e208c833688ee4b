package documents

import (
	"cmp"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// deploymentChange modifies d, a stored deployment. r is the view that d was read in.
type deploymentChange func(r storage.Reader, d *model.Deployment) error

// ChangeDeployment reads a deployment, changes it and stores it. It retries if the deployment was
// changed concurrently. what names the change, so that a repeat with the same Idempotency-Key is
// applied only once.
func ChangeDeployment(rq web.Request, what string, change deploymentChange) (model.Deployment, storage.Result, error) {
	var d model.Deployment
	name, err := rq.PathParam("key")
	if err != nil {
		return d, storage.Result{}, err
	}
	key, pre, err := rq.WriteOptions()
	if err != nil {
		return d, storage.Result{}, err
	}
	for attempt := 1; ; attempt++ {
		if d, err = changedDeployment(rq, name, change); err != nil {
			return d, storage.Result{}, pre.Explain(err)
		}
		version := cmp.Or(pre.Pick(d.ResourceVersion), d.ResourceVersion)
		cmd, err := storage.NewPutDeployment(d, storage.Update, version)
		if err != nil {
			return d, storage.Result{}, err
		}
		res, err := rq.Apply(cmd, web.ChangeID(key, what, version))
		if err == nil {
			rq.SetETag(res.ResourceVersion)
			return d, res, nil
		}
		if pre.Version != 0 || attempt == web.MaxChanges || model.CodeOf(err) != model.CodeFailedPrecondition {
			return d, res, pre.Explain(err)
		}
	}
}

// changedDeployment returns a stored deployment as it would be after a change.
func changedDeployment(rq web.Request, name string, change deploymentChange) (model.Deployment, error) {
	var d model.Deployment
	_, err := rq.View(storage.ReadOptions{}, func(r storage.Reader) error {
		var err error
		if d, err = web.ExistingDeployment(r, name); err != nil {
			return err
		}
		if d.DeletionRequestedAt != nil {
			// A put would cancel the delete.
			return model.Errorf(model.CodeConflict, "deployment %q is being deleted", name)
		}
		return change(r, &d)
	})
	return d, err
}
