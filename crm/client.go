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
	// Change replaces the functions of an existing unit with those of the argument. The unit keeps its id, and its data
	// grid keeps running. For a gRPC CRM this needs access to Kubernetes. Like Status, Change may fail with
	// ClassNotFound.
	Change(ctx context.Context, from Origin, unit model.DeploymentUnit) error
	// Status returns the state of a unit. It fails with ClassNotFound if the CRM does not know the
	// unit.
	Status(ctx context.Context, from Origin, id string) (model.CRMStatus, error)
	// Record returns the full record of a unit. Like Status, it may fail with ClassNotFound.
	Record(ctx context.Context, from Origin, id string) (model.DeploymentRecord, error)
	// Records lists the CRM's records of units. If the filter has a limit, it returns one page as the CRM sends it.
	// Otherwise it returns all records that have a usable id, each once. Different CRMs interpret the filter's strings
	// differently. It fails with ClassNotSupported if the CRM cannot list.
	Records(ctx context.Context, from Origin, filter RecordFilter) ([]model.DeploymentRecord, error)
	// Delete removes a unit. It succeeds if the unit is already gone.
	Delete(ctx context.Context, from Origin, id string) error
	// Topology returns the CRM's graph of the cluster's components and their connections. Over HTTP it fails with
	// ClassNotSupported.
	Topology(ctx context.Context) (model.TopologySnapshot, error)
}

// ClusterAccess holds the clients for one cluster. Kubernetes and Pods are nil if this node has no access to the
// cluster's Kubernetes API.
type ClusterAccess struct {
	CRM        Client
	Kubernetes Kubernetes
	Pods       Pods
}

// AccessOf returns client together with the Kubernetes and Pods interfaces, if client implements them.
func AccessOf(client Client) ClusterAccess {
	c := ClusterAccess{CRM: client}
	c.Kubernetes, _ = client.(Kubernetes)
	c.Pods, _ = client.(Pods)
	return c
}

// Kubernetes holds the operations that the leader performs directly in the Kubernetes namespace of a CRM.
type Kubernetes interface {
	// SyncUnit reads a unit's Kubernetes resources, takes the steps that they need, such as starting the data grid, and
	// returns the unit's phase.
	SyncUnit(ctx context.Context, from Origin, q unitphase.Question) (unitphase.Verdict, error)
	// Watch reports changes to the units' pods and Deployments. It returns when ctx ends, when the client is closed, or
	// when the watch may have missed a change.
	Watch(ctx context.Context, to kube.WatchHandlers) error
	// Inspect reads the pods of the OaaS platform in the cluster and returns an inspection, which the caller must
	// close. Afterward, Health reports anything found that would keep the site's pods from starting while the site is
	// offline.
	Inspect(ctx context.Context) (*kube.Inspection, error)
	// SiteVitals asks a site's agent for its measurements of the site, such as the free disk space. It works even if
	// the CRM is down.
	SiteVitals(ctx context.Context) (kube.Vitals, error)
	// CacheModules asks a site's agent to download the WebAssembly modules of a unit, and fails with ClassPending until
	// the agent has them. It then returns the unit with module URLs that point to the agent. For a cluster without an
	// agent it does nothing.
	CacheModules(ctx context.Context, from Origin, unit model.DeploymentUnit) (model.DeploymentUnit, error)
	// IsUntouched reports whether a unit exists, and nothing has begun to stop its data grid.
	IsUntouched(ctx context.Context, from Origin, id string) (bool, error)
	// RequireClaim returns an error if the PersistentVolumeClaim with this name was deleted.
	RequireClaim(ctx context.Context, from Origin, name string) error
	// MarkClaim records a volume's layout (its path, collections and partitions) and Origin.Owner on the volume's
	// PersistentVolumeClaim. A later deploy call checks both; see Origin.CheckClaimLayout.
	MarkClaim(ctx context.Context, from Origin, v model.UnitVolume) error
	// UnitNotes returns the Note of each unit of a class (PACKAGE.CLASS), or of all units if class is "".
	UnitNotes(ctx context.Context, from Origin, class string) ([]Note, error)
	// RunningFunctions returns a digest of the functions that a unit has in the cluster. DigestFunctions returns the
	// digest that a unit with the given functions would have, and sends no request.
	RunningFunctions(ctx context.Context, from Origin, id string) (string, error)
	DigestFunctions(functions []model.FunctionDeploymentSpec) string
	// DataGrid opens a reader for the contents of a unit's data grid. The caller must close it.
	DataGrid(ctx context.Context, from Origin, id string) (DataGrid, error)
}

