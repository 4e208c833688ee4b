package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/cluster/datadir"
	"github.com/oprc/oprc-pm/cluster/internal/liblog"
	"github.com/oprc/oprc-pm/cluster/raftfix"
	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/internal/observe/tracing"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/bolt"
)

// Deps are a node's dependencies. All may be left zero.
type Deps struct {
	Logger *slog.Logger
	// Metrics gets this node's metrics; two nodes must not share one.
	Metrics *metrics.Set
	// Network creates listeners and connections; nil means plain TCP.
	Network Network
	// DiskSpace returns the space on the disk of a path; nil asks the operating system.
	DiskSpace func(path string) (DiskSpace, error)
	// Warnings returns additional warnings about this node for operators. It must not block, and
	// may be nil.
	Warnings func() []string
	// Inspect serves inspection requests for this node, see Node.Inspect; nil disables them.
	Inspect func(ctx context.Context, question []byte) ([]byte, error)
	// Modules serves a connection that another node opened with DialModules; nil closes them all.
	Modules func(ctx context.Context, c net.Conn)
	// Sites does the same for DialSites.
	Sites func(c net.Conn)
	// Tracer creates the spans of commands from traced requests; nil disables them.
	Tracer *tracing.Tracer
	// DiskFault is for tests: a disk that fails or stalls.
	DiskFault bolt.Fault
}

// Node is a member of a Raft cluster. It implements storage.Store. All methods
// may be called from many goroutines, once Open has returned.
type Node struct {
	cfg     Config
	base    *slog.Logger // without a component
	logger  *slog.Logger
	network Network
	metrics *nodeMetrics
	disk    *diskGuard
	// stalled: a write to the log hangs. silenced: this node was the leader at the time, and gave
	// up leading.
	stalled, silenced atomic.Bool
	// diskFault is for tests.
	diskFault bolt.Fault
	diskLook  func(path string) (DiskSpace, error)
	warn      func() []string
	inspected func(ctx context.Context, question []byte) ([]byte, error)
	modules   func(ctx context.Context, c net.Conn)
	sites     func(c net.Conn)
	tracer    *tracing.Tracer
	// moduleDials maps a server id to a channel with one token for each dial in progress.
	moduleDials sync.Map

	dir *datadir.Dir
	id  *identity
	// promising serializes the granting of promises, which involves calls to other nodes.
	promising sync.Mutex
	book      *addrBook // addresses of the servers
	names     *addrBook // and their names, even of servers that are gone
	levels    *addrBook // and their feature levels, see features.go
	outdated  sync.Map  // the ids of the nodes that refuseOutdated refuses
	promises  *datadir.Promises
	fsm       *fsm.FSM
	stores    *datadir.Stores
	raft      *raft.Raft
	// raftRef is for the library's goroutines, which start before raft is set.
	raftRef   atomic.Pointer[raft.Raft]
	transport *transport
	progress  *progress // of the followers; shared with the transport
	// catchUps tracks the servers to which this leader sent a snapshot. lastInstall and lastRestore
	// are how long the last snapshot took on such a server, and on this node.
	catchUps                 *catchUps
	log                      *trailingLog
	lastInstall, lastRestore seconds
	stream                   *raftStream
	observed                 chan raft.Observation
	mux                      *mux
	security                 *security
	server                   *rpcServer
	client                   *rpcClient
	gossip                   *gossip
	proposer                 *proposer
	leader                   *leadership
	reads                    *readIndexes
	stamp                    stamper

	// changed signals that the leader changed, or whether this node's term is established.
	changed signal
	// gossipChanged signals that members joined, left or changed.
	gossipChanged signal
	// readyAt is the index at which this node is ready; 0: not known yet.
	readyAt atomic.Uint64

	// ctx is canceled with ErrClosed or a fault, which stops the loops.
	ctx    context.Context
	cancel context.CancelCauseFunc
	// late is canceled after Raft has shut down. It is for the loops that Raft needs until then.
	late       context.Context
	cancelLate context.CancelFunc
	wg, lateWG sync.WaitGroup
	transferMu sync.Mutex
	compacting sync.Mutex
	// rival is the refusal that this node got during startup. doubting is true while this node's
	// right to its identity is being checked.
	rival    atomic.Pointer[takenError]
	doubting atomic.Bool
	// configMu serializes changes of the Raft configuration.
	configMu sync.Mutex
	// pilot is the autopilot of the current leader run.
	pilot atomic.Pointer[pilot]
	// departing are the servers that left, or were removed, while this node led.
	departing departures
	// tolerance and deadVoters are for the metrics; 0 unless this node leads.
	tolerance, deadVoters atomic.Int64

	// left is closed when this node has permanently given up its vote.
	left     chan struct{}
	leftOnce sync.Once
	// goodbye: this node is about to leave, or has left.
	goodbye atomic.Bool
	// away: this node left before it was restarted, and was not asked to rejoin.
	away atomic.Bool

	opened atomic.Bool
	// started: this node has been ready, see Starting.
	started atomic.Bool
	// serving is true while the node is open and has no fault. State is served only then.
	serving   atomic.Bool
	openMu    sync.Mutex // guards the life cycle
	openCalls int
	closed    bool
	closeErr  error
	// closing holds a string: what Close is waiting for.
	closing atomic.Value
	// leaving is set by Shutdown, so that closing announces the leave to gossip.
	leaving atomic.Bool

	downOnce  sync.Once
	down      raft.Future
	faultOnce sync.Once
	fault     error // valid once done is closed
	done      chan struct{}
}

