package httpapi

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

func (s *Server) handleGetDeployment(rq request) error {
	key, err := rq.pathParam("key")
	if err != nil {
		return err
	}
	view, err := rq.queryView(viewFull, viewSummary, viewYAML, viewMethods)
	if err != nil {
		return err
	}
	switch {
	case view == viewMethods:
		return rq.answerMethods(key)
	case view != viewFull:
		return rq.answerView(key, view)
	case rq.fills():
		return rq.answerFilled(key)
	}
	return rq.answerDocument("deployment", storage.DeploymentPrefix, key)
}

// answerView responds with a deployment's summary, or with its desired state as YAML that can be
// applied.
func (rq request) answerView(key, view string) error {
	opts, err := rq.readOptions()
	if err != nil {
		return err
	}
	var d model.Deployment
	found := false
	if _, err := rq.view(opts, func(r storage.Reader) (err error) {
		d, found, err = readDeployment(r, key)
		return err
	}); err != nil {
		return err
	}
	if !found {
		return deploymentMissing(key)
	}
	rq.setETag(d.ResourceVersion)
	if view == viewSummary {
		return rq.answerValue(d.Summary())
	}
	return rq.answerWish(d)
}

// answerWish responds with a deployment's desired state, as YAML.
func (rq request) answerWish(d model.Deployment) error {
	text, err := wishOf(d)
	if err != nil {
		return err
	}
	return rq.answerYAML(text)
}

// wishOf returns the fields of a deployment that the user wrote, as YAML.
func wishOf(d model.Deployment) ([]byte, error) {
	members, err := model.EncodeDeployment(d)
	if err != nil {
		return nil, fmt.Errorf("encode deployment %q: %w", d.Key, err)
	}
	return yamlOf(members)
}

// handlePostDeployment creates or replaces a deployment. Existing clients accept only status 200
// here.
func (s *Server) handlePostDeployment(rq request) error {
	return rq.storeDeployment("", func(storage.Outcome) int { return fasthttp.StatusOK })
}

func (s *Server) handlePutDeployment(rq request) error {
	key, err := rq.pathParam("key")
	if err != nil {
		return err
	}
	return rq.storeDeployment(key, createdOr200)
}

// storeDeployment stores the desired state in the body, and waits for the outcome on request. If
// inPath is not empty, the deployment must have that key.
func (rq request) storeDeployment(inPath string, code func(storage.Outcome) int) error {
	key, pre, err := rq.putOptions()
	if err != nil {
		return err
	}
	wait, err := rq.queryWait()
	if err != nil {
		return err
	}
	dryRun, _, err := rq.queryBool("dry_run")
	if err != nil {
		return err
	}
	takeOver, _, err := rq.queryBool("take_over")
	if err != nil {
		return err
	}
	force, _, err := rq.queryBool("force")
	if err != nil {
		return err
	}
	d, err := decodeBody(rq, model.DecodeDeployment)
	if err = rq.allowStored(err, force, storage.DeploymentPrefix, d.Key); err != nil {
		return err
	}
	if inPath != "" {
		if err := requireName("key", d.Key, inPath); err != nil {
			return err
		}
	}
	if err := rq.refuseChecks(manifest.Set{Deployments: []model.Deployment{d}}, force); err != nil {
		return err
	}
	rq.warnFunctions(model.Manifest{Deployments: []model.Deployment{d}})
	rq.warnIneffective(d.Ineffective())
	rq.warnUnusedNames(d)
	if pre, err = pre.on(rq, storage.DeploymentPrefix, d.Key); err != nil {
		return err
	}
	mode, err := pre.mode(storage.Upsert)
	if err != nil {
		return err
	}
	cmd, err := storage.NewPutDeployment(d, mode, pre.version)
	if err != nil {
		return err
	}
	cmd.KeepOwner = !takeOver
	if dryRun {
		return rq.dryRunDeployment(cmd, d, pre)
	}
	res, err := rq.apply(cmd, requestID(key, ""))
	if err != nil {
		return pre.explain(err)
	}
	rq.setETag(res.ResourceVersion)
	rq.warnTargets(res.Index, cmd)
	rq.warnNamed(d)
	rq.warnVolumes(res.Index, cmd)
	answer := deploymentAnswer{id: d.Key, status: outcomeWord(res.Outcome), generation: res.Generation}
	answer.message = "Deployment " + answer.status + " successfully"
	if wait == 0 {
		return rq.answerJSON(code(res.Outcome), rq.withWarnings(answer.append(nil)))
	}
	return rq.answerWhenSettled(answer, res, code(res.Outcome), wait)
}

