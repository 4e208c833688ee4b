package web

import (
	"cmp"
	"context"
	"io"
	"iter"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/internal/auth/issuers"
	"github.com/oprc/oprc-pm/internal/classes/modules"
	"github.com/oprc/oprc-pm/internal/edge/hub"
	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/backup"
	"github.com/oprc/oprc-pm/internal/objects/grids"
	"github.com/oprc/oprc-pm/internal/observe/audit"
	"github.com/oprc/oprc-pm/internal/observe/diagnosis"
	"github.com/oprc/oprc-pm/internal/observe/tracing"
	"github.com/oprc/oprc-pm/internal/observe/trend"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	backupfile "github.com/oprc/oprc-pm/storage/backup"
)

// ClusterReader reports the known state of the clusters and their CRMs. All methods except WaitFor
// and Refresh return immediately, from memory.
type ClusterReader interface {
	// Clusters returns every cluster, sorted by name. The caller owns the slice.
	Clusters() []model.ClusterInfo
	// Cluster returns one cluster, and false when it does not exist.
	Cluster(name string) (model.ClusterInfo, bool)
	// Spec returns a cluster as it is stored.
	Spec(name string) (model.Cluster, bool)
	// Specs yields all clusters as they are stored, which must not be modified. A write uses it instead of Clusters,
	// whose copies would cost more than the write itself in a large fleet.
	Specs() iter.Seq[*model.Cluster]
	// WaitFor blocks until this node's in-memory view of the clusters reflects the given log index, or until ctx is
	// done.
	WaitFor(ctx context.Context, index uint64) error
	// Refresh probes a cluster's CRM now. An unreachable CRM is a result, not an error. Errors:
	// not_found, or *model.ClusterFailure if ctx is done first.
	Refresh(ctx context.Context, name string) (model.ClusterHealth, error)
}

// RecordReader reads the records that the CRMs keep about their units. Errors: invalid for a cluster that does not
// exist, not_found, *model.ClusterFailure if a CRM did not respond.
type RecordReader interface {
	// List returns the records that match q, and the clusters that did not answer.
	List(ctx context.Context, q model.RecordQuery) (model.RecordList, error)
	// Get and Status find a unit by its own id or by its id in the CRM. They search one cluster, or
	// all if cluster is "".
	Get(ctx context.Context, id, cluster string) (model.DeploymentRecord, error)
	Status(ctx context.Context, id, cluster string) (model.CRMStatus, error)
	// Topology returns the topology of a cluster's data plane; "" means the default cluster.
	Topology(ctx context.Context, cluster string) (model.TopologySnapshot, error)
}

// Kubernetes gives access to the pods and volumes of units. Errors: conflict if access or rights
// are missing, *model.ClusterFailure if a cluster did not respond.
type Kubernetes interface {
	Logs(ctx context.Context, units []model.UnitStatus, q model.LogQuery) (model.Logs, error)
	// CheckVolume asks a unit's cluster whether the unit can get its volume. obstacle is the reason why the unit
	// cannot. claim describes the volume's PersistentVolumeClaim, if that is already bound or restored.
	CheckVolume(ctx context.Context, unit model.DeploymentUnit) (obstacle string, claim model.BoundClaim)
	// Restart replaces the pod of a data grid that keeps its objects on a volume. known is the image that
	// PrepareRestart returned, or "".
	Restart(ctx context.Context, unit model.UnitStatus, known string) error
	// PrepareRestart reports what Restart would change, and starts pulling the new image if there is one.
	PrepareRestart(ctx context.Context, unit model.UnitStatus, known string) (model.RestartPlan, error)
	// UpgradeAgent takes the next step of upgrading a site's agent to the given image, and returns the state of the
	// upgrade.
	UpgradeAgent(ctx context.Context, cluster, image string, dryRun bool) (model.AgentUpgrade, error)
	// ClaimsForRestore returns the PersistentVolumeClaims that a restore of a unit's objects would use.
	ClaimsForRestore(ctx context.Context, unit model.UnitStatus) (model.RestoreClaims, error)
	// RestartFunctions starts replacing the pods of the units' functions. FunctionsRestarted reports the progress of
	// that restart.
	RestartFunctions(ctx context.Context, units []model.UnitStatus) (model.FunctionRestart, error)
	FunctionsRestarted(ctx context.Context, units []model.UnitStatus) (model.FunctionRestart, error)
	// CountPods counts the pods of a unit's functions, by function key.
	CountPods(ctx context.Context, unit model.UnitStatus) (map[string]model.PodCount, error)
	// RunningGrid finds the data grid that serves a unit.
	RunningGrid(ctx context.Context, unit model.UnitStatus) (model.RunningGrid, error)
	// Invoke calls a method in the given data grid, at most once. After an error, the method may have run only if the
	// error's code is unknown_outcome.
	Invoke(ctx context.Context, grid model.RunningGrid, collection string, call model.Call) (model.CallResult, error)
	// OpenShard connects to a shard (one partition of a collection of objects) that the data grid has open. The caller
	// must close the returned Shard.
	OpenShard(ctx context.Context, grid model.RunningGrid, collection string, partition uint32) (objects.Shard, error)
	// DialGuard connects to a data grid's guard, the sidecar that protects the writes on its volume and reads its
	// objects for backups. The caller must close the connection.
	DialGuard(ctx context.Context, grid model.RunningGrid) (net.Conn, tunnel.GuardReport, error)
}

