package kube

import (
	"maps"
	"sync"
	"time"
)

// forgetWaitAfter is how long a wait is kept although nobody asks about it.
const forgetWaitAfter = 10 * time.Minute

// waits measures with our own clock how long something in a cluster has lasted. The cluster's timestamps can't tell,
// because its clock steps when a site finds a time server. A new leader starts each wait again. The zero value is
// ready for use.
type waits struct {
	mu    sync.Mutex
	known map[string]waitSpan
}

// waitSpan has the first and the last question about a wait.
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
