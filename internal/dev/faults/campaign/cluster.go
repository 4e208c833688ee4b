//go:build linux

package campaign

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/internal/dev/faults/disk"
	"github.com/oprc/oprc-pm/internal/dev/faults/fabric"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/storage"
)

// The ports of a server, the same on each host.
const (
	apiPort     = 8080
	clusterPort = 7000
	gossipPort  = 7946
	// failpointAddress is where a server serves the HTTP API that controls its failpoints. It is a loopback address, so
	// network faults do not affect it.
	failpointAddress = "127.0.0.1:2380"
)

// diskBytes is the size of a server's in-memory disk.
const diskBytes = 1 << 30

// settings is the template of the servers' configuration. It shortens intervals that are minutes long in production to
// seconds.
const settings = `
raft: {log_store: %s, snapshot_interval: 2s, snapshot_threshold: 400, trailing_logs: 300}
disk: {interval: 500ms}
auth: {mode: off}
cluster: {security: off, autopilot: {server_stabilization_time: 1s}}
crm:
  health_check_interval: 500ms
  circuit_breaker: {failure_threshold: 3, timeout: 500ms, retry_timeout: 500ms}
  failover: {recovery: 1s, max_evictions_per_minute: 1000}
  drift: {interval: 2s}
  clusters:
`

// cluster is the control plane under test, with its network, its simulated clusters and its sites.
type cluster struct {
	dir     string
	program string
	fabric  *fabric.Fabric
	here    *fabric.Host
	servers []*server
	// twin is a spare machine that normally runs nothing. Some faults use it to run a duplicate of a server.
	twin  *server
	sims  []*sim
	sites []*site
	// etcd holds the etcd members, if the control plane stores its state in etcd.
	etcd []*server
	http *http.Client
	// outage follows the writes of the clients that retry them.
	outage writeOutage

	stop    context.CancelFunc
	running sync.WaitGroup
	mu      sync.Mutex // guards broken
	broken  error
}

// shape holds the properties that differ from one control plane under test to the next.
type shape struct {
	Servers  int
	LogStore string
	// Sites is the number of clusters behind agents.
	Sites int
	// Program is the path of the oprc-pm binary that the servers run at first.
	Program string
	// Etcd is the path of the etcd binary if the control plane stores its state in etcd, and otherwise "".
	Etcd string
}

func randomShape(random *rand.Rand) shape {
	return shape{
		Servers:  []int{3, 3, 5}[random.IntN(3)],
		LogStore: []string{"wal", "boltdb"}[random.IntN(2)],
	}
}

// startCluster starts a control plane of the given shape in an empty directory.
func startCluster(ctx context.Context, dir, program string, s shape) (c *cluster, err error) {
	network, err := fabric.New()
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(ctx)
	c = &cluster{dir: dir, program: program, fabric: network, here: network.LocalHost(), stop: stop}
	c.http = &http.Client{Timeout: requestTimeout, Transport: &http.Transport{
		MaxIdleConnsPerHost: 64, IdleConnTimeout: 10 * time.Second,
	}}
	defer func() {
		if err != nil {
			err = errors.Join(err, c.close())
		}
	}()
	for i := range simulatedClusters {
		if err := c.addSim(i); err != nil {
			return c, err
		}
	}
	config := filepath.Join(dir, "config.yaml")
	text := fmt.Sprintf(settings, s.LogStore)
	for _, sim := range c.sims {
		text += fmt.Sprintf("    %s: {base_url: %q, protocol: %s}\n", sim.name, sim.url(), sim.protocol)
	}
	if s.Etcd != "" {
		endpoints, err := c.addEtcd(s.Etcd)
		if err != nil {
			return c, err
		}
		text += fmt.Sprintf("storage: {type: etcd, etcd: {session_ttl: 2s, endpoints: [%s]}}\n", strings.Join(endpoints, ", "))
	}
	for i := range s.Servers {
		node, err := c.addServer("node-" + strconv.Itoa(i))
		if err != nil {
			return c, err
		}
		node.program = s.Program
		c.servers = append(c.servers, node)
	}
	if c.twin, err = c.addServer("twin"); err != nil {
		return c, err
	}
	if s.Sites > 0 {
		secure, err := c.secureAPI()
		if err != nil {
			return c, err
		}
		text += secure + fmt.Sprintf("backup: {directory: %q}\n", filepath.Join(dir, "backups"))
	}
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		return c, err
	}
	var join []string
	for _, s := range c.servers {
		join = append(join, s.address(gossipPort))
	}
	for _, node := range c.servers {
		node.args = []string{
			"server", "--config", config, "--node-name", node.name, "--data-dir", node.dataDir(),
			"--http-addr", node.address(apiPort), "--cluster-addr", node.address(clusterPort), "--gossip-addr", node.address(gossipPort),
			"--advertise-host", node.host.Addr.String(), "--bootstrap-expect", strconv.Itoa(s.Servers), "--join", strings.Join(join, ","),
		}
	}
	for _, sim := range c.sims {
		c.supervise(ctx, sim.supervise)
	}
	for _, node := range append(c.etcd, c.servers...) {
		c.supervise(ctx, node.supervise)
	}
	err = c.ready(ctx)
	for i := 0; i < s.Sites && err == nil; i++ {
		err = c.addSite(ctx, i)
	}
	return c, err
}

