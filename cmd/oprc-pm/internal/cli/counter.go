package cli

import (
	"fmt"
	"io"
	"sync"
	"time"
)

// Counter shows on a terminal how many documents a slow command has worked through. It stays silent
// in a pipe and during the first second. A nil Counter counts nothing.
type Counter struct {
	out   io.Writer
	now   func() time.Time
	verb  string
	count int
	next  time.Time
	shown bool
}

// NewCounter returns a Counter whose line begins with verb, or nil without a terminal.
func (p *Env) NewCounter(verb string) *Counter {
	if !p.Terminal(p.Err) {
		return nil
	}
	return &Counter{out: Unescaping(p.Err), now: p.Now, verb: verb, next: p.Now().Add(time.Second)}
}

// Add counts a document. The cursor returns to the start of the line, so a warning overwrites it.
func (c *Counter) Add() {
	if c == nil {
		return
	}
	c.count++
	if now := c.now(); now.After(c.next) {
		c.next, c.shown = now.Add(time.Second/4), true
		_, _ = fmt.Fprintf(c.out, "%s %d\r", c.verb, c.count)
	}
}

// Clear removes the line. Call it before other output, and at the end.
func (c *Counter) Clear() {
	if c != nil && c.shown {
		c.shown = false
		_, _ = io.WriteString(c.out, "\x1b[K")
	}
}

// Every calls report at a pace, on a goroutine of its own. stop returns after the last call has ended.
func Every(pace time.Duration, report func()) (stop func()) {
	done := make(chan struct{})
	var reporting sync.WaitGroup
	reporting.Go(func() {
		ticker := time.NewTicker(pace)
		defer ticker.Stop()
		for {
			select {
			case <-ticker.C:
				report()
			case <-done:
				return
			}
		}
	})
	return func() {
		close(done)
		reporting.Wait()
	}
}
