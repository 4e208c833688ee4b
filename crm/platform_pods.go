package crm

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/model"
)

// Method invocations and log reads bypass the cluster's concurrency limit, and are not counted in its metrics: a method
// that hangs, or a container without a log, is not a failure of the cluster. These constants name the two calls in
// errors.
const callInvoke, callLogs = "invoke", "logs"

// RunningGrid implements Pods.
func (c *platformClient) RunningGrid(ctx context.Context, id string) (model.RunningGrid, error) {
	grid, err := c.namespace.RunningGrid(ctx, id)
	grid.Cluster = c.cluster
	return grid, c.explainCall(err)
}

// Invoke implements Pods.
func (c *platformClient) Invoke(ctx context.Context, grid model.RunningGrid, collection string, call model.Call) (model.CallResult, error) {
	result, err := c.namespace.Invoke(ctx, grid, collection, call)
	return result, c.explainCall(err)
}

// OpenShard implements Pods.
func (c *platformClient) OpenShard(ctx context.Context, grid model.RunningGrid, collection string, partition uint32) (*kube.OpenedShard, error) {
	shard, err := c.namespace.OpenShard(ctx, grid, collection, partition)
	return shard, c.explainCall(err)
}

// DialGuard implements Pods.
func (c *platformClient) DialGuard(ctx context.Context, grid model.RunningGrid) (net.Conn, tunnel.GuardReport, error) {
	conn, report, err := kube.DialGuard(ctx, c.namespace, grid.Pod)
	return conn, report, c.explainCall(err)
}

func (c *platformClient) explainCall(err error) error {
	if errors.As(err, new(*model.Error)) {
		return err
	}
	return c.explain(callInvoke, err)
}

// LogSources implements Pods.
func (c *platformClient) LogSources(ctx context.Context, id string, dataGrid bool) ([]kube.LogSource, error) {
	sources, err := c.namespace.LogSources(ctx, id, dataGrid)
	return sources, c.explain(callLogs, err)
}

// Log implements Pods.
func (c *platformClient) Log(ctx context.Context, r kube.LogRequest) ([]model.LogLine, bool, error) {
	lines, cut, err := c.namespace.Log(ctx, r)
	if kube.IsMissingPermission(err) {
		err = &kube.Error{Kind: kube.ErrForbidden, Message: fmt.Sprintf("the right to get pods/log is missing; to grant it, run %s", grantCommand(ctx, c.cluster, c.namespace))}
	}
	return lines, cut, c.explain(callLogs, err)
}

// CountPods implements Pods.
func (c *platformClient) CountPods(ctx context.Context, id string) (map[string]model.PodCount, error) {
	return askNamespace(ctx, c, CallStatus, Origin{}, id, c.namespace.CountPods)
}

// RestartFunctions implements Pods.
func (c *platformClient) RestartFunctions(ctx context.Context, id string) (model.ClusterRestart, error) {
	return askNamespace(ctx, c, CallChange, Origin{}, id, c.namespace.RestartFunctions)
}

// FunctionsRestarted implements Pods.
func (c *platformClient) FunctionsRestarted(ctx context.Context, id string) (model.ClusterRestart, error) {
	return askNamespace(ctx, c, CallStatus, Origin{}, id, c.namespace.FunctionsRestarted)
}

// RestartDataGrid implements Pods.
func (c *platformClient) RestartDataGrid(ctx context.Context, from Origin, id, known string) error {
	return c.inNamespace(ctx, CallChange, from, func(ctx context.Context) error { return c.namespace.Restart(ctx, id, known) })
}

// PrepareRestart implements Pods.
func (c *platformClient) PrepareRestart(ctx context.Context, id, known string) (model.RestartPlan, error) {
	return askNamespace(ctx, c, CallChange, Origin{}, id, func(ctx context.Context, id string) (model.RestartPlan, error) {
		return c.namespace.PrepareRestart(ctx, id, known)
	})
}

// UpgradeAgent implements Pods.
func (c *platformClient) UpgradeAgent(ctx context.Context, image string, dryRun bool) (model.AgentUpgrade, error) {
	if c.site == nil { // the cluster has only just got its agent
		return model.AgentUpgrade{}, c.explain("upgrade", tunnel.ErrNoAgent)
	}
	for {
		if step, err := c.namespace.UpgradeAgent(ctx, image, dryRun); !errors.Is(err, kube.ErrConflict) {
			return step, c.explain("upgrade", err)
		}
	}
}
