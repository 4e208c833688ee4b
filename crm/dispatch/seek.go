package dispatch

import (
	"context"
	"errors"
	"net/http"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// search is the progress of the search for already running units of a new deployment.
type search int

const (
	notSought search = iota
	seeking
	sought
)

const (
	// probePatience is how long a search waits for clusters that have not been probed yet, as
	// happens right after a new control plane starts.
	probePatience = 10 * time.Second
	// seekingAtOnce is how many clusters one search queries concurrently.
	seekingAtOnce = 8
	// notesAge is how long a full list of a cluster's notes is trusted to show that a deployment
	// has no units there. The full list is fetched only if more than fewAsked deployments arrive
	// within that time: many single queries are slow, but the full list is large.
	notesAge = 10 * time.Second
	fewAsked = 8
)

// seek looks for units of a new deployment in all clusters with Kubernetes access. It returns true
// while the search is in progress; nothing is planned until then. When the search ends, it queues
// the deployment again.
func (r *run) seek(ctx context.Context, s storedState) bool {
	d := s.deployment
	if !isNew(d) || len(s.units) > 0 || d.DeletionRequestedAt != nil {
		return false
	}
	var clusters []string
	for _, c := range r.deps.Inventory.PlanClusters("") {
		if r.capabilitiesOf(c.Name).Seen() {
			clusters = append(clusters, c.Name)
		}
	}
	if len(clusters) == 0 {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	k := r.cacheOf(d.Key)
	if k.sought == notSought {
		k.sought = seeking
		r.wg.Go(func() { r.search(ctx, s, clusters) })
	}
	return k.sought == seeking
}

func (r *run) search(ctx context.Context, s storedState, clusters []string) {
	d := s.deployment
	var group errgroup.Group
	group.SetLimit(seekingAtOnce)
	for _, cluster := range clusters {
		group.Go(func() error {
			r.searchIn(ctx, d, cluster)
			r.searchClaim(ctx, s, cluster)
			return nil
		})
	}
	_ = group.Wait() // no goroutine returns an error
	r.mu.Lock()
	r.cacheOf(d.Key).sought = sought
	r.mu.Unlock()
	r.queue.add(d.Key)
}

// searchIn reports the units of a deployment that exist in a cluster. An unreachable cluster is
// searched again before anything is deployed there.
func (r *run) searchIn(ctx context.Context, d model.Deployment, cluster string) {
	for began := time.Now(); time.Since(began) < probePatience; {
		view, exists := r.deps.Inventory.Cluster(cluster)
		if !exists {
			return
		}
		if !isUnprobed(view.Health.Reason) || !wait.For(ctx, r.cfg.PollMin) {
			break
		}
	}
	client, _ := r.deps.Fleet.Client(cluster)
	watcher, able := client.(crm.Watcher)
	if !able || !r.deps.Gate.Allow(cluster) {
		return
	}
	notes, err := r.notesOf(ctx, cluster, watcher, d.Key, d.PackageName+"."+d.ClassKey)
	if err != nil {
		r.deps.Logger.Warn("cannot check whether a cluster already runs a new deployment", "cluster", cluster, "deployment", d.Key, "error", err)
		return
	}
	for _, note := range notes {
		r.observe(d.Key, storage.UnitRef{Cluster: cluster, Unit: note.Unit}, callResult{found: &note})
	}
}

// clusterNotes caches the notes on the units of a cluster.
type clusterNotes struct {
	// reading is a lock that is held while the notes are read.
	reading chan struct{}
	// asked counts the queries for individual deployments, starting at since.
	asked int
	since time.Time
	read  time.Time
	notes map[string][]crm.Note // by deployment
}

// notesOf returns the notes of a deployment's units in a cluster. Under load, one full read serves
// all callers that arrived before it began. For a while it also serves later callers whose
// deployment has no notes in it.
func (r *run) notesOf(ctx context.Context, cluster string, watcher crm.Watcher, key, class string) ([]crm.Note, error) {
	came := time.Now()
	r.mu.Lock()
	known := r.notes[cluster]
	if known == nil {
		known = &clusterNotes{reading: make(chan struct{}, 1)}
		r.notes[cluster] = known
	}
	r.mu.Unlock()
	select {
	case known.reading <- struct{}{}:
		defer func() { <-known.reading }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if known.read.After(came) || time.Since(known.read) < notesAge && len(known.notes[key]) == 0 {
		return known.notes[key], nil
	}
	if time.Since(known.since) > notesAge {
		known.asked, known.since = 0, came
	}
	if known.asked++; known.asked > fewAsked {
		class = ""
	}
	began := time.Now()
	notes, err := watcher.Notes(ctx, crm.Origin{Term: r.deps.Fence(cluster, r.term), Deployment: key}, class)
	if failed := (*crm.CallError)(nil); errors.As(err, &failed) && failed.Status == http.StatusForbidden {
		return nil, nil // treated like missing access
	}
	if err != nil {
		return nil, err
	}
	found := map[string][]crm.Note{}
	for _, note := range notes {
		found[note.Deployment] = append(found[note.Deployment], note)
	}
	if class == "" {
		known.read, known.notes = began, found
	}
	return found[key], nil
}
