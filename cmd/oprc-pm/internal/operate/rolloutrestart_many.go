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
	evidence := restartEvidence{check: d.Check()}
	g.InWaves(ctx, o.wave, func(env *cli.Env, cluster string) error {
		r := &gridRestart{p: commands{env}, c: c, place: restartPlace{key, cluster}, force: slices.Contains(forced, cluster), limit: o.limit}
		if o.functions {
			return evidence.around(ctx, r, func(ctx context.Context) error {
				return r.p.restartFunctions(ctx, c, []string{key}, cluster, cmp.Or(o.limit, cli.DefaultWait))
			})
		}
		err := r.prepare(ctx, o.ifDue)
		if errors.Is(err, many.ErrNotDue) {
			evidence.addSkipped(ctx, r)
		}
		if err != nil {
			return err
		}
		return evidence.around(ctx, r, r.restartAndWait)
	})
	return g.Result(ctx)
}

// restartEvidence is what a deployment's check has shown of a restart. Clusters go one at a time until it has passed,
// and it does not change afterwards, so it needs no lock.
type restartEvidence struct {
	// check may be nil.
	check     *model.RolloutCheck
	hasPassed bool
	// failing has the clusters that fail it, and need no further restart. isDoubtful means that they stop the command.
	failing    []string
	isDoubtful bool
}

// mostSick is how many clusters may go on failing their check after their restart, before any has passed.
const mostSick = 3

// addSkipped looks at a cluster that an earlier run may have broken. Otherwise each run would break one more.
func (e *restartEvidence) addSkipped(ctx context.Context, r *gridRestart) {
	if e.check != nil && !e.hasPassed {
		e.hasPassed = r.call(ctx, e.check) == nil
		e.failing, e.isDoubtful = append(e.failing, r.place.cluster), !e.hasPassed
	}
}

// around calls the check before and after a restart. As in a rollout, a site that was sick before is no evidence
// against the restart, and none for it.
func (e *restartEvidence) around(ctx context.Context, r *gridRestart, restart func(context.Context) error) error {
	switch {
	case e.check == nil:
		return restart(ctx)
	case e.isDoubtful:
		return fmt.Errorf("not restarted, because the check %s fails in each cluster that is done: %s; mend that, or leave them out", e.check.Method, model.NameList(e.failing))
	}
	before := r.call(ctx, e.check)
	if err := restart(ctx); err != nil {
		return err
	}
	after := r.call(ctx, e.check)
	if !e.hasPassed {
		e.hasPassed, e.failing = after == nil, append(e.failing, r.place.cluster)
		e.isDoubtful = !e.hasPassed && len(e.failing) >= mostSick
	}
	switch {
	case after == nil:
		return nil
	case before == nil:
		return fmt.Errorf("its check %s fails since the restart: %w", e.check.Method, after)
	}
	r.p.Errorf("warning: %s fails its check %s, as it did before the restart: %s\n", r.place, e.check.Method, cli.Cell(after.Error()))
	return many.ErrNoProof
}

// call returns nil if one of a few calls of a check succeeds.
func (r *gridRestart) call(ctx context.Context, check *model.RolloutCheck) error {
	request := client.InvokeRequest(r.place.key, model.Call{Method: check.Method, Object: check.Object, Cluster: r.place.cluster, Payload: []byte(check.Data)})
	for tries := 1; ; tries++ {
		var result model.CallResult
		response, err := r.c.Do(ctx, request)
		if err == nil {
			result, err = response.CallResult()
		}
		if err == nil && result.Status != model.CallOkay {
			err = fmt.Errorf("%s: %.200s", result.Status, result.Message())
		}
		if err == nil || tries == model.CheckFailures || !wait.For(ctx, checkPause) {
			return err
		}
	}
}
