package watch

import (
	"context"
	"maps"
	"net"
	"slices"
	"sync"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
)

// Hub owns the watch streams: it limits their number, closes them, and waits for them.
type Hub struct {
	// drained is closed once the hub is closed and no stream is left.
	drained chan struct{}

	// mu guards the fields below.
	mu     sync.Mutex
	limit  int
	closed bool
	// streams holds every stream that has a slot, which means that it counts against limit. The value is true once the
	// stream has started. A stream may never start, because its connection can fail first.
	streams map[*watchStream]bool
	byConn  map[net.Conn]*watchStream
}

// NewHub returns a hub that admits no stream until SetLimit is called.
func NewHub() *Hub {
	return &Hub{
		drained: make(chan struct{}),
		streams: map[*watchStream]bool{},
		byConn:  map[net.Conn]*watchStream{},
	}
}

// SetLimit sets the limit on streams. Existing streams stay open.
func (hub *Hub) SetLimit(limit int) {
	hub.mu.Lock()
	defer hub.mu.Unlock()
	hub.limit = limit
}

// reserve counts w against the hub's limit on streams. It fails if the hub is closed or full, or if the client already
// has as many streams as one caller may have.
func (hub *Hub) reserve(w *watchStream) error {
	hub.mu.Lock()
	defer hub.mu.Unlock()
	switch {
	case hub.closed:
		return model.Errorf(model.CodeUnavailable, "this node is shutting down")
	case len(hub.streams) >= hub.limit:
		return model.Errorf(model.CodeUnavailable, "all %d watch streams of this node are in use", hub.limit)
	case w.usage != nil && w.usage.Watching.Load() >= web.PerCallerLimit(hub.limit):
		return model.Errorf(model.CodeThrottled, "you already use a quarter of the %d watch streams of this node (server.max_watchers)", hub.limit)
	}
	if w.usage != nil {
		w.usage.Watching.Add(1)
	}
	hub.streams[w] = false
	hub.byConn[w.conn] = w
	return nil
}

// start marks w as running; release must follow. It returns false if w has lost its slot.
func (hub *Hub) start(w *watchStream) bool {
	hub.mu.Lock()
	defer hub.mu.Unlock()
	if _, reserved := hub.streams[w]; !reserved {
		return false
	}
	// Let w start even if the hub is closed. The stream then sends its final event and stops immediately.
	hub.streams[w] = true
	return true
}

// release frees the slot of w.
func (hub *Hub) release(w *watchStream) {
	hub.mu.Lock()
	defer hub.mu.Unlock()
	if _, reserved := hub.streams[w]; !reserved {
		return
	}
	delete(hub.streams, w)
	delete(hub.byConn, w.conn)
	if w.usage != nil {
		w.usage.Watching.Add(-1)
	}
	if hub.closed && len(hub.streams) == 0 {
		close(hub.drained)
	}
}

// Abandon frees the slot of a stream whose connection closed before it started.
func (hub *Hub) Abandon(conn net.Conn) {
	hub.mu.Lock()
	w, ok := hub.byConn[conn]
	begun := ok && hub.streams[w]
	hub.mu.Unlock()
	if ok && !begun {
		w.watcher.Close()
		hub.release(w)
	}
}

// Count returns how many streams hold a slot.
func (hub *Hub) Count() int {
	hub.mu.Lock()
	defer hub.mu.Unlock()
	return len(hub.streams)
}

// Close stops all streams and refuses new ones. Call it at most once.
func (hub *Hub) Close() {
	hub.mu.Lock()
	hub.closed = true
	if len(hub.streams) == 0 {
		close(hub.drained)
	}
	hub.mu.Unlock()
}

// Wait waits for the streams to finish. If ctx is done first, it closes their connections, which
// stops them immediately.
func (hub *Hub) Wait(ctx context.Context) error {
	select {
	case <-hub.drained:
		return nil
	case <-ctx.Done():
	}
	hub.mu.Lock()
	conns := slices.Collect(maps.Keys(hub.byConn))
	hub.mu.Unlock()
	for _, conn := range conns {
		_ = conn.Close()
	}
	<-hub.drained
	return ctx.Err()
}
