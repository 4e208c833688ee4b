package model

import (
	"cmp"
	"time"
)

// DeploymentUnit is what one CRM is asked to run: one deployment in one cluster. Its ID is a
// function of deployment, cluster and content, so the same desired state always has the same id.
type DeploymentUnit struct {
	ID               string                   `json:"id"`
	DeploymentKey    string                   `json:"deployment_key"`
	PackageName      string                   `json:"package_name"`
	ClassKey         string                   `json:"class_key"`
	TargetEnv        string                   `json:"target_env"`
	TargetCluster    string                   `json:"target_cluster"`
	Generation       uint64                   `json:"generation"`
	Functions        []FunctionDeploymentSpec `json:"functions"`
	FunctionBindings []FunctionBinding        `json:"function_bindings"`
	NFRRequirements  NFRRequirements          `json:"nfr_requirements"`
	ODGM             *UnitODGM                `json:"odgm,omitempty"`
	Telemetry        *TelemetryConfig         `json:"telemetry,omitempty"`
	SelectedTemplate string                   `json:"selected_template,omitempty"`
	// Volume is nil where the data grid keeps its objects in memory.
	Volume *UnitVolume `json:"volume,omitempty"`

	// StandsFor is the id that a new unit with this content would have. Empty means the unit's own
	// id. The two differ if the unit was changed in place.
	StandsFor string `json:"-"`
}

// Content identifies what the unit should run. Equal content gives an equal result.
func (u DeploymentUnit) Content() string {
	return cmp.Or(u.StandsFor, u.ID)
}

// UnitODGM is the object data grid of a unit: the deployment's settings and the values that the
// planner derived from them.
type UnitODGM struct {
	Collections    []string            `json:"collections"`
	PartitionCount *uint32             `json:"partition_count,omitempty"`
	ReplicaCount   *uint32             `json:"replica_count,omitempty"`
	ShardType      *string             `json:"shard_type,omitempty"`
	Log            *string             `json:"log,omitempty"`
	EnvNodeIDs     map[string][]uint64 `json:"env_node_ids"`
	// NodeID is this unit's own node id: the first id of its environment.
	NodeID uint64 `json:"odgm_node_id"`
	// CollectionAssignments are, for each collection, its partitions in order.
	CollectionAssignments map[string][]ShardAssignment `json:"collection_assignments,omitempty"`
	// Invocations are the routes of the class's functions by binding name; nil
	// when the class has no bindings.
	Invocations map[string]FunctionRoute `json:"invocations,omitempty"`
	// Options are the class's options, overridden by the deployment's.
	Options   map[string]string `json:"options,omitempty"`
	ZenohMode *string           `json:"zenoh_mode,omitempty"`
	// CPULimit and MemoryLimit are those of the data grid's container.
	CPULimit    *Quantity `json:"cpu_limit,omitempty"`
	MemoryLimit *Quantity `json:"memory_limit,omitempty"`
	// CPULimitIsDefault means that the data grid runs without CPULimit if its cluster refuses that. It is no part of the
	// unit's content, so spelling the default out restarts nothing.
	CPULimitIsDefault bool `json:"-"`
}

// HasLimits reports whether the user has given the data grid's container a limit. g may be nil.
func (g *UnitODGM) HasLimits() bool {
	return g != nil && (g.CPULimit != nil && !g.CPULimitIsDefault || g.MemoryLimit != nil)
}

// ShardAssignment lists the data grid nodes that hold one partition. Replica holds their ids,
// Shards the ids of their shards in the same order, and Primary the first of the shard ids.
type ShardAssignment struct {
	Primary uint64   `json:"primary"`
	Replica []uint64 `json:"replica"`
	Shards  []uint64 `json:"shard_ids"`
}

// FunctionRoute is how the data grid reaches a function.
type FunctionRoute struct {
	FunctionKey string `json:"function_key"`
	Stateless   bool   `json:"stateless"`
}

// UnitPhase is a unit's stage in its life cycle.
type UnitPhase string

const (
	// UnitPending: intent recorded, the CRM has not confirmed yet.
	UnitPending UnitPhase = "PENDING"
	// UnitDeploying: the CRM accepted the unit and is bringing it up.
	UnitDeploying UnitPhase = "DEPLOYING"
	// UnitRunning: the CRM reports it running.
	UnitRunning UnitPhase = "RUNNING"
	// UnitDown: the CRM reports it down, or rejected it permanently.
	UnitDown UnitPhase = "DOWN"
	// UnitDeleting: no longer desired; removal is not confirmed yet.
	UnitDeleting UnitPhase = "DELETING"
)

