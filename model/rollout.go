package model

import (
	"slices"
	"time"
)

// Rollout configures how a change to a deployment reaches its clusters. If unset, all clusters
// change at once.
type Rollout struct {
	// Group names the deployments of the package that are released as one. It is the first field, see storage.GroupMark.
	Group string `json:"group,omitempty"`
	// Strategy is parallel or waves. The default is waves if any wave setting is present, otherwise
	// parallel.
	Strategy RolloutStrategy `json:"strategy,omitempty"`
	// Wave is how many clusters change together. The default is 1.
	Wave *Share `json:"wave,omitempty"`
	// MaxUnavailable is how many clusters may lack a running unit before the rollout stops changing
	// further clusters. The default is 1.
	MaxUnavailable *Share `json:"max_unavailable,omitempty"`
	// MaxOffline is how many clusters may be offline when the rollout completes. The default is 0, or 50% with
	// placement.everywhere and without rollback_on_partial.
	MaxOffline *Share `json:"max_offline,omitempty"`
	// Canary names the clusters or environments that change first. The others wait for an approval.
	// It is a pointer so that Rollout stays comparable.
	Canary *[]string `json:"canary,omitempty"`
	// Check is the call that decides whether a wave is good.
	Check *RolloutCheck `json:"check,omitempty"`
	// Soak is how long a wave must run before the next begins. The default is 0.
	Soak *Duration `json:"soak,omitempty"`
	// ProgressDeadline is how long a wave may take to start running before the rollout fails. The
	// default is 10 minutes.
	ProgressDeadline *Duration `json:"progress_deadline,omitempty"`
	// OnFailure is the action to take if the rollout fails. The default is pause.
	OnFailure RolloutFailureAction `json:"on_failure,omitempty"`
	// Paused suspends the rollout: changes in progress finish, and no further unit is changed.
	Paused bool `json:"paused,omitempty"`
	// ReturnTo is the revision that a rollback restored. If that revision is good, the rollout
	// skips soak, canary and check.
	ReturnTo uint64 `json:"return_to,omitempty"`
	// PinnedClass is the class of that revision. It takes the place of the package's class, but only
	// together with ReturnTo.
	PinnedClass *Class `json:"pinned_class,omitempty"`
	// Withdrawn means that the revision of ReturnTo is one of the group that lacks this member.
	Withdrawn bool `json:"withdrawn,omitempty"`
	// LoseObjects names the plan that is allowed to stop data grids and lose their objects, and the
	// latest generation that had units when a user allowed it.
	LoseObjects string `json:"lose_objects,omitempty"`
	// Approved is the Revision.Approval of the last revision that a user let go beyond its canaries, or a
	// Deployment.Override.
	Approved string `json:"approved,omitempty"`
}

// RolloutStrategy is how a rollout proceeds through the clusters.
type RolloutStrategy string

const (
	RolloutParallel RolloutStrategy = "parallel"
	RolloutWaves    RolloutStrategy = "waves"
)

// RolloutFailureAction is the action to take if a rollout fails.
type RolloutFailureAction string

const (
	// OnFailurePause stops and waits for a user.
	OnFailurePause RolloutFailureAction = "pause"
	// OnFailureRollback rolls back to the last good revision.
	OnFailureRollback RolloutFailureAction = "rollback"
	// OnFailureContinue continues with the other clusters.
	OnFailureContinue RolloutFailureAction = "continue"
)

