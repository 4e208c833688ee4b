package cluster

import (
	"encoding/binary"
	"sync"

	"github.com/hashicorp/raft"
)

// A follower of the library learns that an entry is committed from the leader's
// next message. When no entry follows, that is up to twice CommitTimeout later,
// and a short CommitTimeout is paid for all the time, by a leader that has nothing
// to say. Here CommitTimeout is long, and a follower is told when it matters: the
// leader's answers to forwarded writes and to questions for a read index carry a
// mark of how far the log is committed, and the follower hands its own Raft the
// message that the leader could have sent with it (see transport).
//
// Why that is safe. A mark (T, C) is made by the leader of term T between two
// looks at itself at which it was established in T (see Node.mark), so when it
// was made
//
//   - it was the leader of T, and its commit index was C, for certain (Node.committed);
//   - it had committed an entry of its own term, so C is at or after that, and as a
//     leader appends only entries of its own term, the entry at C is of term T.
//
// What is made of it is an AppendEntries of that leader and term without entries,
// whose PrevLogEntry and LeaderCommitIndex are both P, with PrevLogTerm T, where P
// is C, or an earlier index at which the leader itself has sent this node an entry
// of term T. A leader may send any follower such a message at any time: which
// index it names as the previous one is its own choice, it only has to name its
// own entry there, which is of term T; and it may tell of any commit index up to
// its own. Messages may be delayed, repeated and reordered. So nothing comes about
// here that the protocol does not allow for. In particular
//
//   - a follower of a later term refuses it, as it is of an earlier one;
//   - a follower that has no entry at P, or one of another term, refuses it; if it
//     has one of term T, its log is equal to the leader's up to P, which is
//     committed;
//   - it commits no further than P, which is what it has checked.
//
// A message of the leader that arrives later is raised likewise: its
// LeaderCommitIndex becomes C, but no more than the last index that the message
// itself makes sure of. It is the message that the leader would have sent had it
// built it after it made the mark.

// commitMark says that the leader of term has committed the log up to index, where
// its entry is of that term. The zero mark says nothing.
type commitMark struct{ term, index uint64 }

const markSize = 16

// before puts the mark in front of a payload.
func (m commitMark) before(payload []byte) []byte {
	b := make([]byte, 0, markSize+len(payload))
	b = binary.BigEndian.AppendUint64(b, m.term)
	b = binary.BigEndian.AppendUint64(b, m.index)
	return append(b, payload...)
}

// cutMark undoes before.
func cutMark(b []byte) (commitMark, []byte, error) {
	if len(b) < markSize {
		return commitMark{}, nil, errBadFrame
	}
	return commitMark{binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:])}, b[markSize:], nil
}

// mark is how far this node has committed the log as the leader, or zero. It looks
// at its leadership before and after, see above.
func (n *Node) mark() commitMark {
	term := n.established()
	if term == 0 {
		return commitMark{}
	}
	index := n.raft.CommitIndex()
	if n.established() != term {
		return commitMark{}
	}
	return commitMark{term, index}
}

// markFor is the mark for an answer to peer, which then needs not be told again.
func (n *Node) markFor(peer string) commitMark {
	m := n.mark()
	if m.term != 0 {
		n.transport.progress.told(raft.ServerID(peer), m)
	}
	return m
}

// raftView is what is asked of the library before a message is made for it.
type raftView interface {
	State() raft.RaftState
	CurrentTerm() uint64
	LastIndex() uint64
	LeaderWithID() (raft.ServerAddress, raft.ServerID)
}

// commitNews is what a follower knows of the leader's commit index, and what of
// that its Raft has been told. All but learn is for the goroutine of the
// transport.
type commitNews struct {
	kick chan struct{}

	mu     sync.Mutex // guards mark and leader
	mark   commitMark
	leader raft.ServerID

	// Of the messages in term that Raft was handed: the last index at which one
	// had an entry of that term, and the last commit index that one made sure of.
	term, received, committed uint64
}

func newCommitNews() *commitNews { return &commitNews{kick: make(chan struct{}, 1)} }

// learn takes a mark of the server leader.
func (c *commitNews) learn(leader string, m commitMark) {
	c.mu.Lock()
	newer := m.term > c.mark.term || m.term == c.mark.term && m.index > c.mark.index
	if newer {
		c.mark, c.leader = m, raft.ServerID(leader)
	}
	c.mu.Unlock()
	if newer {
		select {
		case c.kick <- struct{}{}:
		default:
		}
	}
}

func (c *commitNews) newest() (commitMark, raft.ServerID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mark, c.leader
}

// pass notes a message of a leader that goes to Raft next, and raises its commit
// index to what is known.
func (c *commitNews) pass(a *raft.AppendEntriesRequest) {
	if a.Term < c.term {
		return // Raft refuses it
	}
	if a.Term > c.term {
		c.term, c.received, c.committed = a.Term, 0, 0
	}
	last, lastTerm := a.PrevLogEntry, a.PrevLogTerm
	if k := len(a.Entries); k > 0 {
		last, lastTerm = a.Entries[k-1].Index, a.Entries[k-1].Term
	}
	if m, _ := c.newest(); m.term == a.Term {
		a.LeaderCommitIndex = max(a.LeaderCommitIndex, min(m.index, last))
	}
	if lastTerm == a.Term {
		c.received = max(c.received, last)
	}
	c.committed = max(c.committed, min(a.LeaderCommitIndex, last))
}

// due is the message that Raft should get now, or nil. A message that it then
// refuses is not made again: the leader's own next one comes in any case.
func (c *commitNews) due(r raftView) *raft.AppendEntriesRequest {
	m, leader := c.newest()
	if m.term == 0 || m.term < c.term || m.term == c.term && m.index <= c.committed {
		return nil
	}
	addr, known := r.LeaderWithID()
	if known != leader || addr == "" || r.CurrentTerm() != m.term || r.State() != raft.Follower {
		return nil
	}
	if m.term > c.term {
		c.term, c.received, c.committed = m.term, 0, 0
	}
	index := min(m.index, c.received)
	if c.received == 0 && r.LastIndex() >= m.index {
		index = m.index // from the log of the run before this one
	}
	if index <= c.committed {
		return nil
	}
	c.committed = index
	return commitMessage(m.term, index, leader, addr)
}

// commitMessage is the leader's message that the log is committed up to index,
// where its entry is of term.
func commitMessage(term, index uint64, leader raft.ServerID, addr raft.ServerAddress) *raft.AppendEntriesRequest {
	return &raft.AppendEntriesRequest{
		RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(leader), Addr: []byte(addr)},
		Term:      term, PrevLogEntry: index, PrevLogTerm: term, LeaderCommitIndex: index,
	}
}