// UnitStatus is the replicated record of one unit: the intent before the first
// call, the outcome after it. A record exists as long as the unit may exist in
// its cluster.
//
// Its own fields say which unit it is, and what that is meant to run. The rest is grouped by owner, in embedded parts
// whose members are at the top level of the JSON object.
type UnitStatus struct {
	ID                 string    `json:"id"`
	DeploymentKey      string    `json:"deployment_key"`
	Cluster            string    `json:"cluster"`
	Generation         uint64    `json:"generation"`
	Phase              UnitPhase `json:"phase"`
	LastTransitionTime time.Time `json:"last_transition_time"`
	// Revision of the deployment that the unit belongs to.
	Revision uint64 `json:"revision,omitempty"`
	// StandsFor identifies the desired content of the unit, as in DeploymentUnit.
	StandsFor string `json:"stands_for,omitempty"`
	// Runs identifies the unit's previous content until its cluster has accepted the change to
	// StandsFor. It is empty if no change is in progress.
	Runs string `json:"runs,omitempty"`
	// Grid is a digest of the settings that the unit's data grid was created with. Only a unit with
	// the same digest can replace this one without a new data grid. Empty means unknown.
	Grid string `json:"grid,omitempty"`
	// Stateful: the data grid holds objects.
	Stateful bool `json:"stateful,omitempty"`
	// Copies: the data grid replicates its objects to the data grids of the deployment's other
	// units.
	Copies bool `json:"copies,omitempty"`
	// Verification is set after a restore, and if the unit was found without a record.
	Verification Verification `json:"verification,omitzero"`
	// Adoption is set only on units that are still being taken over.
	Adoption Adoption `json:"adoption,omitempty"`

	UnitCall
	UnitRollout
	UnitStorage
	UnitProtection
}

// UnitCall is the part of a UnitStatus that calls to the unit's cluster have found out.
type UnitCall struct {
	// CRMID is the id by which the CRM knows the unit. It is empty until the CRM has responded.
	CRMID     string `json:"crm_id,omitempty"`
	Message   string `json:"message,omitempty"`
	LastError string `json:"last_error,omitempty"`
	Attempts  uint32 `json:"attempts,omitempty"`
	// Reason is the code of Message, if it has one. Part is the kind of the part that it concerns, and
	// Function is the key of that part if it is a function.
	Reason   string       `json:"reason,omitempty"`
	Part     ResourceKind `json:"part,omitempty"`
	Function string       `json:"function,omitempty"`
	// NextRetryAt is when the last failed call is retried, or nil if none failed.
	NextRetryAt *time.Time `json:"next_retry_at,omitempty"`
	// Served: the unit has run at some point, so its data grid may hold objects.
	Served bool `json:"served,omitempty"`
	// GridPod identifies the data grid's process when the unit was last seen running. A different
	// value means that the data grid restarted. Empty means unknown.
	GridPod string `json:"grid_pod,omitempty"`
	// Images are those in the pod of that process.
	Images UnitImages `json:"images,omitzero"`
	// Modules tells whether the data grid has loaded its WebAssembly modules, if it has any.
	Modules UnitModules `json:"modules,omitzero"`
	// OldPods: the unit runs, but a stopping pod of its previous content may still answer calls.
	OldPods bool `json:"old_pods,omitempty"`
	// Stuck: the unit is DEPLOYING, and a pod can't start without help. Message says why.
	Stuck bool `json:"stuck,omitempty"`
	// GatewayFailure says why calls through the cluster's gateway don't reach the unit. It changes no phase.
	GatewayFailure string `json:"gateway_failure,omitempty"`
	// NeedsUplink is set at a site if the unit would not start offline. It is a pointer so that UnitStatus stays
	// comparable; see OfflineObstacles.
	NeedsUplink *[]OfflineObstacle `json:"needs_uplink,omitempty"`
}

// UnitRollout is the part of a UnitStatus that says how far the unit is in a rollout.
type UnitRollout struct {
	// PackageVersion is the newest version of the package that had the unit's content. It is recorded once the control
	// plane uses versions.
	PackageVersion string `json:"package_version,omitempty"`
	// UnmetConstraint says which dependency runs in this cluster with a version that the unit's own rules out.
	UnmetConstraint string `json:"unmet_constraint,omitempty"`
	// InWave: the unit has changed, and its wave has yet to pass its soak and check.
	InWave bool `json:"in_wave,omitempty"`
	// Unchecked: the unit has caught up with the good revision, and has yet to run and to pass the check of that revision.
	Unchecked bool `json:"unchecked,omitempty"`
	// FailsCheck: the unit is in the wave, unchecked or excused, and the last call of the check that reached it failed.
	FailsCheck bool `json:"fails_check,omitempty"`
	// CheckFailure changes no phase, and no rollout reads it.
	CheckFailure CheckFailure `json:"check_failure,omitzero"`
	// Trouble says why the deployment does not work in this cluster. It lasts until a unit runs there again.
	Trouble string `json:"trouble,omitempty"`
	// Excuse says how the site was sick before its change, so that a failure there does not count against the revision.
	Excuse string `json:"excuse,omitempty"`
	// ChangedFrom is the revision that served before a change, until the site's units run again. A Setback returns to it.
	ChangedFrom uint64 `json:"changed_from,omitempty"`
	// Setback is set until the site's next change begins.
	Setback Setback `json:"setback,omitzero"`
	// Untried: the deployment runs everywhere, and has not run at this site since the site matched.
	Untried bool `json:"untried,omitempty"`
	// Successor is the content that the cluster gets when this unit is gone. It is set only while a unit is
	// being deleted to make room for another.
	Successor string `json:"successor,omitempty"`
	// OldRevision is set if a change was admitted in its cluster's window, and is revoked if that closes before the
	// change has begun. It is the revision that serves until then.
	OldRevision uint64 `json:"old_revision,omitempty"`
}

