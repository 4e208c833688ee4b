package cluster

import (
	"fmt"
	"sync/atomic"

	"github.com/oprc/oprc-pm/cluster/datadir"
)

// identity holds this node's server id and the id of its cluster. The cluster id is learned once:
// from bootstrapping, from the first Raft connection of a cluster that added this node, or from the
// applied state. It is then kept in node.json and never changes.
type identity struct {
	serverID  string
	advertise string // HOST:PORT of the cluster port
	name      string
	start     string
	dir       *datadir.Dir
	cluster   atomic.Pointer[string]
	// onAdopt is called once, when the cluster id becomes known.
	onAdopt func(id string)
}

func newIdentity(dir *datadir.Dir) *identity {
	id := &identity{serverID: dir.ServerID(), start: newStartID(), dir: dir}
	known := dir.ClusterID()
	id.cluster.Store(&known)
	return id
}

// clusterID is "" while this node belongs to no cluster.
func (id *identity) clusterID() string { return *id.cluster.Load() }

// claim makes this node a member of cluster in memory only, so that all calls carry the new id
// while the bootstrap is being written. It must be followed by adopt or unclaim.
func (id *identity) claim(cluster string) bool {
	old := id.cluster.Load()
	return *old == "" && id.cluster.CompareAndSwap(old, &cluster)
}

func (id *identity) unclaim() {
	none := ""
	id.cluster.Store(&none)
}

// adopt durably makes this node a member of cluster. It fails if the node belongs to another
// cluster.
func (id *identity) adopt(cluster string) error {
	if !id.claim(cluster) {
		if own := id.clusterID(); own != cluster {
			return fmt.Errorf("this node belongs to cluster %s, not to %s", own, cluster)
		}
	}
	if id.dir.ClusterID() == cluster {
		return nil
	}
	if err := id.dir.SaveClusterID(cluster); err != nil {
		return err
	}
	if id.onAdopt != nil {
		id.onAdopt(cluster)
	}
	return nil
}

// randomID returns 128 random bits, in hexadecimal.
func randomID() string { return datadir.RandomID() }
