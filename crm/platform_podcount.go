package crm

import (
	"context"

	"github.com/oprc/oprc-pm/model"
)

// PodCounter is a Client that can count the pods of a unit's functions, by function key.
type PodCounter interface {
	CountPods(ctx context.Context, id string) (map[string]model.PodCount, error)
}

var _ PodCounter = (*platformClient)(nil)

// CountPods implements PodCounter.
func (c *platformClient) CountPods(ctx context.Context, id string) (counts map[string]model.PodCount, err error) {
	err = c.once(ctx, CallStatus, Origin{}, func(ctx context.Context) (err error) {
		counts, err = c.namespace.CountPods(ctx, id)
		return c.explain(CallStatus, err)
	})
	return counts, err
}