// RolloutStatus is the progress of a rollout.
type RolloutStatus struct {
	Phase RolloutPhase `json:"phase"`
	// Generation and Revision that are being rolled out.
	Generation uint64 `json:"generation"`
	Revision   uint64 `json:"revision"`
	// Group and Members are set if the rollout is that of a group. All members have the same status, except Generation.
	Group   string    `json:"group,omitempty"`
	Members *[]string `json:"members,omitempty"`
	// Updated is the number of clusters that run the revision, out of Total.
	Updated uint32 `json:"updated"`
	Total   uint32 `json:"total"`
	// Reason says what the rollout waits for, or why it stopped. Release 0.8 recorded none.
	Reason RolloutReason `json:"reason,omitempty"`
	// Cause says what holds the rollout, if Reason alone does not.
	Cause RolloutCause `json:"cause,omitempty"`
	// Unapproved: the revision is not good without an approval, even if only its canaries are left.
	Unapproved bool `json:"unapproved,omitempty"`
	// Return: a rollback to a good revision has yet to complete. With the phase RolledBack, it is about to begin.
	Return bool `json:"return,omitempty"`
	// RolledBack is set if the revision is an automatic rollback that needs attention; see Deployment.RolledBack.
	RolledBack AutomaticRollback `json:"rolled_back,omitzero"`
	// Behind lists the clusters that lack the revision because they are frozen, or are or were offline. Lost lists
	// those that went offline in the middle of their wave. They are pointers so that RolloutStatus
	// stays comparable; see BehindClusters and LostClusters.
	Behind *[]string `json:"behind,omitempty"`
	Lost   *[]string `json:"lost,omitempty"`
	// Missed lists the clusters that lack the revision, and were offline in their window.
	Missed *[]string `json:"missed,omitempty"`
	// BackupFailed lists the clusters that lack the revision, because their backup before the change has failed.
	BackupFailed *[]string `json:"backup_failed,omitempty"`
	// Unprepared lists the clusters that lack the revision, because their modules, backups or new pods take longer than the deadline.
	Unprepared *[]string `json:"unprepared,omitempty"`
	// Excused lists the clusters that were sick before the revision, so that their failure does not count.
	Excused *[]string `json:"excused,omitempty"`
	// Windows is set with CauseWindow.
	Windows WindowWait `json:"windows,omitzero"`
	// Proven: the revision has passed in enough clusters to become good if the next release replaces it.
	Proven bool `json:"proven,omitempty"`
	// Message is for people: what the rollout waits for or why it failed.
	Message string `json:"message,omitempty"`
	// Waits is for people too: the clusters that are held for a cause that Message does not name.
	Waits string `json:"waits,omitempty"`
	// Since is when the phase began or last made progress. The progress deadline counts from this
	// time.
	Since time.Time `json:"since"`
}

// WindowWait describes a rollout that can't go on until a window opens.
type WindowWait struct {
	// Clusters is the number of those that wait, and Opens is when the first of their windows opens.
	Clusters uint32    `json:"clusters"`
	Opens    time.Time `json:"opens"`
	// Ends is when the rollout is expected to end if all goes well. It is zero if that depends on offline clusters.
	Ends time.Time `json:"ends,omitzero"`
}

// RolloutPhase is the stage of a rollout.
type RolloutPhase string

const (
	RolloutProgressing RolloutPhase = "Progressing"
	RolloutPaused      RolloutPhase = "Paused"
	RolloutFailed      RolloutPhase = "Failed"
	// RolloutRolledBack: the revision was abandoned. Either its units are removed, or a new
	// generation was created with the content of the last good revision.
	RolloutRolledBack RolloutPhase = "RolledBack"
	RolloutComplete   RolloutPhase = "Complete"
)

// RolloutReason tells programs why a rollout is in its phase.
type RolloutReason string

// Reasons of a rollout that is Progressing.
const (
	// RolloutChanging: the clusters of a wave are getting the revision.
	RolloutChanging RolloutReason = "Changing"
	// RolloutFailing: a unit can't start, or its last check failed. A Complete rollout has this
	// reason if that happens in a cluster that was behind.
	RolloutFailing RolloutReason = "Failing"
	// RolloutSoaking: a wave runs, and waits for the end of its soak or for its check.
	RolloutSoaking RolloutReason = "Soaking"
	// RolloutCheckUnreachable: the leader can't call the check's method. There is no deadline.
	RolloutCheckUnreachable RolloutReason = "CheckUnreachable"
	// RolloutClustersOffline: the rollout waits for offline clusters. A Failed rollout has this reason
	// if nothing else went wrong, and goes on when they return.
	RolloutClustersOffline RolloutReason = "ClustersOffline"
	// RolloutWaiting: the clusters that are left wait for something that needs no user; the cause names it.
	// There is no deadline.
	RolloutWaiting RolloutReason = "Waiting"
)

// Reasons of a rollout that is Paused.
const (
	// RolloutHeld: a user paused the rollout, or must release a change. The cause says which.
	RolloutHeld RolloutReason = "Held"
	// RolloutAwaitingApproval: the canaries have passed, and a user decides about the rest.
	RolloutAwaitingApproval RolloutReason = "AwaitingApproval"
	// RolloutNoCanary: no canary can run the revision, so a user decides without one.
	RolloutNoCanary RolloutReason = "NoCanary"
	// RolloutClustersLost: a second cluster went offline in the middle of its wave.
	RolloutClustersLost RolloutReason = "ClustersLost"
	// RolloutClustersDiffer: after a restore or an import, the clusters run something else than is recorded.
	RolloutClustersDiffer RolloutReason = "ClustersDiffer"
)

