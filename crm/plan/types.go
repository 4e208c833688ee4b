package plan

import (
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// Input is everything that a plan depends on: the same input gives the same plan on every node.
type Input struct {
	// Deployment includes its observed part: planning respects where it is placed (PlacedOn) and
	// which clusters it must avoid (AvoidedClusters).
	Deployment model.Deployment
	Package    model.Package
	// Before is the deployment's newest revision, or nil. Settings that have not changed since are
	// planned exactly as written there.
	Before *model.Revision
	// Have are the recorded units. They take the place of PlacedOn if the deployment runs everywhere.
	Have []model.UnitStatus
	// Clusters that exist, sorted by name.
	Clusters []Cluster
	// Neighbours reports where other deployments run; nil means nowhere.
	Neighbours Neighbours
	Policy     Policy
	// ShardType is used for the data grid if the deployment sets none; empty means the platform's
	// default.
	ShardType string
	// DefaultCluster is used if the deployment does not specify a placement. If it is empty, the
	// planner chooses the clusters.
	DefaultCluster string
	// NoVolume is why a persistent class must run in memory, or "" if no reason is known. FoundInMemory means
	// that a unit was found running without a volume.
	NoVolume      string
	FoundInMemory bool
	// Forecast means that the plan is only shown. It then does not wait for the facts that decide on a default volume.
	Forecast bool
	// Explain requests a verdict for every cluster. This costs time, so the dispatcher does not set
	// it.
	Explain bool
	// narrowed means that Clusters holds only those that the deployment mentions, see MakeNarrow.
	narrowed bool
}

// Cluster is what planning knows of a cluster.
type Cluster struct {
	Name         string
	Labels       map[string]string
	Environments []string
	// Weight as in model.Cluster; 100 is the usual one.
	Weight uint32
	// Status is one of model.ClusterHealthy and so on. Reason and Message explain
	// it, Since is when it began; they only serve explanations.
	Status  string
	Reason  string
	Message string
	Since   *time.Time
	// Availability is the value that the CRM reports. If it is nil, it is computed from the nodes.
	Availability      *float64
	Nodes, ReadyNodes *uint32
	// Units counts the units of all deployments recorded in the cluster. Capacity is the limit; 0
	// means no limit.
	Units    int
	Capacity int
	// CPU and Memory are the usage in percent; negative means unknown.
	CPU, Memory int
	// Cordoned means that nothing new is placed here. Draining means that deployments also leave if
	// they fit elsewhere.
	Cordoned bool
	Draining bool
	// ToLeave means that the cluster is being drained, but the deployment placed there has not been
	// asked to leave yet. Until then the cluster counts as cordoned.
	ToLeave bool
	// Capabilities describes how its CRM handles units. It affects placement only for secrets.
	Capabilities Capabilities
	// Undetected means that access to the cluster's Kubernetes may still be detected.
	Undetected bool
}

// Neighbours reports where deployments run, for affinity.
type Neighbours interface {
	// ClassClusters returns the clusters with a unit of a class (PACKAGE.CLASS), sorted. It ignores
	// the units of the deployment except.
	ClassClusters(class, except string) []string
	// DeploymentClusters returns the clusters with a unit of a deployment,
	// sorted.
	DeploymentClusters(deployment string) []string
}

// Policy holds the operator's planning defaults for settings that deployments leave out.
type Policy struct {
	// Availability is the target for deployments that request none.
	Availability float64
	// ClusterAvailability is assumed for a cluster that reports nothing to compute it from.
	ClusterAvailability float64
	// MaxClusters limits the number of clusters for a deployment that does not name its clusters.
	MaxClusters int
	// ReplicaThroughput is how many requests per second one replica of a
	// function is assumed to serve.
	ReplicaThroughput uint32
	// DefaultCluster is used for new deployments that do not specify a placement. If it is empty,
	// the planner chooses the clusters.
	DefaultCluster string
}

// DefaultPolicy returns the defaults.
func DefaultPolicy() Policy {
	return Policy{Availability: 0.99, ClusterAvailability: 0.99, MaxClusters: 50, ReplicaThroughput: 100}
}

// Plan is the result of planning a deployment: the units that should exist, one per selected
// cluster.
type Plan struct {
	// Units are in the order of the selection. Placed is the value to record as
	// model.Deployment.PlacedOn. It lists the units' places in the same order, mixed with the
	// places that are kept open for unregistered clusters.
	Units  []model.DeploymentUnit
	Placed []model.PlacedCluster
	// Vacant are the units that would be in those open places. They must not be created.
	Vacant []model.DeploymentUnit
	// UnknownEnvs are targets that are now neither a cluster nor an environment. Nothing new is
	// planned for them, but their places are kept. StoodIn lists the ones that have stand-ins.
	UnknownEnvs []string
	StoodIn     []string
	// Stranded are clusters that the deployment should leave and cannot: they
	// are drained or avoided, and no other cluster fits. They stay selected.
	Stranded []string
	// Stays explains why the deployment cannot leave them.
	Stays string
	// Shortfall explains why fewer clusters were selected than needed. It is empty if there are
	// enough.
	Shortfall    string
	Requirements model.PlanRequirements
	// Template is a digest of what the units have in common, see
	// model.Revision.
	Template string
	// Functions are the functions that the deployment names, or else those that its class binds,
	// before scaling for the requested throughput. Their secrets have short names.
	Functions []model.FunctionDeploymentSpec
	// Grid and Overrides are the deployment's odgm and env_overrides. ClassSpec is its class, and Bindings
	// names the bindings of that. All are in the form that was planned, which follows the wording of
	// Input.Before.
	Grid      *model.ODGMDataSpec
	Overrides map[string]model.EnvOverride
	ClassSpec model.Class
	Bindings  []string
	// Verdicts covers all clusters, including unregistered ones that places refer to, sorted by
	// name. It is set only with Input.Explain.
	Verdicts []model.ClusterVerdict
	// Deployment is the planned deployment, and Class (PACKAGE.CLASS) is what it runs. Stateful
	// means that its units hold objects.
	Deployment, Class string
	Stateful          bool
	// Allowed is the generation up to which a user has allowed this plan to lose the objects of
	// units, or 0; see Allowance. Stakes are the units whose objects it would lose without
	// permission; Keep fills them in.
	Allowed uint64
	Stakes  []Stake
	// Leaving are units that are deleted as soon as other units of the plan have their objects;
	// Keep fills them in.
	Leaving []Stake
	// Blocked are the clusters whose unit waits for access to Kubernetes, to get its secrets.
	// NoAccess explains this to users; it is empty while access may still be detected in all of
	// them. Keep fills in both.
	Blocked  []string
	NoAccess string
	// Undetected are the selected clusters in which access may still be detected, if there are secrets.
	Undetected []string
	// KeptOut are the sites that match placement.everywhere, but take no new unit.
	KeptOut []string
	// ShardType is Input.ShardType, or raft for a new STRONG class in one cluster.
	ShardType string
	// Defaults are those to record for the deployment. VolumeUndecided means that a forecast can't tell yet whether they
	// will give it a volume.
	Defaults        model.DeploymentDefaults
	VolumeUndecided bool
	// NoVolume is why objects are in memory though a volume was asked for. StartedInMemory means that the
	// only reason is that the deployment already exists without one.
	NoVolume        string
	StartedInMemory bool
	// Avoided are the clusters that the deployment was moved away from.
	Avoided []model.AvoidedCluster
	// Selection is the SiteSelection of a deployment that runs everywhere, and otherwise empty. Reselects means
	// that another one is recorded, and DropsSites that this removes sites with objects; Keep fills that in.
	Selection             string
	Reselects, DropsSites bool
	// AllowedInSites is Allowed for the sites that stay. It outlasts the coming and going of other sites.
	AllowedInSites uint64
}

// The values of model.PlanChange.Action.
const (
	ChangeCreate  = "create"
	ChangeKeep    = "keep"
	ChangeReplace = "replace"
	// ChangeInPlace: the unit stays and runs something else.
	ChangeInPlace = "change"
	ChangeRemove  = "remove"
)

// Reasons why there is no plan, or only an incomplete one.
const (
	ReasonUnknownEnvironment = "UnknownEnvironment"
	ReasonNoEnvironment      = "NoEnvironment"
	ReasonNoFit              = "NoFit"
	ReasonPackageNotFound    = "PackageNotFound"
	ReasonPackageDisabled    = "PackageDisabled"
	ReasonClassNotFound      = "ClassNotFound"
	ReasonFunctionNotFound   = "FunctionNotFound"
	ReasonInvalidSecrets     = "InvalidSecrets"
	ReasonObjectsInMemory    = "ObjectsInMemory"
)

// Error explains why there is no plan. Existing units stay as they are.
type Error struct {
	// Reason is one of the constants above; Message is for people.
	Reason  string
	Message string
	// NeedsAccess means that a cluster was passed over because secrets need access to its Kubernetes.
	NeedsAccess bool
}

func (e *Error) Error() string { return e.Message }

// Errorf returns an Error.
func Errorf(reason, format string, args ...any) *Error {
	return &Error{Reason: reason, Message: fmt.Sprintf(format, args...)}
}
