package operate

import (
	"context"
	"fmt"
	"strings"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/many"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/sitetext"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// confirmRestart asks before the restart of a data grid whose volume has been full. It also asks if the volume is
// recorded as still full, because that record may be a minute old. It returns the clusters in which the user has
// accepted the risk.
func (p commands) confirmRestart(ctx context.Context, c *client.Client, key string, yes bool, isChosen func(cluster string) bool) (forced []string, _ error) {
	units, err := c.ListUnits(ctx, key)
	if err != nil {
		return nil, fmt.Errorf("restart deployment/%s: %w", key, err)
	}
	for _, u := range units {
		if u.Fullness() == "" || !isChosen(u.Cluster) {
			continue
		}
		if forced = append(forced, u.Cluster); yes {
			continue
		}
		p.Errorf("The volume of %s has been full. A restart may delete all writes since then.\nTo keep them:\n", restartPlace{key, u.Cluster})
		for _, step := range sitetext.RescueSteps(u) {
			p.Errorf("  %s\n", cli.Cell(step))
		}
	}
	if yes || len(forced) == 0 {
		return forced, nil
	}
	return forced, p.Confirm("deployment/" + key + " was not restarted")
}

// confirmFrozen names the frozen clusters of a restart. It asks only on a terminal, so that scripts keep working.
func (p commands) confirmFrozen(g *many.Group, yes bool) error {
	var frozen []string
	for _, cluster := range g.Clusters {
		if model.WindowOf(g.Info(cluster).Window).IsFrozen() {
			frozen = append(frozen, cluster)
		}
	}
	if len(frozen) == 0 {
		return nil
	}
	p.Errorf("warning: the restart includes %s: %s\n", model.Counted(len(frozen), "frozen cluster"), strings.Join(frozen, ","))
	if yes || !p.IsInteractive() {
		return nil
	}
	return p.Confirm(g.Deployments() + " was not restarted")
}