// Reasons of a rollout that is Failed or RolledBack.
const (
	// RolloutNotRunning: a cluster refused its unit, or the unit did not run by the deadline.
	RolloutNotRunning RolloutReason = "NotRunning"
	// RolloutCheckFailed: the check failed CheckFailures times in a row in a cluster.
	RolloutCheckFailed RolloutReason = "CheckFailed"
)

// HasDeadline reports whether a rollout that is Progressing for this reason fails at its progress deadline.
func (r RolloutReason) HasDeadline() bool {
	return r != RolloutSoaking && r != RolloutCheckUnreachable && r != RolloutWaiting
}

// RolloutCause tells programs what keeps a change from a cluster. Later releases may add causes.
type RolloutCause string

const (
	// CauseUnverified: after a restore or an import, the records may not show what the cluster runs.
	CauseUnverified RolloutCause = "Unverified"
	// CauseObjects: the change would lose objects.
	CauseObjects RolloutCause = ReasonObjectsAtStake
	// CauseAccess: the unit's secrets need access to Kubernetes.
	CauseAccess RolloutCause = ReasonSecretsNeedAccess
	// CauseGoodUnplanned: the good revision can't be planned for the present places.
	CauseGoodUnplanned RolloutCause = "GoodRevisionUnplanned"
	// CauseOffline: the cluster is offline.
	CauseOffline RolloutCause = "Offline"
	// CausePaused: a user paused the deployment.
	CausePaused RolloutCause = "Paused"
	// CauseGroup: the members of the group differ in their policies, or only some are pinned by a rollback.
	CauseGroup RolloutCause = "Group"
	// CauseStopped: the rollout has failed.
	CauseStopped RolloutCause = "Stopped"
	// CauseApproval: the revision needs an approval.
	CauseApproval RolloutCause = "Approval"
	// CauseWindow: the cluster's window is closed.
	CauseWindow RolloutCause = "Window"
	// CauseFrozen: the cluster's window is WindowNever.
	CauseFrozen RolloutCause = "Frozen"
	// CauseDependency: the cluster does not run a version of a dependency that the constraint allows.
	CauseDependency RolloutCause = "Dependency"
	// CauseRestore: a restore of the cluster's objects runs.
	CauseRestore RolloutCause = "Restore"
	// CauseBackup: the cluster's objects are being backed up before the change.
	CauseBackup RolloutCause = "Backup"
	// CauseBackupFailed: that backup has failed, and will be repeated.
	CauseBackupFailed RolloutCause = "BackupFailed"
	// CausePreparing: the leader asks for the cluster's modules and calls its check, just before the change.
	CausePreparing RolloutCause = "Preparing"
	// CauseModules: the site fetches the modules of the change.
	CauseModules RolloutCause = "Modules"
	// CauseUnprepared: the modules, the backups or the new pods take longer than the deadline, so the cluster changes later.
	CauseUnprepared RolloutCause = "Unprepared"
	// CauseWave: an earlier wave has yet to pass.
	CauseWave RolloutCause = "Wave"
	// CauseUnavailable: max_unavailable clusters have no running unit.
	CauseUnavailable RolloutCause = "MaxUnavailable"
	// CauseQueued: the change waits in the leader's queue.
	CauseQueued RolloutCause = "Queued"
	// CauseNoGoodRevision: the revision was given up, and there is none to return to.
	CauseNoGoodRevision RolloutCause = "NoGoodRevision"
	// CauseRollbackHindered: the revision was given up, but the good one can't be written into the deployment.
	CauseRollbackHindered RolloutCause = "RollbackHindered"
)

// AboutToReturn reports whether the revision was given up, and the good one is about to be restored. It does not
// rely on Return, which an old stored status lacks in this phase. s may be nil.
func (s *RolloutStatus) AboutToReturn() bool {
	return s != nil && s.Phase == RolloutRolledBack && s.Revision > 1 && s.Cause != CauseNoGoodRevision
}

// isHeld reports whether a gate keeps some cluster from more than its turn. s may be nil.
func (s *RolloutStatus) isHeld() bool { return s != nil && (s.Cause != "" || s.Waits != "") }

// Text returns Message and Waits as one text.
func (s *RolloutStatus) Text() string {
	if s.Message == "" || s.Waits == "" {
		return s.Message + s.Waits
	}
	return s.Message + "; " + s.Waits
}

