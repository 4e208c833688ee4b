package documents

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// PostDeployment creates or replaces a deployment. Existing clients accept only status 200
// here.
func PostDeployment(rq web.Request) error {
	return storeDeployment(rq, "", func(storage.Outcome) int { return fasthttp.StatusOK })
}

// PutDeployment answers PUT /api/v1/deployments/{key}.
func PutDeployment(rq web.Request, key string) error {
	return storeDeployment(rq, key, web.CreatedOr200)
}

// storeDeployment stores the deployment in the request body. With ?wait=, it waits for the outcome. If inPath is not
// empty, the deployment must have that key.
func storeDeployment(rq web.Request, inPath string, code func(storage.Outcome) int) error {
	key, pre, err := rq.PutOptions()
	if err != nil {
		return err
	}
	wait, err := rq.QueryWait()
	if err != nil {
		return err
	}
	dryRun, _, err := rq.QueryBool("dry_run")
	if err != nil {
		return err
	}
	takeOver, _, err := rq.QueryBool("take_over")
	if err != nil {
		return err
	}
	force, _, err := rq.QueryBool("force")
	if err != nil {
		return err
	}
	d, err := web.DecodeBody(rq, model.DecodeDeployment)
	if err = allowStored(rq, err, force, storage.DeploymentPrefix, d.Key); err != nil {
		return err
	}
	if inPath != "" {
		if err := web.RequireMatchingName("key", d.Key, inPath); err != nil {
			return err
		}
	}
	if err := keepPinnedClass(rq, &d); err != nil {
		return err
	}
	written := manifest.Set{Deployments: []model.Deployment{d}}
	w, err := newPinnedWrite(rq, nil, written.Deployments)
	if err != nil {
		return err
	}
	d = written.Deployments[0]
	if err := plans.ValidateRolloutChecks(rq, written, force); err != nil {
		return err
	}
	if err := plans.CheckGroups(rq, written); err != nil {
		return err
	}
	rq.WarnFunctionMistakes(model.Manifest{Deployments: []model.Deployment{d}})
	rq.WarnIneffective(d.Ineffective())
	plans.WarnUnusedNames(rq, d)
	if pre, err = pre.Resolve(rq, storage.DeploymentPrefix, d.Key); err != nil {
		return err
	}
	mode, err := pre.PutMode(storage.Upsert)
	if err != nil {
		return err
	}
	cmd := &w.puts[0]
	cmd.Mode, cmd.IfMatch = mode, pre.Version
	cmd.KeepOwner = !takeOver
	if err := refuseMistakes(rq, written, plans.AsOne(w.commands())); err != nil {
		return err
	}
	if dryRun {
		return dryRunDeployment(rq, w, d, pre)
	}
	res, err := w.storeOne(rq, web.CommandID(key, ""))
	if err != nil {
		return pre.TranslateError(err)
	}
	rq.SetETag(res.ResourceVersion)
	plans.WarnTargets(rq, res.Index, *cmd)
	rq.WarnUndefinedFunctions(d)
	plans.WarnVolumes(rq, res.Index, *cmd)
	answer := deploymentAnswer{id: d.Key, status: web.OutcomeText(res.Outcome), generation: res.Generation}
	answer.message = OutcomeMessage("Deployment", answer.status)
	if wait == 0 {
		return rq.AnswerJSON(code(res.Outcome), rq.WithWarnings(answer.append(nil)))
	}
	return answerWhenSettled(rq, answer, res, code(res.Outcome), wait)
}

// keepPinnedClass handles a deployment that a rollback has pinned to an earlier definition of its class. It copies that
// definition from the stored deployment into d, in case the client has dropped the field.
func keepPinnedClass(rq web.Request, d *model.Deployment) error {
	if !d.MayLackPinnedClass() {
		return nil
	}
	_, err := rq.View(storage.ReadOptions{}, func(r storage.Reader) error {
		stored, _, err := web.ReadDeployment(r, d.Key)
		d.KeepPinnedClass(&stored)
		return err
	})
	return err
}

