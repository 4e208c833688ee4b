package client

import (
	"context"
	"iter"
	"net/url"

	core "github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// Records has the calls that query the clusters' CRMs directly, at the time of the call.
type Records struct{ c *Client }

// RecordFilter selects records; empty fields select all.
type RecordFilter struct {
	Cluster, Package, Class string
	// Environment is the CRM's name for the environment, or the name of the cluster.
	Environment string
	// Status is a condition or a phase.
	Status string
}

// List returns the clusters' records. If some clusters do not respond, a [*PartialError] comes
// last.
func (s Records) List(ctx context.Context, filter RecordFilter, opts ...Option) iter.Seq2[model.DeploymentRecord, error] {
	k := read(set(url.Values{}, "cluster", filter.Cluster, "package_name", filter.Package, "class_key", filter.Class,
		"environment", filter.Environment, "status", filter.Status), core.DeploymentRecords)
	k.uses, k.partial = 0, true
	return listUnpaged[model.DeploymentRecord](ctx, s.c, k, opts)
}

// Get returns a unit's record. id is the unit's id or the key of its deployment. Get searches all clusters, or one with
// [InCluster].
func (s Records) Get(ctx context.Context, id string, opts ...Option) (model.DeploymentRecord, error) {
	k := read(nil, core.DeploymentRecords, id)
	k.uses = useCluster
	return get[model.DeploymentRecord](ctx, s.c, k, opts)
}

// Status is the state of a deployment or a unit, in the CRMs' terms.
type Status struct {
	ID string `json:"id"`
	// Status is Running, Down or Pending.
	Status  string `json:"status"`
	Phase   string `json:"phase"`
	Message string `json:"message"`
	// LastUpdated is a time in the format that the CRM or the control plane has reported, usually RFC 3339.
	LastUpdated string `json:"last_updated"`
	// Condition and Units are set for a deployment.
	Condition model.DeploymentCondition `json:"condition"`
	Units     []model.UnitStatus        `json:"units"`
}

// Status returns the status of a deployment, by its key, or of a unit, by its id. With a key and
// [InCluster], it returns the status of the deployment's unit in that cluster.
func (s Records) Status(ctx context.Context, id string, opts ...Option) (Status, error) {
	k := read(nil, "deployment-status", id)
	k.uses |= useCluster
	return get[Status](ctx, s.c, k, opts)
}

// Topology returns a graph of what is deployed where.
func (s Records) Topology(ctx context.Context, opts ...Option) (model.TopologySnapshot, error) {
	return get[model.TopologySnapshot](ctx, s.c, read(nil, "topology"), opts)
}

// DataPlane returns a graph of a cluster's data plane, as its CRM sees it.
func (s Records) DataPlane(ctx context.Context, cluster string) (model.TopologySnapshot, error) {
	return get[model.TopologySnapshot](ctx, s.c, read(set(url.Values{"source": {"zenoh"}}, "cluster", cluster), "topology"), nil)
}
