package etcd

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"github.com/oprc/oprc-pm/internal/observe/tracing"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/storage"
)

// Store implements storage.Store over a shared etcd.
type Store struct {
	cfg     Config
	keys    keySpace
	machine Machine
	logger  *slog.Logger
	metrics *storeMetrics
	tracer  *tracing.Tracer
	client  *clientv3.Client

	queue    chan *op
	reads    *readRounds
	register *register
	history  *storage.History
	current  atomic.Pointer[version]

	// mu guards the fields below and the machine, and serializes new versions. It is never held
	// during I/O.
	mu sync.Mutex
	// speculative is the entry that the machine has applied but etcd has not yet committed.
	speculative *entry
	// advanced is closed and replaced when current changes.
	advanced chan struct{}
	// legacy holds, by key, the documents of a legacy package manager until they are adopted.
	// foreign holds, by key, outside changes to our keys: the new value, or nil for a removal.
	// refused holds the values that cannot be adopted.
	legacy           map[string]legacyDoc
	foreign, refused map[string][]byte
	// removals holds, by key, the removals in foreign that may have been intended.
	removals map[string]removal
	// mappings holds all mappings by key. trial is the value of trialKey.
	mappings map[string]mapping
	trial    string
	// rejected holds, by key, the reason why an outside write was not adopted.
	rejected map[string]string
	// aside is the same for up to maxRejected keys that were restored.
	aside map[string]string
	// lease is the session of this node, or nil; sessionChanged is closed and replaced
	// when it changes.
	lease          *concurrency.Session
	sessionChanged chan struct{}

	// deposer ends this node's candidacy or leader run, when there is one.
	deposer context.CancelCauseFunc
	// fault is the reason why the store cannot continue. faulted is closed when it is set.
	fault   error
	faulted chan struct{}

	// followed is the revision up to which the watch has been processed. staged holds the parts of
	// staged entries by key. The follower writes both.
	followed atomic.Int64
	staged   map[string][]byte
	// reloads asks the follower to reload the state, and carries the reason.
	reloads chan error
	// work wakes the leader's adopter.
	work chan struct{}
	runs *leaderRuns
	// leading is the term of the current leader run, or 0.
	leading atomic.Uint64
	// resign asks the current leader run to end.
	resign chan struct{}
	turn   turn
	// lost is the reason why the state is no longer in etcd, and stuck the reason why the watch
	// makes no progress. Both are normally nil.
	lost, stuck atomic.Pointer[error]
	// contact is when etcd last responded, in nanoseconds since epoch.
	contact atomic.Int64
	epoch   time.Time
	// taken counts what was recently adopted from a legacy package manager.
	taken tally
	// servers is the last observed status of etcd's servers.
	servers atomic.Pointer[[]Server]
	// lastTrouble is the newest error since etcd last responded.
	lastTrouble atomic.Pointer[string]

	// When the store closes, ctx ends first, which stops all goroutines in running. The session
	// ends after that.
	ctx        context.Context
	cancel     context.CancelFunc
	running    sync.WaitGroup
	endSession context.CancelFunc
	session    sync.WaitGroup
	committed  chan struct{}
	closeOnce  sync.Once
	closeErr   error

	// Test hooks. stagedParts is called after the parts of an entry are written, and settling after
	// each transaction that settles an entry. answer changes etcd's response to a commit, and stood
	// its response to a candidate.
	stagedParts func()
	settling    func()
	answer      func(error) error
	stood       atomic.Pointer[func(error) error]
}

var _ storage.Store = (*Store)(nil)

const (
	// keepAlive is the interval at which the transport pings a silent connection. The transport
	// allows no shorter interval, and etcd closes connections that ping twice as often. See
	// sentry.go.
	keepAlive = 10 * time.Second
	// connectTimeout limits the time to establish a usable connection, and the time that the peer
	// may take to acknowledge data.
	connectTimeout = 3 * time.Second
)

// Open connects to etcd, loads a copy of the state and keeps it in sync. If etcd has no state yet,
// Open creates an empty one; the first leader adopts any documents of a legacy package manager. ctx
// applies only to opening.
func Open(ctx context.Context, cfg Config, deps Deps) (*Store, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	s := newStore(cfg, deps)
	if err := s.connect(ctx); err != nil {
		return nil, fmt.Errorf("open etcd: %w", errors.Join(err, s.disconnect()))
	}
	s.metrics = newStoreMetrics(deps.Metrics, s)
	s.start()
	if err := s.found(ctx); err != nil {
		return nil, fmt.Errorf("open etcd: %w", errors.Join(err, s.Close()))
	}
	return s, nil
}

// start starts the goroutines that Close stops.
func (s *Store) start() {
	for _, run := range []func(context.Context){s.runCommitter, s.runFollower, s.runReader, s.runLeadership, s.runObserver} {
		s.running.Go(func() { run(s.ctx) })
	}
	ctx, cancel := context.WithCancel(context.Background())
	s.endSession = cancel
	s.session.Go(func() { s.runSession(requireLeader(ctx)) })
}

