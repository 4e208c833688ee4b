package client

import (
	"context"
	"iter"
	"net/http"

	core "github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// RuntimeStates has the calls for the reported state of running classes.
type RuntimeStates struct{ c *Client }

// Get reads a runtime state.
func (s RuntimeStates) Get(ctx context.Context, key string, opts ...Option) (model.RuntimeState, error) {
	return get[model.RuntimeState](ctx, s.c, read(nil, core.RuntimeStates, key), opts)
}

// List reads runtime states, in the order of their keys.
func (s RuntimeStates) List(ctx context.Context, opts ...Option) iter.Seq2[model.RuntimeState, error] {
	return pages[model.RuntimeState](ctx, s.c, read(nil, core.RuntimeStates), opts)
}

// Put creates or replaces a runtime state.
func (s RuntimeStates) Put(ctx context.Context, state model.RuntimeState, opts ...Option) (Result, error) {
	body, err := core.WrapInBraces(model.EncodeRuntimeState(state))
	if err != nil {
		return Result{}, err
	}
	return s.c.change(ctx, write(http.MethodPut, useWrite, body, core.RuntimeStates, state.Key), opts)
}
