package backup

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/oprc/oprc-pm/internal/objects/changefeed"
	"github.com/oprc/oprc-pm/model"
)

// A merge, which applies the changes collected since a backup to that backup, can take minutes. A proxy may close a
// request that is silent for a minute, and the server can't send filler, because the HTTP status must precede the body.
// So a caller waits for a long merge by repeating its request, and the merge keeps running between the requests.

// mergeIdleTimeout is how long a merge goes on, or keeps its result, after the last request for it.
const mergeIdleTimeout = time.Minute

// longMerges holds the merges that keep running between requests. The zero value is ready for use.
type longMerges struct {
	// mu guards byKey.
	mu    sync.Mutex
	byKey map[string]*longMerge
}

type longMerge struct {
	// expiry cancels and removes the merge when no request has asked for it for mergeIdleTimeout.
	expiry  *time.Timer
	reading atomic.Pointer[changefeed.Merge]
	// merged and err are set when done is closed.
	done   chan struct{}
	merged Backup
	err    error
}

// MergeWithTimeout is like Merge, but waits at most patience, which must be under a minute. If the merge takes longer,
// it keeps running, and the error has the reason model.ReasonMergeRuns; the caller should then call again. The context
// life must last as long as the node.
func (a *Archive) MergeWithTimeout(life context.Context, patience time.Duration, d *model.Deployment, base Backup, until time.Time) (Backup, error) {
	m := a.joinMerge(life, d, base, until)
	select {
	case <-m.done:
		a.long.forget(m) // the next caller may expect later changes
		return m.merged, m.err
	case <-time.After(patience):
	}
	files := 0
	if reading := m.reading.Load(); reading != nil {
		files = reading.FilesRead()
	}
	return base, model.Errorf(model.CodeConflict, "merging the changes%s: %s read", ofCluster(base.Cluster), model.Counted(files, "file")).Because(model.ReasonMergeRuns)
}

// joinMerge returns the running merge with the same base and end time, or starts a new one.
func (a *Archive) joinMerge(life context.Context, d *model.Deployment, base Backup, until time.Time) *longMerge {
	a.long.mu.Lock()
	defer a.long.mu.Unlock()
	key := fmt.Sprint(base.folder, base.ID, until.Unix())
	if m := a.long.byKey[key]; m != nil && m.expiry.Reset(mergeIdleTimeout) {
		return m
	}
	ctx, cancel := context.WithCancel(life)
	m := &longMerge{done: make(chan struct{})}
	m.expiry = time.AfterFunc(mergeIdleTimeout, func() {
		cancel()
		a.long.forget(m)
	})
	if a.long.byKey == nil {
		a.long.byKey = map[string]*longMerge{}
	}
	a.long.byKey[key] = m
	go func() {
		defer close(m.done)
		defer cancel()
		m.merged, m.err = a.merge(ctx, d, base, until, m.reading.Store)
	}()
	return m
}

func (all *longMerges) forget(m *longMerge) {
	all.mu.Lock()
	defer all.mu.Unlock()
	m.expiry.Stop()
	maps.DeleteFunc(all.byKey, func(_ string, other *longMerge) bool { return other == m })
}
