package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	core "github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// ErrNotRestarted means that a cluster did not accept a restart of functions.
var ErrNotRestarted = errors.New("the functions were not restarted")

// RestartFunctions replaces the pods of a deployment's functions in all its clusters, and leaves the
// data grids alone. It returns before the new pods run. If some clusters fail, the others go on: the
// error is [ErrNotRestarted], and the result has the state of each.
func (s Deployments) RestartFunctions(ctx context.Context, key string) (model.FunctionRestart, error) {
	return s.restartFunctions(ctx, key)
}

// RestartFunctionsIn is RestartFunctions for one cluster.
func (s Deployments) RestartFunctionsIn(ctx context.Context, key, cluster string) (model.FunctionRestart, error) {
	return s.restartFunctions(ctx, key, InCluster(cluster))
}

func (s Deployments) restartFunctions(ctx context.Context, key string, opts ...Option) (model.FunctionRestart, error) {
	restart, err := get[model.FunctionRestart](ctx, s.c, write(http.MethodPost, useCluster, nil, core.Deployments, key, core.ActionRestartFunctions), opts)
	for _, one := range restart.Clusters {
		if one.State == model.RestartFailed {
			err = errors.Join(err, fmt.Errorf("%w in cluster %s: %s", ErrNotRestarted, one.Cluster, one.Message))
		}
	}
	return restart, err
}

// FunctionRestart returns, for each cluster, the progress of the last restart of functions that the cluster has
// accepted.
func (s Deployments) FunctionRestart(ctx context.Context, key string) (model.FunctionRestart, error) {
	return get[model.FunctionRestart](ctx, s.c, read(nil, core.Deployments, key, core.ActionRestartFunctions), nil)
}

// FunctionRestartIn is FunctionRestart for one cluster.
func (s Deployments) FunctionRestartIn(ctx context.Context, key, cluster string) (model.FunctionRestart, error) {
	return get[model.FunctionRestart](ctx, s.c, read(url.Values{"cluster": {cluster}}, core.Deployments, key, core.ActionRestartFunctions), nil)
}
