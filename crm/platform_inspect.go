package crm

import (
	"context"

	"github.com/oprc/oprc-pm/crm/kube"
)

// Inspect implements Kubernetes. It bypasses the cluster's concurrency limit.
func (c *platformClient) Inspect(ctx context.Context) (*kube.Inspection, error) {
	inspection, err := c.namespace.Inspect(ctx)
	if err != nil {
		return nil, c.explain("inspect", err)
	}
	c.offline.Store(inspection.Offline)
	return inspection, nil
}
