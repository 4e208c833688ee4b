package cluster

import (
	"context"
	"log/slog"
	"maps"
	"sync"

	"github.com/oprc/oprc-pm/cluster/datadir"
	"github.com/oprc/oprc-pm/internal/wait"
)

// addrBook holds the addresses of the other servers. The most recent address wins, whether it came
// from a gossip event or from a peer that connected. The fallbacks are the addresses saved by the
// last run, and the Raft configuration.
type addrBook struct {
	files  datadir.Files
	path   string
	logger *slog.Logger
	dirty  chan struct{}
	// moved, if set, is called when a server's address changes. left is called when a server no
	// longer gossips from ip, even if its address is still the same host name.
	moved func(id, addr string)
	left  func(id, ip string)

	mu    sync.RWMutex // guards addrs, ips, last
	addrs map[string]string
	// ips holds the IP addresses of the servers that gossip now, see mux.connect. last holds the
	// last known IP address of each server.
	ips, last map[string]string
}

// maxKnown keeps a hostile peer from filling memory and disk with ids.
const maxKnown = 1024

// openAddrBook reads the addresses of the last run. They are only hints, so a damaged file does no
// harm.
func openAddrBook(path string, logger *slog.Logger) *addrBook {
	b := &addrBook{path: path, logger: logger, dirty: make(chan struct{}, 1), addrs: make(map[string]string),
		ips: make(map[string]string), last: make(map[string]string)}
	if _, err := datadir.ReadJSON(path, &b.addrs); err != nil {
		logger.Warn("remembered peer addresses are unreadable", "err", err)
	}
	if b.addrs == nil {
		b.addrs = make(map[string]string)
	}
	return b
}

// learn records that the server id was just seen at addr.
func (b *addrBook) learn(id, addr string) {
	if id == "" || addr == "" {
		return
	}
	b.mu.Lock()
	before := b.addrs[id]
	changed := before != addr
	if changed && (len(b.addrs) < maxKnown || before != "") {
		b.addrs[id] = addr
	}
	b.mu.Unlock()
	if !changed {
		return
	}
	wait.Wake(b.dirty)
	if before != "" && b.moved != nil {
		b.moved(id, addr)
	}
}

// lookup returns the newest address known of id, or "".
func (b *addrBook) lookup(id string) string {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.addrs[id]
}

// gossips records the address that the server id gossips from; "" means that it has stopped.
func (b *addrBook) gossips(id, ip string) {
	b.mu.Lock()
	if ip == "" {
		delete(b.ips, id)
		b.mu.Unlock()
		return
	}
	before := b.last[id]
	b.ips[id] = ip
	if len(b.last) < maxKnown || before != "" {
		b.last[id] = ip
	}
	b.mu.Unlock()
	if before != "" && before != ip && b.left != nil {
		b.left(id, before)
	}
}

// ip returns the address from which the server id gossips, or "".
func (b *addrBook) ip(id string) string {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.ips[id]
}

func (b *addrBook) all() map[string]string {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return maps.Clone(b.addrs)
}

// run saves changes until ctx ends.
func (b *addrBook) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-b.dirty:
		}
		if err := b.files.WriteJSON(b.path, b.all()); err != nil {
			b.logger.Warn("peer addresses were not saved", "err", err)
		}
	}
}
