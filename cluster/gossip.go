package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/oprc/oprc-pm/cluster/internal/liblog"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/config/ownaddr"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/storage"
)

// memberMeta is what a node publishes about itself through gossip. It must stay within memberlist's
// limit of 512 bytes.
type memberMeta struct {
	Name        string `json:"n"`
	ClusterID   string `json:"c,omitempty"`
	ClusterAddr string `json:"a"`
	HTTPAddr    string `json:"h,omitempty"`
	Expect      int    `json:"e"`
	Version     string `json:"v,omitempty"`
	// Level is the node's feature level, see features.go.
	Level storage.Level `json:"f,omitempty"`
	// HasState: the node holds Raft state, so it must not bootstrap a cluster.
	HasState bool `json:"s,omitempty"`
	// Leaving: the node asked to be removed and must not be added again.
	Leaving bool `json:"l,omitempty"`
	// RefusesWrites: the node leads, and disks are too full for writes, or have stalled.
	RefusesWrites bool `json:"w,omitempty"`
}

// gossip finds the other nodes and reports whether they seem alive. It is only a hint: it never
// causes a server to be removed, and a server that it finds is added as a non-voter that must catch
// up first.
type gossip struct {
	self    string
	seeds   []string
	timings gossipTimings
	book    *addrBook // addresses by server id
	names   *addrBook // names by server id
	logger  *slog.Logger
	// keys encrypt gossip; nil means no encryption.
	keys *gossipKeys
	// changed is called when members join, leave or change.
	changed func()
	// noteLevel is called with the feature level of each member that joins or changes.
	noteLevel func(id string, level storage.Level)

	// doubles receives the cluster addresses of other nodes that use this node's server id.
	doubles chan string

	list *memberlist.Memberlist
	addr string // where others can join through this node
	ctx  context.Context
	stop context.CancelFunc

	mu      sync.RWMutex // guards meta, encoded, members, nodes, stopped
	meta    memberMeta
	encoded []byte
	members map[string]memberMeta      // alive, without this node
	nodes   map[string]memberlist.Node // the same, as copies: the library changes its own
	stopped map[string]time.Time       // when members last announced a planned stop
	update  chan struct{}
}

// gossipTimings are the timers that tests override.
type gossipTimings struct {
	rejoin, reclaim, leave, keys time.Duration
	// restart is how long a planned restart may take before it raises an alarm.
	restart time.Duration
	fast    bool
}

func timingsOf(fast bool) gossipTimings {
	if fast {
		return gossipTimings{rejoin: 200 * time.Millisecond, reclaim: 50 * time.Millisecond, leave: 200 * time.Millisecond, keys: 50 * time.Millisecond, restart: 5 * time.Second, fast: true}
	}
	return gossipTimings{rejoin: 5 * time.Second, reclaim: time.Second, leave: 2 * time.Second, keys: time.Second, restart: 2 * time.Minute}
}

// open joins the gossip with this node's meta; run keeps it joined.
func (g *gossip) open(cfg Config, network Network, meta memberMeta) error {
	g.members = make(map[string]memberMeta)
	g.nodes = make(map[string]memberlist.Node)
	g.stopped = make(map[string]time.Time)
	g.update = make(chan struct{}, 1)
	g.doubles = make(chan string, 1)
	g.ctx, g.stop = context.WithCancel(context.Background())
	if err := g.setMeta(meta); err != nil {
		return err
	}
	mc, err := g.listConfig(cfg, network)
	if err != nil {
		return err
	}
	g.list, err = memberlist.Create(mc)
	if err != nil {
		return errors.Join(fmt.Errorf("start gossip: %w", err), mc.Transport.Shutdown())
	}
	return nil
}

