package control

import (
	"context"
	"reflect"
	"sync"
	"sync/atomic"

	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// changedClusters collects changed clusters until they are handled.
type changedClusters struct {
	wake chan struct{}

	// mu guards names.
	mu    sync.Mutex
	names []string
}

func newChangedClusters() *changedClusters { return &changedClusters{wake: make(chan struct{}, 1)} }

func (s *changedClusters) add(name string) {
	s.mu.Lock()
	s.names = append(s.names, name)
	s.mu.Unlock()
	wait.Wake(s.wake)
}

func (s *changedClusters) take() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	names := s.names
	s.names = nil
	return names
}

// RunFleetSync keeps the fleet in sync with the existing clusters until ctx ends. It runs on every node, because
// followers also read from CRMs.
func (c *Control) RunFleetSync(ctx context.Context) {
	changed := newChangedClusters()
	// A sync reads all clusters, so sync only after a change that affects a client. Otherwise labeling every cluster
	// would cause one full sync per cluster.
	var needsSync atomic.Bool
	needsSync.Store(true)
	unsubscribe := c.deps.Inventory.Subscribe(func(change inventory.Change) {
		if !sameClient(change) {
			needsSync.Store(true)
		}
		if !sameSpec(change) {
			changed.add(change.Cluster)
		}
	})
	defer unsubscribe()
	for {
		names := changed.take()
		if needsSync.Swap(false) {
			c.syncFleet()
		}
		for _, name := range names {
			// Retry the probes and calls that failed because the cluster had no client yet, or still had its old
			// client.
			c.monitor.ClientRenewed(name)
			c.dispatcher.WakeCluster(name)
		}
		if !wait.On(ctx, changed.wake) {
			return
		}
	}
}

func sameSpec(change inventory.Change) bool {
	return change.Before != nil && change.After != nil && reflect.DeepEqual(change.Before.Spec, change.After.Spec)
}

// sameClient reports whether a cluster's client can stay in use after a change. That is the case if only metadata and
// scheduling fields changed, such as labels, capacity or the maintenance window.
func sameClient(change inventory.Change) bool {
	connection := func(c model.Cluster) model.Cluster {
		c.Meta, c.Labels, c.Environments, c.Weight, c.Capacity = model.Meta{}, nil, nil, nil, nil
		c.Cordoned, c.Draining, c.Window, c.PreviousWindow = false, false, "", ""
		c.Protected = nil
		return c
	}
	return change.Before != nil && change.After != nil && reflect.DeepEqual(connection(change.Before.Spec), connection(change.After.Spec))
}

// syncFleet makes the fleet create, replace and drop clients. Both Run and RunFleetSync call it. The calls are
// serialized, so that no call uses an older list of clusters than the previous call.
func (c *Control) syncFleet() {
	c.syncing.Lock()
	defer c.syncing.Unlock()
	views := c.deps.Inventory.Clusters()
	clusters := make([]model.Cluster, len(views))
	for i := range views {
		clusters[i] = views[i].Spec
	}
	if err := c.deps.Fleet.Sync(clusters); err != nil {
		// The other clusters still get their clients, and calls to the affected clusters report the
		// problem.
		c.deps.Logger.Warn("some clusters cannot be called from this node", "err", err)
	}
}
