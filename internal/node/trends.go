package node

import (
	"context"
	"time"

	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/internal/observe/trend"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/storage"
)

// sampleTrends periodically samples the node's readiness, role, running units and CRM calls for its history of the last
// hour, until ctx ends.
func (s *Service) sampleTrends(ctx context.Context, inv *inventory.Inventory) {
	tick := time.NewTicker(trend.Interval)
	defer tick.Stop()
	for wait.On(ctx, tick.C) {
		status := s.backend.store.Status()
		s.trends.Sample(time.Now(), trend.Reading{
			Ready: status.Ready, IsLeader: status.Role == storage.RoleLeader, Units: inv.RunningUnits(), CRMCalls: s.fleet.Calls(),
		})
	}
}

// countedStore wraps the store to count the writes that the leader's orchestration makes, for the node's history of the
// last hour. The API counts its own writes.
type countedStore struct {
	storage.Store
	trends *trend.Recorder
}

// Apply implements storage.Store.
func (c countedStore) Apply(ctx context.Context, request storage.Request) (storage.Result, error) {
	result, err := c.Store.Apply(ctx, request)
	if err == nil && !result.Duplicate && result.Outcome != storage.Unchanged {
		c.trends.CountWrite()
	}
	return result, err
}
