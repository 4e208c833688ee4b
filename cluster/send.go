package cluster

import (
	"errors"
	"io"
	"net"
	"syscall"

	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/cluster/raftfix"
)

// transport watches the messages that this node's Raft sends, and the answers to them.
type transport struct {
	*raftfix.Transport
	progress *progress
}

var (
	_ raft.Transport   = (*transport)(nil)
	_ raft.WithPreVote = (*transport)(nil)
	_ raft.WithClose   = (*transport)(nil)
)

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
