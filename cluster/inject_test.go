package cluster

import (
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