var _ storage.Store = (*Node)(nil)

// New creates a node; Open starts it.
func New(cfg Config, deps Deps) *Node {
	if deps.Logger == nil {
		deps.Logger = slog.New(slog.DiscardHandler)
	}
	if deps.Metrics == nil {
		deps.Metrics = metrics.NewSet()
	}
	if deps.Network == nil {
		deps.Network = newTCPNetwork()
	}
	n := &Node{
		cfg:       cfg,
		base:      deps.Logger.With("node", cfg.NodeName),
		network:   deps.Network,
		metrics:   newNodeMetrics(deps.Metrics),
		diskFault: deps.DiskFault, diskLook: deps.DiskSpace, warn: deps.Warnings, inspected: deps.Inspect, modules: deps.Modules, sites: deps.Sites, tracer: deps.Tracer,
		leader:   newLeadership(),
		observed: make(chan raft.Observation, 16),
		done:     make(chan struct{}),
		left:     make(chan struct{}),
		progress: newProgress(),
	}
	n.logger = n.base.With("component", "cluster")
	n.ctx, n.cancel = context.WithCancelCause(context.Background())
	n.late, n.cancelLate = context.WithCancel(context.Background())
	n.reads = newReadIndexes(n)
	return n
}

// Open starts the node. It returns when the node is running, and does not wait for a leader: see
// Status. After an error or Close, the node cannot be opened again; create a new one.
func (n *Node) Open(ctx context.Context) error {
	n.openMu.Lock()
	defer n.openMu.Unlock()
	if n.openCalls++; n.openCalls > 1 || n.closed {
		return errors.New("node was opened before")
	}
	if err := n.cfg.Validate(); err != nil {
		return fmt.Errorf("cluster configuration: %w", err)
	}
	if err := n.open(ctx); err != nil {
		return n.startAnew(err, n.closeLocked(context.WithoutCancel(ctx)))
	}
	n.opened.Store(true)
	n.serving.Store(true)
	if n.Err() != nil { // in this order, so that a fault in between is not missed
		n.serving.Store(false)
	}
	n.logger.Info("node opened", "cluster_id", n.id.clusterID(),
		"cluster_addr", n.id.advertise, "gossip_addr", n.gossip.addr, "applied", n.fsm.AppliedIndex())
	return nil
}

func (n *Node) open(ctx context.Context) error {
	// A node that is refused at its first start leaves no directory behind.
	if !datadir.Used(n.cfg.DataDir) {
		if err := n.keepToLoopback(); err != nil {
			return err
		}
	}
	if err := n.openDir(ctx); err != nil {
		return err
	}
	if err := n.checkStoredMembers(); err != nil {
		return err
	}
	if err := n.keepToLoopback(); err != nil {
		return err
	}
	if err := n.openNetwork(); err != nil {
		return err
	}
	// A copy of another node's directory is left as it is.
	heard, err := n.claim(ctx)
	if err != nil {
		return err
	}
	if err := n.openFiles(); err != nil {
		return err
	}
	if err := n.trusted(ctx, heard); err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := n.dir.SaveEncrypts(n.security.sends()); err != nil {
		return err
	}
	if err := n.openRaft(); err != nil {
		return err
	}
	if err := n.openGossip(); err != nil {
		return err
	}
	n.metrics.gauges(n)
	n.metrics.diskGauges(n)
	n.startLoops()
	return nil
}

