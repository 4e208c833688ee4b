package cluster

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// establishPause is the delay between attempts to establish a term.
const establishPause = 20 * time.Millisecond

// leadership turns the library's leadership notifications (edges) into leader runs.
//
// runEdges always drains the channel that Raft blocks on, and cancels the current run's context at
// once. runTerms establishes terms, starts runs, and waits for each run to return before it starts
// the next. A repeated "true" means that leadership was lost and regained.
type leadership struct {
	notify chan bool
	kick   chan struct{}

	// term is the term in which this node leads and has committed an entry of its own, or 0.
	term atomic.Uint64

	mu sync.Mutex // guards the fields below
	// leading and edge describe the last edge; edge counts all of them.
	leading   bool
	edge      uint64
	suspended int
	run       *leaderRun
	waiters   map[chan struct{}]struct{} // callers of Lead that wait for the next run
	idle      chan struct{}              // closed while there is no run
}

// leaderRun is the time between establishing a term and leaving it.
type leaderRun struct {
	term   uint64
	edge   uint64
	ctx    context.Context
	cancel context.CancelCauseFunc
	// wg counts the run's goroutines. joined is guarded by leadership.mu, and is false once nothing
	// may join anymore.
	wg     sync.WaitGroup
	closed bool
}

func newLeadership() *leadership {
	idle := make(chan struct{})
	close(idle)
	return &leadership{
		// Enough for one second of rapid changes; runEdges drains the channel at once anyway.
		notify:  make(chan bool, 64),
		kick:    make(chan struct{}, 1),
		waiters: make(map[chan struct{}]struct{}),
		idle:    idle,
	}
}

func (l *leadership) poke() {
	wait.Wake(l.kick)
}

// edgeSeen records an edge and cancels the current run.
func (l *leadership) edgeSeen(leading bool) {
	l.term.Store(0)
	l.mu.Lock()
	l.leading = leading
	l.edge++
	if l.run != nil {
		l.run.cancel(ErrLeadershipLost)
	}
	l.mu.Unlock()
	l.poke()
}

// wanted reports whether a run should be active, and for which edge.
func (l *leadership) wanted() (edge uint64, leading, run bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.edge, l.leading, l.leading && l.suspended == 0
}

// begin starts a run and makes it the current one. It returns nil if the state has changed
// meanwhile.
func (l *leadership) begin(ctx context.Context, term, edge uint64) *leaderRun {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.edge != edge || !l.leading || l.suspended > 0 {
		return nil
	}
	run := &leaderRun{term: term, edge: edge}
	run.ctx, run.cancel = context.WithCancelCause(ctx)
	l.run = run
	l.idle = make(chan struct{})
	for w := range l.waiters {
		close(w)
	}
	clear(l.waiters)
	return run
}

// end cancels the run and waits for everything in it.
func (l *leadership) end(run *leaderRun, cause error) {
	run.cancel(cause)
	l.mu.Lock()
	run.closed = true
	l.mu.Unlock()
	run.wg.Wait()
	l.mu.Lock()
	l.run = nil
	close(l.idle)
	l.mu.Unlock()
}

// join enters the current run, or returns a channel that closes when the next run starts.
func (l *leadership) join(after *leaderRun) (*leaderRun, chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.run != nil && l.run != after && !l.run.closed {
		l.run.wg.Add(1)
		return l.run, nil
	}
	w := make(chan struct{})
	l.waiters[w] = struct{}{}
	return nil, w
}

func (l *leadership) forget(w chan struct{}) {
	l.mu.Lock()
	delete(l.waiters, w)
	l.mu.Unlock()
}

