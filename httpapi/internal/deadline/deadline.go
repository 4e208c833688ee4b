// Package deadline gives a request its deadline without the cost of a timer, unless the request has to wait.
package deadline

import (
	"context"
	"sync"
	"time"
)

// Context is a context with a deadline that creates its timer only when Done is called. Most reads and many
// writes finish without waiting, so they never call Done and need no timer.
type Context struct {
	base     context.Context
	deadline time.Time

	// mu guards inner and cancel, which are created by the first call of Done.
	mu     sync.Mutex
	inner  context.Context
	cancel context.CancelFunc
}

var _ context.Context = (*Context)(nil)

// New returns a context that ends with base, or at the deadline.
func New(base context.Context, deadline time.Time) *Context {
	return &Context{base: base, deadline: deadline}
}

// Release frees the timer, which cancels the context. If no timer has been created yet, Release does nothing, and the
// context still expires at its deadline.
func (c *Context) Release() {
	c.mu.Lock()
	cancel := c.cancel
	c.mu.Unlock()
	if cancel != nil {
		cancel()
	}
}

func (c *Context) materialize() context.Context {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.inner == nil {
		c.inner, c.cancel = context.WithDeadline(c.base, c.deadline)
	}
	return c.inner
}

// Deadline implements context.Context.
func (c *Context) Deadline() (time.Time, bool) { return c.deadline, true }

// Done implements context.Context.
func (c *Context) Done() <-chan struct{} { return c.materialize().Done() }

// Err implements context.Context.
func (c *Context) Err() error {
	c.mu.Lock()
	inner := c.inner
	c.mu.Unlock()
	switch {
	case inner != nil:
		return inner.Err()
	case c.base.Err() != nil:
		return c.base.Err()
	case !time.Now().Before(c.deadline):
		return context.DeadlineExceeded
	}
	return nil
}

// Value implements context.Context. It creates the inner context, so that the context package finds one of its own
// cancelable contexts there, and can derive child contexts without starting a goroutine.
func (c *Context) Value(key any) any { return c.materialize().Value(key) }
