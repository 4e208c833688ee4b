package cluster

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/internal/config"
)

// A server that is too far behind gets a snapshot, and then the entries after it. Sending and
// installing the snapshot can take long. If the leader compacts those entries meanwhile, the server
// needs another snapshot, and so on forever. So the leader keeps the entries until the server has
// caught up. If they exceed their size limit, or the server makes no progress, the leader gives up
// and the server needs another snapshot.

// CatchUpConfig limits what a leader does for servers to which it sends a snapshot.
type CatchUpConfig struct {
	// CatchUp holds the user's settings, see internal/config.
	config.CatchUp
	// Patience is how long a server may make no progress before the leader stops keeping entries
	// for it.
	Patience time.Duration
}

// DefaultCatchUpConfig returns the production settings.
func DefaultCatchUpConfig() CatchUpConfig {
	return CatchUpConfig{CatchUp: config.DefaultConfig().Raft.CatchUp, Patience: 5 * time.Minute}
}

// catchUps tracks the servers that got a snapshot from this leader and have not caught up yet.
type catchUps struct {
	cfg      atomic.Pointer[CatchUpConfig]
	trailing uint64
	log      *trailingLog
	logger   *slog.Logger
	// began is signaled when a server is added.
	began signal
	// some is true if there are any servers. It is checked for each message to a follower.
	some atomic.Bool

	mu      sync.Mutex // guards servers
	servers map[raft.ServerID]*catchUp
}

// catchUp is one server that catches up.
type catchUp struct {
	begun time.Time
	// next is the entry that the server needs next; first is the entry after the snapshot.
	first, next uint64
	// size and sent count bytes of the snapshot.
	size int64
	sent atomic.Int64
	// done is the progress at the last check, and moved is when it last grew.
	done  uint64
	moved time.Time
}

func newCatchUps(cfg CatchUpConfig, trailing uint64, log *trailingLog, logger *slog.Logger) *catchUps {
	c := &catchUps{trailing: trailing, log: log, logger: logger, servers: make(map[raft.ServerID]*catchUp)}
	c.cfg.Store(&cfg)
	return c
}

// begin records that a snapshot is being sent to a server, and returns a reader that counts its
// bytes. It fails if the log was already compacted past the snapshot, which means that a newer one
// exists.
func (c *catchUps) begin(id raft.ServerID, snapshot uint64, size int64, data io.Reader) (*countReader, error) {
	now := time.Now()
	server := &catchUp{begun: now, first: snapshot + 1, next: snapshot + 1, size: size, moved: now}
	if c.cfg.Load().LogBytes == 0 { // only counted
		return &countReader{data, &server.sent}, nil
	}
	c.mu.Lock()
	c.servers[id] = server
	c.updateNeeded()
	c.mu.Unlock()
	first, err := c.log.FirstIndex()
	if err == nil && first > snapshot+1 {
		err = fmt.Errorf("the log begins at index %d, after the snapshot of index %d", first, snapshot)
	}
	if err != nil {
		c.end(id, server)
		return nil, err
	}
	c.began.broadcast()
	return &countReader{data, &server.sent}, nil
}

// countReader counts the bytes that are read.
type countReader struct {
	io.Reader
	n *atomic.Int64
}

func (r *countReader) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b)
	r.n.Add(int64(n))
	return n, err
}

// installed records whether a server has installed its snapshot. If it has not, the next attempt
// sends the newest snapshot.
func (c *catchUps) installed(id raft.ServerID, snapshot uint64, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	server := c.servers[id]
	if server == nil || server.first != snapshot+1 {
		return
	}
	if !ok {
		delete(c.servers, id)
		c.updateNeeded()
		return
	}
	server.moved = time.Now()
	c.logger.Info("snapshot was installed", "server", id, "index", snapshot, "bytes", server.size,
		"dur", time.Since(server.begun).Round(time.Millisecond), "kept_log_bytes", c.log.since(server.first))
}

// matched records that a server's log matches the leader's through index. last is the leader's
// newest index.
func (c *catchUps) matched(id raft.ServerID, index, last uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	server := c.servers[id]
	if server == nil || index < server.next {
		return
	}
	server.next = index + 1
	if last-min(last, index) <= c.trailing/2 {
		delete(c.servers, id)
		c.logger.Info("server has caught up after a snapshot", "server", id, "index", index,
			"dur", time.Since(server.begun).Round(time.Millisecond))
	}
	c.updateNeeded()
}

// end forgets a server, unless another attempt has begun.
func (c *catchUps) end(id raft.ServerID, server *catchUp) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.servers[id] == server {
		delete(c.servers, id)
		c.updateNeeded()
	}
}

// clear forgets all servers, because there is no space to keep entries.
func (c *catchUps) clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.servers)
	c.updateNeeded()
}

// updateNeeded tells the log which entries are needed. mu must be held.
func (c *catchUps) updateNeeded() {
	needed := uint64(0)
	for _, server := range c.servers {
		// The term of the entry before next is needed too.
		if needed == 0 || server.next-1 < needed {
			needed = server.next - 1
		}
	}
	c.log.needed.Store(needed)
	c.some.Store(needed != 0)
}

func (c *catchUps) count() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.servers)
}

// kept returns the size of the log that is kept for these servers.
func (c *catchUps) kept() int64 {
	needed := c.log.needed.Load()
	if needed == 0 {
		return 0
	}
	return c.log.since(needed)
}

// look gives up on servers that make no progress, or need more than granted bytes of log.
func (c *catchUps) look(now time.Time, granted int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, server := range c.servers {
		if done := uint64(server.sent.Load()) + server.next; done > server.done {
			server.done, server.moved = done, now
		}
		if held, idle := c.log.since(server.next), now.Sub(server.moved); held > granted || idle > c.cfg.Load().Patience {
			c.logger.Warn("the log is no longer kept for a server that is catching up; it will need another snapshot",
				"server", id, "kept_log_bytes", held, "granted_bytes", granted, "without_progress", idle.Round(time.Second))
			delete(c.servers, id)
		}
	}
	c.updateNeeded()
}

// catchUpStep is how often servers that catch up are checked.
const catchUpStep = 100 * time.Millisecond

// runCatchUps monitors the servers that catch up, whenever there are any, until ctx is done.
func (n *Node) runCatchUps(ctx context.Context) {
	for ctx.Err() == nil {
		began := n.catchUps.began.wait()
		if !n.catchUps.some.Load() {
			select {
			case <-began:
			case <-ctx.Done():
				return
			}
		}
		n.watchCatchUps(ctx)
	}
}

// watchCatchUps returns when no server is catching up anymore, or when ctx is done.
func (n *Node) watchCatchUps(ctx context.Context) {
	tick := time.NewTicker(catchUpStep)
	defer tick.Stop()
	for n.catchUps.some.Load() {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		if n.disk.own().State == diskFull {
			n.catchUps.clear()
			return
		}
		n.catchUps.look(time.Now(), n.grantedLog())
	}
}

// grantedLog returns how much log may be kept: the configured size, or less if the disk would get
// close to full.
func (n *Node) grantedLog() int64 {
	granted := n.catchUps.cfg.Load().LogBytes
	space := n.disk.own()
	if space.Total > 0 {
		refuse := n.disk.refuse(space.DiskSpace)
		room := space.Free - min(space.Free, refuse)
		granted = min(granted, uint64(n.catchUps.kept())+room/2) //nolint:gosec // never negative
	}
	return int64(min(granted, 1<<62)) //nolint:gosec // bounded
}