// suspend stops the current run and blocks new runs until resume.
func (l *leadership) suspend(ctx context.Context) error {
	l.mu.Lock()
	l.suspended++
	if l.run != nil {
		l.run.cancel(errSuspended)
	}
	idle := l.idle
	l.mu.Unlock()
	l.poke()
	select {
	case <-idle:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// restart stops the current run; the next one begins in the same term.
func (l *leadership) restart(cause error) {
	l.mu.Lock()
	if l.run != nil {
		l.run.cancel(cause)
	}
	l.mu.Unlock()
	l.poke()
}

func (l *leadership) resume() {
	l.mu.Lock()
	l.suspended--
	l.mu.Unlock()
	l.poke()
}

// runEdges drains Raft's notifications until ctx ends.
func (n *Node) runEdges(ctx context.Context) {
	for {
		select {
		case leading := <-n.leader.notify:
			n.leader.edgeSeen(leading)
			n.changed.broadcast()
		case <-n.observed:
			n.changed.broadcast()
		case <-ctx.Done():
			n.leader.edgeSeen(false)
			return
		}
	}
}

// runLeaderLog logs the current leader on every node. The library logs it only on the leader.
func (n *Node) runLeaderLog(ctx context.Context) {
	var last string
	for ctx.Err() == nil {
		changed := n.changed.wait()
		if leader := n.leaderID(); leader != last {
			if leader == "" {
				n.logger.Warn("leader lost", "last_leader", n.memberName(last), "last_leader_id", last)
			} else {
				n.logger.Info("leader known", "leader", n.memberName(leader), "leader_id", leader, "term", n.raft.CurrentTerm())
			}
			last = leader
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// memberName returns a server's name if it is known.
func (n *Node) memberName(id string) string {
	if id == n.id.serverID {
		return n.cfg.NodeName
	}
	m, _ := n.gossip.member(id)
	return m.Name
}

// runTerms starts and stops leader runs until ctx ends.
func (n *Node) runTerms(ctx context.Context) {
	var run *leaderRun
	for {
		edge, leading, want := n.leader.wanted()
		if run != nil && (run.edge != edge || !want || run.ctx.Err() != nil) {
			n.leader.end(run, context.Cause(run.ctx))
			n.logger.Info("leader run ended", "term", run.term, "cause", context.Cause(run.ctx))
			run = nil
			continue
		}
		if ctx.Err() != nil {
			return
		}
		if run == nil && leading {
			retry := false
			if run, retry = n.tryRun(ctx, edge, want); retry {
				select {
				case <-n.leader.kick:
				case <-time.After(establishPause):
				case <-ctx.Done():
				}
				continue
			}
		}
		select {
		case <-n.leader.kick:
		case <-ctx.Done():
		}
	}
}

// tryRun establishes the term and, if wanted, starts the run. retry reports that this node still
// leads but the term is not established yet.
func (n *Node) tryRun(ctx context.Context, edge uint64, want bool) (run *leaderRun, retry bool) {
	// The library changes its state before it announces the edge, so the term that was established
	// before may already be over.
	term := n.established()
	if term == 0 {
		var err error
		if term, err = n.establish(ctx, edge); err != nil {
			again := n.raft.State() == raft.Leader && ctx.Err() == nil
			n.logger.Warn("term could not be established", "err", err, "retry", again)
			return nil, again
		}
	}
	if !want {
		return nil, false
	}
	run = n.leader.begin(ctx, term, edge)
	if run == nil {
		return nil, false
	}
	n.metrics.leaderRuns.Inc()
	n.logger.Info("leader run started", "term", term)
	for _, task := range []func(context.Context, uint64){n.runMembership, n.runAutopilot, n.runDigests, n.runDisks} {
		run.wg.Go(func() { task(run.ctx, term) })
	}
	return run, false
}

// establish commits an entry in this node's own term that the state machine sees, and waits until
// it is applied locally. After that, the state machine always reaches the commit index eventually.
// The library's own first entry of a term is not enough, because the state machine never sees it.
func (n *Node) establish(ctx context.Context, edge uint64) (uint64, error) {
	// gofail: var leadBeforeTerm struct{}
	term := n.raft.CurrentTerm()
	if err := n.mintClusterID(ctx); err != nil {
		return 0, err
	}
	result, err := n.proposeHere(ctx, storage.Barrier{})
	if err != nil {
		return 0, err
	}
	if err := n.fsm.WaitApplied(ctx, result.Index); err != nil {
		return 0, err
	}
	// Terms only grow, so if the term is unchanged, the entry is of that term.
	if n.raft.State() != raft.Leader || n.raft.CurrentTerm() != term {
		return 0, ErrLeadershipLost
	}
	n.refreshVoters()
	n.leader.mu.Lock()
	current := n.leader.edge == edge && n.leader.leading
	if current {
		n.leader.term.Store(term)
	}
	n.leader.mu.Unlock()
	if !current {
		return 0, ErrLeadershipLost
	}
	n.progress.wake() // followers wait to hear that the first entry is committed
	n.metrics.leaderChanges.Inc()
	n.changed.broadcast()
	n.logger.Info("leadership established", "term", term, "index", result.Index)
	return term, nil
}

// mintClusterID gives a new cluster the id that its founders agreed on.
func (n *Node) mintClusterID(ctx context.Context) error {
	own := n.id.clusterID()
	if minted := n.fsm.ClusterID(); minted != "" {
		if own == "" {
			return n.id.adopt(minted)
		}
		return nil
	}
	if own == "" {
		own = randomID()
	}
	_, err := n.proposeHere(ctx, storage.MintClusterID{ClusterID: own})
	if model.CodeOf(err) == model.CodeConflict {
		err = nil // a previous leader's entry was still in flight
	}
	if err != nil {
		return err
	}
	return n.id.adopt(n.fsm.ClusterID())
}

// proposeHere commits a command through this node, without forwarding.
func (n *Node) proposeHere(ctx context.Context, c storage.Command) (storage.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, n.cfg.DefaultTimeout)
	defer cancel()
	data, err := n.encode(storage.Request{Command: c})
	if err != nil {
		return storage.Result{}, err
	}
	result, err := n.tryLocal(ctx, data)
	if err != nil {
		return storage.Result{}, err
	}
	return result, result.Err()
}

// established returns the term in which this node leads and has applied an entry of its own, or 0.
// It is cheap, because the hot path of reads calls it.
func (n *Node) established() uint64 {
	term := n.leader.term.Load()
	if term == 0 || n.raft.State() != raft.Leader || n.raft.CurrentTerm() != term {
		return 0
	}
	return term
}

// Lead implements storage.Store.
func (n *Node) Lead(ctx context.Context, fn func(ctx context.Context, term uint64)) error {
	var last *leaderRun
	for {
		run, next := n.leader.join(last)
		if run == nil {
			select {
			case <-next:
				last = nil
			case <-ctx.Done():
				n.leader.forget(next)
				return ctx.Err()
			case <-n.ctx.Done():
				n.leader.forget(next)
				return context.Cause(n.ctx)
			}
			continue
		}
		n.leadOnce(ctx, run, fn)
		last = run
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
}

// leadOnce calls fn with a context that is canceled when the run ends or ctx is done.
func (n *Node) leadOnce(ctx context.Context, run *leaderRun, fn func(ctx context.Context, term uint64)) {
	defer run.wg.Done()
	both, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stop := context.AfterFunc(run.ctx, func() { cancel(context.Cause(run.ctx)) })
	defer stop()
	fn(both, run.term)
}

// TransferLeadership makes the voter id the leader, or with an empty id the most
// caught-up one. It may be called on any node and returns when this node's
// leader has given up its leadership.
func (n *Node) TransferLeadership(ctx context.Context, id string) error {
	ctx, cancel := n.bounded(ctx)
	defer cancel()
	if n.raft.State() == raft.Leader {
		return n.transferHere(ctx, id)
	}
	// Call the leader even if it is already the target, because this node may not have heard of a
	// newer leader yet.
	_, leader := n.raft.LeaderWithID()
	if leader == "" || string(leader) == n.id.serverID {
		return unavailable(nil, "there is no leader")
	}
	_, err := n.client.call(ctx, string(leader), trafficQuick, frameTransfer, []byte(id))
	if err != nil {
		return unavailable(err, "leadership was not transferred")
	}
	return nil
}
