package operate

import (
	"context"
	"fmt"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/sitetext"
	"github.com/oprc/oprc-pm/internal/client"
)

// confirmRestart asks before the restart of a data grid whose volume has been full. It also asks if the volume is
// recorded as still full, because that record may be a minute old.
func (p commands) confirmRestart(ctx context.Context, c *client.Client, key string, yes bool, isChosen func(cluster string) bool) error {
	if yes {
		return nil
	}
	units, err := c.ListUnits(ctx, key)
	if err != nil {
		return fmt.Errorf("restart deployment/%s: %w", key, err)
	}
	asks := false
	for _, u := range units {
		if u.Fullness() == "" || !isChosen(u.Cluster) {
			continue
		}
		asks = true
		p.Errorf("The volume of %s has been full. A restart may delete all writes since then.\nTo keep them:\n", restartPlace{key, u.Cluster})
		for _, step := range sitetext.RescueSteps(u) {
			p.Errorf("  %s\n", cli.Cell(step))
		}
	}
	if !asks {
		return nil
	}
	return p.Confirm("deployment/" + key + " was not restarted")
}