// Deps holds the dependencies of the API server.
type Deps struct {
	Store storage.Store
	// Members lists the servers of the control plane as this node sees them.
	Members func(ctx context.Context) ([]storage.Member, error)
	// Admin manages the servers of the control plane. It is nil if the storage driver does not support that.
	Admin ClusterAdmin
	// NotReady returns why this node should get no requests although its store is ready, or "". If the field is nil,
	// there is never such a reason.
	NotReady func(ctx context.Context) string
	// Snapshots creates backups. If nil, this node creates none.
	Snapshots Snapshots
	// ObjectBackups holds the backups of objects. If nil, no destination for such backups is configured.
	ObjectBackups *backup.Archive
	// Merger merges backups of objects with their later changes. If nil, this node does all its merges itself.
	Merger *backup.Merger
	// Clusters reports the state of the clusters. If nil, the server knows no clusters.
	Clusters ClusterReader
	// Records reads deployment records from the CRMs. If nil, there are no CRMs to read from.
	Records RecordReader
	// Kubernetes is nil if there is no access to Kubernetes.
	Kubernetes Kubernetes
	// Grids gives access to the objects in the deployments' data grids. If nil, the server creates a private service.
	Grids *grids.Service
	// Sites holds the tunnels of agents. If nil, no agent can connect.
	Sites *hub.Hub
	// IsClusterConfigured reports whether a cluster is listed in this node's configuration. Such a cluster is
	// registered again if it is deleted. If the field is nil, the configuration lists no clusters.
	IsClusterConfigured func(cluster string) bool
	// PlanInput builds the planner's input for a deployment and its package. It adds the same clusters, other
	// deployments and policy that the leader uses when it really places the deployment, so that a dry run matches the
	// real plan. If the field is nil, plans are not available.
	PlanInput func(d model.Deployment, p model.Package) plan.Input
	// AllUpgraded returns an error if some nodes still run the previous release of oprc-pm; the error names them. A dry
	// run uses it to refuse the commands that the store would refuse during a rolling upgrade. The field is nil if
	// there are no other nodes.
	AllUpgraded func() error
	// NewMachine creates the state machine (fsm.NewMachine) that a dry run applies to a view of the
	// state. If nil, dry runs are not available.
	NewMachine func() storage.Machine
	// Rehearse tries a change on a copy of the platform and returns the report as JSON. It runs in
	// a separate process, which stops when ctx is done. If nil, this node cannot rehearse.
	Rehearse func(ctx context.Context, r Rehearsal) ([]byte, error)
	// Inspect fetches diagnostics from the node with the given id or name; "" means this node. question selects the
	// diagnostics. If nil, diagnostics are not available.
	Inspect func(ctx context.Context, node string, question diagnosis.Question) ([]byte, error)
	// Modules stores WebAssembly modules. If nil, the server stores them in Config.Scripts.ArtifactDir, and does not
	// copy them to other nodes.
	Modules *modules.Store
	// CheckModuleURLs returns an error if it is not safe to put this node's URLs for WebAssembly modules into
	// documents, for example because each node would give a module a different URL. If the field is nil, such URLs are
	// always allowed.
	CheckModuleURLs func() error
	// Trends counts this node's requests and writes, for the statistics of the last hour. If nil, no statistics are
	// reported.
	Trends *trend.Recorder
	// Issuers are the external identity providers, which identify callers that have no oprc-pm token. If nil, none are
	// configured.
	Issuers *issuers.Set
	// Audit records who did what. If nil, nothing is recorded.
	Audit *audit.Log
	// Tracer creates the spans of requests. If nil, nothing is traced.
	Tracer  *tracing.Tracer
	Logger  *slog.Logger
	Metrics *metrics.Set
	// WriteMetrics writes all metrics of the process for /metrics. If nil, only Metrics is written.
	WriteMetrics func(io.Writer)
	Version      string
	NodeName     string
}

