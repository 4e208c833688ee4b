package testcluster

import (
	"context"
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/storage"
)

// cleanup runs at the end of every test. It heals the network, checks that the nodes agree, and closes them.
func (c *Cluster) cleanup() {
	c.Heal()
	c.checkAgreement()
	for _, i := range c.Up() {
		node := c.slots[i].node
		c.slots[i].node = nil
		if err := node.Close(); err != nil {
			c.t.Errorf("close node %d: %v", i, err)
		}
	}
	c.logs.stop()
}

// checkAgreement asserts that nodes at the same applied index have the same digest of their state (invariant I4 in
// docs/architecture.md), and that all nodes reach the same index when a majority is up.
func (c *Cluster) checkAgreement() {
	up := c.Up()
	if len(up) == 0 {
		return
	}
	var last error
	deadline := time.Now().Add(waitTimeout)
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for {
		if last = c.agree(up); last == nil {
			return
		}
		if time.Now().After(deadline) {
			break
		}
		<-tick.C
	}
	c.t.Errorf("nodes do not agree: %v", last)
}

func (c *Cluster) agree(up []int) error {
	digests := make(map[uint64]string)
	indexes := make(map[uint64][]int)
	var members, quorum int
	for _, i := range up {
		st := c.slots[i].node.Status()
		if err := c.slots[i].node.Err(); err != nil {
			return fmt.Errorf("node %d stopped: %w", i, err)
		}
		digest, at := c.slots[i].node.Digest()
		if other, ok := digests[at]; ok && other != digest {
			return fmt.Errorf("digests differ at index %d: %s and %s", at, other, digest)
		}
		digests[at] = digest
		indexes[st.AppliedIndex] = append(indexes[st.AppliedIndex], i)
		if st.Role == storage.RoleLeader {
			list, err := c.slots[i].node.Members(context.Background())
			if err != nil {
				return err
			}
			for _, m := range list {
				if m.Voter {
					quorum++
				}
			}
		}
		if st.ClusterID != "" {
			members++
		}
	}
	if quorum > 0 && len(indexes) > 1 && members == len(up) {
		return fmt.Errorf("applied indexes differ: %v", indexes)
	}
	return nil
}
