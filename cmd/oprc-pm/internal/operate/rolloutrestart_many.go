package operate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/many"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// restartPoll is the time between two reads of a unit whose data grid restarts.
const restartPoll = 500 * time.Millisecond

// restartMany restarts a deployment in one cluster after the other. limit is the time that each cluster may take.
func (p commands) restartMany(ctx context.Context, c *client.Client, key string, functions, yes bool, limit time.Duration, choice *many.Choice) error {
	g, err := choice.Of(ctx, p.Env, c, key)
	if err != nil {
		return err
	}
	forced, err := p.confirmRestart(ctx, c, key, yes || functions, func(name string) bool { return slices.Contains(g.Clusters, name) })
	if err != nil {
		return err
	}
	limit = cmp.Or(limit, cli.DefaultWait)
	g.OneByOne(ctx, func(env *cli.Env, cluster string) error {
		if functions {
			return commands{env}.restartFunctions(ctx, c, []string{key}, cluster, limit)
		}
		return commands{env}.restartGrid(ctx, c, restartPlace{key, cluster}, slices.Contains(forced, cluster), limit)
	})
	return g.Result(ctx)
}

// restartGrid restarts a data grid, and waits until the leader has seen its next process run.
func (p commands) restartGrid(ctx context.Context, c *client.Client, place restartPlace, force bool, limit time.Duration) error {
	before, err := unitsAt(ctx, c, place)
	if err == nil {
		_, err = c.ActOnDeployment(ctx, place.key, client.Restart, client.WriteOptions{Cluster: place.cluster, Force: force})
	}
	if err != nil {
		return fmt.Errorf("restart deployment/%s: %w", place.key, err)
	}
	hasRestarted := func(u model.UnitStatus) bool {
		return u.Phase == model.UnitRunning && !slices.ContainsFunc(before, func(old model.UnitStatus) bool { return old.GridPod == u.GridPod })
	}
	why := ""
	for begun := time.Now(); time.Since(begun) < limit; {
		if !wait.For(ctx, restartPoll) {
			return ctx.Err()
		}
		units, err := unitsAt(ctx, c, place)
		switch {
		case err != nil && cli.ExitCode(ctx, err) != cli.ExitUnavailable:
			return err
		case slices.ContainsFunc(units, hasRestarted):
			p.Printf("%s: its data grid has restarted\n", place)
			return nil
		case len(units) > 0:
			why = show.UnitText(units[0])
		}
	}
	return errors.New("the data grid has not restarted within " + limit.String() + ": " + cmp.Or(why, "no reason is given"))
}

func unitsAt(ctx context.Context, c *client.Client, place restartPlace) ([]model.UnitStatus, error) {
	units, _, err := c.ListClusterUnits(ctx, place.cluster, url.Values{})
	return slices.DeleteFunc(units, func(u model.UnitStatus) bool { return u.DeploymentKey != place.key }), err
}