// setDefaults sets default values for optional dependencies that are nil.
func (deps *Deps) setDefaults(cfg Config) {
	deps.Logger = cmp.Or(deps.Logger, slog.New(slog.DiscardHandler))
	deps.Logger = deps.Logger.With("component", "http")
	deps.Metrics = cmp.Or(deps.Metrics, metrics.NewSet())
	deps.ObjectBackups = cmp.Or(deps.ObjectBackups, &backup.Archive{})
	if deps.Merger == nil {
		deps.Merger = backup.NewMerger(deps.ObjectBackups, func() http.RoundTripper { return nil })
	}
	if deps.WriteMetrics == nil {
		deps.WriteMetrics = deps.Metrics.WritePrometheus
	}
	if deps.Clusters == nil {
		deps.Clusters = withoutClusters{}
	}
	if deps.Grids == nil {
		deps.Grids = grids.NewService(deps.Store, deps.Kubernetes, deps.Clusters.Spec, deps.Metrics)
	}
	if deps.Trends == nil {
		deps.Trends = trend.NewRecorder(time.Now())
	}
	if deps.Issuers == nil {
		deps.Issuers = issuers.New(nil, deps.Logger)
	}
	if deps.Modules == nil {
		deps.Modules = modules.New(modules.Config{Folder: modules.FolderUnder(cfg.Scripts.ArtifactDir), MaxBytes: int64(cfg.Scripts.ArtifactMaxBytes), BaseURL: cfg.Scripts.ArtifactBaseURL}, modules.Deps{})
	}
}

// withoutClusters is the ClusterReader of a server that was given none.
type withoutClusters struct{}

func (withoutClusters) Clusters() []model.ClusterInfo { return []model.ClusterInfo{} }

func (withoutClusters) Cluster(string) (model.ClusterInfo, bool) { return model.ClusterInfo{}, false }

func (withoutClusters) Spec(string) (model.Cluster, bool) { return model.Cluster{}, false }

func (withoutClusters) Specs() iter.Seq[*model.Cluster] { return func(func(*model.Cluster) bool) {} }

func (withoutClusters) WaitFor(context.Context, uint64) error { return nil }

func (withoutClusters) Refresh(_ context.Context, name string) (model.ClusterHealth, error) {
	return model.ClusterHealth{}, ClusterMissing(name)
}

// ClusterMissing returns the error for a cluster that is not registered.
func ClusterMissing(name string) error {
	return model.Errorf(model.CodeNotFound, "cluster %q does not exist", name).Because(model.ReasonNoSuchCluster)
}

// ClusterAdmin manages the servers of the control plane itself. Errors are *model.Error.
type ClusterAdmin interface {
	// Health returns the leader's view of the servers.
	Health(ctx context.Context) (storage.ClusterState, error)
	// Leave removes this node from the control plane. The node stops soon after, and does not
	// rejoin until Join invites it back.
	Leave(ctx context.Context, force bool) error
	// LeaveUntilStart is like Leave, but the node rejoins when it is restarted.
	LeaveUntilStart(ctx context.Context) error
	// Remove removes the server with the given id or name from the control plane.
	Remove(ctx context.Context, ref string, force bool) error
	// Resolve finds the id of a server by its id or name.
	Resolve(ref string) (string, error)
	// TransferLeadership makes the server with the given id the leader; "" means any server.
	TransferLeadership(ctx context.Context, id string) error
	// Join contacts other nodes at their gossip addresses.
	Join(ctx context.Context, addrs []string) error
	// Compact shrinks this node's files.
	Compact(ctx context.Context) (storage.Compaction, error)
}

// Rehearsal is a change that is tried on a simulated copy of the platform.
type Rehearsal struct {
	// Text is the manifest to apply. It may be empty.
	Text []byte
	// Lose lists the clusters that stop responding in the simulation, after the manifest was applied.
	Lose []string
	// Force, TakeOver and Allowed have the same meaning as when the manifest is really applied.
	Force, TakeOver bool
	Allowed         model.Allowed
}

// Snapshots creates and restores backups. Any error that is not a *model.Error is a bug.
type Snapshots interface {
	// Save writes a backup to w. It first calls begin with the backup's header.
	Save(ctx context.Context, w io.Writer, consistency storage.Consistency, begin func(backupfile.Header) error) error
	// Restore replaces the state of the control plane.
	Restore(ctx context.Context, file io.ReadSeeker, opts backupfile.RestoreOptions) (backupfile.Header, storage.Result, error)
	// List returns the backups at the configured backup destinations, newest first. Run creates a backup there now.
	// Errors: failed_precondition if there is no destination.
	List(ctx context.Context) ([]model.StoredBackup, error)
	Run(ctx context.Context) ([]model.StoredBackup, error)
	// Interval returns the time between scheduled backups, or 0 if none are scheduled.
	Interval() time.Duration
	// Destinations returns where Run and the schedule store backups, without credentials.
	Destinations() []string
	// Running returns the progress of the backup that this node is creating, or nil if it is not creating one.
	Running() *model.RunningBackup
	// Warning returns the reason why the default backup schedule has not started, or "". It must not block.
	Warning() string
}
