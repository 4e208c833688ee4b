package fleet

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/internal/documents"
	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/preview"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// CreateCluster answers POST /api/v1/clusters.
func CreateCluster(rq web.Request) error {
	return storeCluster(rq, "", storage.Create)
}

// PutCluster answers PUT /api/v1/clusters/{name}.
func PutCluster(rq web.Request, name string) error {
	return storeCluster(rq, name, storage.Upsert)
}

// storeCluster stores the cluster in the body. If inPath is not empty, the cluster must have that
// name.
func storeCluster(rq web.Request, inPath string, mode storage.PutMode) error {
	key, pre, err := rq.PutOptions()
	if err != nil {
		return err
	}
	c, err := web.DecodeBody(rq, model.DecodeCluster)
	if err != nil {
		return err
	}
	if inPath != "" {
		if err := web.RequireMatchingName("name", c.Name, inPath); err != nil {
			return err
		}
	}
	if pre, err = pre.Resolve(rq, storage.ClusterPrefix, c.Name); err != nil {
		return err
	}
	if mode, err = pre.PutMode(mode); err != nil {
		return err
	}
	rq.SetAuditCluster(c.Name)
	rq.WarnIneffective(c.Ineffective())
	c.ManagedBy = model.ManagedByAPI
	if c.Protected != nil && !*c.Protected && !web.MayUseVersions(rq) { // false must not raise the format of the state
		c.Protected = nil
	}
	id := web.CommandID(key, "")
	if mode != storage.Create {
		asked := pre.Version
		if pre.Version, err = inheritFromStored(rq, &c, asked); err != nil {
			return err
		}
		if pre.Version != asked { // the version is not the client's, and it differs when the client retries
			id = web.UpdateCommandID(key, "put", pre.Version)
		}
	}
	cmd, err := storage.NewPutCluster(c, mode, pre.Version)
	if err != nil {
		return err
	}
	left, err := addressChangeWarning(rq, c)
	if err != nil {
		return err
	}
	res, effects, err := writeCluster(rq, c, cmd, id)
	if err != nil {
		return pre.TranslateError(err)
	}
	if left != "" {
		rq.Ctx.Response.Header.Add(web.HeaderWarning, `299 - "`+web.HeaderSafe(left)+`"`)
	}
	return answerCluster(rq, c.Name, web.CreatedOr200(res.Outcome), web.OutcomeText(res.Outcome), res, effects)
}

// writeCluster commits cmd, which stores c. It also returns the effects of the write, such as deployments that come to
// the cluster or leave it.
func writeCluster(rq web.Request, c model.Cluster, cmd storage.PutCluster, id string) (res storage.Result, effects model.ClusterEffects, err error) {
	_, err = rq.ViewWithoutHeaders(storage.ReadOptions{}, func(r storage.Reader) (err error) {
		effects, err = plans.EffectsOf(r, c)
		return err
	})
	if err != nil {
		return res, effects, err
	}
	if res, err = rq.Apply(cmd, id); err != nil || res.Duplicate { // a repeated request causes nothing
		return res, model.ClusterEffects{}, err
	}
	plans.RecordFreeze(rq, c.Name, effects, res)
	return res, effects, nil
}

// inheritFromStored copies the maintenance window and the auto-detected settings from the stored cluster to its
// replacement c. It returns the resource version that the write must require, normally ifMatch. A cluster that is
// defined in the nodes' configuration can only be cordoned, drained or given a window. For such a cluster, a zero
// ifMatch becomes the version that was read, so that this check still holds at the write.
func inheritFromStored(rq web.Request, c *model.Cluster, ifMatch uint64) (uint64, error) {
	present, found, err := storedCluster(rq, c.Name)
	if err != nil || !found {
		return ifMatch, err
	}
	c.KeepDetected(present)
	c.KeepWindow(present)
	if present.ManagedBy != model.ManagedByConfig {
		return ifMatch, nil
	}
	ifMatch = cmp.Or(ifMatch, present.ResourceVersion)
	return ifMatch, documents.CheckConfiguredClusterChange(present, c)
}