// BehindClusters returns the clusters in Behind. s may be nil.
func (s *RolloutStatus) BehindClusters() []string {
	if s == nil || s.Behind == nil {
		return nil
	}
	return *s.Behind
}

// MissedClusters returns the clusters in Missed. s may be nil.
func (s *RolloutStatus) MissedClusters() []string {
	if s == nil || s.Missed == nil {
		return nil
	}
	return *s.Missed
}

// BackupFailedClusters returns the clusters in BackupFailed. s may be nil.
func (s *RolloutStatus) BackupFailedClusters() []string {
	if s == nil || s.BackupFailed == nil {
		return nil
	}
	return *s.BackupFailed
}

// UnpreparedClusters returns the clusters in Unprepared. s may be nil.
func (s *RolloutStatus) UnpreparedClusters() []string {
	if s == nil || s.Unprepared == nil {
		return nil
	}
	return *s.Unprepared
}

// ExcusedClusters returns the clusters in Excused. s may be nil.
func (s *RolloutStatus) ExcusedClusters() []string {
	if s == nil || s.Excused == nil {
		return nil
	}
	return *s.Excused
}

// LostClusters returns the clusters in Lost. s may be nil.
func (s *RolloutStatus) LostClusters() []string {
	if s == nil || s.Lost == nil {
		return nil
	}
	return *s.Lost
}

// AwaitsApproval reports whether a resume that names the rollout's revision would approve it.
func (d *Deployment) AwaitsApproval() bool {
	s := d.RolloutStatus
	return s != nil && s.Generation == d.Generation && s.Reason.NeedsApproval()
}

// NeedsApproval reports whether a rollout with this reason goes on only after an approval.
func (r RolloutReason) NeedsApproval() bool {
	return r == RolloutAwaitingApproval || r == RolloutNoCanary
}

// PlacedCluster is a cluster in which a deployment is placed. A placement is kept until there is a
// reason to change it, so it is recorded rather than recomputed.
type PlacedCluster struct {
	Cluster string `json:"cluster"`
	// NodeIDs are the ids of the data grid's nodes in this cluster. A replacement cluster inherits
	// them, so that the units in the other clusters need not change.
	NodeIDs []uint64 `json:"node_ids,omitempty"`
	// For is the target that this cluster substitutes for, if it is not a target itself.
	For string `json:"for,omitempty"`
	// Replaces is the cluster whose unit is removed once this cluster's unit is running. The
	// planner sets it when a placement moves and otherwise keeps it; the dispatcher may clear it.
	Replaces string `json:"replaces,omitempty"`
	// Unfit means that the cluster does not meet the deployment's requirements. It is kept because
	// no other cluster is eligible.
	Unfit bool `json:"unfit,omitempty"`
	// Wish is a digest of the criteria by which the cluster was chosen, and Needed is the number of
	// clusters that they required. Both are recomputed when the criteria change, but not when the
	// health of clusters changes.
	Wish   string `json:"wish,omitempty"`
	Needed uint32 `json:"needed,omitempty"`
}

// AvoidedCluster is a cluster that a deployment was moved away from.
type AvoidedCluster struct {
	Cluster string `json:"cluster"`
	// Reason is Failover or Drain; Message is for people.
	Reason  string    `json:"reason"`
	Message string    `json:"message,omitempty"`
	Since   time.Time `json:"since"`
}

// Reasons of an AvoidedCluster.
const (
	AvoidFailover = "Failover"
	AvoidDrain    = "Drain"
)

