package bench

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// fixedCluster is a local control plane whose nodes keep their addresses across restarts, as they
// do in production.
type fixedCluster struct {
	*Local
	host  Host
	dir   string
	args  [][]string
	addrs []string
}

// startFixed starts nodes and waits until each is ready.
func (x *experiment) startFixed(ctx context.Context, nodes int) (*fixedCluster, error) {
	x.host.progress("starting %s", countText(nodes, "node"))
	c := &fixedCluster{Local: new(Local), host: x.host, dir: filepath.Join(x.dir, "nodes")}
	free, err := freeAddrs(3 * nodes)
	if err != nil {
		return nil, err
	}
	var seeds []string
	for addrs := range slices.Chunk(free, 3) {
		c.addrs, seeds = append(c.addrs, addrs[0]), append(seeds, addrs[2])
		c.args = append(c.args, []string{"--http-addr", addrs[0], "--cluster-addr", addrs[1], "--gossip-addr", addrs[2]})
	}
	for i := range c.args {
		c.args[i] = append(c.args[i], "--join", strings.Join(seeds, ","))
		c.nodes = append(c.nodes, nil)
	}
	if err := c.startAll(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("start a cluster of %d: %w", nodes, err), c.Close())
	}
	return c, nil
}

func (c *fixedCluster) startAll(ctx context.Context) error {
	for i := range c.nodes {
		if err := c.start(ctx, i); err != nil {
			return err
		}
	}
	for i := range c.nodes {
		if err := c.awaitReady(ctx, i); err != nil {
			return err
		}
	}
	return nil
}

// start starts node number i (from 0), which must not be running.
func (c *fixedCluster) start(ctx context.Context, i int) error {
	node, err := startNode(ctx, LocalConfig{
		Executable: c.host.Executable, Env: c.host.Env, Nodes: len(c.args), Dir: c.dir,
		Args:          append(append([]string{}, c.args[i]...), c.host.ServerArgs...),
		CPUProfileDir: c.host.CPUProfileDir, ProfileVerb: c.host.ProfileVerb,
	}, i+1, c.gossip(0))
	if err != nil {
		return err
	}
	c.nodes[i] = node
	return nil
}

func (c *fixedCluster) gossip(i int) string { return c.args[i][5] }

func (c *fixedCluster) awaitReady(ctx context.Context, i int) error {
	node := c.nodes[i]
	return node.poll(ctx, "become ready", func() (bool, error) { return isReady(ctx, c.addrs[i]), nil })
}

// Close stops the nodes that were started.
func (c *fixedCluster) Close() error {
	started := new(Local)
	for _, node := range c.nodes {
		if node != nil {
			started.nodes = append(started.nodes, node)
		}
	}
	return started.Close()
}

// memberState is a node as the control plane reports it.
type memberState struct {
	Name         string `json:"name"`
	Role         string `json:"role"`
	Voter        bool   `json:"voter"`
	Alive        bool   `json:"alive"`
	HTTPAddr     string `json:"http_addr"`
	AppliedIndex uint64 `json:"applied_index"`
	Error        string `json:"error"`
}

// closeBehind is how many entries a node may be behind to count as caught up
// while clients write.
const closeBehind = 2000

// whole returns the leader if all nodes are alive, are voters and have caught up. Otherwise missing
// describes the problem.
func (c *fixedCluster) whole(ctx context.Context, addr string) (leader int, missing string, err error) {
	conn := newConnection(addr, readyTimeout)
	defer conn.close()
	var members []memberState
	if err := conn.getJSON(ctx, "/api/v1/members", &members); err != nil {
		return 0, "", err
	}
	leader = -1
	var newest uint64
	for _, m := range members {
		if !m.Alive || !m.Voter || m.Error != "" {
			return 0, fmt.Sprintf("%s is not whole: %+v", m.Name, m), nil
		}
		newest = max(newest, m.AppliedIndex)
		for i, addr := range c.addrs {
			if m.Role == "leader" && m.HTTPAddr == addr {
				leader = i
			}
		}
	}
	for _, m := range members {
		if m.AppliedIndex+closeBehind < newest {
			return 0, fmt.Sprintf("%s is at %d of %d", m.Name, m.AppliedIndex, newest), nil
		}
	}
	if leader < 0 || len(members) != len(c.addrs) {
		return 0, fmt.Sprintf("%d members, leader is number %d", len(members), leader), nil
	}
	return leader, "", nil
}

// awaitWhole waits until every node reports that all nodes are healthy, and returns the leader.
func (c *fixedCluster) awaitWhole(ctx context.Context, limit time.Duration) (leader int, err error) {
	until, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		missing := ""
		for i, addr := range c.addrs {
			if !isReady(until, addr) {
				missing = fmt.Sprintf("node %d is not ready", i+1)
				break
			}
			if leader, missing, err = c.whole(until, addr); err != nil {
				missing = err.Error()
			}
			if missing != "" {
				break
			}
		}
		if missing == "" {
			return leader, nil
		}
		if err := pause(until, 10*time.Millisecond); err != nil {
			if ctx.Err() != nil {
				return 0, context.Cause(ctx)
			}
			return 0, fmt.Errorf("the cluster is not whole after %s: %s", limit, missing)
		}
	}
}
