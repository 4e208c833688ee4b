package model

import "time"

// Plan describes where a deployment should run, and the changes needed to get there. It is the answer of a dry run.
type Plan struct {
	// ID is the deployment's key.
	ID string `json:"id"`
	// Would is what the write would do to the deployment: create, update, nothing, or roll if only its units change.
	Would string `json:"would"`
	// Revision is the revision that a rollback would restore. Restores is set if the restored document differs from that
	// revision's, because it keeps the sites of today.
	Revision uint64      `json:"revision,omitempty"`
	Restores *Deployment `json:"restores,omitempty"`
	// Notice says why a rollback does less than its user may expect.
	Notice string `json:"notice,omitempty"`
	// Others are the plans of the other members of a group, which a rollback takes along.
	Others []Plan `json:"others,omitempty"`
	// Reason and Message explain why there is no plan. NeedsAccess means that a cluster was passed over because secrets
	// need access to its Kubernetes.
	Reason      string `json:"reason,omitempty"`
	Message     string `json:"message,omitempty"`
	NeedsAccess bool   `json:"needs_access,omitzero"`

	Units        []DeploymentUnit `json:"units"`
	PlacedOn     []PlacedCluster  `json:"placed_on"`
	Requirements PlanRequirements `json:"requirements"`
	// Verdicts explain why each cluster was or was not chosen.
	Verdicts []ClusterVerdict `json:"verdicts"`
	// Changes are the steps from the recorded units to the planned ones.
	Changes []PlanChange `json:"changes"`
	// Group is set for a member of a group. Waves, Held and Undone are then those of the group.
	Group *GroupPlan `json:"group,omitempty"`
	// Waves is the order in which the clusters change. It is empty if they all change at once.
	Waves []Wave `json:"waves,omitempty"`
	// Held names the clusters that are in no wave for a reason that Waits does not give.
	Held []string `json:"held,omitempty"`
	// Shortfall explains why there are fewer clusters than desired.
	Shortfall string `json:"shortfall"`
	// UnknownEnvs are the targets that do not exist.
	UnknownEnvs []string `json:"unknown_envs"`
	// Stranded lists the clusters that the deployment should leave but cannot. Stays has the reason.
	Stranded []string `json:"stranded"`
	Stays    string   `json:"stays,omitempty"`
	// Template is a hash of what the units run.
	Template string `json:"template"`
	// Undone is the revision, rolled back or rejected, whose content the change would release again, or 0.
	Undone uint64 `json:"undone,omitzero"`
	// Waits is set if the change is on hold. It describes the objects that would be lost, and the clusters where secrets
	// can't be set. Ways lists the user's options for the objects.
	Waits string   `json:"waits,omitempty"`
	Ways  []string `json:"ways,omitempty"`
	// Objects describes where the objects will be stored. Warning concerns the volume of a persistent class.
	Objects string `json:"objects,omitempty"`
	Warning string `json:"warning,omitempty"`
	// Images replaces Units in the plans of a package's deployments. It has the images and modules of each planned unit,
	// by the unit's ID.
	Images map[string][]string `json:"images,omitempty"`
	// Unaffected is set only in the plans of a package's deployments. It means that the write gives the deployment no new
	// content.
	Unaffected bool `json:"unaffected,omitzero"`
}

// Changed reports whether anything would be done.
func (p Plan) Changed() bool { return p.Would != "nothing" }

// ImagesOfUnits returns the images and modules of the planned units, by the IDs of the units.
func (p Plan) ImagesOfUnits() map[string][]string {
	if p.Images != nil {
		return p.Images
	}
	return ImagesOfUnits(p.Units)
}

// PlanRequirements is the planner's interpretation of the deployment's non-functional requirements.
type PlanRequirements struct {
	// Clusters is how many the deployment needs.
	Clusters int `json:"clusters"`
	// Availability is the requested value; AchievedAvailability is what the selection reaches.
	Availability         float64 `json:"availability"`
	AchievedAvailability float64 `json:"achieved_availability"`
	// Quorum: a majority of the clusters must be up, not just one.
	Quorum bool `json:"quorum"`
	// MinScale is the minimum number of replicas of each function in each cluster, derived from the
	// requested throughput; 0 if none was requested.
	MinScale uint32 `json:"min_scale"`
	// Notes explain the numbers to users.
	Notes []string `json:"notes,omitempty"`
}