// answerWhenSettled waits until the deployment is running or known to be down. If the wait times
// out, it responds with 202: the desired state is stored but not yet reached.
func answerWhenSettled(rq web.Request, answer deploymentAnswer, res storage.Result, code int, wait time.Duration) error {
	last, settled, err := awaitDeployment(rq, answer.id, res.Index, wait, func(d *observedDeployment) bool {
		return d.settled(res.Generation)
	})
	if err != nil {
		// The write succeeded, even though its effect could not be watched.
		rq.Node.Logger.Warn("watch deployment for a waiting client", "key", answer.id, "err", err)
	}
	switch {
	case settled && last.deleting():
		answer.status, answer.message = "deleted", "The deployment was deleted meanwhile"
	case last == nil:
		answer.status, answer.message = "deploying", "The deployment is stored; its state is not known yet"
		code = fasthttp.StatusAccepted
	case settled && last.Generation > res.Generation:
		// A later change or a rollback has replaced this write. The deployment may be running, but not as the client
		// asked.
		answer.status, answer.message = "replaced", "Another change or a rollback replaced it"
	case settled && last.Condition != model.DeploymentDown && last.failed(res.Generation):
		answer.status, answer.message = "failed", "The rollout has failed; the previous revision was kept"
	case settled && last.Condition == model.DeploymentRunning:
		answer.status, answer.message = "running", "The deployment runs in all its environments"
	case settled:
		answer.status, answer.message = "down", "The deployment is down"
	default:
		answer.status, answer.message = "deploying", "The deployment is stored and still being brought up"
		code = fasthttp.StatusAccepted
	}
	if !last.deleting() {
		answer.condition = last.Condition
		if last.Status != nil && last.Status.LastError != "" {
			answer.message += ": " + last.Status.LastError
		}
	}
	return rq.AnswerJSON(code, rq.WithWarnings(answer.append(nil)))
}

// deploymentAnswer is the response to a PUT of a deployment.
type deploymentAnswer struct {
	id, status, message string
	generation          uint64
	// condition is empty unless the client waited.
	condition model.DeploymentCondition
}

func (a deploymentAnswer) append(dst []byte) []byte {
	dst = AppendOutcome(dst, a.id, a.status, a.message)
	dst = append(dst, `,"generation":`...)
	dst = strconv.AppendUint(dst, a.generation, 10)
	if a.condition != "" {
		dst = append(dst, `,"condition":`...)
		dst = web.AppendJSONString(dst, string(a.condition), false)
	}
	return append(dst, '}', '\n')
}

// DeleteDeployment marks the deployment as deleted. With ?wait= it responds once the last
// unit is gone. With ?cluster= it removes the deployment from one cluster, and deletes it if it has
// no other.
func DeleteDeployment(rq web.Request, name string) error {
	if err := rq.RefuseEmpty("cluster", "env"); err != nil {
		return err
	}
	cluster, err := rq.QueryAlias("cluster", "env")
	if err != nil {
		return err
	}
	rq.SetAuditCluster(cluster)
	dryRun, _, err := rq.QueryBool("dry_run")
	switch {
	case err != nil:
		return err
	case dryRun && cluster != "":
		return noDryRunWith("cluster")
	case dryRun:
		return deletionOfDeployment(name).dryRun(rq)
	}
	key, pre, err := rq.WriteOptions()
	if err != nil {
		return err
	}
	if pre, err = pre.Resolve(rq, storage.DeploymentPrefix, name); err != nil {
		return err
	}
	if cluster == "" {
		return deleteDeployment(rq, name, "", web.CommandID(key, ""), pre)
	}
	for attempt := 1; ; attempt++ {
		version, only, err := onlyIn(rq, name, cluster)
		if errors.Is(err, errNoDeployment) {
			return answerDeletedBefore(rq, name, cluster, key, pre)
		}
		if err != nil {
			return err
		}
		if !only {
			return removeFromCluster(rq, cluster)
		}
		// Delete on the condition that the deployment is unchanged, because another target may have been added since
		// onlyIn checked. In that case the next attempt removes only this cluster.
		seen, id := pre, web.CommandID(key, "")
		if seen.Version == 0 {
			seen.Version = version
			if attempt > 1 || version == 0 { // the first id covers the version that the first attempt read
				id = web.UpdateCommandID(key, "delete", version)
			}
		}
		err = deleteDeployment(rq, name, cluster, id, seen)
		if err == nil || pre.Version != 0 || attempt == web.MaxUpdateAttempts || model.CodeOf(err) != model.CodeFailedPrecondition {
			return err
		}
	}
}

