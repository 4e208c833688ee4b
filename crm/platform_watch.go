package crm

import (
	"context"

	"github.com/oprc/oprc-pm/crm/kube"
)

// Watch implements Kubernetes. It bypasses the cluster's concurrency limit.
func (c *platformClient) Watch(ctx context.Context, to kube.WatchHandlers) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.open, cancel)()
	began := to.Began
	to.Began = func() {
		c.unwatched.Store(false)
		began()
	}
	err := c.namespace.Watch(ctx, to)
	if kube.IsMissingPermission(err) {
		c.unwatched.Store(true)
	}
	return c.explain("watch", err)
}
