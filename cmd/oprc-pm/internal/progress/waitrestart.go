package progress

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// A restart of functions makes no revision, so only the clusters know of it.

// restarting returns a line for each cluster in which a pod from before a restart still runs. A cluster
// or a node that can't tell counts as done, because most deployments were never restarted.
func restarting(ctx context.Context, c *client.Client, d model.Deployment) (lines []string) {
	if d.RolloutStatus == nil || d.RolloutStatus.Phase != model.RolloutComplete || d.DeletionRequestedAt != nil {
		return nil
	}
	restart, _ := client.Get[model.FunctionRestart](ctx, c, client.APIPath(client.Deployments, d.Key, client.ActionRestartFunctions), nil)
	for _, one := range restart.Clusters {
		if one.OldPods {
			lines = append(lines, "the restart of the functions is not done in "+one.Cluster+", so old pods still answer: "+cli.Message(one.Message))
		}
	}
	return lines
}

// awaitRestart waits until no pod from before a restart is left. limit is the timeout of ctx.
func (p commands) awaitRestart(ctx context.Context, c *client.Client, d model.Deployment, limit time.Duration) error {
	var said []string
	for ctx.Err() == nil {
		lines := restarting(ctx, c, d)
		switch {
		case ctx.Err() != nil:
			continue
		case len(lines) == 0:
			return nil
		}
		for _, line := range lines {
			if !slices.Contains(said, line) {
				p.Printf("deployment/%s: %s\n", d.Key, line)
			}
		}
		said = lines
		wait.For(ctx, time.Second)
	}
	if errors.Is(context.Cause(ctx), ErrWaitOver) {
		return cli.Timeoutf("after %v old pods of deployment/%s may still run: %s", limit, d.Key, strings.Join(said, "\n"))
	}
	return ctx.Err()
}