// storedCluster reads a cluster's document.
func storedCluster(rq web.Request, name string) (c model.Cluster, found bool, err error) {
	_, err = rq.View(storage.ReadOptions{}, func(r storage.Reader) error {
		doc, err := r.Get(storage.ClusterKey(name))
		if err != nil || doc == nil {
			found = false
			return err
		}
		found = true
		if c, err = model.ParseCluster(doc); err != nil {
			return fmt.Errorf("read cluster %q: %w", name, err)
		}
		return nil
	})
	return c, found, err
}

// answerCluster responds to a write of a cluster. It first waits until this node's in-memory copy of the clusters
// includes the write, so that the client can read its own write from this node.
func answerCluster(rq web.Request, name string, code int, word string, res storage.Result, effects model.ClusterEffects) error {
	rq.Node.WaitForWriteInClusterView(res.Index)
	rq.SetETag(res.ResourceVersion)
	body := documents.AppendOutcome(nil, name, word, documents.OutcomeMessage("Cluster", word))
	encoded, err := json.Marshal(effects)
	if err != nil {
		return fmt.Errorf("encode effects: %w", err)
	}
	if string(encoded) != "{}" {
		body = append(append(body, `,"effects":`...), encoded...)
	}
	return rq.AnswerJSON(code, rq.WithWarnings(append(body, '}', '\n')))
}

// CordonCluster answers POST /api/v1/clusters/{name}/cordon.
func CordonCluster(rq web.Request) error {
	return changeCluster(rq, "cordoned", func(c *model.Cluster) { c.Cordoned = true })
}

// UncordonCluster answers POST /api/v1/clusters/{name}/uncordon.
func UncordonCluster(rq web.Request) error {
	return changeCluster(rq, "uncordoned", func(c *model.Cluster) { c.Cordoned, c.Draining = false, false })
}

// ProtectCluster answers POST /api/v1/clusters/{name}/protect.
func ProtectCluster(rq web.Request) error {
	return changeCluster(rq, "protected", func(c *model.Cluster) { c.Protected = new(true) })
}

// UnprotectCluster answers POST /api/v1/clusters/{name}/unprotect.
func UnprotectCluster(rq web.Request) error {
	return changeCluster(rq, "unprotected", func(c *model.Cluster) {
		if c.IsProtected() { // otherwise the write must not raise the format of the state
			c.Protected = new(false)
		}
	})
}

// DrainCluster answers POST /api/v1/clusters/{name}/drain.
func DrainCluster(rq web.Request) error {
	dryRun, _, err := rq.QueryBool("dry_run")
	if err != nil {
		return err
	}
	if dryRun {
		return plans.DryRunDrain(rq)
	}
	if preview.IsSent(rq) {
		if _, err := rq.View(storage.ReadOptions{}, func(r storage.Reader) error { return plans.CheckDrainPreview(rq, r) }); err != nil {
			return err
		}
	}
	return changeCluster(rq, "draining", func(c *model.Cluster) { c.Draining = true })
}

// changeCluster changes the cluster named in the path, even if the cluster comes from the nodes' configuration. word is
// the status in the response.
func changeCluster(rq web.Request, word string, change func(*model.Cluster)) error {
	name, err := rq.PathParam("name")
	if err != nil {
		return err
	}
	key, pre, err := rq.WriteOptions()
	if err != nil {
		return err
	}
	var begun uint64
	if pre.Version == 0 {
		if begun, err = documents.FirstAttemptIndex(rq, word+" cluster "+name); err != nil {
			return err
		}
	}
	for attempt := 1; ; attempt++ {
		c, found, err := storedCluster(rq, name)
		switch {
		case err != nil:
			return err
		case !found:
			return pre.TranslateError(web.ClusterMissing(name))
		case begun != 0 && c.ResourceVersion > begun:
			// This is a retry of a request whose change was made, but whose response was lost. Do not repeat the
			// change, so that later changes are kept.
			rq.SetIndex(c.ResourceVersion)
			return answerCluster(rq, name, fasthttp.StatusOK, "unchanged", storage.Result{Index: c.ResourceVersion, ResourceVersion: c.ResourceVersion}, model.ClusterEffects{})
		}
		change(&c)
		version := cmp.Or(pre.ExpectedVersion(c.ResourceVersion), c.ResourceVersion)
		cmd, err := storage.NewPutCluster(c, storage.Update, version)
		if err != nil {
			return err
		}
		res, effects, err := writeCluster(rq, c, cmd, web.UpdateCommandID(key, word, version))
		switch {
		case err == nil && res.Outcome == storage.Unchanged:
			return answerCluster(rq, name, fasthttp.StatusOK, "unchanged", res, effects)
		case err == nil:
			return answerCluster(rq, name, fasthttp.StatusOK, word, res, effects)
		case pre.Version != 0 || attempt == web.MaxUpdateAttempts || model.CodeOf(err) != model.CodeFailedPrecondition:
			return pre.TranslateError(err)
		}
	}
}