// answerWhenSettled waits until the deployment is running or known to be down. If the wait times
// out, it responds with 202: the desired state is stored but not yet reached.
func (rq request) answerWhenSettled(answer deploymentAnswer, res storage.Result, code int, wait time.Duration) error {
	last, settled, err := rq.awaitDeployment(answer.id, res.Index, wait, func(d *observedDeployment) bool {
		return d.settled(res.Generation)
	})
	if err != nil {
		// The write succeeded, even though its effect could not be watched.
		rq.s.deps.Logger.Warn("watch deployment for a waiting client", "key", answer.id, "err", err)
	}
	switch {
	case settled && last.deleting():
		answer.status, answer.message = "deleted", "The deployment was deleted meanwhile"
	case last == nil:
		answer.status, answer.message = "deploying", "The deployment is stored; its state is not known yet"
		code = fasthttp.StatusAccepted
	case settled && last.Generation > res.Generation:
		// A rollback creates a new revision, and that may be running, but it is not what the client
		// asked for.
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
	return rq.answerJSON(code, rq.withWarnings(answer.append(nil)))
}

// deploymentAnswer is the response to a PUT of a deployment.
type deploymentAnswer struct {
	id, status, message string
	generation          uint64
	// condition is empty unless the client waited.
	condition model.DeploymentCondition
}

func (a deploymentAnswer) append(dst []byte) []byte {
	dst = appendOutcome(dst, a.id, a.status, a.message)
	dst = append(dst, `,"generation":`...)
	dst = strconv.AppendUint(dst, a.generation, 10)
	if a.condition != "" {
		dst = append(dst, `,"condition":`...)
		dst = appendText(dst, string(a.condition), false)
	}
	return append(dst, '}', '\n')
}

// handleDeleteDeployment marks the deployment as deleted. With ?wait= it responds once the last
// unit is gone. With ?cluster= it removes the deployment from one cluster, and deletes it if it has
// no other.
func (s *Server) handleDeleteDeployment(rq request) error {
	name, err := rq.pathParam("key")
	if err != nil {
		return err
	}
	if err := rq.refuseEmpty("cluster", "env"); err != nil {
		return err
	}
	cluster, err := rq.queryAlias("cluster", "env")
	if err != nil {
		return err
	}
	dryRun, _, err := rq.queryBool("dry_run")
	switch {
	case err != nil:
		return err
	case dryRun && cluster != "":
		return noDryRunWith("cluster")
	case dryRun:
		return rq.dryRunDeleteDeployment(name)
	}
	key, pre, err := rq.writeOptions()
	if err != nil {
		return err
	}
	if pre, err = pre.on(rq, storage.DeploymentPrefix, name); err != nil {
		return err
	}
	if cluster == "" {
		return rq.deleteDeployment(name, "", requestID(key, ""), pre)
	}
	for attempt := 1; ; attempt++ {
		version, only, err := rq.onlyIn(name, cluster)
		if errors.Is(err, errNoDeployment) {
			return rq.answerDeletedBefore(name, cluster, key, pre)
		}
		if err != nil {
			return err
		}
		if !only {
			return rq.removeFromCluster(cluster)
		}
		// Another target may have been added since. In that case, remove only this one.
		seen, id := pre, requestID(key, "")
		if seen.version == 0 {
			seen.version = version
			if attempt > 1 || version == 0 { // the first id covers the version that the first attempt read
				id = changeID(key, "delete", version)
			}
		}
		err = rq.deleteDeployment(name, cluster, id, seen)
		if err == nil || pre.version != 0 || attempt == maxChanges || model.CodeOf(err) != model.CodeFailedPrecondition {
			return err
		}
	}
}

// deleteDeployment deletes a deployment from all clusters. deleted_envs lists the environments that
// have a unit when the request arrives, or the targets if there are no units. cluster is the
// cluster named in the request, if any, and id is the command's id.
func (rq request) deleteDeployment(name, cluster, id string, pre precondition) error {
	wait, err := rq.queryWait()
	if err != nil {
		return err
	}
	envs, err := rq.environmentsOf(name)
	if err != nil {
		return err
	}
	res, err := rq.apply(storage.DeleteDeployment{Key: name, IfMatch: pre.version}, id)
	if err != nil {
		return pre.explain(err)
	}
	code, message := fasthttp.StatusOK, "Deployment deleted across environments"
	if wait > 0 {
		last, gone, err := rq.awaitDeployment(name, res.Index, wait, func(d *observedDeployment) bool {
			// A newer put cancels the delete, so there is nothing left to wait for.
			return d == nil || d.DeletionRequestedAt == nil
		})
		if err != nil {
			rq.s.deps.Logger.Warn("watch deployment for a waiting client", "key", name, "err", err)
		}
		switch {
		case !gone:
			code, message = fasthttp.StatusAccepted, model.Sentence(model.ReasonStillDeleting, "across environments")
		case last != nil:
			message = "Deployment was deleted and has been created again"
		}
	}
	return rq.answerJSON(code, appendDeletion(nil, name, message, cluster, envs))
}

// answerDeletedBefore handles a request to delete a deployment from its only cluster when the
// deployment does not exist. If the request is a retry, its first attempt deleted the deployment.
// The store still knows the idempotency key, but the version that it applied to is no longer known.
func (rq request) answerDeletedBefore(name, cluster, key string, pre precondition) error {
	if key == "" {
		return pre.explain(deploymentMissing(name))
	}
	match := pre.version
	if match == 0 {
		match = noVersion // keeps a deployment that is created in the meantime
	}
	_, err := rq.apply(storage.DeleteDeployment{Key: name, IfMatch: match}, requestID(key, ""))
	switch code := model.CodeOf(err); {
	case err == nil, code == model.CodeConflict:
	case code == model.CodeFailedPrecondition && pre.version == 0:
		return deploymentMissing(name)
	default:
		return pre.explain(err)
	}
	return rq.answerJSON(fasthttp.StatusOK, appendDeletion(nil, name, "Deployment deleted across environments", cluster, []string{cluster}))
}

func appendDeletion(dst []byte, id, message, cluster string, envs []string) []byte {
	dst = append(dst, `{"message":`...)
	dst = appendText(dst, message, false)
	dst = append(dst, `,"id":`...)
	dst = appendText(dst, id, false)
	if cluster != "" {
		dst = append(dst, `,"cluster":`...)
		dst = appendText(dst, cluster, false)
	}
	dst = append(dst, `,"deleted_envs":[`...)
	for i, env := range envs {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendText(dst, env, false)
	}
	return append(dst, ']', '}', '\n')
}

// environmentsOf returns the environments where a deployment has units or, if it has no units,
// where it should have them. It returns none for a deployment that does not exist.
func (rq request) environmentsOf(name string) ([]string, error) {
	var envs []string
	_, err := rq.view(storage.ReadOptions{}, func(r storage.Reader) error {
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
