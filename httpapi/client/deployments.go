package client

import (
	"context"
	"encoding/json"
	"iter"
	"net/http"
	"net/url"
	"strconv"

	core "github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// Deployments has the calls for deployments, which run classes in clusters. Changes take effect
// after the call returns; see [Wait] and Follow.
type Deployments struct{ c *Client }

// DeploymentFilter selects deployments; empty fields select all.
type DeploymentFilter struct {
	Package, Class string
	// Target selects the deployments that name this cluster or environment as a target.
	Target string
	// Cluster selects the deployments that have units in this cluster.
	Cluster   string
	Condition model.DeploymentCondition
	// KeyPattern is a substring of the key.
	KeyPattern string
}

func (f DeploymentFilter) query() url.Values {
	return set(url.Values{}, "package_name", f.Package, "class_key", f.Class, "target_env", f.Target, "cluster", f.Cluster,
		"condition", string(f.Condition), "name_pattern", f.KeyPattern)
}

// Get reads a deployment.
func (s Deployments) Get(ctx context.Context, key string, opts ...Option) (model.Deployment, error) {
	return get[model.Deployment](ctx, s.c, read(nil, core.Deployments, key), opts)
}

// Summary returns a deployment's status and the reason for it, in one line.
func (s Deployments) Summary(ctx context.Context, key string, opts ...Option) (model.DeploymentSummary, error) {
	return get[model.DeploymentSummary](ctx, s.c, read(url.Values{"view": {"summary"}}, core.Deployments, key), opts)
}

// YAML returns a deployment as a manifest that can be applied again.
func (s Deployments) YAML(ctx context.Context, key string, opts ...Option) (string, error) {
	return s.c.text(ctx, read(url.Values{"view": {"yaml"}}, core.Deployments, key), opts)
}

// List reads deployments, in the order of their keys.
func (s Deployments) List(ctx context.Context, filter DeploymentFilter, opts ...Option) iter.Seq2[model.Deployment, error] {
	return pages[model.Deployment](ctx, s.c, read(filter.query(), core.Deployments), opts)
}

// Summaries returns a one-line summary of each deployment.
func (s Deployments) Summaries(ctx context.Context, filter DeploymentFilter, opts ...Option) iter.Seq2[model.DeploymentSummary, error] {
	q := filter.query()
	q.Set("view", "summary")
	return pages[model.DeploymentSummary](ctx, s.c, read(q, core.Deployments), opts)
}

// Put creates or replaces a deployment.
func (s Deployments) Put(ctx context.Context, d model.Deployment, opts ...Option) (Result, error) {
	body, err := core.WrapInBraces(model.EncodeDeployment(d))
	if err != nil {
		return Result{}, err
	}
	return s.c.change(ctx, write(http.MethodPut, useWrite|useAbsent|useForce|useTakeOver|useAllow|useWait, body, core.Deployments, d.Key), opts)
}

// PlanPut reports where a deployment would run, and why. It changes nothing.
func (s Deployments) PlanPut(ctx context.Context, d model.Deployment, opts ...Option) (Plan, error) {
	body, err := core.WrapInBraces(model.EncodeDeployment(d))
	if err != nil {
		return Plan{}, err
	}
	k := write(http.MethodPut, useVersion|useForce|useTakeOver|useAllow, body, core.Deployments, d.Key)
	return get[Plan](ctx, s.c, k.dry(), opts)
}

// Plan reports where a deployment should run now, and why.
func (s Deployments) Plan(ctx context.Context, key string, opts ...Option) (Plan, error) {
	return get[Plan](ctx, s.c, read(nil, core.Deployments, key, "plan"), opts)
}

// Delete deletes a deployment and its units, everywhere or, with [InCluster], in one cluster.
func (s Deployments) Delete(ctx context.Context, key string, opts ...Option) (Result, error) {
	return s.c.change(ctx, write(http.MethodDelete, useWrite|useCluster|useWait, nil, core.Deployments, key), opts)
}

// PlanDelete reports what Delete would do. It changes nothing.
func (s Deployments) PlanDelete(ctx context.Context, key string, opts ...Option) (DeletionPlan, error) {
	return get[DeletionPlan](ctx, s.c, write(http.MethodDelete, useVersion, nil, core.Deployments, key).dry(), opts)
}

// Revisions returns a deployment's retained revisions, oldest first.
func (s Deployments) Revisions(ctx context.Context, key string, opts ...Option) iter.Seq2[model.Revision, error] {
	return listUnpaged[model.Revision](ctx, s.c, read(nil, core.Deployments, key, core.Revisions), opts)
}

// Revision returns one revision.
func (s Deployments) Revision(ctx context.Context, key string, revision uint64, opts ...Option) (model.Revision, error) {
	return get[model.Revision](ctx, s.c, read(nil, core.Deployments, key, core.Revisions, number(revision)), opts)
}

// RevisionYAML returns one revision as a manifest that can be applied again.
func (s Deployments) RevisionYAML(ctx context.Context, key string, revision uint64, opts ...Option) (string, error) {
	return s.c.text(ctx, read(url.Values{"view": {"yaml"}}, core.Deployments, key, core.Revisions, number(revision)), opts)
}

// Diff compares two revisions, like diff -u. If to is 0, it uses the newest.
func (s Deployments) Diff(ctx context.Context, key string, from, to uint64, opts ...Option) (string, error) {
	q := url.Values{}
	if to > 0 {
		q.Set("to", number(to))
	}
	return s.c.text(ctx, read(q, core.Deployments, key, core.Revisions, number(from), "diff"), opts)
}

func number(n uint64) string { return strconv.FormatUint(n, 10) }

// Rollback rolls back to a revision. 0 means the newest revision that ran everywhere and differs from the current one.
// After an automatic rollback, 0 is refused as a likely mistake; pass [Allow] to roll back anyway.
func (s Deployments) Rollback(ctx context.Context, key string, revision uint64, opts ...Option) (Result, error) {
	k, err := rollback(key, revision, useWrite|useAllow)
	if err != nil {
		return Result{}, err
	}
	return s.c.change(ctx, k, opts)
}

// PlanRollback reports what Rollback would do. It changes nothing.
func (s Deployments) PlanRollback(ctx context.Context, key string, revision uint64, opts ...Option) (Plan, error) {
	k, err := rollback(key, revision, useVersion|useAllow)
	if err != nil {
		return Plan{}, err
	}
	return get[Plan](ctx, s.c, k.dry(), opts)
}

func rollback(key string, revision uint64, uses uses) (call, error) {
	body, err := json.Marshal(model.Rollback{Revision: revision})
	return write(http.MethodPost, uses, body, core.Deployments, key, "rollback"), err
}

// Pause pauses the rollout of a change.
func (s Deployments) Pause(ctx context.Context, key string, opts ...Option) (Result, error) {
	return s.act(ctx, key, core.ActionPause, opts)
}

// Resume continues a paused rollout, or retries a failed one. It does not approve a revision that waits for an
// approval; use Approve for that.
func (s Deployments) Resume(ctx context.Context, key string, opts ...Option) (Result, error) {
	return s.act(ctx, key, core.ActionResume, opts)
}

// Approve lets a revision roll out to the clusters that are not canaries. It fails with a conflict unless that revision
// waits for an approval.
func (s Deployments) Approve(ctx context.Context, key string, revision uint64, opts ...Option) (Result, error) {
	body, err := json.Marshal(model.Rollback{Revision: revision})
	if err != nil {
		return Result{}, err
	}
	return s.c.change(ctx, write(http.MethodPost, useWrite, body, core.Deployments, key, core.ActionResume), opts)
}

// LiftWindows lets the present rollout change clusters outside their maintenance windows. Frozen clusters, whose window
// never opens, still wait. It needs the role operator.
func (s Deployments) LiftWindows(ctx context.Context, key string, opts ...Option) (Result, error) {
	return s.act(ctx, key, core.ActionLiftWindows, opts)
}

// LoseObjects allows the currently planned change to delete data grids and the objects in them.
func (s Deployments) LoseObjects(ctx context.Context, key string, opts ...Option) (Result, error) {
	return s.act(ctx, key, core.ActionLoseObjects, opts)
}

// Restart replaces the pod of a deployment's data grid, which must keep its objects on a volume. The call returns
// before the new pod runs.
func (s Deployments) Restart(ctx context.Context, key string) (Result, error) {
	return s.restart(ctx, key)
}

// RestartIn is Restart for the data grid in one cluster. Use it for a deployment that runs at every site.
func (s Deployments) RestartIn(ctx context.Context, key, cluster string) (Result, error) {
	return s.restart(ctx, key, InCluster(cluster))
}

// PrepareRestart reports what RestartIn would change, and makes the cluster pull the data grid's new image, if there is
// one. In the first call, leave the parameter prepared empty. While the result's Waits is set, call PrepareRestart
// again, and pass the result's Image as prepared.
func (s Deployments) PrepareRestart(ctx context.Context, key, cluster, prepared string) (model.RestartPlan, error) {
	k := write(http.MethodPost, useCluster, nil, core.Deployments, key, "prepare-restart")
	if prepared != "" {
		k.Query = url.Values{"prepared": {prepared}}
	}
	return get[model.RestartPlan](ctx, s.c, k, []Option{InCluster(cluster)})
}

// ForceRestartIn is RestartIn for a data grid that kept running after its volume was full. The restart may lose the
// writes made since the volume became full.
func (s Deployments) ForceRestartIn(ctx context.Context, key, cluster string) (Result, error) {
	return s.restart(ctx, key, InCluster(cluster), Force())
}

func (s Deployments) restart(ctx context.Context, key string, opts ...Option) (Result, error) {
	k := write(http.MethodPost, useCluster|useForce, nil, core.Deployments, key, core.ActionRestart)
	k.AtMostOnce = true
	return s.c.change(ctx, k, opts)
}

// Logs returns the logs of a deployment's pods. To follow them, call it again with the result's
// Next as q.After.
func (s Deployments) Logs(ctx context.Context, key string, q model.LogQuery) (model.Logs, error) {
	return get[model.Logs](ctx, s.c, read(core.LogParameters(q), core.Deployments, key, "logs"), nil)
}

func (s Deployments) act(ctx context.Context, key, action string, opts []Option) (Result, error) {
	return s.c.change(ctx, write(http.MethodPost, useWrite, nil, core.Deployments, key, action), opts)
}

// Units returns a deployment's units in each cluster, whether running or desired.
func (s Deployments) Units(ctx context.Context, key string, opts ...Option) iter.Seq2[model.UnitStatus, error] {
	return listUnpaged[model.UnitStatus](ctx, s.c, read(nil, core.Deployments, key, "units"), opts)
}

// AllUnits returns the units of all deployments.
func (s Deployments) AllUnits(ctx context.Context, opts ...Option) iter.Seq2[model.UnitStatus, error] {
	return listUnpaged[model.UnitStatus](ctx, s.c, read(nil, core.Units), opts)
}

// Tree returns a deployment with its clusters, units and their parts, each with its state.
func (s Deployments) Tree(ctx context.Context, key string, opts ...Option) (model.ResourceNode, error) {
	k := read(nil, core.Deployments, key, "tree")
	k.uses |= useReplicas
	return get[model.ResourceNode](ctx, s.c, k, opts)
}

// EndUnit deletes a leftover unit: an earlier package manager had replaced the unit with another one, and this control
// plane has kept it running since it took over. The call returns before the unit is gone.
func (s Deployments) EndUnit(ctx context.Context, key, id string) (Result, error) {
	return s.c.change(ctx, write(http.MethodDelete, 0, nil, core.Deployments, key, "units", id), nil)
}

// Events returns a deployment's most recent events, oldest first.
func (s Deployments) Events(ctx context.Context, key string, filter EventFilter, opts ...Option) iter.Seq2[model.Event, error] {
	return listUnpaged[model.Event](ctx, s.c, read(filter.query(), core.Deployments, key, core.Events), opts)
}

// CRMIDs returns the deployment's id in each cluster's CRM.
func (s Deployments) CRMIDs(ctx context.Context, key string, opts ...Option) (map[string]string, error) {
	answer, err := get[struct {
		ClusterIDs map[string]string `json:"cluster_ids"`
	}](ctx, s.c, read(nil, core.Deployments, key, "cluster-mappings"), opts)
	return answer.ClusterIDs, err
}
