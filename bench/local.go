package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"
)

// Local is a group of servers on loopback: a control plane, an etcd or a plain server. Each node is
// a child process of the harness.
type Local struct {
	nodes []*child
}

// readyTimeout is the timeout of one readiness check.
const readyTimeout = 5 * time.Second

// StartLocal starts nodes with their data and logs in dir, and waits until each is ready. The first
// is the seed that the others join.
func (h *Host) StartLocal(ctx context.Context, nodes int, dir string) (*Local, error) {
	h.Logf("starting %s", CountText(nodes, "node"))
	l := new(Local)
	if err := l.start(ctx, h, nodes, dir); err != nil {
		return nil, errors.Join(fmt.Errorf("start a cluster of %d: %w", nodes, err), l.Close())
	}
	return l, nil
}

func (l *Local) start(ctx context.Context, h *Host, nodes int, dir string) error {
	if nodes < 1 {
		return errors.New("it has no nodes")
	}
	seed, err := freeAddr()
	if err != nil {
		return err
	}
	return l.startEach(ctx, nodes, func(ctx context.Context, i int) (*child, error) {
		return h.startNode(ctx, dir, i+1, nodes, seed, h.ServerArgs)
	})
}

// startEach starts the nodes in the order of their numbers (from 0), and waits until all are ready.
func (l *Local) startEach(ctx context.Context, nodes int, start func(ctx context.Context, i int) (*child, error)) error {
	for i := range nodes {
		node, err := start(ctx, i)
		if err != nil {
			return err
		}
		l.nodes = append(l.nodes, node)
	}
	return l.awaitOK(ctx, readyPath)
}

// awaitOK waits until every node answers a GET of path with success.
func (l *Local) awaitOK(ctx context.Context, path string) error {
	for _, node := range l.nodes {
		if err := node.awaitOK(ctx, path); err != nil {
			return fmt.Errorf("%s: %w", node.cfg.name, err)
		}
	}
	return nil
}

// startNode starts node number i (from 1) of so many, with a folder below parent. The first listens
// for gossip at seed. more is added to its arguments.
func (h *Host) startNode(ctx context.Context, parent string, i, nodes int, seed string, more []string) (*child, error) {
	name := fmt.Sprintf("n%d", i)
	dir := filepath.Join(parent, name)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	readyFile := filepath.Join(dir, "ready.json")
	gossip := seed
	if i > 1 {
		gossip = "127.0.0.1:0"
	}
	args := []string{
		"server",
		"--node-name", name,
		"--data-dir", filepath.Join(dir, "data"),
		"--http-addr", "127.0.0.1:0",
		"--cluster-addr", "127.0.0.1:0",
		"--gossip-addr", gossip,
		"--bootstrap-expect", fmt.Sprint(nodes),
		"--ready-file", readyFile,
	}
	if nodes > 1 {
		args = append(args, "--join", seed)
	}
	args = append(args, more...)
	if h.CPUProfileDir != "" {
		profile := filepath.Join(h.CPUProfileDir, fmt.Sprintf("%s-of-%d.pprof", name, nodes))
		args = slices.Concat(h.ProfileVerb, []string{"--out", profile, "--"}, args)
	}
	return startChild(ctx, childConfig{
		name: name, executable: h.Executable, args: args, env: h.Env,
		readyFile: readyFile, logFile: filepath.Join(dir, "log"),
	})
}

const readyPath = "/readyz"

func isReady(ctx context.Context, addr string) bool {
	return Get(ctx, addr, readyTimeout, readyPath, nil) == nil
}

// leader returns the node that leads the control plane.
func (l *Local) leader(ctx context.Context, timeout time.Duration) (*child, error) {
	addrs, err := Route(ctx, l.Addrs(), ViaLeader, timeout)
	if err != nil {
		return nil, fmt.Errorf("find the leader: %w", err)
	}
	return l.nodes[slices.Index(l.Addrs(), addrs[0])], nil
}