// supervise calls run in a goroutine; run must keep one process running. If run fails, supervise records the error and
// stops all of the cluster's processes.
func (c *cluster) supervise(ctx context.Context, run func(context.Context) error) {
	c.running.Go(func() {
		if err := run(ctx); err != nil {
			c.mu.Lock()
			c.broken = errors.Join(c.broken, err)
			c.mu.Unlock()
			c.stop()
		}
	})
}

func (c *cluster) addServer(name string) (*server, error) {
	host, err := c.fabric.Add(name)
	if err != nil {
		return nil, err
	}
	d, err := disk.New(filepath.Join(c.dir, name), diskBytes)
	if err != nil {
		return nil, err
	}
	return &server{
		name: name, host: host, disk: d, dir: c.dir, clock: filepath.Join(c.dir, name+".clock"), program: c.program,
		wake: make(chan struct{}, 1),
	}, nil
}

// close stops all processes and releases all resources.
func (c *cluster) close() error {
	c.stop()
	c.running.Wait()
	c.http.CloseIdleConnections()
	err := c.broken
	for _, s := range slices.Concat(c.servers, c.etcd, []*server{c.twin}) {
		if s != nil {
			err = errors.Join(err, s.disk.Close())
		}
	}
	return errors.Join(err, c.fabric.Close())
}

// heal ends all faults. Processes that have exited in the meantime are restarted.
func (c *cluster) heal() error {
	c.fabric.Heal()
	var err error
	for _, s := range slices.Concat(c.servers, c.etcd) {
		s.disk.Heal()
		s.clearPoints()
		err = errors.Join(err, s.disk.UndoFill(), s.setClock(0))
	}
	return err
}

// ready waits until every server reports that it is ready.
func (c *cluster) ready(ctx context.Context) error {
	for _, s := range c.servers {
		if err := until(ctx, readyLimit, s.name+" is ready", func() error {
			answer, err := c.get(ctx, s, "/readyz")
			if err == nil && answer.status != http.StatusOK {
				err = fmt.Errorf("status %d: %s", answer.status, answer.body)
			}
			return err
		}); err != nil {
			return err
		}
	}
	return nil
}

// until polls condition until it returns nil. After limit, it returns an error that includes the condition's last
// error.
func until(ctx context.Context, limit time.Duration, what string, condition func() error) error {
	deadline := time.Now().Add(limit)
	for {
		err := condition()
		if err == nil {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("%s: not within %v: %w", what, limit, err)
		}
		if !wait.For(ctx, 50*time.Millisecond) {
			return fmt.Errorf("%s: %w", what, context.Cause(ctx))
		}
	}
}

// members returns the members of the control plane, as server s sees them.
func (c *cluster) members(ctx context.Context, s *server) (members []storage.Member, err error) {
	return members, c.getJSON(ctx, s, "/api/v1/members", &members)
}

// leader returns the leader according to the first server that knows one, or nil if none does.
func (c *cluster) leader(ctx context.Context) *server {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	for _, s := range c.servers {
		if s.running() == nil {
			continue
		}
		members, err := c.members(ctx, s)
		if err != nil {
			continue
		}
		for _, m := range members {
			if m.Role != storage.RoleLeader || !m.Alive {
				continue
			}
			if i := slices.IndexFunc(c.servers, func(s *server) bool { return s.name == m.Name }); i >= 0 {
				return c.servers[i]
			}
		}
	}
	return nil
}
