package guard

import (
	"context"
	"os"
	"slices"
	"time"
)

const (
	// probeInterval is the time between two probes of the data grid, and also the timeout of a probe. So a probe is
	// always pending while the data grid is silent, and the first response clears the reported hang at once.
	probeInterval = 10 * time.Second
	hangProbes    = 6
)

// hangWatch detects a data grid that runs but does not respond. It never restarts the data grid, because a slow disk
// looks the same.
type hangWatch struct {
	Config
	unanswered int
}

// check makes one probe, and reports whether the data grid hangs.
func (w *hangWatch) check(ctx context.Context) bool {
	probing, cancel := context.WithTimeout(ctx, probeInterval)
	defer cancel()
	began, before := time.Now(), journalTimes(w.Dir)
	w.Probe(probing)
	// A write to one of the data grid's journals (write-ahead logs) also counts as a sign of life, because a data grid
	// with one thread can be too busy with calls to answer the probe. A probe that returns early with a refused
	// connection is no hang either: the data grid has not started yet.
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
