//go:build linux

package campaign

import (
	"context"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// awaitedKey is the deployment of the waiter.
const awaitedKey = "awaited"

// waiter releases one revision after the other, and waits for each with rollout status --wait. The command must end as
// the rollout has ended. It knows all servers, so no fault is an excuse for another end.
type waiter struct {
	*deployer
	// isWaiting is true while a command runs. It holds no lock of the load, so that verify can tell one that hangs.
	isWaiting atomic.Bool
	ended     atomic.Int64
}

func (w *waiter) run(ctx context.Context) {
	for ctx.Err() == nil && len(w.faults) == 0 {
		w.load.open.RLock()
		isStored := w.do(ctx, http.MethodPut, "/"+awaitedKey, w.randomSpec(awaitedKey), 0)
		w.present[awaitedKey] = true
		w.isWaiting.Store(isStored)
		w.load.open.RUnlock()
		if !isStored {
			return
		}
		got := w.await(ctx)
		w.isWaiting.Store(false)
		w.load.open.RLock()
		if err := w.judge(ctx, got); err != nil && ctx.Err() == nil {
			w.faults = append(w.faults, err)
		}
		w.load.open.RUnlock()
		wait.For(ctx, time.Second)
	}
}

// await runs the command until one has begun to wait. A command that reaches no server for its first read gives up, so that
// a wrong address does not cost the whole wait. It has then printed no state.
func (w *waiter) await(ctx context.Context) outcome {
	const exitUnavailable = 5
	for c := w.load.cluster; ; {
		got := c.command(ctx, c.servers, "rollout", "status", awaitedKey, "--wait=1h")
		if hasBegun := got.code != exitUnavailable || got.stdout != ""; hasBegun || !wait.For(ctx, time.Second) {
			return got
		}
	}
}

// judge compares the end of a command with the rollout of the newest revision.
func (w *waiter) judge(ctx context.Context, got outcome) error {
	var d model.Deployment
	c := w.load.cluster
	if err := until(ctx, writeRetryLimit, "the awaited deployment is read", func() error {
		return c.getJSON(ctx, c.servers[w.random.IntN(len(c.servers))], "/api/v1/deployments/"+awaitedKey, &d)
	}); err != nil {
		return err
	}
	w.ended.Add(1)
	rollout := d.RolloutStatus
	if rollout == nil || rollout.Generation < d.Generation || rollout.Phase == model.RolloutProgressing {
		return fmt.Errorf("the rollout of generation %d has not ended, but its wait has: %v", d.Generation, got)
	}
	if isComplete := rollout.Phase == model.RolloutComplete; isComplete != (got.code == 0) {
		return fmt.Errorf("the rollout is %s, but its wait has ended with %v", rollout.Phase, got)
	}
	return nil
}

// verify returns an error while a command still waits. The clients must be paused, and all rollouts must have ended.
func (w *waiter) verify() error {
	if w.isWaiting.Load() {
		return fmt.Errorf("rollout status %s --wait still runs", awaitedKey)
	}
	return nil
}
