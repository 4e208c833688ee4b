package crm

import (
	"context"

	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/model"
)

// Client speaks to the CRM of one cluster. All errors are *CallError. Methods
// may be called from many goroutines and return soon after ctx ends.
type Client interface {
	// Health asks the CRM how its cluster is.
	Health(ctx context.Context) (model.ClusterHealth, error)
	// Deploy asks the CRM to run a unit. A unit that it already runs is
	// accepted again and left alone.
	Deploy(ctx context.Context, from Origin, unit model.DeploymentUnit) (model.CRMResponse, error)
	// Status asks for the state of a unit; ClassNotFound when the CRM does not
	// know it.
	Status(ctx context.Context, from Origin, id string) (model.CRMStatus, error)
	// Record asks for the full record of a unit; ClassNotFound as Status.
	Record(ctx context.Context, from Origin, id string) (model.DeploymentRecord, error)
	// Records lists records: with a limit one page as the CRM gives it, else all
	// that can be asked for again, each id once. CRMs differ in what they make of
	// the filter's texts. ClassNotSupported when the CRM cannot list.
	Records(ctx context.Context, from Origin, filter RecordFilter) ([]model.DeploymentRecord, error)
	// Delete removes a unit. A unit that is already gone is a success.
	Delete(ctx context.Context, from Origin, id string) error
	// Topology asks what is connected with what, as the CRM sees it;
	// ClassNotSupported over HTTP.
	Topology(ctx context.Context) (model.TopologySnapshot, error)
}

// Changer is a Client that can change what a unit runs: the unit keeps its id, and its
// data grid goes on with the objects that it holds.
type Changer interface {
	Client
	// Change makes a unit that the CRM has run the functions of unit instead of its
	// own. ClassNotFound when the CRM does not know it.
	Change(ctx context.Context, from Origin, unit model.DeploymentUnit) error
}

// Watcher is a Changer that also sees what only Kubernetes tells.
type Watcher interface {
	Changer
	// StatusOf is Status, but a unit is Running only when it runs what unit says. The note
	// is left at it, unless that is empty.
	StatusOf(ctx context.Context, from Origin, id string, unit model.DeploymentUnit, note Note) (UnitState, error)
	// Notes returns those of a class's units, PACKAGE.CLASS, or of all units for "".
	Notes(ctx context.Context, from Origin, class string) ([]Note, error)
	// DataGrid returns a way to see what the data grid of a unit holds. The caller must
	// close it.
	DataGrid(ctx context.Context, from Origin, id string) (DataGrid, error)
}

// Measurer is a Client whose CRM may tell the figures of its units beside their records.
type Measurer interface {
	Client
	// Figures returns them by the ids by which the CRM knows the units. ClassNotSupported when
	// it tells none.
	Figures(ctx context.Context, from Origin) (map[string]model.RuntimeMetrics, error)
}

// Note stands at a unit and says whose it is, for who has no record of it.
type Note = kube.Note

// DataGrid tells what a data grid holds, as often as one likes.
type DataGrid interface {
	// Shards returns its shards with the number of their objects.
	Shards(ctx context.Context) (map[kube.Shard]uint64, error)
	// Objects returns those of a shard whose ids begin with some text.
	Objects(ctx context.Context, of kube.Shard, prefix string) (kube.Objects, error)
	Close()
}

// UnitState is the state of a unit, with what only Kubernetes tells.
type UnitState struct {
	model.CRMStatus
	// Grid names the process of the unit's data grid: another name means that it began
	// anew, without its objects. Empty: none runs.
	Grid string
	// Serves: it runs what it did; Deploying only says that it is being protected from what
	// changes would do to it.
	Serves bool
	// Differs: somebody had it run something else than is wanted.
	Differs bool
	// NoVolume is why the unit is down, if that is because the cluster gives no volume.
	NoVolume string
	// ShardType is that of its ClassRuntime.
	ShardType string
}

// Origin says on whose behalf a call is made. Its zero value is fine for reads
// that are not the dispatcher's.
type Origin struct {
	// Term of the leader run that calls: the fencing token with which a CRM can
	// refuse a deposed leader. 0: not a leader's call.
	Term uint64
	// Deployment is the key of the deployment that is acted on; may be empty, and
	// is known for a deploy call.
	Deployment string
	// Generation of the deployment that is acted on; 0 when there is none.
	Generation uint64
	// CorrelationID joins the CRM's log lines with ours; may be empty.
	CorrelationID string
	// TraceParent is the W3C trace context of the request that led to the call;
	// may be empty.
	TraceParent string
	// IdempotencyKey names the intent behind a change: the same for every
	// repetition, by later leaders too, and another one when the unit is wanted
	// or unwanted anew. May be empty.
	IdempotencyKey string
}

// RecordFilter selects deployment records; empty fields select all.
type RecordFilter struct {
	Package     string
	Class       string
	Environment string
	Status      string
	// Limit is the most records wanted. 0 means all: the client asks page by
	// page.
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
