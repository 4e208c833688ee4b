package httpapi

import (
	"context"
	"io"
	"log/slog"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/internal/audit"
	"github.com/oprc/oprc-pm/internal/diagnosis"
	"github.com/oprc/oprc-pm/internal/issuers"
	"github.com/oprc/oprc-pm/internal/tracing"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// ClusterReader tells what is known of the clusters and their CRMs. All but
// WaitFor and Refresh answer from memory, at once.
type ClusterReader interface {
	// Clusters returns every cluster, sorted by name. The caller owns the slice.
	Clusters() []model.ClusterInfo
	// Cluster returns one cluster, and false when it does not exist.
	Cluster(name string) (model.ClusterInfo, bool)
	// Spec returns a cluster as it is stored.
	Spec(name string) (model.Cluster, bool)
	// WaitFor returns when what is told includes the log index, or ctx ends.
	WaitFor(ctx context.Context, index uint64) error
	// Refresh asks a cluster's CRM how it is, now. That it does not answer is a
	// result. Errors: not_found, or *model.ClusterFailure when ctx ends before.
	Refresh(ctx context.Context, name string) (model.ClusterHealth, error)
}

// RecordReader asks the CRMs what they hold. Errors: invalid for a cluster that
// does not exist, not_found, *model.ClusterFailure where a CRM did not answer.
type RecordReader interface {
	// List returns what q selects, and which clusters did not answer.
	List(ctx context.Context, q model.RecordQuery) (model.RecordList, error)
	// Get and Status find a unit by its id or its CRM's, in one cluster or, for
	// "", anywhere.
	Get(ctx context.Context, id, cluster string) (model.DeploymentRecord, error)
	Status(ctx context.Context, id, cluster string) (model.CRMStatus, error)
	// Topology of a cluster's data plane; "" is the default cluster.
	Topology(ctx context.Context, cluster string) (model.TopologySnapshot, error)
}

// Kubernetes reaches the pods and volumes of units. Errors: conflict without access or rights,
// *model.ClusterFailure where a cluster did not answer.
type Kubernetes interface {
	Logs(ctx context.Context, units []model.UnitStatus, q model.LogQuery) (model.Logs, error)
	// CheckVolume returns why a unit will get no volume, or when its bound claim was made.
	CheckVolume(ctx context.Context, unit model.DeploymentUnit) (obstacle string, since time.Time)
	// Restart replaces the pod of a data grid on a volume.
	Restart(ctx context.Context, unit model.UnitStatus) error
}

// Deps is what the API serves.
type Deps struct {
	Store storage.Store
	// Members lists the servers of the cluster as this node sees them.
	Members func(ctx context.Context) ([]storage.Member, error)
	// Admin looks after those servers; nil: the driver has none.
	Admin ClusterAdmin
	// NotReady says why this node should get no requests although its store is ready,
	// or ""; nil: there is no such reason.
	NotReady func(ctx context.Context) string
	// Snapshots makes backups; nil: this node makes none.
	Snapshots Snapshots
	// Clusters tells of the clusters; nil: there are none.
	Clusters ClusterReader
	// Records asks CRMs; nil: there are none.
	Records RecordReader
	// Kubernetes may be nil: there is no access.
	Kubernetes Kubernetes
	// Configured tells whether this node's configuration names a cluster, so that
	// it is registered again when it is deleted. nil: it names none.
	Configured func(cluster string) bool
	// PlanInput joins a deployment and its package with the clusters, neighbours
	// and policy that the dispatcher would plan with, so that a dry run shows what
	// will be. nil: plans are not available.
	PlanInput func(d model.Deployment, p model.Package) plan.Input
	// Understood refuses a command that some node could not read, so that a plan shows
	// what waits for an upgrade. nil: all nodes read all.
	Understood func(storage.Command) error
	// KnowNewFields says which node lacks the fields that are tagged since:"0.7"; nil: none does.
	KnowNewFields func() error
	// NewMachine makes the rules of the commands (fsm.NewMachine), which a dry run
	// applies to a view of the state. nil: dry runs are not available.
	NewMachine func() storage.Machine
	// Rehearse tries a change on a copy of the platform, in a process of its own that ends with
	// ctx, and returns its report as JSON; nil: this node cannot.
	Rehearse func(ctx context.Context, r Rehearsal) ([]byte, error)
	// Inspect has the node with an id or name, or for "" this one, answer a question about
	// itself; nil: none is answered.
	Inspect func(ctx context.Context, node string, question diagnosis.Question) ([]byte, error)
	// Issuers say who callers are that have no token of ours; nil: there are none.
	Issuers *issuers.Set
	// Audit records who did what; nil: nobody does.
	Audit *audit.Log
	// Tracer makes the spans of requests; nil: nothing is traced.
	Tracer  *tracing.Tracer
	Logger  *slog.Logger
	Metrics *metrics.Set
	// WriteMetrics writes all metrics of the process for /metrics; nil writes
	// those of Metrics.
	WriteMetrics func(io.Writer)
	Version      string
	NodeName     string
}

// withoutClusters is the ClusterReader of a server that was given none.
type withoutClusters struct{}

func (withoutClusters) Clusters() []model.ClusterInfo { return []model.ClusterInfo{} }

func (withoutClusters) Cluster(string) (model.ClusterInfo, bool) { return model.ClusterInfo{}, false }

func (withoutClusters) Spec(string) (model.Cluster, bool) { return model.Cluster{}, false }

func (withoutClusters) WaitFor(context.Context, uint64) error { return nil }

func (withoutClusters) Refresh(_ context.Context, name string) (model.ClusterHealth, error) {
	return model.ClusterHealth{}, clusterMissing(name)
}

func clusterMissing(name string) error {
	return model.Errorf(model.CodeNotFound, "cluster %q does not exist", name)
}
