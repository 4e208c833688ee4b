package kube

import (
	"maps"
	"sync"
	"time"
)

// forgetWaitAfter is how long an entry of waits is kept after the last call of lasted for it.
const forgetWaitAfter = 10 * time.Minute

// waits measures with our own clock how long conditions in a cluster have lasted. We can't use the cluster's
// timestamps, because a site's clock jumps when it finds a time server. The measurements start over on a new leader.
// The zero value is ready for use.
type waits struct {
	mu    sync.Mutex
	known map[string]waitSpan
}

// waitSpan holds the times of the first and the latest call of lasted for one name.
type waitSpan struct{ first, last time.Time }

// lasted returns the time since the first call with the same name.
func (w *waits) lasted(name string) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	now, name := time.Now(), shorten(name) // a site chooses a part of it
	maps.DeleteFunc(w.known, func(_ string, s waitSpan) bool { return now.Sub(s.last) > forgetWaitAfter })
	span, isKnown := w.known[name]
	if !isKnown {
		span.first = now
	}
	if w.known == nil {
		w.known = map[string]waitSpan{}
	}
	w.known[name] = waitSpan{span.first, now}
	return now.Sub(span.first)
}
