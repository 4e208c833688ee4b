package crm

import (
	"context"
	"errors"

	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/model"
)

// ModuleChecker is a Client that sees whether a data grid has loaded its WebAssembly modules.
// process is a UnitState.Grid.
type ModuleChecker interface {
	// VerifyModules returns a verdict without its history. State is empty if the process does not answer.
	VerifyModules(ctx context.Context, from Origin, q kube.ModuleQuestion) (model.UnitModules, error)
	// ReplaceGrid deletes the pod of a process, with the objects in its memory.
	ReplaceGrid(ctx context.Context, from Origin, id, process string) error
}

var _ ModuleChecker = (*platformClient)(nil)

// VerifyModules implements ModuleChecker.
func (c *platformClient) VerifyModules(ctx context.Context, from Origin, q kube.ModuleQuestion) (verdict model.UnitModules, err error) {
	err = c.once(ctx, CallObjects, from, func(ctx context.Context) (err error) {
		if verdict, err = c.namespace.VerifyModules(ctx, q); errors.Is(err, kube.ErrNotYet) {
			verdict.Message, err = err.Error(), nil
		}
		return c.explain(CallObjects, err)
	})
	return verdict, err
}

// ReplaceGrid implements ModuleChecker.
func (c *platformClient) ReplaceGrid(ctx context.Context, from Origin, id, process string) error {
	return c.once(ctx, CallChange, from, func(ctx context.Context) error {
		if err := c.namespace.ReplaceGrid(ctx, id, process); !errors.Is(err, kube.ErrNotYet) {
			return c.explain(CallChange, err)
		}
		return nil // it has ended already
	})
}
