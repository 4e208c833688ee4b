package bench

import (
	"context"
	"encoding/json"
	"fmt"
	"time"
)

// DeployNamed creates deployments that name their targets among the first clusters, and returns the
// time until all of them run.
func (b *Orchestration) DeployNamed(ctx context.Context, count, among int) (time.Duration, error) {
	first, began := b.named, time.Now()
	b.named += count
	key := func(i int) string { return fmt.Sprintf("named-%06d", i) }
	err := b.ForEach(ctx, count, func(c *Connection, i int) error {
		targets := make([]string, b.Options.UnitsEach)
		for n := range targets {
			targets[n], _ = b.Farm.Cluster(((first+i)*len(targets) + n) % among)
		}
		names, _ := json.Marshal(targets) // Strings always encode.
		return b.Create(ctx, c, key(first+i), `"target_envs":`+string(names))
	})
	if err != nil {
		return 0, fmt.Errorf("create deployments: %w", err)
	}
	err = b.Until(ctx, "deployments with named targets RUNNING", 20*time.Millisecond, AllRunning(ctx, key, first, b.named))
	return time.Since(began), err
}
