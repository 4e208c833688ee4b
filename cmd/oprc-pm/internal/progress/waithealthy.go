package progress

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// WaitHealthy follows a cluster until it is healthy, and then reports what it still lacks.
func WaitHealthy(ctx context.Context, env *cli.Env, c *client.Client, name string, wait time.Duration) error {
	ctx, cancel := context.WithTimeoutCause(ctx, wait, ErrWaitOver)
	defer cancel()
	var cluster model.Cluster
	said := ""
	err := follow(ctx, c, 0, []storage.Kind{storage.KindClusterHealth, storage.KindCluster}, func(index uint64) (bool, uint64, error) {
		raw, meta, err := c.GetRaw(ctx, client.APIPath(client.Clusters, name),
			url.Values{"min_index": {cli.UintText(index)}, "consistency": {"stale"}}) // stale, so that the response carries its own index even when index is 0
		if err != nil {
			return false, 0, err
		}
		if cluster, err = model.ParseCluster(raw); err != nil {
			return false, 0, err
		}
		if cluster.Health == nil {
			cluster.Health = &model.ClusterHealth{}
		}
		status := show.OrUnknown(cluster.Health.Status)
		if status != said {
			said = status
			_, _ = fmt.Fprintf(env.Err, "cluster/%s %s\n", name, status)
		}
		return status == model.ClusterHealthy, meta.Index, nil
	}, func(change client.Change) bool { return change.Key == name })
	if err != nil && errors.Is(context.Cause(ctx), ErrWaitOver) {
		return cli.Timeoutf("%s: %s", name, whyUnhealthy(cluster))
	}
	if err != nil {
		return fmt.Errorf("wait for cluster/%s: %w", name, err)
	}
	if lack := cluster.Health.Message; lack != "" {
		_, _ = fmt.Fprintf(env.Err, "%s: %s\n", name, lack)
	}
	return nil
}

// whyUnhealthy explains why a cluster can't be used.
func whyUnhealthy(c model.Cluster) string {
	if c.Health == nil || c.Health.Message == "" {
		return "no node has probed it yet"
	}
	if c.Health.Reason == model.ReasonProbeFailed && !model.IsSiteURL(c.BaseURL) {
		return c.BaseURL + ": " + c.Health.Message
	}
	return c.Health.Message
}
