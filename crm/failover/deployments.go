package failover

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// deployments holds what failover needs to know about all deployments; a watch keeps it up to date. A deployment is
// omitted if it is placed in no cluster and has not had to leave (does not "avoid") any cluster.
type deployments struct {
	store   Store
	timeout time.Duration

	// mu guards the fields below.
	mu    sync.Mutex
	table *table
	// troubled means that the last call of concerned was given at least one unhealthy or draining cluster, or returned
	// at least one deployment.
	troubled bool
}

// table is the known state of the deployments at one time.
type table struct {
	byKey    map[string]Deployment
	placed   int
	avoiding map[string]bool
	// placedOn maps a cluster to the deployments that are placed in it.
	placedOn map[string]map[string]bool
}

func newTable() *table {
	return &table{byKey: map[string]Deployment{}, avoiding: map[string]bool{}, placedOn: map[string]map[string]bool{}}
}

func newDeployments(store Store, timeout time.Duration) *deployments {
	return &deployments{store: store, timeout: timeout, table: newTable()}
}

// follow loads all deployments, calls loaded, and then keeps the table up to date until ctx or the store's watch ends.
// changed is called after each change that can affect a decision, and must not block.
func (d *deployments) follow(ctx context.Context, loaded, changed func()) error {
	// Start the watch first, so that it includes changes made during loading. At worst they are
	// applied twice.
	watcher, err := d.store.Watch(ctx, storage.WatchOptions{Kinds: []storage.Kind{storage.KindDeployment}})
	if err != nil {
		return fmt.Errorf("watch deployments: %w", err)
	}
	defer watcher.Close()
	if err := d.load(ctx); err != nil {
		return err
	}
	loaded()
	changed()
	for {
		events, _, err := watcher.Next(ctx)
		if err != nil {
			return fmt.Errorf("read changes of deployments: %w", err)
		}
		matters, err := d.noteAll(events)
		if err != nil {
			return err
		}
		if matters {
			changed()
		}
	}
}

// loadPage is the number of deployments read in one read transaction (Store.View), so that no transaction stays open
// long.
const loadPage = 500

// load reads all deployments into a new table, page by page. The old table stays in use until all are read, so that an
// unread deployment does not look deleted.
func (d *deployments) load(ctx context.Context) error {
	fresh := newTable()
	prefix := []byte(storage.DeploymentPrefix)
	start, end := prefix, storage.PrefixEnd(prefix)
	for {
		count := 0
		err := d.view(ctx, func(r storage.Reader) error {
			return r.Scan(start, end, func(key, value []byte) (bool, error) {
				count++
				start = append(slices.Clone(key), 0)
				return count < loadPage, fresh.note(string(key[len(prefix):]), value)
			})
		})
		if err != nil {
			return fmt.Errorf("read deployments: %w", err)
		}
		if count < loadPage {
			break
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.table = fresh
	return nil
}

// noteAll applies change events to the table, and reports whether a new round of decisions is needed. None is needed
// while no cluster is unhealthy, draining or avoided; a round would then iterate over all clusters for nothing.
func (d *deployments) noteAll(events []storage.Event) (matters bool, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, event := range events {
		if err := d.table.note(event.Key, event.Document); err != nil {
			return false, err
		}
	}
	return d.troubled || len(d.table.avoiding) > 0, nil
}

func (d *deployments) view(ctx context.Context, fn func(storage.Reader) error) error {
	ctx, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	_, err := d.store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, fn)
	return err
}

// The dispatcher gives a deployment a condition with the type conditionPlanned and the reason reasonStranded if the
// deployment should leave a cluster but fits nowhere else.
const (
	conditionPlanned = "Planned"
	reasonStranded   = "Stranded"
)

// document is the part of a deployment's document that failover reads.
type document struct {
	DeletionRequestedAt *time.Time             `json:"deletion_requested_at"`
	PlacedOn            []model.PlacedCluster  `json:"placed_on"`
	AvoidedClusters     []model.AvoidedCluster `json:"avoided_clusters"`
	Failover            *model.Failover        `json:"failover"`
	Conditions          []model.Condition      `json:"conditions"`
}

// note updates the table from a deployment's document; nil means that it was deleted.
func (t *table) note(key string, data []byte) error {
	var doc document
	if data != nil {
		if err := storage.DecodeFields(data, &doc); err != nil {
			return fmt.Errorf("decode deployment %s: %w", key, err)
		}
	}
	next := Deployment{Key: key}
	// A deployment that is being deleted is never moved.
	if doc.DeletionRequestedAt == nil {
		next.Avoided = doc.AvoidedClusters
		next.Stranded = slices.ContainsFunc(doc.Conditions, func(c model.Condition) bool {
			return c.Type == conditionPlanned && c.Reason == reasonStranded
		})
		for _, place := range doc.PlacedOn {
			next.Placed = append(next.Placed, place.Cluster)
		}
		if doc.Failover != nil {
			next.Failover = doc.Failover.Enabled
			if doc.Failover.Toleration != nil {
				next.Toleration = new(doc.Failover.Toleration.Value())
			}
		}
	}
	t.replace(next)
	return nil
}

// replace replaces the previous entry of a deployment.
func (t *table) replace(next Deployment) {
	if before, known := t.byKey[next.Key]; known {
		for _, cluster := range before.Placed {
			delete(t.placedOn[cluster], next.Key)
			if len(t.placedOn[cluster]) == 0 {
				delete(t.placedOn, cluster)
			}
		}
		if len(before.Placed) > 0 {
			t.placed--
		}
		delete(t.avoiding, next.Key)
		delete(t.byKey, next.Key)
	}
	if len(next.Placed) == 0 && len(next.Avoided) == 0 {
		return
	}
	t.byKey[next.Key] = next
	if len(next.Placed) > 0 {
		t.placed++
	}
	for _, cluster := range next.Placed {
		if t.placedOn[cluster] == nil {
			t.placedOn[cluster] = map[string]bool{}
		}
		t.placedOn[cluster][next.Key] = true
	}
	if len(next.Avoided) > 0 {
		t.avoiding[next.Key] = true
	}
}

// concerned returns the deployments that need a decision: those that are placed in one of the given clusters, and those
// that have had to leave any cluster. The list is unordered and must not be modified. placed counts all deployments
// that are placed somewhere.
func (d *deployments) concerned(clusters []string) (list []Deployment, placed int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	seen := map[string]bool{}
	add := func(keys map[string]bool) {
		for key := range keys {
			if !seen[key] {
				seen[key] = true
				list = append(list, d.table.byKey[key])
			}
		}
	}
	add(d.table.avoiding)
	for _, cluster := range clusters {
		add(d.table.placedOn[cluster])
	}
	d.troubled = len(clusters)+len(list) > 0
	return list, d.table.placed
}

// recentMoves counts the evictions recorded after begin.
func (d *deployments) recentMoves(begin time.Time) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	count := 0
	for key := range d.table.avoiding {
		for _, avoided := range d.table.byKey[key].Avoided {
			if avoided.Since.After(begin) {
				count++
			}
		}
	}
	return count
}
