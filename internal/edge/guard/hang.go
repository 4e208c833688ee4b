package guard

import (
	"context"
	"os"
	"slices"
	"time"
)

const (
	// probeInterval is also how long a probe waits. So one is always open while the data grid is silent, and its first
	// answer ends the report at once.
	probeInterval = 10 * time.Second
	hangProbes    = 6
)

// hangWatch notices a data grid that runs and does nothing. It restarts none, because a slow disk looks the same.
type hangWatch struct {
	Config
	unanswered int
}

// look makes one probe, and reports whether the data grid hangs.
func (w *hangWatch) look(ctx context.Context) bool {
	probing, cancel := context.WithTimeout(ctx, probeInterval)
	defer cancel()
	began, before := time.Now(), journalTimes(w.Dir)
	w.Probe(probing)
	// A data grid with one thread can be too busy with calls to answer. One that refuses the connection has yet to start.
	if time.Since(began) < probeInterval-time.Second || !slices.Equal(before, journalTimes(w.Dir)) {
		w.unanswered = 0
		return false
	}
	w.unanswered++
	if w.unanswered == hangProbes {
		w.Logger.Warn("the data grid does not answer; it hangs, or still compiles its modules", "for", hangProbes*probeInterval)
	}
	return w.unanswered >= hangProbes
}

// journalTimes returns when each journal was last written.
func journalTimes(dir string) (times []int64) {
	journals, _ := findJournals(dir) // then only the probe counts
	for _, journal := range journals {
		if info, err := os.Stat(journal); err == nil {
			times = append(times, info.ModTime().UnixNano())
		}
	}
	return times
}
