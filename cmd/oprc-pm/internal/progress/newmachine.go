package progress

import (
	"context"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// newMachineDoubt is how long after a site's new machine has connected the leader has surely looked for its units. A unit
// that is still RUNNING by then has survived the replacement.
const newMachineDoubt = time.Minute

// ranOnFormerMachine reports whether a unit of d is RUNNING only because the leader has not yet asked the new machine of
// its site. A node that can't tell counts as a no, because few sites are ever replaced.
func (p commands) ranOnFormerMachine(ctx context.Context, c *client.Client, d model.Deployment) bool {
	isUnconfirmed := func(c model.Condition) bool {
		return c.Type == model.ConditionReachable && c.Status == model.ConditionFalse
	}
	if !slices.ContainsFunc(d.Conditions, isUnconfirmed) {
		return false
	}
	clusters, _ := c.ListClusters(ctx)
	replaced := map[string]time.Time{}
	for _, cluster := range clusters {
		if agent := cluster.Health.Agent; agent != nil && agent.Connected && p.Now().Sub(agent.ReplacedAt) < newMachineDoubt {
			replaced[cluster.Name] = agent.ReplacedAt
		}
	}
	if len(replaced) == 0 {
		return false
	}
	units, _ := c.ListUnits(ctx, d.Key)
	return slices.ContainsFunc(units, func(u model.UnitStatus) bool {
		at := replaced[u.Cluster]
		isSeenSince := !u.LastTransitionTime.Before(at) || u.SiteReplaced >= at.UnixMilli()
		return u.Phase == model.UnitRunning && !isSeenSince
	})
}