// openDir reads this node's identity. It changes no existing file.
func (n *Node) openDir(ctx context.Context) (err error) {
	if n.dir, err = datadir.Open(ctx, n.cfg.DataDir, datadir.Options{
		LogStore: n.cfg.LogStore, SegmentBytes: n.cfg.LogSegmentBytes, Patience: n.cfg.LockPatience, Logger: n.logger, Fault: n.diskFault,
	}); err != nil {
		return err
	}
	n.cfg.LogStore = n.dir.LogStore()
	if err := n.dir.Verify(); err != nil {
		return err
	}
	n.id = newIdentity(n.dir)
	n.id.name = n.cfg.NodeName
	n.away.Store(n.dir.Away())
	n.base = n.base.With("node_id", n.id.serverID)
	n.logger = n.base.With("component", "cluster")
	n.disk = newDiskGuard(n.cfg.Disk, n.dir, n.diskLook, n.metrics.set, n.logger)
	n.book = openAddrBook(n.dir.File("peers.json"), n.logger)
	n.names = openAddrBook(n.dir.File("names.json"), n.logger)
	n.levels = openAddrBook(n.dir.File("features.json"), n.logger)
	n.book.files, n.names.files, n.levels.files = n.dir.Files, n.dir.Files, n.dir.Files
	if n.promises, err = n.dir.OpenPromises(); err != nil {
		return n.dir.Damaged("promise.json", err, n.dir.RejoinRemedy())
	}
	return nil
}

func (n *Node) openFiles() (err error) {
	if n.cfg.Disk.CompactAtStart {
		before, after, err := n.dir.CompactLog()
		if err != nil {
			return err
		}
		n.logger.Info("compacted the log", "before_bytes", before, "after_bytes", after)
	}
	if err := n.dir.CleanRestore(); err != nil {
		return err
	}
	if n.stores, err = n.dir.OpenStores(n.cfg.SnapshotRetain, n.base); err != nil {
		return err
	}
	n.disk.watch(n.stores)
	if err := n.stores.Prepare(n.dir); err != nil {
		return err
	}
	if err := n.dir.Guard(datadir.StateFile, n.dir.RebuildRemedy(), n.openState); err != nil {
		return err
	}
	if err := n.dir.Guard(n.dir.LogName(), n.dir.RejoinRemedy(), n.stores.DropCovered); err != nil {
		return err
	}
	return nil
}

// openState opens the state and makes it consistent with the log.
func (n *Node) openState() (err error) {
	n.fsm, err = fsm.Open(fsm.Config{
		Dir: n.dir.File("fsm"), HistoryEntries: n.cfg.HistoryEntries, HistoryBytes: n.cfg.HistoryBytes,
		Logger: n.base.With("component", "fsm"), Metrics: n.metrics.set, OnFault: n.onFault,
		OnRestored: func() { n.leader.restart(errRestored) }, Fault: n.diskFault,
	})
	if err != nil {
		return fmt.Errorf("open state machine: %w", err)
	}
	context.AfterFunc(n.ctx, n.fsm.EndWaits)
	if err := n.fsm.PrepareForStart(n.stores.Snaps); err != nil {
		return n.dir.Damaged(datadir.SnapsDir, fmt.Errorf("restore state machine: %w", err), n.dir.RejoinRemedy())
	}
	if err := n.stores.CheckAhead(n.fsm.AppliedIndex()); err != nil {
		return n.dir.Damaged(n.dir.LogName(), err, n.dir.RejoinRemedy())
	}
	return nil
}

func (n *Node) openNetwork() (err error) {
	if n.security, err = openSecurity(n.cfg, n.logger); err != nil {
		return err
	}
	n.mux = &mux{
		id: n.id, book: n.book, network: n.network, security: n.security, metrics: n.metrics, logger: n.logger,
		quiet: newThrottle(10 * time.Second), maxConns: n.cfg.MaxConnections, admit: n.admit, outdated: n.refuseOutdated,
		present: n.nameTaken, heardOf: n.heardOf, taken: n.onTaken,
	}
	if err := n.mux.listen(n.cfg.ClusterAddr); err != nil {
		return err
	}
	n.id.advertise = advertiseAddr(n.ctx, n.cfg, n.mux.listener.Addr())
	limit := n.cfg.MaxEntryBytes + frameSlack
	n.client = newRPCClient(n.mux, n.peerAddr, limit, n.cfg.IOTimeout)
	n.stream = newRaftStream(n.mux)
	n.stream.stuck = n.cfg.IOTimeout
	n.stream.heard.silence = max(leastSilence, 2*n.cfg.HeartbeatTimeout)
	n.server = &rpcServer{
		limit: limit, timeout: n.cfg.IOTimeout, metrics: n.metrics, logger: n.logger,
		ctx: n.mux.ctx, slow: make(chan struct{}, slowCalls), wg: &n.lateWG,
	}
	n.server.handlers = map[frameType]handler{
		framePropose:   n.servePropose,
		frameRestore:   n.serveRestore,
		frameReadIndex: n.serveReadIndex,
		frameConfirm:   n.serveConfirm,
		frameStatus:    n.serveStatus,
		framePromise:   n.server.blocking(n.servePromise),
		frameHealth:    n.server.blocking(n.serveHealth),
		frameDepart:    n.server.blocking(n.serveDepart),
		frameLeave:     n.server.blocking(n.serveLeave),
		frameTransfer: n.server.blocking(func(ctx context.Context, _ string, target []byte) ([]byte, error) {
			if n.raft.State() != raft.Leader {
				return nil, &remoteError{code: remoteNotLeader, leader: n.leaderID(), message: "this node is not the leader"}
			}
			return nil, n.transferHere(ctx, string(target))
		}),
	}
	n.mux.serve = map[protocol]func(net.Conn, string){
		protocolRaft:    n.stream.serve,
		protocolRPC:     n.server.serve,
		protocolInspect: n.serveInspect,
		protocolModules: n.serveModules,
		protocolSites:   n.serveSites,
	}
	return nil
}

