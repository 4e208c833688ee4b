package cluster

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/internal/liblog"
)

// countingFSM counts what is applied.
type countingFSM struct{ applied atomic.Int64 }

func (f *countingFSM) Apply(*raft.Log) any                 { return f.applied.Add(1) }
func (f *countingFSM) Snapshot() (raft.FSMSnapshot, error) { return nil, io.EOF }
func (f *countingFSM) Restore(r io.ReadCloser) error       { return r.Close() }

// lonelyFollower is a real Raft behind a real transport, to which the test is the
// leader.
type lonelyFollower struct {
	*testing.T
	*transport
	endpoint endpoint
	raft     *raft.Raft
	network  chan raft.RPC
	ended    chan struct{}
}

const (
	testLeader     = "11111111111111111111111111111111"
	testLeaderAddr = "127.0.0.1:1"
)

func newLonelyFollower(t *testing.T, store raftStore) *lonelyFollower {
	t.Helper()
	return newLonelyNode(t, store, func(inner *transport) raft.Transport { return inner })
}

// raftStore is where Raft keeps all that it must.
type raftStore interface {
	raft.LogStore
	raft.StableStore
}

// newLonelyNode puts something between Raft and its transport.
func newLonelyNode(t *testing.T, store raftStore, between func(*transport) raft.Transport) *lonelyFollower {
	t.Helper()
	var stream *raftStream
	at := newEndpoint(t, "", func(m *mux) {
		stream = newRaftStream(m)
		m.serve[protocolRaft] = stream.serve
	})
	f := &lonelyFollower{T: t, endpoint: at, network: make(chan raft.RPC), ended: make(chan struct{})}
	var ref atomic.Pointer[raft.Raft]
	f.transport = newTransport(raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Logger: liblog.New(slog.New(slog.DiscardHandler), "raft"), Stream: stream, MaxPool: pooled, Timeout: time.Second,
	}), func() raftView {
		if r := ref.Load(); r != nil {
			return r
		}
		return nil
	})
	f.transport.network = f.network
	cfg := DefaultConfig().raftConfig("follower")
	cfg.HeartbeatTimeout, cfg.ElectionTimeout, cfg.Logger = time.Hour, time.Hour, liblog.New(slog.New(slog.DiscardHandler), "raft")
	var err error
	votes := &votes{StableStore: store, id: cfg.LocalID, addr: f.LocalAddr()}
	if f.raft, err = raft.NewRaft(cfg, &countingFSM{}, store, votes, raft.NewInmemSnapshotStore(), between(f.transport)); err != nil {
		t.Fatal(err)
	}
	ref.Store(f.raft)
	go func() { defer close(f.ended); f.run() }()
	t.Cleanup(f.stop)
	return f
}

func (f *lonelyFollower) stop() {
	f.Helper()
	if err := f.raft.Shutdown().Error(); err != nil {
		f.Error(err)
	}
	<-f.ended
}

// send is a message of the leader, and whether it was taken.
func (f *lonelyFollower) send(a *raft.AppendEntriesRequest) bool {
	f.Helper()
	a.RPCHeader = raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(testLeader), Addr: []byte(testLeaderAddr)}
	answer := make(chan raft.RPCResponse, 1)
	f.network <- raft.RPC{Command: a, RespChan: answer}
	got := <-answer
	if got.Error != nil {
		f.Fatal(got.Error)
	}
	return got.Response.(*raft.AppendEntriesResponse).Success
}

// entries are of one term, at indexes from to to.
func entries(term, from, to uint64) (out []*raft.Log) {
	for i := from; i <= to; i++ {
		out = append(out, &raft.Log{Index: i, Term: term, Type: raft.LogCommand})
	}
	return out
}

// wantCommit checks the commit index once all that is known has been dealt with:
// each message that passes makes the transport look at its news, and Raft takes one
// message after the other.
func (f *lonelyFollower) wantCommit(want uint64) {
	f.Helper()
	for range 3 {
		if _, err := f.inject(context.Background(), &raft.AppendEntriesRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}}); err != nil {
			f.Fatal(err)
		}
	}
	if got := f.raft.CommitIndex(); got != want {
		f.Errorf("commit index = %d, want %d", got, want)
	}
}