// DeleteCluster answers DELETE /api/v1/clusters/{name}.
func DeleteCluster(rq web.Request, name string) error {
	key, pre, err := rq.WriteOptions()
	if err != nil {
		return err
	}
	force, _, err := rq.QueryBool("force")
	if err != nil {
		return err
	}
	if !force {
		if err := checkNotTargeted(rq, name); err != nil {
			return err
		}
	}
	dryRun, _, err := rq.QueryBool("dry_run")
	if err != nil {
		return err
	}
	if dryRun {
		return documents.DryRunDeleteCluster(rq, name, force)
	}
	if pre, err = pre.Resolve(rq, storage.ClusterPrefix, name); err != nil {
		return err
	}
	res, err := documents.DeleteCluster(rq, name, force, web.CommandID(key, ""), pre)
	if err != nil {
		return pre.TranslateError(err)
	}
	rq.Node.WaitForWriteInClusterView(res.Index)
	if rq.Node.IsClusterConfigured != nil && rq.Node.IsClusterConfigured(name) {
		rq.SetIndex(res.Index)
		return rq.AnswerJSON(fasthttp.StatusOK, append(documents.AppendOutcome(nil, name, "deleted", stillConfiguredWarning), '}', '\n'))
	}
	rq.Ctx.SetStatusCode(fasthttp.StatusNoContent)
	return nil
}

// stillConfiguredWarning warns that a deleted cluster will come back, because the node's configuration still names it.
const stillConfiguredWarning = "The cluster is deleted, but the configuration of this node still names it: " +
	"it comes back when a node with that configuration becomes the leader, at the latest after a restart. Remove it from the configuration first"

// maxNamed is how many deployments are listed when the deletion of a cluster is refused.
const maxNamed = 5

// checkNotTargeted refuses to delete a cluster while any deployment names it in target_envs, even if the cluster is
// drained. Without the cluster, those deployments cannot reach their desired state, and a cluster that took over from
// it in a failover would replace a target that no longer exists. If a deployment adds the cluster between this check
// and the delete, the deployment's conditions report the problem.
func checkNotTargeted(rq web.Request, cluster string) error {
	var named []string
	more := 0
	_, err := rq.View(storage.ReadOptions{}, func(r storage.Reader) error {
		named, more = nil, 0
		doc, err := r.Get(storage.ClusterKey(cluster))
		if err != nil || doc == nil {
			return err // the command reports what is missing
		}
		return storage.ByEnvironment.Scan(r, cluster, "", func(key string) (bool, error) {
			d, found, err := web.ReadDeployment(r, key)
			switch {
			case err != nil || !found || d.DeletionRequestedAt != nil:
			case len(named) == maxNamed:
				more++
			default:
				named = append(named, key)
			}
			return true, err
		})
	})
	if err != nil || len(named) == 0 {
		return err
	}
	list := strings.Join(named, ", ")
	if more > 0 {
		list += fmt.Sprintf(" and %d more", more)
	}
	refusal := model.Errorf(model.CodeConflict, "cluster %q is named in target_envs by %s: remove it from them first, or force the deletion", cluster, list).Because(model.ReasonNamedAsTarget)
	refusal.Subjects = named
	return refusal
}