// Pods holds the operations on a unit's pods and volume that users can request, such as invoking a method or reading
// logs.
type Pods interface {
	// RunningGrid finds the data grid that serves a unit. For RunningGrid, Invoke and OpenShard, a *model.Error
	// describes a problem of the data grid, and a *CallError describes a problem of Kubernetes.
	RunningGrid(ctx context.Context, id string) (model.RunningGrid, error)
	// Invoke calls a method of a class in a data grid. The method runs at most once.
	Invoke(ctx context.Context, grid model.RunningGrid, collection string, call model.Call) (model.CallResult, error)
	// OpenShard connects to a shard that the data grid has opened. The caller must close it.
	OpenShard(ctx context.Context, grid model.RunningGrid, collection string, partition uint32) (*kube.OpenedShard, error)
	// DialGuard connects to the guard, a sidecar in the data grid's pod that protects its volume, and returns the
	// guard's status report. The caller must close the connection.
	DialGuard(ctx context.Context, grid model.RunningGrid) (net.Conn, tunnel.GuardReport, error)
	// LogSources returns the containers of a unit's functions, or of its data grid.
	LogSources(ctx context.Context, id string, dataGrid bool) ([]kube.LogSource, error)
	// Log reads the log lines of a container. cut reports that older lines were dropped because of the size limit.
	Log(ctx context.Context, r kube.LogRequest) (lines []model.LogLine, cut bool, err error)
	// CountPods counts the pods of a unit's functions, by function key.
	CountPods(ctx context.Context, id string) (map[string]model.PodCount, error)
	// RestartFunctions restarts the pods of a unit's functions, and returns once Kubernetes has accepted the restart.
	// FunctionsRestarted reports the progress of that restart. Both leave the cluster's name in their result empty.
	RestartFunctions(ctx context.Context, id string) (model.ClusterRestart, error)
	FunctionsRestarted(ctx context.Context, id string) (model.ClusterRestart, error)
	// RestartDataGrid replaces the pod of a data grid that has a volume. known is the data grid image that
	// PrepareRestart returned, or "".
	RestartDataGrid(ctx context.Context, from Origin, id, known string) error
	// PrepareRestart reports what RestartDataGrid would change. If the restart needs a new image, it makes the data
	// grid's machine pull that image in advance. known is the image that an earlier call returned, or "".
	PrepareRestart(ctx context.Context, id, known string) (model.RestartPlan, error)
	// UpgradeAgent takes one step of the upgrade of a site's agent.
	UpgradeAgent(ctx context.Context, image string, dryRun bool) (model.AgentUpgrade, error)
	// CheckVolume checks whether a unit can get its volume, without changing anything. Use NoVolumeReason to interpret
	// the error. CheckVolume returns the unit's PersistentVolumeClaim if that is already bound or has a data source.
	CheckVolume(ctx context.Context, from Origin, unit model.DeploymentUnit) (model.BoundClaim, error)
	// ClaimsForRestore returns the PersistentVolumeClaims that a restore of a unit's objects would use.
	ClaimsForRestore(ctx context.Context, id string) (model.RestoreClaims, error)
	// Restoration returns an object whose methods perform the steps of a restore. They bypass the cluster's concurrency
	// limit, and return the errors of package kube.
	Restoration(target kube.RestoreTarget) *kube.Restoration
}

// MetricsClient is a Client whose CRM may report the metrics of its units separately from their records.
type MetricsClient interface {
	Client
	// UnitMetrics returns the metrics, keyed by the CRM's unit ids. It fails with ClassNotSupported if
	// the CRM reports none.
	UnitMetrics(ctx context.Context, from Origin) (map[string]model.RuntimeMetrics, error)
}

// Note is metadata on the Kubernetes Deployment of a unit's data grid. It names the deployment that owns the unit, so
// that a control plane without a record of the unit can recognize it.
type Note = kube.Note

// DataGrid reads the contents of a data grid. It may be queried repeatedly.
type DataGrid interface {
	// Shards returns the data grid's shards, each with its number of objects.
	Shards(ctx context.Context) (map[kube.Shard]uint64, error)
	// Objects returns the objects of a shard whose ids begin with prefix. The parameter most limits their number; 0
	// means no limit.
	Objects(ctx context.Context, of kube.Shard, prefix string, most int) (kube.Objects, error)
	Close()
}

// Origin describes on whose behalf a call is made. The zero value is enough for reads that don't come from the
// dispatcher, the leader's reconcile loop.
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
	// CheckClaimLayout is set if a deploy call brings a deployment to a site whose PersistentVolumeClaim may hold the
	// objects of an earlier deployment. The call then fails with ClassPending unless the new data grid would find all
	// those objects, judging by the layout that MarkClaim has recorded on the claim.
	CheckClaimLayout bool
	// Owner identifies who owns the unit's claim. A deploy call fails with ClassPending if the claim holds the objects
	// of another project.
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
	CallHealth      = "health"
	CallDeploy      = "deploy"
	CallChange      = "change"
	CallObjects     = "objects"
	CallStatus      = "status"
	CallRecord      = "record"
	CallRecords     = "records"
	CallDelete      = "delete"
	CallTopology    = "topology"
	CallUnitMetrics = "figures"
)
