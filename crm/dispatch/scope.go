package dispatch

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// now returns the time to record. It is wall-clock time and may jump.
func (d *Dispatcher) now() time.Time { return d.deps.Now().UTC().Round(0) }

// clock returns the time by which waits are measured. It stands still while the leader lags.
func (d *Dispatcher) clock() time.Time { return time.Now().Add(-d.deps.Lag()) }

// watchLag returns a function that reports whether the leader has since lagged enough to explain a failed call.
func (d *Dispatcher) watchLag() (explains func() bool) {
	began, before := time.Now(), d.deps.Lag()
	return func() bool { return d.deps.Lag()-before >= max(time.Second, time.Since(began)/2) }
}

// view reads this node's local state, which is recent enough. A run starts only after all earlier
// commits are applied here. Each write of the run returns only after it is applied here. Changes by
// other writers send a hint once they are applied.
func (r *run) view(ctx context.Context, fn func(storage.Reader) error) (index uint64, err error) {
	ctx, cancel := context.WithTimeout(ctx, r.cfg.StoreTimeout)
	defer cancel()
	info, err := r.deps.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, fn)
	return info.Index, err
}

// readSite returns the record of a cluster's site, or the zero value.
func (r *run) readSite(ctx context.Context, cluster string) (site storage.Site, err error) {
	_, err = r.deps.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(reader storage.Reader) error {
		site, err = storage.ReadSite(reader, cluster)
		return err
	})
	return site, err
}

// capabilitiesOf returns how a cluster's CRM handles units, or the zero value if the cluster does not
// exist.
func (r *run) capabilitiesOf(cluster string) plan.Capabilities {
	view, exists := r.deps.Inventory.Cluster(cluster)
	if !exists {
		return plan.Capabilities{}
	}
	return view.Capabilities()
}

// windowOf returns the window of a cluster.
func (r *run) windowOf(cluster string) *model.Window {
	view, _ := r.deps.Inventory.Cluster(cluster)
	return model.WindowOf(view.Spec.Window)
}

// mayCall reports whether a cluster may be called now.
func (r *run) mayCall(cluster string) bool {
	return r.deps.Fleet.Concurrency(cluster) > 0 && r.deps.Gate.Allow(cluster) // asking for the client would read its kubeconfig
}

// reach returns the way to a cluster. It is empty if the cluster is unknown.
func (r *run) reach(cluster string) crm.Cluster {
	client, _ := r.deps.Fleet.Client(cluster)
	return crm.Reach(client)
}

// kubernetesOf returns the Kubernetes of a cluster if it may be called now, or nil.
func (r *run) kubernetesOf(cluster string) crm.Kubernetes {
	if kubernetes := r.reach(cluster).Kubernetes; kubernetes != nil && r.deps.Gate.Allow(cluster) {
		return kubernetes
	}
	return nil
}

func (r *run) dataGrid(ctx context.Context, c unitCall, unit model.UnitStatus) (crm.DataGrid, error) {
	kubernetes := r.reach(unit.Cluster).Kubernetes
	if kubernetes == nil {
		return nil, fmt.Errorf("look at the data grid in %s: %s", unit.Cluster, model.NoAccessText)
	}
	grid, err := kubernetes.DataGrid(ctx, c.from, cmp.Or(unit.CRMID, unit.ID))
	if err != nil {
		return nil, fmt.Errorf("look at the data grid in %s: %w", unit.Cluster, err)
	}
	return grid, nil
}

// notesOf reads the notes of a deployment's units in a cluster.
func (r *run) notesOf(ctx context.Context, cluster string, kubernetes crm.Kubernetes, key, class string) ([]crm.Note, error) {
	notes, err := kubernetes.Notes(ctx, crm.Origin{Term: r.deps.Fence(cluster, r.term), Deployment: key}, class)
	if isForbidden(err) {
		return nil, nil // treated like missing access
	}
	return notesFor(key, notes), err
}

// digestOf returns a digest of a unit's functions as they would be in a cluster, or "" if we can't look there.
func (r *run) digestOf(cluster string, unit *model.DeploymentUnit) string {
	if kubernetes := r.reach(cluster).Kubernetes; kubernetes != nil {
		return kubernetes.DigestFunctions(unit.Functions)
	}
	return ""
}
