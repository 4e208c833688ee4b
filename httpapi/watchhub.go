package httpapi

import (
	"context"
	"maps"
	"net"
	"slices"
	"sync"

	"github.com/oprc/oprc-pm/model"
)

// watchHub owns the watch streams: it limits their number, closes them, and waits for them.
type watchHub struct {
	// ctx is canceled when the server shuts down. Streams and ?wait= requests depend on it.
	ctx    context.Context
	cancel context.CancelCauseFunc
	// drained is closed once the hub is closed and no stream is left.
	drained chan struct{}

	// mu guards the fields below.
	mu     sync.Mutex
	limit  int
	closed bool
	// streams holds every stream that has a slot, and whether it has started. A stream may never
	// start, because its connection can fail first.
	streams map[*watchStream]bool
	byConn  map[net.Conn]*watchStream
}

func newWatchHub() *watchHub {
	h := &watchHub{
		drained: make(chan struct{}),
		streams: map[*watchStream]bool{},
		byConn:  map[net.Conn]*watchStream{},
	}
	h.ctx, h.cancel = context.WithCancelCause(context.Background())
	return h
}

// bound sets the limit on streams. Existing streams stay open.
func (h *watchHub) bound(limit int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.limit = limit
}

// reserve takes a slot for w.
func (h *watchHub) reserve(w *watchStream) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case h.closed:
		return model.Errorf(model.CodeUnavailable, "this node is shutting down")
	case len(h.streams) >= h.limit:
		return model.Errorf(model.CodeUnavailable, "all %d watch streams of this node are in use", h.limit)
	case w.share != nil && w.share.watching.Load() >= part(h.limit):
		return model.Errorf(model.CodeThrottled, "you already use a quarter of the %d watch streams of this node (server.max_watchers)", h.limit)
	}
	if w.share != nil {
		w.share.watching.Add(1)
	}
	h.streams[w] = false
	h.byConn[w.conn] = w
	return nil
}

// start marks w as running; release must follow. It returns false if w has lost its slot.
func (h *watchHub) start(w *watchStream) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if _, reserved := h.streams[w]; !reserved {
		return false
	}
	// A closed hub still lets w start: it sends the final event and stops immediately.
	h.streams[w] = true
	return true
}

// release frees the slot of w.
func (h *watchHub) release(w *watchStream) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if _, reserved := h.streams[w]; !reserved {
		return
	}
	delete(h.streams, w)
	delete(h.byConn, w.conn)
	if w.share != nil {
		w.share.watching.Add(-1)
	}
	if h.closed && len(h.streams) == 0 {
		close(h.drained)
	}
}

// abandon frees the slot of a stream whose connection closed before it started.
func (h *watchHub) abandon(conn net.Conn) {
	h.mu.Lock()
	w, ok := h.byConn[conn]
	begun := ok && h.streams[w]
	h.mu.Unlock()
	if ok && !begun {
		w.watcher.Close()
		h.release(w)
	}
}

func (h *watchHub) count() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.streams)
}

// close stops all streams and refuses new ones. Call it at most once.
func (h *watchHub) close() {
	h.mu.Lock()
	h.closed = true
	if len(h.streams) == 0 {
		close(h.drained)
	}
	h.mu.Unlock()
	h.cancel(errShutdown)
}

// wait waits for the streams to finish. If ctx is done first, it closes their connections, which
// stops them immediately.
func (h *watchHub) wait(ctx context.Context) error {
	select {
	case <-h.drained:
		return nil
	case <-ctx.Done():
	}
	h.mu.Lock()
	conns := slices.Collect(maps.Keys(h.byConn))
	h.mu.Unlock()
	for _, conn := range conns {
		_ = conn.Close()
	}
	<-h.drained
	return ctx.Err()
}