// UnitStorage is the part of a UnitStatus that describes the unit's volume.
type UnitStorage struct {
	// Volume is where the data grid keeps its objects; nil means in memory.
	Volume *UnitVolume `json:"volume,omitempty"`
	// Claim is set if a restore has moved the data grid to another claim than that of Volume; see LiveClaim.
	Claim string `json:"claim,omitempty"`
	// VolumeID is the id that a guard last found on the live claim. Another one there means that the files were lost.
	VolumeID string `json:"volume_id,omitempty"`
	// InheritsClaim: an earlier unit has served from the claim. Until this one does, the facts about the claim are from that one.
	InheritsClaim bool `json:"inherits_claim,omitempty"`
	// RuntimeGeneration is a generation that the unit's ClassRuntime has had. WentBack is when the site last returned
	// with an earlier one, or with an earlier unit, in milliseconds since 1970.
	RuntimeGeneration int64 `json:"runtime_generation,omitempty"`
	WentBack          int64 `json:"went_back,omitempty"`
	// LacksVolume means that a running unit has its objects in memory, because it could not get its default volume.
	LacksVolume bool `json:"lacks_volume,omitempty"`
	// SiteReplaced is the time of the last join with --replace after which the unit was seen on its volume, in
	// milliseconds since 1970.
	SiteReplaced int64 `json:"site_replaced,omitempty"`
}

// UnitProtection is the part of a UnitStatus that says how safe the unit's objects are. The guard, the backups and
// the publications report to it.
type UnitProtection struct {
	// EmptiedAt is when the leader last saw that the volume had lost its files, in milliseconds since 1970. It is cleared by
	// a restore, or once the leader has decided whether objects were lost.
	EmptiedAt int64 `json:"emptied_at,omitempty"`
	// StartedEmpty: the volume lost its files less than EmptyStartPeriod ago.
	StartedEmpty bool `json:"started_empty,omitempty"`
	// Losses counts the open losses of the unit's site.
	Losses int `json:"losses,omitempty"`
	// Recovering is true while a recovery of those losses runs.
	Recovering bool `json:"recovering,omitempty"`
	// BackupFailure is why the scheduled backups of this cluster have begun to fail, or "".
	BackupFailure string `json:"backup_failure,omitempty"`
	// NotBackedUp is the reason why a running unit on a volume gets no backups, unless its deployment has opted out.
	NotBackedUp string `json:"not_backed_up,omitempty"`
	// Delivery is set while a publication does not reach this cluster.
	Delivery DeliveryTrouble `json:"delivery,omitzero"`
	// Disk says what a power cut would lose, and whether the volume is full. It changes no phase.
	Disk UnitDisk `json:"disk,omitzero"`
}

// EmptyStartPeriod is how long a start on an empty volume is told: it outlasts a long weekend. It must end, because
// nothing decides it for a class without backups.
const EmptyStartPeriod = 4 * 24 * time.Hour

// Setback describes a change that was taken back, because its site could not pull an image or lacked room.
type Setback struct {
	// Revision and Generation identify the rollout that goes on without the site, if there is one.
	Revision   uint64 `json:"revision,omitempty"`
	Generation uint64 `json:"generation,omitempty"`
	// At is in milliseconds since 1970.
	At  int64  `json:"at"`
	Why string `json:"why"`
}

// Content identifies the desired content of the unit. Equal content gives an equal result.
func (u UnitStatus) Content() string {
	return cmp.Or(u.StandsFor, u.ID)
}

// LiveClaim returns the claim on which the unit's data grid was last seen. The unit must have a volume.
func (u UnitStatus) LiveClaim() string { return cmp.Or(u.Claim, u.Volume.Claim) }

// UsesClaim reports whether the unit or an earlier one has served from its claim.
func (u UnitStatus) UsesClaim() bool { return u.Volume != nil && (u.Served || u.InheritsClaim) }

// RestoreCommand returns the command that gives the unit the objects of its last backup. Keys and the names of
// clusters need no quotes.
func (u UnitStatus) RestoreCommand() string {
	return "oprc-pm objects restore " + u.DeploymentKey + " --cluster " + u.Cluster + " --from-backup " + LatestBackup
}

// Failing reports whether the unit can't run its desired content, although its cluster answers.
func (u UnitStatus) Failing() bool { return u.Stuck || u.Phase == UnitDown }
