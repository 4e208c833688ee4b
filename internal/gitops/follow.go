package gitops

import (
	"context"
	"net/url"
	"time"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/storage"
)

// pause is the time between attempts to watch the control plane.
const pause = 2 * time.Second

// follow watches the control plane until ctx ends. When a document (a package, deployment or cluster) changes there,
// follow queues the Kubernetes resources that describe it.
func (c *controller) follow(ctx context.Context, api *client.Client) {
	told := false
	for ctx.Err() == nil {
		err := c.followOnce(ctx, api, func() {
			if told {
				c.Logger.Info("watching the control plane again")
			}
			told = false
		})
		if ctx.Err() == nil && !told {
			c.Logger.Warn("cannot watch the control plane; retrying", "err", err)
			told = true
		}
		wait.For(ctx, wait.Jitter(pause, 0.25))
	}
}

// followOnce runs one watch of the control plane. It first queues all resources, because changes may have been missed,
// and then each resource whose documents change.
func (c *controller) followOnce(ctx context.Context, api *client.Client, begun func()) error {
	list, err := api.ListRaw(ctx, client.APIPath(client.Deployments), url.Values{}, 1)
	if err != nil {
		return err
	}
	changes := api.Watch(ctx, list.Index, storage.KindPackage, storage.KindDeployment, storage.KindCluster, storage.KindClusterHealth)
	defer changes.Close()
	begun()
	c.enqueueAll()
	for {
		change, err := changes.Next()
		if err != nil {
			return err
		}
		kind := change.Kind
		if kind == storage.KindClusterHealth {
			kind = storage.KindCluster
		}
		c.enqueueFor(string(kind) + "/" + change.Key)
		// Retry the resources that the control plane has refused: a package that they need may have appeared, or a
		// conflicting document may be gone.
		if change.Type == storage.EventDelete || change.Kind == storage.KindPackage || change.Kind == storage.KindCluster {
			c.enqueueRefused()
		}
	}
}
