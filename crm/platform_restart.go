package crm

import (
	"context"

	"github.com/oprc/oprc-pm/model"
)

// FunctionRestarter is a Client that can replace the pods of a unit's functions. Its results name
// no cluster.
type FunctionRestarter interface {
	// RestartFunctions returns once Kubernetes has accepted the restart.
	RestartFunctions(ctx context.Context, id string) (model.ClusterRestart, error)
	// FunctionsRestarted tells how far the last restart is.
	FunctionsRestarted(ctx context.Context, id string) (model.ClusterRestart, error)
}

var _ FunctionRestarter = (*platformClient)(nil)

// RestartFunctions implements FunctionRestarter.
func (c *platformClient) RestartFunctions(ctx context.Context, id string) (restart model.ClusterRestart, err error) {
	err = c.once(ctx, CallChange, Origin{}, func(ctx context.Context) (err error) {
		restart, err = c.namespace.RestartFunctions(ctx, id)
		return c.explain(CallChange, err)
	})
	return restart, err
}

// FunctionsRestarted implements FunctionRestarter.
func (c *platformClient) FunctionsRestarted(ctx context.Context, id string) (restart model.ClusterRestart, err error) {
	err = c.once(ctx, CallStatus, Origin{}, func(ctx context.Context) (err error) {
		restart, err = c.namespace.FunctionsRestarted(ctx, id)
		return c.explain(CallStatus, err)
	})
	return restart, err
}
