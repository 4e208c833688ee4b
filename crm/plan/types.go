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
	// LastRevision is the deployment's newest revision, or nil. Settings whose meaning has not changed since are
	// planned exactly as they are written there, so that unit ids stay the same.
	LastRevision *model.Revision
	// RecordedUnits are the deployment's unit records. A deployment with placement.everywhere has no PlacedOn, so these
	// records show where it runs.
	RecordedUnits []model.UnitStatus
	// Clusters are the registered clusters, sorted by name.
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
	// NoVolume is why a persistent class must run in memory, or "" if no reason is known. FoundInMemory means that a
	// unit was found running without a volume.
	NoVolume      string
	FoundInMemory bool
	// PreviewOnly means that the plan is only shown to a user, and not carried out. Planning then does not fail while
	// it is still unknown whether a cluster supports volumes; see Plan.VolumeUndecided.
	PreviewOnly bool
	// Explain requests an explanation (Plan.Verdicts) of why each cluster was selected or not. This costs time, so it
	// is not set for plans that are carried out.
	Explain bool
	// narrowed means that Clusters holds only the clusters that the deployment mentions, see MakeLazy.
	narrowed bool
}

// Cluster is what planning knows of a cluster.
type Cluster struct {
	Name         string
	Labels       map[string]string
	Environments []string
	// Weight is the cluster's relative weight in the choice of clusters; the default is 100. A cluster of weight 0 is
	// used only if a deployment names it.
	Weight uint32
	// Status is one of model.ClusterHealthy and so on. Reason and Message explain it, and Since is when it began; these
	// three are used only in explanations.
	Status  string
	Reason  string
	Message string
	Since   *time.Time
	// Availability is the probability that the cluster is up, as its CRM reports it. If it is nil, the share of ready
	// nodes is used.
	Availability      *float64
	Nodes, ReadyNodes *uint32
	// Units counts the units of all deployments recorded in the cluster. Capacity is the limit; 0
	// means no limit.
	Units    int
	Capacity int
	// CPU and Memory are the usage in percent; negative means unknown.
	CPU, Memory int
	// Protected means that only protected deployments are placed here.
	Protected bool
	// Cordoned means that nothing new is placed here. Draining means that deployments also leave if
	// they fit elsewhere.
	Cordoned bool
	Draining bool
	// DrainPending means that the cluster is being drained, but the deployment placed there has not been
	// asked to leave yet. Until then the cluster counts as cordoned.
	DrainPending bool
	// Capabilities describes how the cluster's CRM handles units. It affects the choice of clusters only for
	// deployments with secrets.
	Capabilities Capabilities
	// AccessUndetected means that no access to the cluster's Kubernetes is known, but a probe may still find it.
	AccessUndetected bool
}

// Neighbours reports where deployments run, for affinity.
type Neighbours interface {
	// ClassClusters returns the clusters with a unit of a class (PACKAGE.CLASS), sorted. It ignores the units of the
	// deployment whose key is except.
	ClassClusters(class, except string) []string
	// DeploymentClusters returns the clusters with a unit of a deployment,
	// sorted.
	DeploymentClusters(deployment string) []string
	// RulesAbout returns the required terms that refer to a deployment or to its class (PACKAGE.CLASS).
	RulesAbout(deployment, class string) []Rule
}

// Rule is a required affinity term, as the deployment that it refers to sees it.
type Rule struct {
	// Deployment has the term, and Project and Protected are that deployment's.
	Deployment, Project string
	Protected           bool
	// Away marks an anti-affinity term.
	Away bool
}

