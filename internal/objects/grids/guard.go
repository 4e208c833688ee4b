package grids

import (
	"context"

	"github.com/oprc/oprc-pm/internal/objects/guarded"
	"github.com/oprc/oprc-pm/model"
)

// GuardSession is the leader's session with the guard of one unit, which is a sidecar in the data grid's pod. The
// caller must close the embedded Map.
type GuardSession struct {
	*Map
	Client *guarded.Client
	// Shards lists the data grid's shards. Ledger is the volume's record of the publications (files of objects) that
	// were delivered to it, as the guard reported it; see guarded.Ledger.
	Shards map[ShardName]guarded.Shard
	Ledger string
}

// ConnectToGuard opens a session with a unit's guard, and fails unless that guard serves objects. It does not count
// against the concurrency limits of API requests.
func (s *Service) ConnectToGuard(ctx context.Context, d *model.Deployment, unit model.UnitStatus) (*GuardSession, error) {
	m := &Map{service: s, Deployment: *d, Cluster: unit.Cluster, units: []model.UnitStatus{unit}, resumes: true, LargePermit: &LargeObjectPermit{}, leave: func() {}}
	if err := m.find(ctx); err != nil {
		return nil, err
	}
	// This work runs for no API caller whose permissions could be checked, so the error must not name another project.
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
	guard := &GuardSession{Map: m, Client: g.guard, Shards: map[ShardName]guarded.Shard{}, Ledger: g.ledger}
	for _, name := range m.ownShards() {
		guard.Shards[name] = g.locate(name)
	}
	return guard, nil
}