func (n *Node) openRaft() error {
	hclogger := liblog.New(n.base, "raft")
	inner := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		ServerAddressProvider: addressProvider{n}, Logger: hclogger, Stream: n.stream,
		MaxPool: pooled, Timeout: n.cfg.IOTimeout, MsgpackUseNewTimeFormat: true,
		// No pipelining. If a follower refuses an entry while the next one is being handed to the
		// library's pipeline, both ends of the pipeline block forever: the follower receives
		// nothing more, and Shutdown never returns (hashicorp/raft#612). Entries are packed and
		// sent in batches, so this costs little.
		MaxRPCsInFlight: 1,
	})
	n.transport = &transport{raftfix.NewTransport(inner, raftfix.Deps{
		Log: n.stores.Log, Snapshots: n.stores.Snaps, Seen: n.progress.listen, Fatal: n.onFault,
	}), n.progress}
	rc := n.cfg.raftConfig(raft.ServerID(n.id.serverID))
	rc.Logger = hclogger
	rc.NotifyCh = n.leader.notify
	n.lateWG.Go(func() { n.runEdges(n.late) })
	var err error
	if n.log, err = newTrailingLog(n.stores.Log); err != nil {
		return n.dir.Damaged(n.dir.LogName(), err, n.dir.RejoinRemedy())
	}
	n.log.keep = n.keepApplied
	n.catchUps = newCatchUps(n.cfg.CatchUp, n.cfg.TrailingLogs, n.log, n.logger)
	votes := raftfix.NewVotes(n.stores.Stable, rc.LocalID, raft.ServerAddress(n.id.advertise))
	r, err := raft.NewRaft(rc, nodeFSM{n.fsm, n}, n.log, votes, n.stores.Snaps, &installTransport{n.transport, n})
	if err != nil {
		return fmt.Errorf("start raft: %w", err)
	}
	n.raft = r
	n.stores.OnFailure(n.onFault)
	n.raftRef.Store(r)
	n.lateWG.Go(func() { n.transport.Run(r) })
	r.RegisterObserver(raft.NewObserver(n.observed, false, func(o *raft.Observation) bool {
		_, ok := o.Data.(raft.LeaderObservation)
		return ok
	}))
	if err := n.resume(); err != nil {
		return fmt.Errorf("resume bootstrap: %w", err)
	}
	if err := n.electAtOnce(); err != nil {
		return err
	}
	n.proposer = newProposer(r, n.cfg, n.metrics, n.logger, n.done)
	n.proposer.untilClosed, n.proposer.tracer = n.untilClosed, n.tracer
	n.proposer.start()
	return nil
}

func (n *Node) startLoops() {
	n.mux.start()
	if n.security != nil {
		n.wg.Go(func() { n.security.watched.Run(n.ctx, n.metrics.set) })
	}
	for _, loop := range []func(context.Context){
		n.book.run, n.names.run, n.levels.run, n.runTerms, n.runLeaderLog, n.runReady, n.runBootstrap,
		n.reads.lead.run, n.reads.follow.run, n.runCommitNews, n.runAwaitedCommits, n.runGreetings, n.runHurry, n.disk.run, n.runWatchdog, n.runScrub, n.runCatchUps,
		func(ctx context.Context) { n.gossip.run(ctx, n.wantedMembers) },
	} {
		n.wg.Go(func() { loop(n.ctx) })
	}
}

// ID is this node's server id, valid after Open.
func (n *Node) ID() string { return n.id.serverID }

// ClusterAddr is where peers reach this node's cluster port, HOST:PORT.
func (n *Node) ClusterAddr() string { return n.id.advertise }

// GossipAddr is where others can join through this node.
func (n *Node) GossipAddr() string { return n.gossip.addr }

// Metrics is the set that holds this node's metrics.
func (n *Node) Metrics() *metrics.Set { return n.metrics.set }

// Done is closed when the node stopped itself because of a fault, see Err. The
// program must then close it and exit.
func (n *Node) Done() <-chan struct{} { return n.done }

// Err is the fault that stopped the node, or nil.
func (n *Node) Err() error {
	select {
	case <-n.done:
		return n.fault
	default:
		return nil
	}
}
