package relay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/model"
)

// Fleet hands out the clients of clusters.
type Fleet interface {
	// Client returns the client of a cluster; "" means the default cluster.
	Client(name string) (crm.Client, bool)
}

// Inventory reports which clusters exist, and where a unit is recorded.
type Inventory interface {
	Clusters() []inventory.ClusterView
	Cluster(name string) (inventory.ClusterView, bool)
	FindUnit(id string) []inventory.UnitRef
}

// Relay queries CRMs. It is safe for concurrent use.
type Relay struct {
	fleet     Fleet
	inventory Inventory
	cfg       Config
	slots     slots
	// lists is a semaphore that limits the concurrent queries that fan out to several clusters.
	lists chan struct{}
}

// New creates a Relay; cfg must be valid. It does no I/O.
func New(fleet Fleet, inv Inventory, cfg Config) *Relay {
	return &Relay{
		fleet: fleet, inventory: inv, cfg: cfg,
		slots: slots{perCluster: cfg.PerCluster, byCluster: map[string]*slot{}},
		lists: make(chan struct{}, cfg.MaxLists),
	}
}

// List returns the records that q selects, from all clusters or from q.Cluster. A cluster that does not answer is
// listed in Failed. A cluster whose circuit breaker is open, because it has not answered for some time, is skipped
// unless q names it. Errors: invalid if the cluster does not exist, unavailable if too many queries are running.
func (r *Relay) List(ctx context.Context, q model.RecordQuery) (model.RecordList, error) {
	list := model.RecordList{Records: []model.DeploymentRecord{}}
	names, err := r.asked(q.Cluster, &list.Failed)
	if err != nil {
		return list, err
	}
	likely := r.holders(names, q.First)
	for _, round := range [][]string{names[:likely], names[likely:]} {
		if len(round) == 0 || q.First > 0 && len(list.Records) >= q.First {
			continue
		}
		outcomes, err := askAll(ctx, r, round, func(ctx context.Context, name string, client crm.Client) ([]model.DeploymentRecord, error) {
			return r.pages(ctx, name, client, q)
		})
		if err != nil {
			return list, err
		}
		for _, o := range outcomes {
			list.Records = append(list.Records, o.value...)
			if o.err != nil {
				list.Failed = append(list.Failed, *Failure(o.cluster, o.err))
			}
		}
	}
	slices.SortFunc(list.Failed, func(a, b model.ClusterFailure) int { return cmp.Compare(a.Cluster, b.Cluster) })
	return list, nil
}

// holders returns how many of the clusters, from the first on, should have so many records, going by the units that are
// recorded there. The other clusters are asked only if these have fewer, and then all at once, so that a query waits
// for clusters that hang at most twice.
func (r *Relay) holders(clusters []string, records int) int {
	if records <= 0 {
		return len(clusters)
	}
	for i, name := range clusters {
		view, _ := r.inventory.Cluster(name)
		if records -= view.Units; records <= 0 {
			return i + 1
		}
	}
	return len(clusters)
}

// asked returns the clusters to query. Skipped clusters are added to failed.
func (r *Relay) asked(only string, failed *[]model.ClusterFailure) ([]string, error) {
	if only != "" {
		if _, known := r.inventory.Cluster(only); !known {
			return nil, unknownCluster(only)
		}
		return []string{only}, nil
	}
	views := r.inventory.Clusters()
	names := make([]string, 0, len(views))
	for i := range views {
		name := views[i].Spec.Name
		if views[i].Health.Circuit == model.CircuitOpen {
			*failed = append(*failed, model.ClusterFailure{
				Cluster: name, Code: model.CodeClusterUnavailable, Class: classCircuitOpen,
				Message: "skipped, because it has not answered for some time",
			})
			continue
		}
		names = append(names, name)
	}
	return names, nil
}

