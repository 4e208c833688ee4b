package bench

import (
	"context"
	"encoding/json"
	"fmt"
	"time"
)

// deployNamed creates deployments that name their targets among the first clusters, and returns the
// time until all of them run.
func (b *orchestration) deployNamed(ctx context.Context, count, among int) (time.Duration, error) {
	first, began := b.named, time.Now()
	b.named += count
	key := func(i int) string { return fmt.Sprintf("named-%06d", i) }
	err := b.forEach(ctx, count, func(c *connection, i int) error {
		targets := make([]string, b.options.UnitsEach)
		for n := range targets {
			targets[n], _ = b.farm.cluster(((first+i)*len(targets) + n) % among)
		}
		names, _ := json.Marshal(targets) // Strings always encode.
		return b.create(ctx, c, key(first+i), `"target_envs":`+string(names))
	})
	if err != nil {
		return 0, fmt.Errorf("create deployments: %w", err)
	}
	err = b.until(ctx, "deployments with named targets RUNNING", 20*time.Millisecond, running(ctx, key, first, b.named))
	return time.Since(began), err
}