// Revision is a past desired state of a deployment, with everything that its plan depended on. That
// is enough to restore it.
type Revision struct {
	// Revision counts the deployment's distinct desired states, from 1.
	Revision      uint64 `json:"revision"`
	DeploymentKey string `json:"deployment_key"`
	Generation    uint64 `json:"generation"`
	// PackageResourceVersion of the package it was planned with.
	PackageResourceVersion uint64 `json:"package_resource_version"`
	// Template is a digest of what the revision's units have in common. It does not cover the
	// class's state_spec; see IsPlannedAs.
	Template  string    `json:"template"`
	CreatedAt time.Time `json:"created_at"`
	// Group is set if the revision is a member's part of a group's revision. Withdrawn means that the member has no
	// units in that one, and so no template and no class.
	Group     GroupRevision `json:"group,omitzero"`
	Withdrawn bool          `json:"withdrawn,omitempty"`
	// GoodSince is when the revision first ran in all its clusters, or nil if it never did.
	GoodSince *time.Time `json:"good_since,omitempty"`
	// Provisional means that the revision became good only by being replaced, while it waited for windows. It stays
	// set if an urgent fix takes GoodSince back.
	Provisional bool `json:"provisional,omitempty"`
	// Untried means that the group's revision became good before any site had tried this member's content.
	Untried bool `json:"untried,omitempty"`
	// Rejoined means that the member was deleted, and has been applied again with this content.
	Rejoined bool `json:"rejoined,omitempty"`
	// Rejected is set if the revision ran somewhere, and was undone or failed its check. Release 0.10 recorded none.
	Rejected *Rejection `json:"rejected,omitempty"`
	// Cause notes that a rollback created the revision (see IsReturn), or names the earlier
	// revision that it equals.
	Cause string `json:"cause,omitempty"`
	// Overrides means that a Deployment.Override began the revision. It is never rolled back by itself.
	Overrides bool `json:"overrides,omitempty"`
	// LiftsWindows means that an operator lets the revision change clusters outside their windows, until its rollout ends.
	LiftsWindows bool `json:"lifts_windows,omitempty"`
	// Changed is what changed in this revision: RevisionDeployment and so on. It is empty for a
	// deployment's first revision, and if only the planning changed.
	Changed string `json:"changed,omitempty"`
	// RequestID is the X-Request-Id of the request that created the revision, if known.
	RequestID string `json:"request_id,omitempty"`
	// Promotion is the RequestNote.Promotion of that request, or of a later one that changed only the pin.
	Promotion string `json:"promotion,omitempty"`
	// PackageVersion is the newest version of the package that had this content, and Dependencies are those of that
	// version. They are recorded once the control plane uses versions. Deployment has the last pin with which the
	// revision was good.
	PackageVersion string   `json:"package_version,omitempty"`
	Dependencies   []string `json:"dependencies,omitempty"`
	// Repinned means that the pin has changed since the revision began, without a change of its content.
	Repinned bool `json:"repinned,omitempty"`
	// ChangedBy is the user whose change to the deployment or its package created the revision.
	ChangedBy
	// Deployment is the user's document, with the functions as they were
	// resolved from the package.
	Deployment Deployment `json:"deployment"`
	// Bindings of the class by name, in the order in which they were planned.
	Bindings []string `json:"bindings,omitempty"`
	// Class is the class as it was planned, see Class.Planned. Release 0.9 stored none.
	Class *Class `json:"class,omitempty"`
	// VolumeByDefault is the deployment's DeploymentDefaults.Volume. With it, persistent: false is a change.
	VolumeByDefault bool `json:"volume_by_default,omitempty"`
}

// Rejection says when and why a revision was rejected.
type Rejection struct {
	At time.Time `json:"at"`
	// Cause is the failure of the rollout, if it had one. Cluster is one in which it failed, if that is known.
	Cause   string `json:"cause,omitempty"`
	Cluster string `json:"cluster,omitempty"`
	// ChangedBy is the user who undid the revision, if one did.
	ChangedBy
}

// Values of Revision.Changed.
const (
	RevisionDeployment = "deployment"
	RevisionPackage    = "package"
	RevisionBoth       = "deployment and package"
)

// Way returns the rollout's strategy: the explicit one if set, otherwise waves if any wave setting
// is present. r may be nil.
func (r *Rollout) Way() RolloutStrategy {
	switch {
	case r == nil:
		return RolloutParallel
	case r.Strategy != "":
		return r.Strategy
	case r.Wave != nil || r.MaxUnavailable != nil || r.Soak != nil:
		return RolloutWaves
	default:
		return RolloutParallel
	}
}

// FailureAction returns the action to take if the rollout fails. It returns the default if r is
// nil.
func (r *Rollout) FailureAction() RolloutFailureAction {
	if r == nil || r.OnFailure == "" {
		return OnFailurePause
	}
	return r.OnFailure
}

// Canaries returns the names in Canary. r may be nil.
func (r *Rollout) Canaries() []string {
	if r == nil || r.Canary == nil {
		return nil
	}
	return *r.Canary
}

// IsCanary reports whether Canary names a cluster, or one of its environments.
func (r *Rollout) IsCanary(cluster string, environments []string) bool {
	return slices.ContainsFunc(r.Canaries(), func(name string) bool { return name == cluster || slices.Contains(environments, name) })
}
