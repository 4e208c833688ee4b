package crm

import (
	"context"
	"net"

	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/crm/unitphase"
	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/model"
)

// Client calls the CRM of one cluster. All errors are *CallError. Methods are safe for concurrent
// use and return soon after ctx is done.
type Client interface {
	// Health returns the cluster's health as the CRM reports it.
	Health(ctx context.Context) (model.ClusterHealth, error)
	// Deploy asks the CRM to run a unit. If the CRM already runs the unit, it accepts the call and
	// changes nothing.
	Deploy(ctx context.Context, from Origin, unit model.DeploymentUnit) (model.CRMResponse, error)
	// Change gives an existing unit the functions of unit. The unit keeps its id, and its data grid keeps
	// running. Over gRPC this needs access to Kubernetes. Like Status, it may fail with ClassNotFound.
	Change(ctx context.Context, from Origin, unit model.DeploymentUnit) error
	// Status returns the state of a unit. It fails with ClassNotFound if the CRM does not know the
	// unit.
	Status(ctx context.Context, from Origin, id string) (model.CRMStatus, error)
	// Record returns the full record of a unit. Like Status, it may fail with ClassNotFound.
	Record(ctx context.Context, from Origin, id string) (model.DeploymentRecord, error)
	// Records lists records. With a limit, it returns one page as the CRM sends it. Otherwise it
	// returns all records that have a usable id, each once. CRMs interpret the filter's strings
	// differently. It fails with ClassNotSupported if the CRM cannot list.
	Records(ctx context.Context, from Origin, filter RecordFilter) ([]model.DeploymentRecord, error)
	// Delete removes a unit. It succeeds if the unit is already gone.
	Delete(ctx context.Context, from Origin, id string) error
	// Topology returns the graph of connections as the CRM sees it. Over HTTP it fails with
	// ClassNotSupported.
	Topology(ctx context.Context) (model.TopologySnapshot, error)
}

// Cluster is the way to one cluster. Kubernetes and Pods are nil without access to its Kubernetes.
type Cluster struct {
	CRM        Client
	Kubernetes Kubernetes
	Pods       Pods
}

// Reach returns the way to the cluster of a client.
func Reach(client Client) Cluster {
	c := Cluster{CRM: client}
	c.Kubernetes, _ = client.(Kubernetes)
	c.Pods, _ = client.(Pods)
	return c
}

// Kubernetes is what the leader does in the namespace of a CRM.
type Kubernetes interface {
	// SyncUnit looks at a unit, takes the steps that it needs, and returns its phase.
	SyncUnit(ctx context.Context, from Origin, q unitphase.Question) (unitphase.Verdict, error)
	// Watch reports changes of the units until ctx ends, the client is closed, or it may have missed one.
	Watch(ctx context.Context, to kube.Watcher) error
	// Inspect begins an inspection, which the caller must close. Health then reports the site's obstacles.
	Inspect(ctx context.Context) (*kube.Inspection, error)
	// Vitals asks the agent of a site for its figures. It needs no CRM.
	Vitals(ctx context.Context) (kube.Vitals, error)
	// CacheModules has a site's agent fetch the modules of a unit, and fails with ClassPending until it has them.
	// It then returns the unit with the agent's URLs. Without an agent it does nothing.
	CacheModules(ctx context.Context, from Origin, unit model.DeploymentUnit) (model.DeploymentUnit, error)
	// IsUntouched reports whether a unit exists, and nothing has begun to stop its data grid.
	IsUntouched(ctx context.Context, from Origin, id string) (bool, error)
	// RequireClaim returns an error if the claim was deleted.
	RequireClaim(ctx context.Context, from Origin, name string) error
	// MarkClaim records the layout of a volume, and Origin.Owner, on its claim; see Origin.Untried.
	MarkClaim(ctx context.Context, from Origin, v model.UnitVolume) error
	// Notes returns the notes of the units of a class (PACKAGE.CLASS), or of all units if class is
	// "".
	Notes(ctx context.Context, from Origin, class string) ([]Note, error)
	// RunningFunctions returns a digest of the functions that a unit has in the cluster. DigestFunctions returns
	// the digest that it would have if it were deployed with the given ones; it sends no request.
	RunningFunctions(ctx context.Context, from Origin, id string) (string, error)
	DigestFunctions(functions []model.FunctionDeploymentSpec) string
	// DataGrid opens a reader for the contents of a unit's data grid. The caller must close it.
	DataGrid(ctx context.Context, from Origin, id string) (DataGrid, error)
}