func (g *gossip) listConfig(cfg Config, network Network) (*memberlist.Config, error) {
	host, portText, err := net.SplitHostPort(cfg.GossipAddr)
	if err != nil {
		return nil, fmt.Errorf("parse gossip address: %w", err)
	}
	port, err := strconv.Atoi(portText)
	if err != nil {
		return nil, fmt.Errorf("parse gossip address: %w", err)
	}
	bind := resolveIP(g.ctx, host)
	if bind == "" {
		bind = "0.0.0.0"
	}
	mc := memberlist.DefaultLANConfig()
	mc.Name = g.self
	mc.Delegate = g
	mc.Events = g
	mc.Conflict = g
	mc.BindAddr = bind
	mc.TCPTimeout = 3 * time.Second
	mc.DeadNodeReclaimTime = g.timings.reclaim
	mc.MsgpackUseNewTimeFormat = true
	// The messages are small, and the compressor allocates 64 KiB for each. A node reads compressed
	// messages whatever this says.
	mc.EnableCompression = false
	mc.Logger = liblog.Lines(g.logger)
	if g.keys != nil {
		mc.Keyring = g.keys.ring
		mc.GossipVerifyOutgoing = cfg.Security == config.SecuritySend || cfg.Security == config.SecurityRequire
		mc.GossipVerifyIncoming = cfg.Security == config.SecurityRequire
	}
	if g.timings.fast {
		mc.GossipInterval = 25 * time.Millisecond
		mc.ProbeInterval = 300 * time.Millisecond
		mc.ProbeTimeout = 150 * time.Millisecond
		mc.PushPullInterval = time.Second
		mc.SuspicionMult = 2
		mc.TCPTimeout = time.Second
		// Stop gossiping to dead members quickly.
		mc.GossipToTheDeadTime = 100 * time.Millisecond
	}
	transport, err := openGossipTransport(g.ctx, bind, port, network, mc.Logger)
	if err != nil {
		return nil, fmt.Errorf("listen on gossip address %s: %w", cfg.GossipAddr, config.ListenError("cluster.gossip_addr", err))
	}
	mc.Transport = transport
	mc.BindPort = transport.GetAutoBindPort()
	mc.AdvertisePort = mc.BindPort
	if cfg.AdvertiseIP != "" {
		mc.AdvertiseAddr = cfg.AdvertiseIP
	} else if cfg.AdvertiseHost != "" {
		mc.AdvertiseAddr = resolveIP(g.ctx, cfg.AdvertiseHost)
	} else if ip := net.ParseIP(bind); ip != nil && ip.IsUnspecified() {
		mc.AdvertiseAddr = ownaddr.Toward(g.ctx, cfg.Join)
	}
	ip, final, err := transport.FinalAdvertiseAddr(mc.AdvertiseAddr, mc.AdvertisePort)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("find gossip address: %w", err), transport.Shutdown())
	}
	g.addr = net.JoinHostPort(ip.String(), strconv.Itoa(final))
	return mc, nil
}

