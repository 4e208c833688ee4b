package operate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/many"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// checkPause is the time between two calls of a check.
const checkPause = 2 * time.Second

// restartMany restarts a deployment in waves of clusters.
func (p commands) restartMany(ctx context.Context, c *client.Client, key string, o restartOptions) error {
	g, err := o.choice.Of(ctx, p.Env, c, key)
	if err != nil {
		return err
	}
	d, err := c.GetDeployment(ctx, key)
	if err != nil {
		return fmt.Errorf("restart deployment/%s: %w", key, err)
	}
	forced, err := p.confirmRestart(ctx, c, key, o.yes || o.functions, func(name string) bool { return slices.Contains(g.Clusters, name) })
	if err != nil {
		return err
	}
	if err := p.confirmFrozen(g, o.yes); err != nil {
		return err
	}
	m := manyRestarts{restartOptions: o, g: g, check: d.Check()}
	g.InWaves(ctx, o.wave, func(env *cli.Env, cluster string) error {
		return m.restart(ctx, &gridRestart{p: commands{env}, c: c, place: restartPlace{key, cluster}, force: slices.Contains(forced, cluster), limit: o.limit})
	})
	return g.Result(ctx)
}

// manyRestarts tells a group how each restart has ended. The group decides whether to go on.
type manyRestarts struct {
	restartOptions
	g *many.Group
	// check may be nil.
	check *model.RolloutCheck
}

// restart looks at a site before and after its restart.
func (m manyRestarts) restart(ctx context.Context, r *gridRestart) error {
	var unprepared error
	if !m.functions {
		unprepared = r.prepare(ctx, m.ifDue)
	}
	if errors.Is(unprepared, many.ErrNotDue) {
		return m.checkSkipped(ctx, r)
	}
	if err := m.g.EarlierHarm(); err != nil {
		return fmt.Errorf("not restarted, because %w", err)
	}
	units, err := r.units(ctx)
	if err != nil {
		return many.Unchanged(cmp.Or(unprepared, err))
	}
	before := m.sickness(ctx, r, units)
	switch {
	case unprepared != nil && before != nil:
		return many.WasSick(unprepared)
	case unprepared != nil:
		return many.Unchanged(unprepared)
	case m.functions:
		err = r.p.restartFunctions(ctx, r.c, []string{r.place.key}, r.place.cluster, cmp.Or(m.limit, cli.DefaultWait))
	default:
		err = r.restartAndWait(ctx)
	}
	switch {
	case err != nil && errors.Is(before, errNotRunning): // a failed check does not excuse a unit that stops running
		return many.WasSick(fmt.Errorf("it was not running before, either: %w", err))
	case err != nil:
		return err
	}
	after := r.call(ctx, m.check)
	switch {
	case after == nil:
		return nil
	case before == nil:
		return fmt.Errorf("its check %s fails since the restart: %w", m.check.Method, after)
	}
	r.p.Errorf("warning: %s fails its check %s, as it did before the restart: %s\n", r.place, m.check.Method, cli.Cell(after.Error()))
	return many.ErrNoProof
}

// errNotRunning is the sickness of a site without a running unit.
var errNotRunning = errors.New("it is not running")

// sickness returns why the class does not work at a site with these units, or nil.
func (m manyRestarts) sickness(ctx context.Context, r *gridRestart, units []model.UnitStatus) error {
	if !slices.ContainsFunc(units, func(u model.UnitStatus) bool { return u.Phase == model.UnitRunning }) {
		return errNotRunning
	}
	return r.call(ctx, m.check)
}

// checkSkipped looks at a site that has the images already. Nothing records whether it was sick before it got them. So
// if it fails, they are suspect, unless they work at another site.
func (m manyRestarts) checkSkipped(ctx context.Context, r *gridRestart) error {
	if m.g.HasPassed() {
		return many.ErrNotDue
	}
	units, err := r.units(ctx)
	if err != nil {
		return err
	}
	sickness := m.sickness(ctx, r, units)
	if sickness == nil {
		return many.ErrNotDue
	}
	r.p.Errorf("warning: %s fails: %s\n", r.place, cli.Cell(sickness.Error()))
	if isFirst := m.g.EarlierHarm() == nil; isFirst && len(units) > 0 && m.workElsewhere(ctx, *r, units[0].Images) {
		return many.ErrNotDue
	}
	return many.ErrSuspect
}

// workElsewhere reports whether another site is known to work with these images.
func (m manyRestarts) workElsewhere(ctx context.Context, r gridRestart, images model.UnitImages) bool {
	units, err := r.c.ListUnits(ctx, r.place.key)
	return err == nil && slices.ContainsFunc(units, func(u model.UnitStatus) bool {
		other := r
		other.place.cluster = u.Cluster
		hasImages := u.Images == images && images.DataGrid == r.plan.Image
		return hasImages && other.place != r.place && m.sickness(ctx, &other, []model.UnitStatus{u}) == nil
	})
}

// call returns nil if one of a few calls of a check succeeds, or if there is no check.
func (r *gridRestart) call(ctx context.Context, check *model.RolloutCheck) error {
	if check == nil {
		return nil
	}
	call := model.Call{Method: check.Method, Object: check.Object, Cluster: r.place.cluster, Payload: []byte(check.Data)}
	for tries := 1; ; tries++ {
		result, err := cli.CallMethod(ctx, r.c, r.place.key, call)
		if err == nil && result.Status != model.CallOkay {
			err = fmt.Errorf("%s: %.200s", result.Status, result.Message())
		}
		if err == nil || tries == model.CheckFailures || !wait.For(ctx, checkPause) {
			return err
		}
	}
}
