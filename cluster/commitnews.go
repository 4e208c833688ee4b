package cluster

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/internal/wait"
)

// A follower learns of a commit from the leader's next message. If no entry follows, the library
// sends that message only after CommitTimeout, and a short CommitTimeout would keep an idle cluster
// busy. So the leader sends the same message itself once a follower has received nothing for
// commitQuiet. A follower that has forwarded a write is told at once, because it answers its client
// only after it has applied that write, and the next entry arrives only after the leader's next sync.

// commitMark is a leader's term and commit index. The entry at that index is of that term.
type commitMark struct{ term, index uint64 }

// mark returns zero unless this node is the established leader, before and after it reads the index.
func (n *Node) mark() commitMark {
	term := n.established()
	index := n.raft.CommitIndex()
	if term == 0 || n.established() != term {
		return commitMark{}
	}
	return commitMark{term, index}
}

// commitMessage tells a follower that the log is committed up to index.
func commitMessage(term, index uint64, leader raft.ServerID, addr raft.ServerAddress) *raft.AppendEntriesRequest {
	return &raft.AppendEntriesRequest{
		RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(leader), Addr: []byte(addr)},
		Term:      term, PrevLogEntry: index, PrevLogTerm: term, LeaderCommitIndex: index,
	}
}

const (
	commitQuiet = 2 * time.Millisecond
	// commitTries limits the checks for a commit that does not happen.
	commitTries = 50
)

// progress tracks how far the followers are, based on the messages that this node sends as the
// leader.
type progress struct {
	// kick wakes runCommitNews, and urgent wakes runAwaitedCommits.
	kick, urgent chan struct{}

	mu    sync.Mutex // guards the fields below
	term  uint64
	peers map[raft.ServerID]*peerProgress
	// heard holds the progress known from earlier terms and from other nodes, see heard.go.
	heard     map[raft.ServerID]progressMark
	namesakes map[raft.ServerID]bool
}

// peerProgress is the progress of one follower.
type peerProgress struct {
	// matched is the last index at which the follower's log is known to match the leader's. told is
	// the commit index last sent to it.
	matched, told uint64
	// awaited is the index of the last write that the follower has forwarded, or 0 once it was told of that commit.
	awaited uint64
	// busy counts the messages in flight; quiet is when the last one finished.
	busy  int
	quiet time.Time
}

func newProgress() *progress {
	return &progress{
		kick: make(chan struct{}, 1), urgent: make(chan struct{}, 1),
		peers: make(map[raft.ServerID]*peerProgress), heard: make(map[raft.ServerID]progressMark), namesakes: make(map[raft.ServerID]bool),
	}
}

// begin records that a message is being sent, and returns a function that records the outcome.
func (p *progress) begin(id raft.ServerID, a *raft.AppendEntriesRequest) func(taken bool) {
	last := a.PrevLogEntry
	if k := len(a.Entries); k > 0 {
		last = a.Entries[k-1].Index
	}
	if last == 0 {
		return func(bool) {} // a heartbeat
	}
	peer := p.enter(id, a.Term)
	if peer == nil {
		return func(bool) {}
	}
	commit := min(a.LeaderCommitIndex, last)
	return func(taken bool) {
		p.mu.Lock()
		defer p.mu.Unlock()
		peer.busy--
		peer.quiet = time.Now()
		if !taken {
			return
		}
		peer.matched, peer.told = max(peer.matched, last), max(peer.told, commit)
		if peer.matched > peer.told {
			p.wake()
		}
		if peer.awaited > peer.told {
			wait.Wake(p.urgent)
		}
	}
}

// wake makes runCommitNews check for followers to notify of a commit.
func (p *progress) wake() {
	wait.Wake(p.kick)
}