func newStore(cfg Config, deps Deps) *Store {
	if deps.Logger == nil {
		deps.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.Node.ID == "" {
		cfg.Node.ID = rand.Text()
	}
	s := &Store{
		cfg: cfg, keys: newKeySpace(cfg.Prefix), machine: deps.Machine, logger: deps.Logger, tracer: deps.Tracer,
		queue: make(chan *op, cfg.QueueLength), reads: newReadRounds(), register: newRegister(),
		advanced: make(chan struct{}), sessionChanged: make(chan struct{}), refused: map[string][]byte{}, removals: map[string]removal{}, rejected: map[string]string{}, aside: map[string]string{},
		work: make(chan struct{}, 1), runs: newLeaderRuns(), resign: make(chan struct{}),
		reloads: make(chan error, 1), faulted: make(chan struct{}),
		committed: make(chan struct{}), epoch: time.Now(),
	}
	s.contact.Store(-1)
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.current.Store(emptyVersion())
	return s
}

// connect creates the client and loads the state.
func (s *Store) connect(ctx context.Context) error {
	if err := s.dial(ctx); err != nil {
		return err
	}
	l, err := s.loadFirst(ctx)
	if err != nil {
		return err
	}
	if err := s.machine.Load(l.version.tree); err != nil {
		return fmt.Errorf("load the machine: %w", err)
	}
	s.history = storage.NewHistory(s.cfg.HistoryEvents, s.cfg.HistoryBytes, l.version.head.Index)
	s.install(l)
	if err := s.register.require(storage.PreviousLevel); err != nil {
		return err
	}
	s.logger.Info("loaded the state from etcd", "endpoints", s.cfg.Endpoints, "prefix", s.cfg.Prefix,
		"index", l.version.head.Index, "keys", l.version.tree.Len(), "legacy_documents", len(l.legacy))
	return nil
}

// dial creates the client. etcd must respond within the timeout for one request. The duration of
// the load that follows depends on the amount of data.
func (s *Store) dial(ctx context.Context) error {
	secured, err := newHandshake(s.cfg)
	if err != nil {
		return fmt.Errorf("secure connections: %w", err)
	}
	s.client, err = clientv3.New(clientv3.Config{
		Endpoints: s.cfg.Endpoints, Username: s.cfg.Username, Password: s.cfg.Password,
		DialTimeout:       s.cfg.RequestTimeout,
		DialKeepAliveTime: keepAlive, DialKeepAliveTimeout: connectTimeout,
		// The transport must not be stricter than etcd is.
		MaxCallSendMsgSize: s.cfg.MaxBytes + 1<<20,
		// This package retries by itself, because it knows why the last attempt failed.
		MaxUnaryRetries: 2,
		DialOptions: []grpc.DialOption{
			grpc.WithTransportCredentials(secured), grpc.WithChainUnaryInterceptor(new(logins).invoke), grpc.WithConnectParams(reconnect),
			grpc.WithDisableServiceConfig(), grpc.WithDefaultServiceConfig(spreadConfig),
		},
		Logger: zap.NewNop(),
	})
	if err != nil {
		return fmt.Errorf("connect: %w", err)
	}
	s.running.Go(func() { s.runSentry(s.ctx) })
	if err := s.reach(ctx); err != nil {
		return fmt.Errorf("reach %s: %w", strings.Join(s.cfg.Endpoints, ", "), err)
	}
	return nil
}

// reconnect sets the backoff for an unreachable member. With the transport's default, a node could
// stay disconnected for two minutes after etcd is back.
var reconnect = grpc.ConnectParams{
	Backoff:           backoff.Config{BaseDelay: 100 * time.Millisecond, Multiplier: 1.6, Jitter: 0.3, MaxDelay: retryMax},
	MinConnectTimeout: connectTimeout,
}

// reach waits until etcd responds. It fails at once on errors that waiting cannot fix.
func (s *Store) reach(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, s.cfg.RequestTimeout)
	defer cancel()
	var last error
	for {
		_, _, err := s.readHeadOnce(ctx)
		if err == nil || classifyError(err) == refused || errors.Is(err, errBadHead) {
			return err
		}
		if last == nil || ctx.Err() == nil {
			last = err
		}
		if !wait.For(ctx, wait.Jitter(5*retryMin, 0.3)) {
			return last
		}
	}
}

// found generates the cluster id if there is no state yet. If several nodes try, one wins.
func (s *Store) found(ctx context.Context) error {
	if id, _ := s.current.Load().tree.Get(storage.ClusterIDKey); id != nil {
		return nil
	}
	o := newOp(storage.Request{Command: storage.MintClusterID{ClusterID: rand.Text()}})
	o.candidacy = 1
	bounded, cancel := s.bounded(ctx)
	defer cancel()
	result, err := s.submit(bounded, o)
	if err != nil {
		return fmt.Errorf("create an empty state: %w", err)
	}
	if result.Outcome == storage.Created {
		s.logger.Info("created an empty state in etcd", "prefix", s.cfg.Prefix)
	}
	return nil
}

// Watch implements storage.Store.
func (s *Store) Watch(_ context.Context, opts storage.WatchOptions) (storage.Watcher, error) {
	return s.history.Watch(opts)
}

// Close stops the leader run, watchers and waiters, removes this node from the register, and
// disconnects. It may be called more than once.
func (s *Store) Close() error {
	s.closeOnce.Do(func() {
		s.cancel()
		s.history.Close()
		s.running.Wait()
		s.endSession()
		s.session.Wait()
		s.metrics.unregister()
		s.closeErr = s.disconnect()
	})
	return s.closeErr
}

func (s *Store) disconnect() error {
	s.cancel()
	s.running.Wait()
	if s.client == nil {
		return nil
	}
	if err := s.client.Close(); err != nil && !errors.Is(err, context.Canceled) {
		return fmt.Errorf("disconnect from etcd: %w", err)
	}
	return nil
}