// Policy holds the operator's planning defaults for settings that deployments leave out.
type Policy struct {
	// Availability is the target for deployments that request none.
	Availability float64
	// ClusterAvailability is the availability that is assumed for a cluster that reports neither its availability nor
	// its ready nodes.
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
	// Units are the planned units, in the order of the selection. Placed is the value to record as
	// model.Deployment.PlacedOn. It lists the units' clusters in the same order, mixed with the entries that are kept
	// for clusters that are no longer registered.
	Units  []model.DeploymentUnit
	Placed []model.PlacedCluster
	// VacantUnits are the units that the unregistered clusters in Placed would have. They must not be created.
	VacantUnits []model.DeploymentUnit
	// UnknownEnvs are the entries of target_envs that are now neither a cluster nor an environment. Nothing new is
	// planned for them, but their entries in Placed are kept. UnknownWithStandIn lists those of them for which other
	// clusters are used as substitutes.
	UnknownEnvs        []string
	UnknownWithStandIn []string
	// Stranded are clusters that the deployment should leave and cannot: they are being drained or are in its
	// AvoidedClusters, and no other cluster fits. They stay selected.
	Stranded []string
	// StrandedReason explains why the deployment cannot leave the Stranded clusters.
	StrandedReason string
	// BrokenRule explains a required affinity term that a selected cluster no longer satisfies, or is empty. The
	// deployment stays there, because it does not follow other deployments around.
	BrokenRule string
	// Shortfall explains why fewer clusters were selected than needed. It is empty if there are
	// enough.
	Shortfall    string
	Requirements model.PlanRequirements
	// Template is a digest of what the units have in common, see
	// model.Revision.
	Template string
	// Functions are the functions that the deployment names, or else those that its class binds, before scaling for the
	// requested throughput. Their Secrets are named as the user wrote them, without the project's prefix.
	Functions []model.FunctionDeploymentSpec
	// Grid and Overrides are the deployment's odgm and env_overrides. ClassSpec is its class, and Bindings are the
	// names of the class's bindings. All are in the form that was planned, which keeps the spelling and order of
	// Input.LastRevision where the meaning is the same.
	Grid      *model.ODGMDataSpec
	Overrides map[string]model.EnvOverride
	ClassSpec model.Class
	Bindings  []string
	// Verdicts explains for each cluster why it was selected or not, sorted by name. It includes the unregistered
	// clusters that PlacedOn refers to. It is set only with Input.Explain.
	Verdicts []model.ClusterVerdict
	// Deployment is the key of the planned deployment, and Class (PACKAGE.CLASS) is the class that it runs. Stateful
	// means that its units hold objects.
	Deployment, Class string
	Stateful          bool
	// LossAllowedUpTo is set if a user has allowed this plan to lose objects, and is otherwise 0. The permission covers
	// the units whose generation is at most this value; see LossPermission. UnitsAtStake are the units whose objects
	// the plan would lose without permission; MatchRecorded fills them in.
	LossAllowedUpTo uint64
	UnitsAtStake    []UnitAtStake
	// AwaitingHandover lists the units that are deleted as soon as other units of the plan have received their objects.
	// MatchRecorded fills it in.
	AwaitingHandover []UnitAtStake
	// Blocked are the clusters whose unit needs secrets, and so waits until we have access to the cluster's Kubernetes.
	// BlockedReason explains this to users; it is empty while access may still be detected in all of them.
	// MatchRecorded fills in both.
	Blocked       []string
	BlockedReason string
	// AccessUndetected lists the selected clusters for which a probe may still find access to Kubernetes. It is set
	// only if the deployment has secrets.
	AccessUndetected []string
	// ExcludedSites are the sites that match placement.everywhere but get no new unit, because of a cordon, a lack of
	// capacity or an affinity term.
	ExcludedSites []string
	// ShardType is the shard type that is used if the deployment sets none. It is Input.ShardType, or "raft" for a new
	// class with STRONG consistency in one cluster.
	ShardType string
	// Defaults are the default settings to record for the deployment. VolumeUndecided is set only with
	// Input.PreviewOnly, and means that it is not known yet whether the deployment gets a volume by default.
	Defaults        model.DeploymentDefaults
	VolumeUndecided bool
	// NoVolume is why objects are in memory though a volume was asked for. StartedInMemory means that the only reason
	// is that the deployment already exists without a volume.
	NoVolume        string
	StartedInMemory bool
	// Avoided are the clusters that the deployment was moved away from.
	Avoided []model.AvoidedCluster
	// SiteSelection is a digest of the settings that select the sites of a deployment that runs everywhere, and
	// otherwise empty. SelectionChanged means that it differs from the recorded digest. DropsSites means that the
	// changed settings would remove sites that hold objects; MatchRecorded fills that in.
	SiteSelection                string
	SelectionChanged, DropsSites bool
	// SiteLossAllowedUpTo is like LossAllowedUpTo, but applies only to the sites that stay in the plan. It remains
	// valid when other sites join or leave.
	SiteLossAllowedUpTo uint64
}

// The values of model.PlanChange.Action.
const (
	ChangeCreate  = "create"
	ChangeKeep    = "keep"
	ChangeReplace = "replace"
	// ChangeInPlace means that the unit keeps its id and its data grid, and its functions are updated.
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
	// Reason is one of the Reason constants of this package or of package model. Message is for people.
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