func (p *progress) enter(id raft.ServerID, term uint64) *peerProgress {
	p.mu.Lock()
	defer p.mu.Unlock()
	if term < p.term {
		return nil
	}
	if term > p.term {
		for id := range p.peers {
			p.heard[id] = p.mark(id)
		}
		p.term = term
		clear(p.peers)
	}
	peer := p.peers[id]
	if peer == nil {
		peer = &peerProgress{}
		p.peers[id] = peer
	}
	peer.busy++
	return peer
}

// matched returns the last index at which a follower's log is known to match the log of the leader
// of term, or 0 if that is unknown.
func (p *progress) matched(id raft.ServerID, term uint64) uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if peer := p.peers[id]; peer != nil && p.term == term {
		return peer.matched
	}
	return 0
}

// behind lists the idle followers that have the committed entries but do not know that they are
// committed. wait reports that there may be more such followers shortly.
func (p *progress) behind(m commitMark, now time.Time) (ids []raft.ServerID, wait bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.term != m.term {
		return nil, false
	}
	for id, peer := range p.peers {
		switch {
		case peer.busy > 0 || peer.matched <= peer.told:
		case now.Sub(peer.quiet) < commitQuiet || peer.told >= m.index:
			wait = true // until it is idle, or until its entries are committed
		case peer.matched >= m.index:
			ids = append(ids, id)
		}
	}
	return ids, wait
}

// await records that a write that a follower has forwarded is committed at index.
func (p *progress) await(id raft.ServerID, index uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if peer := p.peers[id]; peer != nil && index > max(peer.awaited, peer.told) {
		peer.awaited = index
		wait.Wake(p.urgent)
	}
}

// takeAwaiting lists the followers that have the committed entries, and wait to hear of the commit of a write that they
// have forwarded. It lists each of them once: if the message is lost, runCommitNews or the next entry tells them.
func (p *progress) takeAwaiting(m commitMark) (ids []raft.ServerID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.term != m.term {
		return nil
	}
	for id, peer := range p.peers {
		if peer.awaited > peer.told && peer.awaited <= m.index && peer.matched >= m.index {
			peer.awaited = 0
			ids = append(ids, id)
		}
	}
	return ids
}

// runAwaitedCommits notifies followers of the commits of their own writes until ctx is done.
func (n *Node) runAwaitedCommits(ctx context.Context) {
	for wait.On(ctx, n.progress.urgent) {
		if m := n.mark(); m.term != 0 {
			n.sendCommit(m, n.progress.takeAwaiting(m))
		}
	}
}

// runCommitNews notifies followers of commits until ctx is done.
func (n *Node) runCommitNews(ctx context.Context) {
	timer := time.NewTimer(commitQuiet)
	defer timer.Stop()
	for {
		select {
		case <-n.progress.kick:
		case <-ctx.Done():
			return
		}
		for range commitTries {
			timer.Reset(commitQuiet)
			select {
			case <-timer.C:
			case <-ctx.Done():
				return
			}
			if !n.tellCommit() {
				break
			}
		}
	}
}

// tellCommit notifies the followers that are ready, and reports whether to check again.
func (n *Node) tellCommit() (again bool) {
	m := n.mark()
	if m.term == 0 {
		return false
	}
	ids, wait := n.progress.behind(m, time.Now())
	n.sendCommit(m, ids)
	return wait
}

// sendCommit tells followers of a commit in the background.
func (n *Node) sendCommit(m commitMark, ids []raft.ServerID) {
	for _, id := range ids {
		// The loop does not wait for this, so a follower with a slow disk delays no other. Closing
		// the port aborts the call.
		n.lateWG.Go(func() {
			n.metrics.commitNews.Inc()
			message := commitMessage(m.term, m.index, raft.ServerID(n.id.serverID), raft.ServerAddress(n.id.advertise))
			if err := n.transport.AppendEntries(id, "", message, &raft.AppendEntriesResponse{}); err != nil {
				n.logger.Debug("sending the commit index to a follower failed", "server", id, "err", err)
			}
		})
	}
}
