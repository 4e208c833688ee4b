package backup

import (
	"bytes"
	"context"
	"maps"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/oprc/oprc-pm/internal/objects/changefeed"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// A merge, which applies the changes collected since a backup to that backup, can take minutes. A proxy may close a
// request that is silent for a minute, and the server can't send filler, because the HTTP status must precede the body.
// So a caller waits for a long merge by repeating its request, and the merge keeps running between the requests. A
// proxy may pass each of them to another node, so all nodes leave the merges to the leader (merger_peers.go).

const (
	// MaxMergeWait is the longest that one request may wait for a merge that it is willing to repeat. It is well below
	// the minute after which proxies end a silent request.
	MaxMergeWait = 30 * time.Second
	// mergeIdleTimeout is how long a merge goes on, or keeps its result, after the last request for it.
	mergeIdleTimeout = time.Minute
	// previewLife is how long a preview is remembered, so that the request which confirms it need not read the changes.
	previewLife = 15 * time.Minute
)

// ErrNeverPreviewed means that the collected changes give no backup with the id in MergeRequest.Previewed.
var ErrNeverPreviewed = model.Errorf(model.CodeNotFound, "the collected changes give no backup with that id")

// MergeRequest asks for a backup with the changes that were collected after it.
type MergeRequest struct {
	// Until is the time of the last change to include. The zero time includes all.
	Until time.Time `json:"until,omitzero"`
	// Previewed, if set, is the id that the result must have. A dry run tells a user the id of a backup that it has not
	// stored, and the user may then ask for that id.
	Previewed string `json:"previewed,omitempty"`
	// IsPreview means that nothing is stored. The result then has a Recipe, unless it exists already.
	IsPreview bool `json:"preview,omitempty"`
}

// mergeJob identifies a merge. Equal jobs share one merge.
type mergeJob struct {
	MergeRequest
	Folder  string `json:"folder"`
	Cluster string `json:"cluster"`
	Base    string `json:"base"`
}

// Merger runs the merges that users ask for, apart from their requests. It is safe for concurrent use.
type Merger struct {
	archive *Archive
	leader  func() http.RoundTripper
	life    context.Context
	end     context.CancelFunc

	// mu guards running and previews. The key of a preview is its folder and its id.
	mu       sync.Mutex
	running  map[mergeJob]*runningMerge
	previews map[[2]string]Backup
}

type runningMerge struct {
	// expiry cancels and removes the merge when no request has asked for it for mergeIdleTimeout.
	expiry  *time.Timer
	reading atomic.Pointer[changefeed.Merge]
	// merged and err are set when done is closed.
	done   chan struct{}
	merged Backup
	err    error
}

// NewMerger returns a Merger without merges. leader returns the way to the leader's Merger, or nil if this node leads
// or knows no leader.
func NewMerger(archive *Archive, leader func() http.RoundTripper) *Merger {
	m := &Merger{archive: archive, leader: leader, running: map[mergeJob]*runningMerge{}, previews: map[[2]string]Backup{}}
	m.life, m.end = context.WithCancel(context.Background())
	return m
}

// Close cancels the merges that run on this node.
func (m *Merger) Close() { m.end() }

// Merge returns base with its later changes, as Archive.Merge does. It waits for patience at most, or for the end of
// the merge if patience is zero. If the merge takes longer, it keeps running, and the error has the reason
// model.ReasonMergeRuns; the caller should then call again.
func (m *Merger) Merge(ctx context.Context, base Backup, request MergeRequest, patience time.Duration) (Backup, error) {
	job := mergeJob{request, base.folder, base.Cluster, base.ID}
	if patience > 0 {
		return m.awaitAnywhere(ctx, base, job, min(patience, MaxMergeWait))
	}
	for {
		b, err := m.awaitAnywhere(ctx, base, job, MaxMergeWait)
		if model.ReasonOf(err) != model.ReasonMergeRuns {
			return b, err
		}
	}
}

// await waits for a merge on this node, and starts it if it does not run.
func (m *Merger) await(ctx context.Context, job mergeJob, patience time.Duration) (Backup, error) {
	r := m.join(job)
	select {
	case <-r.done:
		m.forget(r) // the next caller may expect later changes
		return r.merged, r.err
	case <-ctx.Done():
		return Backup{}, context.Cause(ctx)
	case <-time.After(patience):
	}
	files := 0
	if reading := r.reading.Load(); reading != nil {
		files = reading.FilesRead()
	}
	return Backup{}, model.Errorf(model.CodeConflict, "merging the changes%s: %s read", ofCluster(job.Cluster), model.Counted(files, "file")).Because(model.ReasonMergeRuns)
}

func (m *Merger) join(job mergeJob) *runningMerge {
	job.Until = job.Until.UTC().Round(0) // times are equal keys only without a zone and a monotonic reading
	m.mu.Lock()
	defer m.mu.Unlock()
	if r := m.running[job]; r != nil && r.expiry.Reset(mergeIdleTimeout) {
		return r
	}
	ctx, cancel := context.WithCancel(m.life)
	r := &runningMerge{done: make(chan struct{})}
	r.expiry = time.AfterFunc(mergeIdleTimeout, func() {
		cancel()
		m.forget(r)
	})
	m.running[job] = r
	go func() {
		defer close(r.done)
		defer cancel()
		r.merged, r.err = m.run(ctx, job, &r.reading)
	}()
	return r
}

func (m *Merger) forget(r *runningMerge) {
	m.mu.Lock()
	defer m.mu.Unlock()
	r.expiry.Stop()
	maps.DeleteFunc(m.running, func(_ mergeJob, other *runningMerge) bool { return other == r })
}

func (m *Merger) run(ctx context.Context, job mergeJob, reading *atomic.Pointer[changefeed.Merge]) (Backup, error) {
	d, err := m.archive.deploymentOf(ctx, keyOf(job.Folder))
	if err != nil {
		return Backup{}, err
	}
	base, err := m.archive.Find(ctx, keyOf(job.Folder), job.Folder, model.ObjectBackup{ID: job.Base, Cluster: job.Cluster})
	if err != nil {
		return base, unlistedError{err}
	}
	o := mergeOptions{deployment: d, until: job.Until, isPreview: job.IsPreview, reading: reading}
	if job.Previewed == "" {
		return m.mergeAndRemember(ctx, base, o)
	}
	b, err := m.findPreview(ctx, base, job.Previewed, o)
	if err != nil || job.IsPreview || b.Recipe == nil {
		return b, err
	}
	return m.archive.MergePreviewed(ctx, d, job.Folder, b.ObjectBackup, *b.Recipe)
}

// findPreview returns the preview with an id. If this node does not remember it, as after a change of the leader, the
// preview is made again.
func (m *Merger) findPreview(ctx context.Context, base Backup, id string, o mergeOptions) (Backup, error) {
	m.mu.Lock()
	b, isRemembered := m.previews[[2]string{base.folder, id}]
	m.mu.Unlock()
	if isRemembered {
		return b, nil
	}
	o.isPreview = true
	b, err := m.mergeAndRemember(ctx, base, o)
	if code := model.CodeOf(err); code == model.CodeNotFound || code == model.CodeConflict || err == nil && b.ID != id {
		return b, ErrNeverPreviewed
	}
	return b, err
}

func (m *Merger) mergeAndRemember(ctx context.Context, base Backup, o mergeOptions) (Backup, error) {
	b, err := m.archive.merge(ctx, base, o)
	if err != nil || b.Recipe == nil {
		return b, err
	}
	key := [2]string{b.folder, b.ID}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.previews[key] = b
	time.AfterFunc(previewLife, func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.previews, key)
	})
	return b, nil
}

// deploymentOf returns the deployment with a key, or nil if it was deleted.
func (a *Archive) deploymentOf(ctx context.Context, key string) (*model.Deployment, error) {
	return storage.Query(ctx, a.Store, storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) (*model.Deployment, error) {
		document, err := r.Get(storage.DeploymentKey(key))
		if document == nil {
			return nil, err
		}
		d, err := model.ParseDeployment(bytes.Clone(document))
		return &d, err
	})
}
