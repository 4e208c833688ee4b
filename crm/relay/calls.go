package relay

import (
	"cmp"
	"context"
	"errors"
	"net"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

// RunningGrid finds the data grid that serves a unit.
func (r *Relay) RunningGrid(ctx context.Context, unit model.UnitStatus) (model.RunningGrid, error) {
	ctx, cancel := context.WithTimeout(ctx, r.cfg.Timeout)
	defer cancel()
	return askGrid(r, unit.Cluster, func(c crm.Pods) (model.RunningGrid, error) {
		return c.RunningGrid(ctx, cmp.Or(unit.CRMID, unit.ID))
	})
}

// Invoke runs a method in a data grid, at most once.
func (r *Relay) Invoke(ctx context.Context, grid model.RunningGrid, collection string, call model.Call) (model.CallResult, error) {
	return askGrid(r, grid.Cluster, func(c crm.Pods) (model.CallResult, error) {
		return c.Invoke(ctx, grid, collection, call)
	})
}

// OpenShard connects to a shard of a data grid. The caller must close it.
func (r *Relay) OpenShard(ctx context.Context, grid model.RunningGrid, collection string, partition uint32) (objects.Shard, error) {
	return askGrid(r, grid.Cluster, func(c crm.Pods) (objects.Shard, error) {
		shard, err := c.OpenShard(ctx, grid, collection, partition)
		if err != nil {
			return nil, err
		}
		return shard, nil
	})
}

// DialGuard connects to the guard of a data grid, which is a sidecar in the data grid's pod. The caller must close the
// connection.
func (r *Relay) DialGuard(ctx context.Context, grid model.RunningGrid) (conn net.Conn, _ tunnel.GuardReport, _ error) {
	report, err := askGrid(r, grid.Cluster, func(c crm.Pods) (report tunnel.GuardReport, err error) {
		conn, report, err = c.DialGuard(ctx, grid)
		return report, err
	})
	return conn, report, err
}

// askGrid runs a query that needs access to a cluster's Kubernetes. Unlike askPods, it does not count against the
// cluster's limit of concurrent queries, because calls to one class that hangs would use up that limit. The API limits
// these requests per deployment instead.
func askGrid[T any](r *Relay, cluster string, question func(crm.Pods) (T, error)) (none T, _ error) {
	client, known := r.fleet.Client(cluster)
	if !known {
		return none, toAPIError(cluster, errNoClient)
	}
	able := crm.AccessOf(client).Pods
	if able == nil {
		return none, toAPIError(cluster, r.whyNoPods(cluster))
	}
	value, err := question(able)
	if errors.As(err, new(*crm.CallError)) {
		err = toAPIError(cluster, err)
	}
	return value, err
}
