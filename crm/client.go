package crm

import (
	"context"

	"github.com/oprc/oprc-pm/crm/kube"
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

// Changer is a Client that can change what a unit runs. The unit keeps its id, and its data grid
// keeps running with its objects.
type Changer interface {
	Client
	// Change replaces the functions of an existing unit with those of unit. It fails with
	// ClassNotFound if the CRM does not know the unit.
	Change(ctx context.Context, from Origin, unit model.DeploymentUnit) error
}

// Watcher is a Changer that can also read and maintain state that is only visible in Kubernetes.
type Watcher interface {
	Changer
	// SyncUnit does what a unit still needs in Kubernetes: it starts a prepared data grid, protects
	// it from restarts, restores missing objects and attaches note, unless that is empty. Then it
	// returns the unit's state, which is Running only if the unit runs the content of unit.
	SyncUnit(ctx context.Context, from Origin, id string, unit model.DeploymentUnit, note Note) (UnitState, error)
	// Notes returns the notes of the units of a class (PACKAGE.CLASS), or of all units if class is
	// "".
	Notes(ctx context.Context, from Origin, class string) ([]Note, error)
	// DataGrid opens a reader for the contents of a unit's data grid. The caller must close it.
	DataGrid(ctx context.Context, from Origin, id string) (DataGrid, error)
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

// UnitState is the state of a unit, including details that are only visible in Kubernetes.
type UnitState struct {
	model.CRMStatus
	// Grid identifies the process of the unit's data grid. A different value means that it
	// restarted without its objects. It is empty if no process is running.
	Grid string
	// Serves: the unit still serves as before. Deploying then only means that it is being protected
	// from the side effects of changes.
	Serves bool
	// OldPods: a stopping pod of other content may still answer calls.
	OldPods bool
	// Stuck: a pod can't start without help, and the message says why.
	Stuck bool
	// Remedy: the message ends with a command, so it must stay whole. Its length is bounded.
	Remedy bool
	// Differs: someone changed the unit, so that it no longer runs the desired content.
	Differs bool
	// NoVolume is the reason if the unit is down because the cluster provides no volume.
	NoVolume string
	// Unchecked: the unit is down only because no port-forward reaches its data grid.
	Unchecked bool
	// ShardType is the shard type in the unit's ClassRuntime.
	ShardType string
	// HasModules: its data grid runs WebAssembly modules. Held: that data grid is yet to start.
	HasModules, Held bool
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
