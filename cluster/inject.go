package cluster

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"syscall"

	"github.com/hashicorp/raft"
)

// transport is the library's, with a second way to this node's Raft: messages that
// were not sent over the network. What comes over the network passes it too, so
// both come in order: a message that depends on one before it is handed over after
// that. Heartbeats pass beside them, see heartbeats.go.
type transport struct {
	*raft.NetworkTransport
	raft     func() raftView // nil until there is one
	progress *progress

	network  <-chan raft.RPC
	consume  chan raft.RPC
	injected chan raft.RPC
	beats    chan raft.RPC
	done     chan struct{}
	once     sync.Once
}

var (
	_ raft.Transport   = (*transport)(nil)
	_ raft.WithPreVote = (*transport)(nil)
	_ raft.WithClose   = (*transport)(nil)
)

func newTransport(inner *raft.NetworkTransport, view func() raftView) *transport {
	return &transport{
		NetworkTransport: inner, raft: view, progress: newProgress(),
		network: inner.Consumer(), consume: make(chan raft.RPC), injected: make(chan raft.RPC), beats: make(chan raft.RPC, 1),
		done: make(chan struct{}),
	}
}

// Consumer implements raft.Transport.
func (t *transport) Consumer() <-chan raft.RPC { return t.consume }

// Close implements raft.WithClose.
func (t *transport) Close() error {
	t.once.Do(func() { close(t.done) })
	return t.NetworkTransport.Close()
}

// run hands messages to Raft until the transport is closed.
func (t *transport) run() {
	for {
		var rpc raft.RPC
		select {
		case rpc = <-t.network:
			byID(rpc.Command)
			t.progress.listen(rpc.Command)
		case rpc = <-t.injected:
		case rpc = <-t.beats:
		case <-t.done:
			return
		}
		if rpc.Command != nil && !t.hand(rpc) {
			return
		}
	}
}

// hand returns when Raft has taken rpc, and so is done with all before it.
func (t *transport) hand(rpc raft.RPC) bool {
	select {
	case t.consume <- rpc:
		return true
	case <-t.done:
		return false
	}
}

// inject hands a message to this node's Raft and returns its answer.
func (t *transport) inject(ctx context.Context, command any) (any, error) {
	answer := make(chan raft.RPCResponse, 1)
	select {
	case t.injected <- raft.RPC{Command: command, RespChan: answer}:
	case <-t.done:
		return nil, raft.ErrTransportShutdown
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	select {
	case a := <-answer:
		return a.Response, a.Error
	case <-t.done:
		return nil, raft.ErrTransportShutdown
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// pooled is how many connections to a peer are kept.
const pooled = 3

// AppendEntries implements raft.Transport. When a peer has started again, the
// connections to it that are kept are all broken, and the library would make its
// next attempt only after CommitTimeout. A message may be sent any number of
// times.
func (t *transport) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	end := t.progress.begin(id, args)
	err := t.NetworkTransport.AppendEntries(id, target, args, resp)
	for range pooled {
		if !brokenConn(err) {
			break
		}
		*resp = raft.AppendEntriesResponse{}
		err = t.NetworkTransport.AppendEntries(id, target, args, resp)
	}
	end(err == nil && resp.Success)
	return err
}

// brokenConn says whether a connection ended under its user, which it may have
// done long before.
func brokenConn(err error) bool {
	// What the library's codec met is in its errors, but they don't unwrap.
	var caused interface{ Cause() error }
	if errors.As(err, &caused) {
		err = caused.Cause()
	}
	return errors.Is(err, io.EOF) || errors.Is(err, net.ErrClosed) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// raftView is what the transport asks of the library.
type raftView interface {
	State() raft.RaftState
	CurrentTerm() uint64
	LastIndex() uint64
	LeaderWithID() (raft.ServerAddress, raft.ServerID)
}
