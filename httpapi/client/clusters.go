package client

import (
	"context"
	"iter"
	"net/http"

	core "github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// Clusters has the calls for clusters, in which deployments run.
type Clusters struct{ c *Client }

// Get reads a cluster with its health.
func (s Clusters) Get(ctx context.Context, name string, opts ...Option) (model.Cluster, error) {
	return get[model.Cluster](ctx, s.c, refreshed(core.Clusters, name), opts)
}

// List reads the clusters with their health.
func (s Clusters) List(ctx context.Context, opts ...Option) iter.Seq2[model.ClusterInfo, error] {
	return listUnpaged[model.ClusterInfo](ctx, s.c, refreshed(core.Clusters), opts)
}

// Health returns a cluster's health.
func (s Clusters) Health(ctx context.Context, name string, opts ...Option) (model.ClusterHealth, error) {
	return get[model.ClusterHealth](ctx, s.c, refreshed(core.Clusters, name, "health"), opts)
}

func refreshed(path ...string) call {
	k := read(nil, path...)
	k.uses |= useRefresh
	return k
}

// Create adds a cluster. It returns ErrConflict if the name is taken.
func (s Clusters) Create(ctx context.Context, cluster model.Cluster, opts ...Option) (Result, error) {
	return s.store(ctx, http.MethodPost, useKey, cluster, opts, core.Clusters)
}

// Put adds or replaces a cluster.
func (s Clusters) Put(ctx context.Context, cluster model.Cluster, opts ...Option) (Result, error) {
	return s.store(ctx, http.MethodPut, useWrite|useAbsent, cluster, opts, core.Clusters, cluster.Name)
}

func (s Clusters) store(ctx context.Context, method string, uses uses, cluster model.Cluster, opts []Option, path ...string) (Result, error) {
	body, err := core.ClusterBody(cluster)
	if err != nil {
		return Result{}, err
	}
	return s.c.change(ctx, write(method, uses, body, path...), opts)
}

// Delete removes a cluster. If units are recorded there, it requires [Force], and the units are
// forgotten, not stopped.
func (s Clusters) Delete(ctx context.Context, name string, opts ...Option) (Result, error) {
	return s.c.change(ctx, write(http.MethodDelete, useWrite|useForce, nil, core.Clusters, name), opts)
}

// PlanDelete reports what Delete would do. It changes nothing.
func (s Clusters) PlanDelete(ctx context.Context, name string, opts ...Option) (DeletionPlan, error) {
	return get[DeletionPlan](ctx, s.c, write(http.MethodDelete, useVersion|useForce, nil, core.Clusters, name).dry(), opts)
}

// Cordon stops new placements in a cluster.
func (s Clusters) Cordon(ctx context.Context, name string, opts ...Option) (Result, error) {
	return s.c.change(ctx, write(http.MethodPost, useWrite, nil, core.Clusters, name, core.ActionCordon), opts)
}

// Protect reserves a cluster for protected deployments. It returns ErrConflict while others have units there.
func (s Clusters) Protect(ctx context.Context, name string, opts ...Option) (Result, error) {
	return s.c.change(ctx, write(http.MethodPost, useWrite, nil, core.Clusters, name, core.ActionProtect), opts)
}

// Unprotect ends the protection of a cluster.
func (s Clusters) Unprotect(ctx context.Context, name string, opts ...Option) (Result, error) {
	return s.c.change(ctx, write(http.MethodPost, useWrite, nil, core.Clusters, name, core.ActionUnprotect), opts)
}

// Uncordon cancels a cordon or a drain.
func (s Clusters) Uncordon(ctx context.Context, name string, opts ...Option) (Result, error) {
	return s.c.change(ctx, write(http.MethodPost, useWrite, nil, core.Clusters, name, core.ActionUncordon), opts)
}

// Drain moves a cluster's deployments to other clusters.
func (s Clusters) Drain(ctx context.Context, name string, opts ...Option) (Result, error) {
	return s.c.change(ctx, write(http.MethodPost, useWrite, nil, core.Clusters, name, core.ActionDrain), opts)
}

// PlanDrain reports what Drain would do. It changes nothing.
func (s Clusters) PlanDrain(ctx context.Context, name string, opts ...Option) (DrainPlan, error) {
	return get[DrainPlan](ctx, s.c, write(http.MethodPost, useVersion, nil, core.Clusters, name, core.ActionDrain).dry(), opts)
}

// Units returns the recorded units of all deployments in a cluster.
func (s Clusters) Units(ctx context.Context, name string, opts ...Option) iter.Seq2[model.UnitStatus, error] {
	return listUnpaged[model.UnitStatus](ctx, s.c, read(nil, core.Clusters, name, "units"), opts)
}

// Events returns a cluster's most recent events, oldest first.
func (s Clusters) Events(ctx context.Context, name string, filter EventFilter, opts ...Option) iter.Seq2[model.Event, error] {
	return listUnpaged[model.Event](ctx, s.c, read(filter.query(), core.Clusters, name, core.Events), opts)
}

// Join registers a cluster if it is new, and issues a token for its agent.
func (s Clusters) Join(ctx context.Context, name string, asked model.JoinRequest) (model.JoinTicket, error) {
	return postOnce[model.JoinTicket](ctx, s.c, asked, core.Clusters, name, "agent")
}

// UpgradeAgent takes the next step of the upgrade of a cluster's agent. Call it every few seconds until the state is
// done or failed, even while the site does not answer. An empty image means the image in the nodes' setting
// agents.image.
func (s Clusters) UpgradeAgent(ctx context.Context, name, image string) (model.AgentUpgrade, error) {
	return postOnce[model.AgentUpgrade](ctx, s.c, model.AgentUpgradeRequest{Image: image}, core.Clusters, name, "agent", "upgrade")
}

// RevokeAgent revokes the tokens of a cluster's agent, and closes the agent's connection.
func (s Clusters) RevokeAgent(ctx context.Context, name string) (Result, error) {
	return s.c.change(ctx, write(http.MethodDelete, 0, nil, core.Clusters, name, "agent"), nil)
}