// ClusterVerdict is why a cluster was selected or not.
type ClusterVerdict struct {
	Cluster  string `json:"cluster"`
	Selected bool   `json:"selected"`
	// Score orders the eligible clusters, the highest first; 0 when the cluster
	// is not eligible or was named.
	Score float64 `json:"score"`
	// Reasons explain why the cluster was or was not selected.
	Reasons []string `json:"reasons"`
}

// PlanChange is one step from the recorded units to the planned ones.
type PlanChange struct {
	// Action is create, keep, replace, change (in place) or remove.
	Action  string `json:"action"`
	Cluster string `json:"cluster"`
	Unit    string `json:"unit"`
	// Replaces is the unit that is deleted once this one runs.
	Replaces string `json:"replaces,omitempty"`
	Reason   string `json:"reason,omitempty"`
	// HoldsObjects means that the unit is removed, and may hold objects. Reason says what becomes of them.
	HoldsObjects bool `json:"holds_objects,omitempty"`
	// UnderWay means that the unit is already being removed.
	UnderWay bool `json:"under_way,omitempty"`
	// Waits means that the step waits until a user allows the loss of objects, or gives access to
	// Kubernetes.
	Waits bool `json:"waits,omitempty"`
}

// Wave is a set of clusters that get the update together.
type Wave struct {
	Clusters []string `json:"clusters"`
	// Canary: the clusters are canaries, so the waves without this mark wait for an approval.
	Canary bool `json:"canary,omitempty"`
	// Offline: this last entry is no wave. Its clusters change after they return.
	Offline bool `json:"offline,omitempty"`
	// At is when the wave is expected to begin. It is set only if some cluster has a window.
	At time.Time `json:"at,omitzero"`
	// CatchesUp means that the rollout is already complete when the wave begins. It is not sent to clients.
	CatchesUp bool `json:"-"`
}

// PackagePlan is the predicted result of storing a package.
type PackagePlan struct {
	ID string `json:"id"`
	// Would is create, update or nothing.
	Would string `json:"would"`
	// Deployments has the plans of the package's stored deployments, without Units, Verdicts, and the Changes that keep
	// a unit.
	Deployments []Plan `json:"deployments"`
	// Plans has the full plans of the deployments that were sent with the package.
	Plans []Plan `json:"plans"`
	// Omitted is how many deployments were not planned.
	Omitted int `json:"omitted"`
}

// DeletionPlan is the predicted result of a deletion.
type DeletionPlan struct {
	ID    string `json:"id"`
	Would string `json:"would"`
	// Deployments are deleted with the object. Omitted is how many are not listed because there are
	// too many.
	Deployments []string `json:"deployments"`
	Omitted     int      `json:"omitted"`
	// Units counts the units in Clusters that are deleted, or forgotten if the object is a cluster.
	Units    int      `json:"units"`
	Clusters []string `json:"clusters"`
	// Claims are kept, with their objects.
	Claims []string `json:"claims,omitempty"`
	// Offline are those of Clusters that don't answer. The deletion ends only when they have returned.
	Offline []string `json:"offline,omitempty"`
	// Publications, each as DEPLOYMENT/NAME, are deleted with their histories.
	Publications []string `json:"publications,omitempty"`
	// Message holds any further information.
	Message string `json:"message,omitempty"`
}

// DrainPlan is the predicted result of draining a cluster.
type DrainPlan struct {
	ID    string `json:"id"`
	Would string `json:"would"`
	// Moves has an entry for each deployment with units in the cluster.
	Moves []DrainMove `json:"moves"`
	// Omitted is how many deployments were skipped because there are too many.
	Omitted int `json:"omitted"`
}

// DrainMove describes where a deployment moves when a cluster is drained.
type DrainMove struct {
	Deployment string `json:"deployment"`
	// To lists the clusters that take over. It is empty if the deployment already runs elsewhere,
	// or stays.
	To []string `json:"to"`
	// Stays explains why the deployment cannot leave. It is empty if it can.
	Stays string `json:"stays,omitempty"`
	// Stops means that the deployment runs at every site, so its unit there ends and no other cluster takes over.
	Stops bool `json:"stops,omitzero"`
}
