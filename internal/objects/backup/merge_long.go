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

// A proxy ends a request that is silent for a minute, and the status of an answer must precede its body. So a caller may
// wait for a merge in several requests, and the merge goes on between them.

// unaskedLife is how long a merge goes on, or keeps its result, after the last request for it.
const unaskedLife = time.Minute

// longMerges has those merges. The zero value is ready for use.
type longMerges struct {
	// mu guards byKey.
	mu    sync.Mutex
	byKey map[string]*longMerge
}

type longMerge struct {
	// expiry ends the merge, and forgets it.
	expiry  *time.Timer
	reading atomic.Pointer[changefeed.Merge]
	// merged and err are set when done is closed.
	done   chan struct{}
	merged Backup
	err    error
}

// MergeWithin is Merge for a caller who asks again after an error with model.ReasonMergeRuns. That comes after patience,
// which must be under a minute. life must last as long as the node.
func (a *Archive) MergeWithin(life context.Context, patience time.Duration, d *model.Deployment, base Backup, until time.Time) (Backup, error) {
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

// joinMerge returns the merge that runs for the same question, or begins it.
func (a *Archive) joinMerge(life context.Context, d *model.Deployment, base Backup, until time.Time) *longMerge {
	a.long.mu.Lock()
	defer a.long.mu.Unlock()
	key := fmt.Sprint(base.folder, base.ID, until.Unix())
	if m := a.long.byKey[key]; m != nil && m.expiry.Reset(unaskedLife) {
		return m
	}
	ctx, cancel := context.WithCancel(life)
	m := &longMerge{done: make(chan struct{})}
	m.expiry = time.AfterFunc(unaskedLife, func() {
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
