package node

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/internal/observe/diagnosis"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// vitalsInterval is how often a follower fetches the sites' vitals (disk usage, evictions and images) from the leader.
const vitalsInterval = 15 * time.Second

// followVitals periodically copies the sites' vitals from the leader, so that a follower can show current values
// although the replicated state does not have them. If the follower can't ask the leader, as with the etcd driver, it
// shows older values: those that were stored when the site's health last changed.
func (s *Service) followVitals(ctx context.Context, inv *inventory.Inventory) {
	isSite := func(c model.ClusterInfo) bool { return c.Health.Agent != nil }
	for wait.For(ctx, vitalsInterval) {
		status := s.backend.store.Status()
		if status.LeaderID == "" || status.LeaderID == status.NodeID || !slices.ContainsFunc(inv.Infos(), isSite) {
			continue
		}
		asking, cancel := context.WithTimeout(ctx, vitalsInterval)
		answer, err := s.inspect(asking, status.LeaderID, diagnosis.Question{Topic: diagnosis.AboutVitals})
		cancel()
		var all map[string]*model.SiteVitals
		if err == nil && json.Unmarshal(answer, &all) == nil {
			s.monitor.LearnVitals(all)
		}
	}
}