// deleteDeployment deletes a deployment from all clusters. The response field deleted_envs lists the environments that
// have a unit when the request arrives, or the deployment's targets if there are no units. cluster is the cluster named
// in the request, if any, and id is the command's id.
func deleteDeployment(rq web.Request, name, cluster, id string, pre web.Precondition) error {
	wait, err := rq.QueryWait()
	if err != nil {
		return err
	}
	envs, err := environmentsOf(rq, name)
	if err != nil {
		return err
	}
	res, err := deletionOfDeployment(name).commit(rq, id, pre)
	if err != nil {
		return pre.TranslateError(err)
	}
	code, message := fasthttp.StatusOK, "Deployment deleted across environments"
	if wait > 0 {
		last, gone, err := awaitDeployment(rq, name, res.Index, wait, func(d *observedDeployment) bool {
			// A newer put cancels the delete, so there is nothing left to wait for.
			return d == nil || d.DeletionRequestedAt == nil
		})
		if err != nil {
			rq.Node.Logger.Warn("watch deployment for a waiting client", "key", name, "err", err)
		}
		switch {
		case !gone:
			code, message = fasthttp.StatusAccepted, "Deployment is being deleted across environments"
		case last != nil:
			message = "Deployment was deleted and has been created again"
		}
	}
	return rq.AnswerJSON(code, appendDeletion(nil, name, message, cluster, envs))
}

// answerDeletedBefore handles a request to remove a deployment from one cluster, if the deployment does not exist. The
// request may be a retry whose first attempt deleted the whole deployment, because that was its only cluster. To find
// out, the delete is sent again with the same idempotency key. The store remembers the key, but may report a conflict,
// because the resource version that the first attempt sent is no longer known. Such a conflict counts as success.
func answerDeletedBefore(rq web.Request, name, cluster, key string, pre web.Precondition) error {
	if key == "" {
		return pre.TranslateError(web.DeploymentMissing(name))
	}
	match := pre.Version
	if match == 0 {
		match = noVersion // keeps a deployment that is created in the meantime
	}
	_, err := rq.Apply(storage.DeleteDeployment{Key: name, IfMatch: match}, web.CommandID(key, ""))
	switch code := model.CodeOf(err); {
	case err == nil, code == model.CodeConflict:
	case code == model.CodeFailedPrecondition && pre.Version == 0:
		return web.DeploymentMissing(name)
	default:
		return pre.TranslateError(err)
	}
	return rq.AnswerJSON(fasthttp.StatusOK, appendDeletion(nil, name, "Deployment deleted across environments", cluster, []string{cluster}))
}

func appendDeletion(dst []byte, id, message, cluster string, envs []string) []byte {
	dst = append(dst, `{"message":`...)
	dst = web.AppendJSONString(dst, message, false)
	dst = append(dst, `,"id":`...)
	dst = web.AppendJSONString(dst, id, false)
	if cluster != "" {
		dst = append(dst, `,"cluster":`...)
		dst = web.AppendJSONString(dst, cluster, false)
	}
	dst = append(dst, `,"deleted_envs":[`...)
	for i, env := range envs {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = web.AppendJSONString(dst, env, false)
	}
	return append(dst, ']', '}', '\n')
}

// environmentsOf returns the environments where a deployment has units or, if it has no units,
// where it should have them. It returns none for a deployment that does not exist.
func environmentsOf(rq web.Request, name string) ([]string, error) {
	var envs []string
	_, err := rq.View(storage.ReadOptions{}, func(r storage.Reader) error {
		envs = nil
		units, err := storage.DecodeUnits(r, name)
		if err != nil {
			return err
		}
		for _, unit := range units {
			envs = append(envs, unit.Cluster)
		}
		if len(envs) > 0 {
			return nil
		}
		doc, err := r.Get(storage.DeploymentKey(name))
		if err != nil || doc == nil {
			return err
		}
		d, err := model.ParseDeployment(doc)
		if err != nil {
			return fmt.Errorf("decode deployment %q: %w", name, err)
		}
		envs = d.Environments()
		if len(envs) == 0 {
			for _, placed := range d.PlacedOn {
				envs = append(envs, placed.Cluster)
			}
		}
		return nil
	})
	slices.Sort(envs)
	return slices.Compact(envs), err
}
