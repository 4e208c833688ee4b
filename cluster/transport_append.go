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

// AppendEntries implements raft.Transport. After a peer restarts, all pooled connections to it are
// broken, and the library would retry only after CommitTimeout. So this retries at once; a message
// may be sent any number of times.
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

// brokenConn reports whether err means that the connection was closed, possibly long before it was
// used.
func brokenConn(err error) bool {
	// The errors of the library's codec contain their cause, but don't support Unwrap.
	var caused interface{ Cause() error }
	if errors.As(err, &caused) {
		err = caused.Cause()
	}
	return errors.Is(err, io.EOF) || errors.Is(err, net.ErrClosed) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}
