package bench

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

// fixedCluster is a local control plane whose nodes keep their addresses across restarts, as they
// do in production.
type fixedCluster struct {
	*Local
	host Host
	dir  string
	args [][]string
	// addrs are the HTTP addresses of the nodes, and seeds their gossip addresses.
	addrs, seeds []string
}

// startFixed starts nodes and waits until each is ready.
func (x *Trial) startFixed(ctx context.Context, nodes int) (*fixedCluster, error) {
	x.Host.Logf("starting %s", CountText(nodes, "node"))
	c := &fixedCluster{Local: new(Local), host: x.Host, dir: x.Dir}
	free, err := freeAddrs(3 * nodes)
	if err != nil {
		return nil, err
	}
	for addrs := range slices.Chunk(free, 3) {
		c.addrs, c.seeds = append(c.addrs, addrs[0]), append(c.seeds, addrs[2])
		c.args = append(c.args, []string{"--http-addr", addrs[0], "--cluster-addr", addrs[1], "--gossip-addr", addrs[2]})
	}
	for i := range c.args {
		c.args[i] = append(c.args[i], "--join", strings.Join(c.seeds, ","))
	}
	x.AtEnd(c.Close)
	if err := c.startEach(ctx, nodes, c.start); err != nil {
		return nil, fmt.Errorf("start a cluster of %d: %w", nodes, err)
	}
	return c, nil
}

// start starts node number i (from 0), which must not be running.
func (c *fixedCluster) start(ctx context.Context, i int) (*child, error) {
	return c.host.startNode(ctx, c.dir, i+1, len(c.addrs), c.seeds[0], slices.Concat(c.args[i], c.host.ServerArgs))
}

// closeBehind is how many entries a node may be behind to count as caught up
// while clients write.
const closeBehind = 2000

// whole returns the leader if the node at addr reports that all nodes are alive, are voters and have
// caught up. Otherwise the error describes the problem.
func (c *fixedCluster) whole(ctx context.Context, addr string) (leader int, err error) {
	if !isReady(ctx, addr) {
		return 0, fmt.Errorf("%s is not ready", addr)
	}
	members, err := Members(ctx, addr, readyTimeout)
	if err != nil {
		return 0, err
	}
	leader = -1
	var newest uint64
	for _, m := range members {
		if !m.Alive || !m.Voter || m.Error != "" {
			return 0, fmt.Errorf("%s is not whole: %+v", m.Name, m)
		}
		newest = max(newest, m.AppliedIndex)
		if m.Role == "leader" {
			leader = slices.Index(c.addrs, m.HTTPAddr)
		}
	}
	for _, m := range members {
		if m.AppliedIndex+closeBehind < newest {
			return 0, fmt.Errorf("%s is at %d of %d", m.Name, m.AppliedIndex, newest)
		}
	}
	if leader < 0 || len(members) != len(c.addrs) {
		return 0, fmt.Errorf("%d members, leader is number %d", len(members), leader)
	}
	return leader, nil
}

// awaitWhole waits until every node reports that all nodes are healthy, and returns the leader.
func (c *fixedCluster) awaitWhole(ctx context.Context, limit time.Duration) (leader int, err error) {
	err = poll(ctx, limit, 10*time.Millisecond, func() (bool, string, error) {
		var problem error
		for _, addr := range c.addrs {
			if leader, problem = c.whole(ctx, addr); problem != nil {
				break
			}
		}
		return problem == nil, fmt.Sprint("the cluster is not whole: ", problem), nil //nolint:nilerr // A problem is a reason to poll again.
	})
	return leader, err
}