// Addrs are the HTTP addresses of the nodes.
func (l *Local) Addrs() []string {
	addrs := make([]string, len(l.nodes))
	for i, node := range l.nodes {
		addrs[i] = node.ready.HTTPAddr
	}
	return addrs
}

// Processes returns the nodes' processes.
func (l *Local) Processes() []Process {
	processes := make([]Process, len(l.nodes))
	for i, node := range l.nodes {
		processes[i] = node.process()
	}
	return processes
}

// Close stops all nodes at once and waits for them. It may be called more than
// once.
func (l *Local) Close() error {
	errs := make([]error, len(l.nodes))
	var group sync.WaitGroup
	for i, node := range l.nodes {
		group.Go(func() { errs[i] = node.stop() })
	}
	group.Wait()
	return errors.Join(errs...)
}

// Restart kills all nodes, and starts them again with the same addresses of the API.
func (l *Local) Restart(ctx context.Context) (err error) {
	for _, node := range l.nodes {
		err = errors.Join(err, node.kill())
	}
	var starting errgroup.Group
	for i, node := range l.nodes {
		starting.Go(func() error {
			cfg := node.cfg
			cfg.args = slices.Concat(cfg.args, []string{"--http-addr", node.ready.HTTPAddr})
			started, err := startChild(ctx, cfg)
			if err == nil {
				l.nodes[i] = started
			}
			return err
		})
	}
	if err = errors.Join(err, starting.Wait()); err != nil {
		return err
	}
	return l.awaitOK(ctx, readyPath)
}

// Throttle stops node number i (from 0) whenever it has used more than a share of a processor, until ctx
// ends. A control group does the same, but only root may create one.
func (l *Local) Throttle(ctx context.Context, i int, share float64) error {
	c := l.nodes[i]
	process, began := c.cmd.Process, time.Now()
	defer func() { _ = process.Signal(syscall.SIGCONT) }() // it may have exited
	before, err := readCPU(process.Pid)
	for used := before; err == nil && Pause(ctx, clockTick) == nil; used, err = readCPU(process.Pid) {
		signal := syscall.SIGCONT
		if (used - before).Seconds() > share*time.Since(began).Seconds() {
			signal = syscall.SIGSTOP
		}
		if err := process.Signal(signal); err != nil {
			return fmt.Errorf("throttle %s: %w", c.cfg.name, err)
		}
	}
	return err
}

// The routes into a control plane.
const (
	ViaAll      = "all"
	ViaLeader   = "leader"
	ViaFollower = "follower"
)

// Vias are the valid values for the via argument of Route.
var Vias = []string{ViaAll, ViaLeader, ViaFollower}

// Route returns the addresses in addrs that a load should use: all, the leader's, or the
// followers'. It asks the control plane for the roles. It cannot identify members that are reached
// at addresses other than the advertised ones.
func Route(ctx context.Context, addrs []string, via string, timeout time.Duration) ([]string, error) {
	if via != ViaLeader && via != ViaFollower {
		return routeToAll(addrs, via)
	}
	members, err := Members(ctx, addrs[0], timeout)
	if err != nil {
		return nil, err
	}
	var chosen []string
	for _, m := range members {
		if (m.Role == "leader") == (via == ViaLeader) {
			for _, addr := range addrs {
				if plain, _ := withoutToken(addr); plain == m.HTTPAddr {
					chosen = append(chosen, addr)
				}
			}
		}
	}
	if len(chosen) == 0 {
		plain := make([]string, len(addrs))
		for i, addr := range addrs {
			plain[i], _ = withoutToken(addr)
		}
		return nil, fmt.Errorf("none of %s is a %s of the cluster", strings.Join(plain, ", "), via)
	}
	return chosen, nil
}

// routeToAll is the route for a via that names no role.
func routeToAll(addrs []string, via string) ([]string, error) {
	if via != "" && via != ViaAll {
		return nil, fmt.Errorf("via %q is not one of %s", via, strings.Join(Vias, ", "))
	}
	return addrs, nil
}