// pages reads the records of one cluster page by page. CRMs handle filters differently (the
// reference CRM ignores most, and compares status as text). So only the package filter is sent, and
// all filters are applied here.
func (r *Relay) pages(ctx context.Context, cluster string, client crm.Client, q model.RecordQuery) ([]model.DeploymentRecord, error) {
	var records []model.DeploymentRecord
	seen := map[string]bool{}
	view, _ := r.inventory.Cluster(cluster)
	short := false
	for {
		page, err := client.Records(ctx, crm.Origin{}, crm.RecordFilter{Package: q.Package, Limit: r.cfg.PageSize, Offset: len(seen)})
		if err != nil {
			// The records from the pages that were read so far are incomplete, but still useful.
			return finished(records), err
		}
		before := len(seen)
		for _, record := range page {
			if seen[record.ID] {
				continue
			}
			seen[record.ID] = true
			if record = normalizeRecord(record, cluster); selects(q, record, view.Spec.Environments) {
				records = append(records, record)
			}
		}
		// The CRM's page limit may be lower than ours. So a short page counts as the last one only if the previous page
		// was full, and we have seen at least as many units as are recorded for the cluster.
		wasShort := short
		short = len(page) < r.cfg.PageSize
		switch {
		case len(seen) == before, len(page) > r.cfg.PageSize:
			// There are no more records, or the CRM ignores the offset or the limit.
			return finished(records), nil
		case short && !wasShort && len(seen) >= view.Units:
			return finished(records), nil
		case len(seen) >= r.cfg.MaxRecords:
			return finished(records), &model.ClusterFailure{
				Cluster: cluster, Code: model.CodeClusterFailed, Class: classTruncated,
				Message: fmt.Sprintf("it holds more than %d records", r.cfg.MaxRecords),
			}
		}
	}
}

func finished(records []model.DeploymentRecord) []model.DeploymentRecord {
	slices.SortFunc(records, func(a, b model.DeploymentRecord) int { return cmp.Compare(a.ID, b.ID) })
	return records
}

// Get returns a record by the unit's id or by its CRM's id. It asks the given cluster, or else the
// cluster where the unit is recorded, or else all clusters. Errors: invalid if the cluster does not
// exist; not_found if every possible cluster says that it lacks the unit; otherwise the
// *model.ClusterFailure of a cluster that did not answer.
func (r *Relay) Get(ctx context.Context, id, cluster string) (model.DeploymentRecord, error) {
	return find(ctx, r, id, cluster, func(ctx context.Context, at location, client crm.Client) (model.DeploymentRecord, error) {
		record, err := client.Record(ctx, crm.Origin{}, at.id)
		return normalizeRecord(record, at.cluster), err
	})
}

// Status returns the state of a unit as its CRM reports it. The errors are those of Get.
func (r *Relay) Status(ctx context.Context, id, cluster string) (model.CRMStatus, error) {
	return find(ctx, r, id, cluster, func(ctx context.Context, at location, client crm.Client) (model.CRMStatus, error) {
		return client.Status(ctx, crm.Origin{}, at.id)
	})
}

// Topology asks a cluster's CRM for the graph of its data plane. An empty name means the default cluster.
func (r *Relay) Topology(ctx context.Context, cluster string) (model.TopologySnapshot, error) {
	if cluster != "" {
		if _, known := r.inventory.Cluster(cluster); !known {
			return model.TopologySnapshot{}, unknownCluster(cluster)
		}
	}
	o := ask(ctx, r, cluster, func(ctx context.Context, _ string, client crm.Client) (model.TopologySnapshot, error) {
		return client.Topology(ctx)
	})
	if o.err == nil {
		return o.value, nil
	}
	if cluster == "" && errors.Is(o.err, errNoClient) {
		return model.TopologySnapshot{}, model.Errorf(model.CodeClusterUnavailable, "no default cluster is configured")
	}
	return model.TopologySnapshot{}, Failure(cluster, o.err)
}