// Pods is what users ask of the pods and the volume of a unit.
type Pods interface {
	// RunningGrid finds the data grid that serves a unit. Here and in the next two methods, a *model.Error
	// is about the data grid, and a *CallError about Kubernetes.
	RunningGrid(ctx context.Context, id string) (model.RunningGrid, error)
	// Invoke runs a method, at most once.
	Invoke(ctx context.Context, grid model.RunningGrid, collection string, call model.Call) (model.CallResult, error)
	// OpenShard connects to a shard that the data grid has opened. The caller must close it.
	OpenShard(ctx context.Context, grid model.RunningGrid, collection string, partition uint32) (*kube.OpenedShard, error)
	// DialGuard is kube.DialGuard.
	DialGuard(ctx context.Context, grid model.RunningGrid) (net.Conn, tunnel.GuardReport, error)
	// LogSources returns the containers of a unit's functions, or of its data grid.
	LogSources(ctx context.Context, id string, dataGrid bool) ([]kube.LogSource, error)
	// Log reads lines. cut reports that older lines were dropped because of the size limit.
	Log(ctx context.Context, r kube.LogRequest) (lines []model.LogLine, cut bool, err error)
	// CountPods counts the pods of a unit's functions, by function key.
	CountPods(ctx context.Context, id string) (map[string]model.PodCount, error)
	// RestartFunctions returns once Kubernetes has accepted the restart, and FunctionsRestarted tells how far
	// it is. Their results name no cluster.
	RestartFunctions(ctx context.Context, id string) (model.ClusterRestart, error)
	FunctionsRestarted(ctx context.Context, id string) (model.ClusterRestart, error)
	// Restart replaces the pod of a data grid on a volume. known is the image from PrepareRestart, or "".
	Restart(ctx context.Context, from Origin, id, known string) error
	PrepareRestart(ctx context.Context, id, known string) (model.RestartPlan, error)
	// UpgradeAgent takes one step of the upgrade of a site's agent.
	UpgradeAgent(ctx context.Context, image string, dryRun bool) (model.AgentUpgrade, error)
	// CheckVolume checks whether a unit can get its volume, without changing anything; see NoVolume
	// for the error. It returns the claim if that is bound or has a source.
	CheckVolume(ctx context.Context, from Origin, unit model.DeploymentUnit) (model.BoundClaim, error)
	// ClaimsForRestore returns the claims that a restore of a unit's objects would use.
	ClaimsForRestore(ctx context.Context, id string) (model.RestoreClaims, error)
	// Restoration returns the steps of a restore. They take none of the cluster's slots, and return the errors of
	// package kube.
	Restoration(target kube.RestoreTarget) *kube.Restoration
}

// Measurer is a Client whose CRM may report the metrics of its units separately from their records.
type Measurer interface {
	Client
	// Figures returns the metrics, keyed by the CRM's unit ids. It fails with ClassNotSupported if
	// the CRM reports none.
	Figures(ctx context.Context, from Origin) (map[string]model.RuntimeMetrics, error)
}

// Note is attached to a unit and names its owner, for readers that have no record of the unit.
type Note = kube.Note

// DataGrid reads the contents of a data grid. It may be queried repeatedly.
type DataGrid interface {
	// Shards returns its shards with the number of their objects.
	Shards(ctx context.Context) (map[kube.Shard]uint64, error)
	// Objects returns the objects of a shard whose ids begin with prefix: the first most, or all if
	// that is 0.
	Objects(ctx context.Context, of kube.Shard, prefix string, most int) (kube.Objects, error)
	Close()
}

// Origin describes on whose behalf a call is made. Reads that don't come from the dispatcher may
// use the zero value.
type Origin struct {
	// Term is the calling leader's term: the fencing token with which a CRM can reject a deposed
	// leader. It is 0 if the caller is not a leader.
	Term uint64
	// Deployment is the key of the affected deployment. It may be empty, except in a deploy call.
	Deployment string
	// Generation is the generation of the affected deployment, or 0 if there is none.
	Generation uint64
	// CorrelationID joins the CRM's log lines with ours; may be empty.
	CorrelationID string
	// TraceParent is the W3C trace context of the request that led to the call;
	// may be empty.
	TraceParent string
	// IdempotencyKey identifies the intent behind a change. It is the same for every retry, even by
	// later leaders, and changes each time the unit becomes desired or undesired again. It may be
	// empty.
	IdempotencyKey string
	// Untried means that a deploy call brings a deployment to a site whose claim may hold the objects of an earlier
	// one. The call then fails with ClassPending unless the unit's volume covers the layout that MarkClaim has recorded.
	Untried bool
	// Owner is for the claim of a unit. A deploy call fails with ClassPending if that has the objects of another project.
	Owner kube.ClaimOwner
}

// RecordFilter selects deployment records; empty fields select all.
type RecordFilter struct {
	Package     string
	Class       string
	Environment string
	Status      string
	// Limit is the maximum number of records. 0 means all, which the client fetches page by page.
	Limit  int
	Offset int
}

// Names of the calls, as in errors and metrics.
const (
	CallHealth   = "health"
	CallDeploy   = "deploy"
	CallChange   = "change"
	CallObjects  = "objects"
	CallStatus   = "status"
	CallRecord   = "record"
	CallRecords  = "records"
	CallDelete   = "delete"
	CallTopology = "topology"
	CallFigures  = "figures"
)