// resolveIP returns an IP address of host, preferably of IPv4, or "" if it has none right now. Gossip itself only
// handles IP addresses.
func resolveIP(ctx context.Context, host string) string {
	if host == "" || net.ParseIP(host) != nil {
		return host
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	ips, err := net.DefaultResolver.LookupIP(ctx, "ip", host)
	if err != nil || len(ips) == 0 {
		return ""
	}
	ipv4 := slices.IndexFunc(ips, func(ip net.IP) bool { return ip.To4() != nil })
	return ips[max(0, ipv4)].String()
}

// firstRejoin is the first delay before the seeds are retried. It is short, so that nodes that
// start together find each other quickly. Each retry adds the same amount, up to timings.rejoin.
const firstRejoin = 100 * time.Millisecond

// run searches for the other nodes and spreads changes of this node's meta until ctx is done.
func (g *gossip) run(ctx context.Context, wanted func() int) {
	var seeking sync.WaitGroup
	defer seeking.Wait()
	for _, seed := range g.seeds {
		seeking.Go(func() { g.seek(ctx, seed, wanted) })
	}
	var look <-chan time.Time
	if g.keys != nil {
		looks := time.NewTicker(g.timings.keys)
		defer looks.Stop()
		look = looks.C
	}
	for {
		select {
		case <-look:
			g.keys.refresh()
		case <-g.update:
			if err := g.list.UpdateNode(g.timings.leave); err != nil {
				g.logger.Debug("gossip of changed metadata was not confirmed", "err", err)
			}
		case <-ctx.Done():
			return
		}
	}
}

// seek contacts a seed immediately, and again whenever too few members are known. Each seed has its
// own loop, because some hang for seconds, for example when DNS still returns their old address.
func (g *gossip) seek(ctx context.Context, seed string, wanted func() int) {
	g.join(seed)
	pause := min(firstRejoin, g.timings.rejoin)
	again := time.NewTimer(pause)
	defer again.Stop()
	for {
		select {
		case <-again.C:
		case <-ctx.Done():
			return
		}
		// Once both sides of a partition have forgotten each other, gossip cannot reconnect them.
		// Only the seeds can.
		if len(g.alive())+1 < wanted() {
			g.join(seed)
		}
		pause = min(pause+firstRejoin, g.timings.rejoin)
		again.Reset(pause)
	}
}

func (g *gossip) join(seed string) {
	if _, err := g.list.Join([]string{seed}); err != nil {
		g.logger.Debug("the gossip seed was not reached", "seed", seed, "err", err)
	}
}

// leave announces that this node is leaving, so that the other nodes need not wait for failure
// detection.
func (g *gossip) leave() {
	g.announceStop()
	if err := g.list.Leave(g.timings.leave); err != nil {
		g.logger.Debug("gossip leave was not confirmed", "err", err)
	}
}

// close stops gossip. The library's own goroutines exit soon after.
func (g *gossip) close() {
	if g.list == nil {
		return
	}
	g.stop()
	if err := g.list.Shutdown(); err != nil {
		g.logger.Warn("gossip did not shut down cleanly", "err", err)
	}
}

// setMeta changes what this node publishes about itself.
func (g *gossip) setMeta(meta memberMeta) error {
	encoded, err := json.Marshal(meta)
	if err != nil {
		return fmt.Errorf("encode gossip metadata: %w", err)
	}
	if len(encoded) > memberlist.MetaMaxSize {
		return fmt.Errorf("node name, version and addresses are too long for gossip: %d bytes, the limit is %d",
			len(encoded), memberlist.MetaMaxSize)
	}
	g.mu.Lock()
	changed := g.meta != meta
	g.meta, g.encoded = meta, encoded
	g.mu.Unlock()
	if changed {
		wait.Wake(g.update)
	}
	return nil
}

// alive returns the other members that seem alive, by server id.
func (g *gossip) alive() map[string]memberMeta {
	g.mu.RLock()
	defer g.mu.RUnlock()
	return maps.Clone(g.members)
}

// member looks one member up.
func (g *gossip) member(id string) (memberMeta, bool) {
	g.mu.RLock()
	defer g.mu.RUnlock()
	m, ok := g.members[id]
	return m, ok
}

// NodeMeta implements memberlist.Delegate.
func (g *gossip) NodeMeta(int) []byte {
	g.mu.RLock()
	defer g.mu.RUnlock()
	return g.encoded
}

// The rest of memberlist.Delegate: this node spreads nothing but its meta.
func (g *gossip) GetBroadcasts(int, int) [][]byte { return nil }
func (g *gossip) LocalState(bool) []byte          { return nil }
func (g *gossip) MergeRemoteState([]byte, bool)   {}

// NotifyJoin implements memberlist.EventDelegate.
func (g *gossip) NotifyJoin(node *memberlist.Node) { g.seen(node) }

// NotifyUpdate implements memberlist.EventDelegate.
func (g *gossip) NotifyUpdate(node *memberlist.Node) { g.seen(node) }

// NotifyLeave implements memberlist.EventDelegate.
func (g *gossip) NotifyLeave(node *memberlist.Node) {
	g.mu.Lock()
	delete(g.members, node.Name)
	delete(g.nodes, node.Name)
	g.mu.Unlock()
	g.book.gossips(node.Name, "")
	g.changed()
}

// NotifyConflict implements memberlist.ConflictDelegate. It must not block.
func (g *gossip) NotifyConflict(_, other *memberlist.Node) {
	var meta memberMeta
	if other.Name != g.self || json.Unmarshal(other.Meta, &meta) != nil {
		return // the duplicate notices the conflict itself, or its peers reject it
	}
	select {
	case g.doubles <- meta.ClusterAddr:
	default:
	}
}

func (g *gossip) seen(node *memberlist.Node) {
	if node.Name == g.self {
		return
	}
	var meta memberMeta
	if err := json.Unmarshal(node.Meta, &meta); err != nil || len(node.Name) != 32 {
		g.logger.Warn("gossip member is not an oprc-pm node", "member", node.Name)
		return
	}
	g.mu.Lock()
	g.members[node.Name] = meta
	g.nodes[node.Name] = *node
	g.mu.Unlock()
	g.book.gossips(node.Name, node.Addr.String())
	g.book.learn(node.Name, meta.ClusterAddr)
	g.names.learn(node.Name, meta.Name)
	g.noteLevel(node.Name, meta.Level)
	g.changed()
}

// gossipTransport opens gossip streams through the node's Network. It uses the library's listeners,
// because gossip needs UDP and TCP on one port.
type gossipTransport struct {
	*memberlist.NetTransport
	ctx     context.Context
	network Network
}

func openGossipTransport(ctx context.Context, bind string, port int, network Network, logger *log.Logger) (*gossipTransport, error) {
	var last error
	// With port 0 the kernel picks a TCP port that may be taken for UDP.
	for range 10 {
		t, err := memberlist.NewNetTransport(&memberlist.NetTransportConfig{
			BindAddrs: []string{bind}, BindPort: port, Logger: logger,
		})
		if err == nil {
			return &gossipTransport{NetTransport: t, ctx: ctx, network: network}, nil
		}
		last = err
		if port != 0 {
			break
		}
	}
	return nil, last
}

// packetFilter is a Network that can also drop gossip packets. Tests could not cut off gossip
// otherwise, because the listeners belong to the library.
type packetFilter interface {
	// Passes reports whether a packet may be sent to addr, HOST:PORT.
	Passes(addr string) bool
}

// WriteToAddress implements memberlist.NodeAwareTransport. Filtered packets are dropped silently.
func (t *gossipTransport) WriteToAddress(b []byte, a memberlist.Address) (time.Time, error) {
	if filter, ok := t.network.(packetFilter); ok && !filter.Passes(a.Addr) {
		return time.Now(), nil
	}
	return t.NetTransport.WriteToAddress(b, a)
}

// WriteTo implements memberlist.Transport.
func (t *gossipTransport) WriteTo(b []byte, addr string) (time.Time, error) {
	return t.WriteToAddress(b, memberlist.Address{Addr: addr})
}

// DialTimeout implements memberlist.Transport.
func (t *gossipTransport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(t.ctx, timeout)
	defer cancel()
	return t.network.Dial(ctx, addr)
}

// DialAddressTimeout implements memberlist.NodeAwareTransport.
func (t *gossipTransport) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	return t.DialTimeout(a.Addr, timeout)
}

// withPort adds the default port to a seed that has none.
func withPort(seed string) string {
	if _, _, err := net.SplitHostPort(seed); err == nil {
		return seed
	}
	return net.JoinHostPort(strings.Trim(seed, "[]"), defaultGossipPort)
}
