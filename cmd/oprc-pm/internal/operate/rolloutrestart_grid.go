package operate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"sync/atomic"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/many"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

const (
	// restartPoll is the time between two reads of a unit whose data grid restarts. pullPoll is longer, because its
	// requests share the site's link with the pull.
	restartPoll, pullPoll = 500 * time.Millisecond, 5 * time.Second
	// patienceForPull is for a thin link. patienceForImage outlasts the leader's way back from an image that hangs.
	patienceForPull, patienceForImage = time.Hour, 15 * time.Minute
)

// gridRestart is the restart of one data grid. The cluster of its place is empty if the deployment has only one.
type gridRestart struct {
	p     commands
	c     *client.Client
	place restartPlace
	force bool
	// limit is the value of --wait.
	limit time.Duration
	// plan is the result of prepare.
	plan model.RestartPlan
}

// restartOne restarts the data grid of a deployment in one cluster.
func (p commands) restartOne(ctx context.Context, c *client.Client, key string, o restartOptions) error {
	cluster := o.choice.Cluster
	forced, err := p.confirmRestart(ctx, c, key, o.yes, func(name string) bool { return cluster == "" || name == cluster })
	if err != nil {
		return err
	}
	r := gridRestart{p: p, c: c, place: restartPlace{key, cluster}, force: len(forced) > 0, limit: o.limit}
	switch err := r.prepare(ctx, o.ifDue); {
	case errors.Is(err, many.ErrNotDue):
		return nil
	case err != nil:
		return err
	case o.limit != 0:
		return r.restartAndWait(ctx)
	}
	result, err := r.restart(ctx)
	if err == nil {
		p.PrintWritten("deployment", key, result)
	}
	return err
}

// prepare does what a new image needs while the old pod still serves: the pull, and then the backup.
func (r *gridRestart) prepare(ctx context.Context, ifDue bool) error {
	switch err := r.awaitPull(ctx); {
	case err != nil:
		return fmt.Errorf("restart deployment/%s: %w", r.place.key, err)
	case ifDue && !r.plan.Due:
		r.p.Printf("%s: no restart is due\n", r.place)
		return many.ErrNotDue
	case r.plan.Former == "":
		return nil
	}
	d, err := r.c.GetDeployment(ctx, r.place.key)
	if err != nil || d.EffectiveBackup() == nil || !d.EffectiveBackup().BeforeChange {
		return err
	}
	units, err := r.c.ListUnits(ctx, r.place.key)
	if err != nil {
		return err
	}
	serves := func(u model.UnitStatus) bool {
		return u.Cluster == cmp.Or(r.place.cluster, u.Cluster) && (u.Phase == model.UnitRunning || u.Part == model.ResourceFunction)
	}
	r.p.Errorf("%s: backing up its objects\n", r.place)
	switch made, err := r.c.BackUpObjects(ctx, r.place.key, r.place.cluster, new(atomic.Int64)); {
	case err == nil:
		r.p.Printf("%s: backup %s has its objects from before the new image\n", r.place, made.Backup.ID)
	case slices.ContainsFunc(units, serves):
		return fmt.Errorf("the data grid keeps running as it is, because backup.before_change needs a backup: %w", err)
	default: // the new image may be the fix
		r.p.Errorf("warning: %s is down, and restarts without a backup: %s\n", r.place, cli.Cell(err.Error()))
	}
	return nil
}

func (r *gridRestart) awaitPull(ctx context.Context) error {
	for begun := time.Now(); time.Since(begun) < patienceForPull; {
		switch plan, err := r.c.PrepareRestart(ctx, r.place.key, r.options()); {
		case r.plan.Waits != "" && isUnreached(err): // the pull may fill the link
		case err != nil || plan.Waits == "":
			r.plan = plan
			return err
		case plan != r.plan:
			r.plan = plan
			r.p.Errorf("%s: %s\n", r.place, cli.Cell(plan.Waits))
		}
		if !wait.For(ctx, pullPoll) {
			return ctx.Err()
		}
	}
	return fmt.Errorf("after %v, the site is still %s; run the command again later", patienceForPull, r.plan.Waits)
}

func (r *gridRestart) options() client.WriteOptions {
	return client.WriteOptions{Cluster: r.place.cluster, Force: r.force, PreparedImage: r.plan.Image}
}

func (r *gridRestart) restart(ctx context.Context) (client.WriteResult, error) {
	result, err := r.c.ActOnDeployment(ctx, r.place.key, client.ActionRestart, r.options())
	if err != nil {
		return result, fmt.Errorf("restart deployment/%s: %w", r.place.key, err)
	}
	return result, nil
}

// restartAndWait waits until the leader has seen the data grid's next process run.
func (r *gridRestart) restartAndWait(ctx context.Context) error {
	before, err := r.units(ctx)
	if err != nil {
		return many.Unchanged(err)
	}
	switch _, err := r.restart(ctx); {
	case model.CodeOf(err) == model.CodeConflict: // a refusal
		return many.Unchanged(err)
	case err != nil:
		return err
	}
	hasRestarted := func(u model.UnitStatus) bool {
		return u.Phase == model.UnitRunning && !slices.ContainsFunc(before, func(old model.UnitStatus) bool { return old.GridPod == u.GridPod })
	}
	limit, why := cmp.Or(r.limit, cli.DefaultWait), ""
	if r.plan.Former != "" {
		limit = cmp.Or(r.limit, patienceForImage)
	}
	for begun := time.Now(); time.Since(begun) < limit; {
		if !wait.For(ctx, restartPoll) {
			return ctx.Err()
		}
		units, err := r.units(ctx)
		switch at := slices.IndexFunc(units, hasRestarted); {
		case err != nil && cli.ExitCode(ctx, err) != cli.ExitUnavailable:
			return err
		case at >= 0 && units[at].Images.Failure != "":
			images := units[at].Images
			return fmt.Errorf("the data grid did not start with %s, and serves with %s again: %s", images.Next, images.DataGrid, images.Failure)
		case at >= 0:
			r.p.Printf("%s: its data grid has restarted\n", r.place)
			return nil
		case len(units) > 0:
			why = show.UnitText(units[0])
		}
	}
	return errors.New("the data grid has not restarted within " + limit.String() + ": " + cmp.Or(why, "no reason is given"))
}

func (r *gridRestart) units(ctx context.Context) ([]model.UnitStatus, error) {
	units, _, err := r.c.ListClusterUnits(ctx, r.place.cluster, url.Values{})
	return slices.DeleteFunc(units, func(u model.UnitStatus) bool { return u.DeploymentKey != r.place.key }), err
}
