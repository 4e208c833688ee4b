package relay

import (
	"context"
	"iter"
	"time"

	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/model"
)

// ClusterInventory is the state of the clusters as it is recorded in the replicated store.
type ClusterInventory interface {
	// Infos returns all clusters, sorted by name. The caller must not modify the result.
	Infos() []model.ClusterInfo
	// Specs yields all clusters as they are stored, sorted by name. The caller must not modify them.
	Specs() iter.Seq[*model.Cluster]
	// Cluster returns one cluster, and false when it does not exist.
	Cluster(name string) (inventory.ClusterView, bool)
	// Ailments returns a reason code for each deployment that needs attention in a cluster.
	Ailments(cluster string) []string
	// WaitFor blocks until the view includes the given Raft log index, or until ctx ends.
	WaitFor(ctx context.Context, index uint64) error
}

// Prober probes the clusters from this node, and so has fresher information about their health than the store has.
type Prober interface {
	// View returns a cluster's health as the API should show it. recorded is the stored health, and lastContact is how
	// long ago this node heard from the leader.
	View(cluster string, recorded model.ClusterHealth, lastContact time.Duration) model.ClusterHealth
	// Refresh asks the cluster's CRM now.
	Refresh(ctx context.Context, cluster string) (model.ClusterHealth, error)
}

// Clusters provides the API's view of the clusters: the recorded state, plus what this node's
// prober adds. It answers from memory.
type Clusters struct {
	inventory   ClusterInventory
	prober      Prober
	lastContact func() time.Duration
}

// NewClusters combines an inventory and a prober. lastContact returns how long ago this node heard
// from the leader (storage.Status.LastContact).
func NewClusters(inv ClusterInventory, prober Prober, lastContact func() time.Duration) *Clusters {
	return &Clusters{inventory: inv, prober: prober, lastContact: lastContact}
}

// Clusters returns every cluster, sorted by name. The caller owns the slice.
func (c *Clusters) Clusters() []model.ClusterInfo {
	recorded := c.inventory.Infos()
	infos := make([]model.ClusterInfo, len(recorded))
	contact := c.lastContact()
	for i, info := range recorded {
		info.Health = c.withTrouble(info.Name, c.prober.View(info.Name, info.Health, contact))
		infos[i] = info
	}
	return infos
}

// Cluster returns one cluster, and false when it does not exist.
func (c *Clusters) Cluster(name string) (model.ClusterInfo, bool) {
	view, ok := c.inventory.Cluster(name)
	if !ok {
		return model.ClusterInfo{}, false
	}
	info := view.Info()
	info.Health = c.withTrouble(name, c.prober.View(name, info.Health, c.lastContact()))
	return info, true
}

// Spec returns a cluster as it is stored, and false when it does not exist.
func (c *Clusters) Spec(name string) (model.Cluster, bool) {
	view, ok := c.inventory.Cluster(name)
	return view.Spec, ok
}

// Specs yields all clusters as they are stored, sorted by name. Do not modify them.
func (c *Clusters) Specs() iter.Seq[*model.Cluster] { return c.inventory.Specs() }

// WaitFor blocks until the view includes the given Raft log index, or until ctx ends.
func (c *Clusters) WaitFor(ctx context.Context, index uint64) error {
	return c.inventory.WaitFor(ctx, index)
}

// Refresh probes a cluster's CRM now. A CRM that does not answer is a result, not an error. Errors:
// not_found, or *model.ClusterFailure if ctx ends first.
func (c *Clusters) Refresh(ctx context.Context, name string) (model.ClusterHealth, error) {
	health, err := c.prober.Refresh(ctx, name)
	if err != nil && model.CodeOf(err) != model.CodeNotFound {
		err = Failure(name, err)
	}
	return c.withTrouble(name, health), err
}

func (c *Clusters) withTrouble(name string, health model.ClusterHealth) model.ClusterHealth {
	health.Trouble = model.WorstTrouble(name, health, c.inventory.Ailments(name))
	return health
}
