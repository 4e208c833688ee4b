package etcd

import (
	"log/slog"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/model"
)

const (
	// progressEvery is the interval at which the progress of a takeover is logged.
	progressEvery = 5 * time.Second
	// summaryPause is how long after the last adoption the summary is logged.
	summaryPause = time.Second
)

// tally counts what has been adopted since the last summary, so that thousands of documents take
// only a few log lines. Each individual one is logged at debug level.
type tally struct {
	mu               sync.Mutex // guards the fields below
	keys             []string
	documents, units int
	told             time.Time
}

// add counts a document, or units of a deployment that is already ours.
func (t *tally) add(logger *slog.Logger, key string, documents, units int) {
	logger.Debug("taken over from an earlier package manager", "key", key, "documents", documents, "units", units)
	if documents, units, due := t.count(key, documents, units, time.Now()); due {
		logger.Info("taking over from an earlier package manager", "documents", documents, "units", units)
	}
}

// count returns the totals so far, and whether they should be logged.
func (t *tally) count(key string, documents, units int, now time.Time) (allDocuments, allUnits int, due bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.keys) == 0 {
		t.told = now
	}
	t.keys = append(t.keys, key)
	t.documents += documents
	t.units += units
	if due = now.Sub(t.told) >= progressEvery; due {
		t.told = now
	}
	return t.documents, t.units, due
}

// some reports whether there is anything to summarize.
func (t *tally) some() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.keys) > 0
}

// sum logs what was adopted, if anything, and resets the tally.
func (t *tally) sum(logger *slog.Logger) {
	t.mu.Lock()
	keys, documents, units := t.keys, t.documents, t.units
	t.keys, t.documents, t.units = nil, 0, 0
	t.mu.Unlock()
	if len(keys) > 0 {
		logger.Info("taken over from an earlier package manager", "documents", documents, "units", units, "keys", model.NameList(keys))
	}
}
