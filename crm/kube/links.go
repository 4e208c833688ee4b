package kube

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"github.com/oprc/oprc-pm/model"
)

// A new port-forward costs a TLS handshake and many round trips. So users' requests share one cached connection (a
// link) to each data grid.
const (
	// maxLinks is how many connections to data grids a namespace caches. Further connections are closed after one
	// request.
	maxLinks = 32
	// linkIdle is how long an unused link stays open.
	linkIdle = 30 * time.Second
	// linkProbeTimeout is how long a cached connection may take to answer a probe before it is replaced with a new one.
	linkProbeTimeout = 2 * time.Second
	// linkWindow and streamWindow are the HTTP/2 flow control windows of the connection and of each call. So linkWindow
	// is how much a data grid may send in one round trip. streamWindow is how much of one response it may send before
	// we have accepted the response's size; gRPC then allows the rest at once.
	linkWindow, streamWindow = 16 << 20, 256 << 10
)

// link is one connection to one process of a data grid. It never reconnects, because a new
// connection could reach a new process, whose shards nobody has checked.
type link struct {
	*grpc.ClientConn
	forward net.Conn
	// failure holds the kubelet's error if the port-forward has failed, see podConn.failure.
	failure *atomic.Pointer[Error]
	process string

	// users counts the current users of the connection, and idle closes it when it is unused. links.mu guards both.
	users int
	idle  *time.Timer
}

func (l *link) close() {
	_ = l.Close()
	_ = l.forward.Close() // gRPC closes it only if it has used it
}

// refused returns the kubelet's error if the kubelet could not reach the data grid's port, and otherwise nil.
func (l *link) refused() error {
	if failure := l.failure.Load(); failure != nil {
		return failure
	}
	return nil
}

// links is the cache of connections to data grids. The zero value is ready for use.
type links struct {
	listings listings

	// mu guards kept and closed. kept is keyed by model.RunningGrid.Process.
	mu     sync.Mutex
	kept   map[string]*link
	closed bool
}

// take returns the cached link to a data grid's process, or nil. The caller must release the link.
func (s *links) take(process string) *link {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.kept[process]
	if l != nil {
		l.users++
		l.idle.Stop()
	}
	return l
}

// keep adds a new link to the cache, if there is room. The caller still holds the link, and must release it.
func (s *links) keep(l *link) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || len(s.kept) >= maxLinks || s.kept[l.process] != nil {
		return
	}
	if s.kept == nil {
		s.kept = map[string]*link{}
	}
	s.kept[l.process] = l
	l.idle = time.AfterFunc(linkIdle, func() { s.drop(l) })
}

// release ends one use of a link.
func (s *links) release(l *link) {
	s.mu.Lock()
	l.users--
	unused, kept := l.users == 0, s.kept[l.process] == l
	if unused && kept {
		l.idle.Reset(linkIdle)
	}
	s.mu.Unlock()
	if unused && !kept {
		l.close()
	}
}

// drop removes a link from the cache. The link is closed once its last user has released it.
func (s *links) drop(l *link) {
	s.mu.Lock()
	kept, unused := s.kept[l.process] == l, l.users == 0
	if kept {
		delete(s.kept, l.process)
		l.idle.Stop()
	}
	s.mu.Unlock()
	if kept && unused {
		l.close()
	}
}

// close empties the cache, and keeps new links from being cached.
func (s *links) close() {
	s.mu.Lock()
	s.closed = true
	all := make([]*link, 0, len(s.kept))
	for _, l := range s.kept {
		all = append(all, l)
	}
	s.mu.Unlock()
	for _, l := range all {
		s.drop(l)
	}
}

// openShard returns a link on which a data grid has just confirmed that a shard is open. Without that check, a data
// grid that lacks the shard would forward our call to any other data grid whose class has the same name. The check also
// detects a dead link before we send a request that must not be repeated. The caller must release the link.
func (n *Namespace) openShard(ctx context.Context, grid model.RunningGrid, shard Shard) (*link, error) {
	if l := n.links.take(grid.Process); l != nil {
		asking, cancel := context.WithTimeout(ctx, linkProbeTimeout)
		err := l.probe(asking, shard)
		cancel()
		if err == nil {
			return l, nil
		}
		n.links.drop(l)
		n.links.release(l)
	}
	l, err := n.dialLink(ctx, grid)
	if err != nil {
		return nil, err
	}
	if err := l.probe(ctx, shard); err != nil {
		l.close()
		return nil, err
	}
	n.links.keep(l)
	return l, nil
}

func (n *Namespace) dialLink(ctx context.Context, grid model.RunningGrid) (*link, error) {
	forward, err := n.dialPod(ctx, grid.Pod, grid.Port)
	if err != nil {
		return nil, err
	}
	return newLink(forward, &forward.failure, grid)
}

func newLink(forward net.Conn, failure *atomic.Pointer[Error], grid model.RunningGrid) (*link, error) {
	var used atomic.Bool
	conn, err := grpc.NewClient("passthrough:///"+grid.Pod, grpc.WithTransportCredentials(insecure.NewCredentials()),
		// Disable the idle timeout. An export of objects may hold a link for long before it uses it, and gRPC would
		// close the connection after 30 idle minutes.
		grpc.WithIdleTimeout(0),
		grpc.WithReadBufferSize(0), // the port-forward has a buffer
		grpc.WithStaticConnWindowSize(linkWindow), grpc.WithStaticStreamWindowSize(streamWindow),
		// A request must never be sent twice. With a retry buffer of size 0, gRPC keeps no copy that it could resend.
		grpc.WithDisableRetry(), grpc.WithDefaultCallOptions(grpc.ForceCodec(bytesCodec{}), grpc.MaxRetryRPCBufferSize(0)),
		grpc.WithContextDialer(func(context.Context, string) (net.Conn, error) {
			if used.Swap(true) {
				return nil, errors.New("the port-forward has ended")
			}
			return forward, nil
		}))
	if err != nil {
		_ = forward.Close()
		return nil, fmt.Errorf("create a client for data grid %s: %w", grid.Pod, err)
	}
	return &link{ClientConn: conn, forward: forward, failure: failure, process: grid.Process, users: 1}, nil
}

// probe returns nil if a shard is open.
func (l *link) probe(ctx context.Context, shard Shard) error {
	request := probeRequest(shard)
	err := l.Invoke(ctx, valueMethod, &request, new([]byte))
	switch {
	case err == nil:
		return nil
	case status.Code(err) == codes.NotFound:
		return model.GridNotReady("the data grid has not opened partition %d yet; after each start, it first compiles the modules", shard.Partition)
	case l.refused() != nil:
		return l.refused()
	}
	return &model.Error{Code: model.CodeClusterUnavailable, Message: "the data grid does not answer", Err: err}
}
