package grids

import (
	"context"

	"github.com/oprc/oprc-pm/internal/objects/guarded"
	"github.com/oprc/oprc-pm/model"
)

// Guard is the leader's session with the guard of one unit. Its Map must be closed.
type Guard struct {
	*Map
	Client *guarded.Client
	// Shards are those of the data grid. Ledger is from the guard's report.
	Shards map[ShardName]guarded.Shard
	Ledger string
}

// ReachGuard connects to a guard that serves objects. It uses none of the requests' slots.
func (s *Service) ReachGuard(ctx context.Context, d *model.Deployment, unit model.UnitStatus) (*Guard, error) {
	m := &Map{service: s, Deployment: *d, Cluster: unit.Cluster, units: []model.UnitStatus{unit}, resumes: true, Large: &LargeTurn{}, leave: func() {}}
	if err := m.find(ctx); err != nil {
		return nil, err
	}
	// No caller is known, so the error names no other project.
	if err := CheckCollections(ctx, s.store, func(string) bool { return false }, d, CollectionNames(m.Collections)); err != nil {
		return nil, err
	}
	g := m.grids[0]
	if err := m.chooseWay(ctx, g); err != nil {
		return nil, err
	}
	if g.guard == nil {
		return nil, model.Errorf(model.CodeConflict, "the data grid has no guard that serves objects")
	}
	m.use(g)
	guard := &Guard{Map: m, Client: g.guard, Shards: map[ShardName]guarded.Shard{}, Ledger: g.ledger}
	for _, name := range m.ownShards() {
		guard.Shards[name] = g.locate(name)
	}
	return guard, nil
}
