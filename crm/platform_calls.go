package crm

import (
	"context"
	"errors"

	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/model"
)

// Invoker is a Client that takes the requests of users to data grids. A *model.Error is about the
// data grid, and a *CallError about Kubernetes.
type Invoker interface {
	// RunningGrid finds the data grid that serves a unit.
	RunningGrid(ctx context.Context, id string) (model.RunningGrid, error)
	// Invoke runs a method, at most once.
	Invoke(ctx context.Context, grid model.RunningGrid, collection string, call model.Call) (model.CallResult, error)
	// OpenShard connects to a shard that the data grid has opened. The caller must close it.
	OpenShard(ctx context.Context, grid model.RunningGrid, collection string, partition uint32) (*kube.OpenedShard, error)
}

var _ Invoker = (*platformClient)(nil)

// callInvoke names these calls in errors. They take none of the cluster's slots, and are not counted
// in its metrics, because a method that hangs or fails is not a failure of its cluster.
const callInvoke = "invoke"

// RunningGrid implements Invoker.
func (c *platformClient) RunningGrid(ctx context.Context, id string) (model.RunningGrid, error) {
	grid, err := c.namespace.RunningGrid(ctx, id)
	grid.Cluster = c.cluster
	return grid, c.explainCall(err)
}

// Invoke implements Invoker.
func (c *platformClient) Invoke(ctx context.Context, grid model.RunningGrid, collection string, call model.Call) (model.CallResult, error) {
	result, err := c.namespace.Invoke(ctx, grid, collection, call)
	return result, c.explainCall(err)
}

// OpenShard implements Invoker.
func (c *platformClient) OpenShard(ctx context.Context, grid model.RunningGrid, collection string, partition uint32) (*kube.OpenedShard, error) {
	shard, err := c.namespace.OpenShard(ctx, grid, collection, partition)
	return shard, c.explainCall(err)
}

func (c *platformClient) explainCall(err error) error {
	if errors.As(err, new(*model.Error)) {
		return err
	}
	return c.explain(callInvoke, err)
}
