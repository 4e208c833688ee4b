package guarded

import (
	"context"
	"sync"
)

// A class serves until its pod is deleted, so any read before that misses some writes. For a last read, a node opens a
// session before the deletion, and asks the guard to wait. The guard then outlives the data grid until that session has
// read the changes. It reads them from the files alone, because there is no data grid to compare them with.

// lastReads tracks the sessions that wait for the end of the data grid.
type lastReads struct {
	// gridEnded is closed by Server.FinishLastReads. mu orders that before or after the start of each wait.
	gridEnded chan struct{}
	mu        sync.Mutex
	sessions  sync.WaitGroup
}

func (l *lastReads) hasGridEnded() bool {
	select {
	case <-l.gridEnded:
		return true
	default:
		return false
	}
}

// await answers a request of the kind opAwaitEnd twice: at once, and when the data grid has stopped. ctx is that of the
// session.
func (l *lastReads) await(ctx context.Context, w *wire) error {
	l.mu.Lock()
	if !l.hasGridEnded() {
		l.sessions.Go(func() { <-ctx.Done() })
	}
	l.mu.Unlock()
	if err := w.sendJSONAndFlush(kindAnswer, nil); err != nil {
		return err
	}
	select {
	case <-l.gridEnded:
		return w.sendJSONAndFlush(kindAnswer, nil)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// FinishLastReads tells the server that its data grid has stopped for good. It returns when the sessions that have waited
// for that have ended.
func (s *Server) FinishLastReads() {
	l := &s.lastReads
	l.mu.Lock()
	if !l.hasGridEnded() {
		close(l.gridEnded)
	}
	l.mu.Unlock()
	l.sessions.Wait()
}

// AwaitGridEnd returns when the data grid has stopped for good. The session can then still read its changes. onAwaiting
// is called once the guard has promised that. A guard of the previous release refuses.
func (c *Client) AwaitGridEnd(ctx context.Context, onAwaiting func()) error {
	return c.do(ctx, func() error {
		if err := c.wire.sendJSONAndFlush(kindRequest, request{Op: opAwaitEnd}); err != nil {
			return err
		}
		if err := c.wire.expectJSON(kindAnswer, new(any)); err != nil {
			return err
		}
		onAwaiting()
		return c.wire.expectJSON(kindAnswer, new(any))
	})
}