func TestMarkCommitsWhatTheLogHolds(t *testing.T) {
	t.Parallel()
	f := newLonelyFollower(t, raft.NewInmemStore())
	if !f.send(&raft.AppendEntriesRequest{Term: 2, Entries: entries(2, 1, 3)}) {
		t.Fatal("the leader's entries were refused")
	}
	f.wantCommit(0)
	f.news.learn(testLeader, commitMark{2, 2})
	f.wantCommit(2)
	f.news.learn(testLeader, commitMark{2, 5}) // two of these have not come yet
	f.wantCommit(3)
	if !f.send(&raft.AppendEntriesRequest{Term: 2, PrevLogEntry: 3, PrevLogTerm: 2, Entries: entries(2, 4, 4), LeaderCommitIndex: 1}) {
		t.Fatal("the leader's next entry was refused")
	}
	f.wantCommit(4)
	if !f.send(&raft.AppendEntriesRequest{Term: 2, PrevLogEntry: 4, PrevLogTerm: 2, Entries: entries(2, 5, 7)}) {
		t.Fatal("the leader's last entries were refused")
	}
	f.wantCommit(5)
}

// A mark is of no use to a follower that is in another term, follows somebody else,
// or holds other entries; and Raft itself refuses the message that it would become.
func TestMarkThatDoesNotFitCommitsNothing(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name   string
		leader string
		mark   commitMark
		forced bool // what Raft says to the message
	}{
		{name: "of an earlier term", leader: testLeader, mark: commitMark{1, 3}},
		{name: "of a later term", leader: testLeader, mark: commitMark{4, 3}},
		{name: "of another entry", leader: testLeader, mark: commitMark{3, 2}},
		{name: "not in the log", leader: testLeader, mark: commitMark{3, 9}},
		{name: "of somebody else", leader: clusterA, mark: commitMark{3, 3}, forced: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			f := newLonelyFollower(t, raft.NewInmemStore())
			// The leader of term 3 sends what its predecessor left, and one of its own.
			if !f.send(&raft.AppendEntriesRequest{Term: 3, Entries: append(entries(2, 1, 2), entries(3, 3, 3)...)}) {
				t.Fatal("the leader's entries were refused")
			}
			if tt.mark.index <= 3 { // else it says that all is committed
				f.news.learn(tt.leader, tt.mark)
				f.wantCommit(0)
			}
			term := f.raft.CurrentTerm()
			if term != 3 {
				t.Errorf("term = %d, want 3", term)
			}
			got, err := f.inject(context.Background(), commitMessage(tt.mark.term, tt.mark.index, testLeader, testLeaderAddr))
			if err != nil {
				t.Fatal(err)
			}
			if taken := got.(*raft.AppendEntriesResponse).Success; taken != tt.forced {
				t.Errorf("Raft took the message: %v, want %v", taken, tt.forced)
			}
		})
	}
}

// A follower that was started again has received nothing yet: what a mark says of
// the log that it kept holds all the same.
func TestMarkAfterRestart(t *testing.T) {
	t.Parallel()
	store := raft.NewInmemStore()
	f := newLonelyFollower(t, store)
	f.send(&raft.AppendEntriesRequest{Term: 2, Entries: entries(2, 1, 3)})
	f.stop()
	f = newLonelyFollower(t, store)
	f.send(&raft.AppendEntriesRequest{Term: 2}) // it hears who leads, and no more
	f.news.learn(testLeader, commitMark{2, 3})
	f.wantCommit(3)
}

func TestNewsKeepsTheNewestMark(t *testing.T) {
	t.Parallel()
	c := newCommitNews()
	for _, m := range []commitMark{{2, 5}, {2, 4}, {3, 1}, {2, 9}, {3, 2}, {3, 1}} {
		c.learn(testLeader, m)
	}
	if got, _ := c.newest(); got != (commitMark{3, 2}) {
		t.Errorf("newest mark = %v, want of term 3 at 2", got)
	}
}

// codecError is an error as the library's codec makes it.
type codecError struct{ cause error }

func (e codecError) Error() string { return "msgpack decode error: " + e.cause.Error() }
func (e codecError) Cause() error  { return e.cause }

func TestBrokenConn(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		err  error
		want bool
	}{
		{nil, false},
		{io.EOF, true},
		{&net.OpError{Op: "set", Err: net.ErrClosed}, true},
		{codecError{&net.OpError{Op: "set", Err: net.ErrClosed}}, true},
		{codecError{errors.New("no such type")}, false},
	} {
		if got := brokenConn(test.err); got != test.want {
			t.Errorf("%v: got %v, want %v", test.err, got, test.want)
		}
	}
}
