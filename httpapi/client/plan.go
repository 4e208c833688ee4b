package client

import (
	"net/http"
	"net/url"

	"github.com/oprc/oprc-pm/model"
)

// dry makes a call tell what it would do, in the place of doing it.
func (k call) dry() call {
	if k.Query == nil {
		k.Query = url.Values{}
	}
	k.Query.Set("dry_run", "true")
	return k
}

// dryAnywhere is dry for changes that nodes of earlier releases would make all the same: the
// condition that no document meets keeps them from that, and other nodes know what it means.
func (k call) dryAnywhere() call {
	k = k.dry()
	k.Header = http.Header{"If-Match": {`"9223372036854775807"`}}
	return k
}

// Plan is where a deployment belongs, and what leads there from what runs.
type Plan struct {
	// ID is the deployment's key.
	ID string `json:"id"`
	// Would is what becomes of the deployment: create, update, nothing; or roll, when only its
	// units change.
	Would string `json:"would"`
	// Revision that a rollback would lead to.
	Revision uint64 `json:"revision"`
	// Reason and Message say why there is no plan.
	Reason       string                 `json:"reason"`
	Message      string                 `json:"message"`
	Units        []model.DeploymentUnit `json:"units"`
	PlacedOn     []model.PlacedCluster  `json:"placed_on"`
	Requirements PlanRequirements       `json:"requirements"`
	// Verdicts say of each cluster why it was taken or not.
	Verdicts []Verdict    `json:"verdicts"`
	Changes  []PlanChange `json:"changes"`
	// Shortfall says why there are fewer clusters than are wanted.
	Shortfall string `json:"shortfall"`
	// UnknownEnvs are targets that do not exist.
	UnknownEnvs []string `json:"unknown_envs"`
	// Stranded are clusters that it should leave and cannot, for the reason in Stays.
	Stranded []string `json:"stranded"`
	Stays    string   `json:"stays"`
	// Template names what the units run.
	Template string `json:"template"`
	// Objects says where they will be. Warning is about the volume of a persistent class.
	Objects string `json:"objects"`
	Warning string `json:"warning"`
	// Waits says which objects would be lost, so that the change waits for Deployments.LoseObjects.
	Waits string `json:"waits"`
	// Ways are what can be done about a change that waits.
	Ways []string `json:"ways"`
}

// PlanRequirements is what a plan has to fulfil.
type PlanRequirements struct {
	Clusters int `json:"clusters"`
	// Availability that was asked for, and that the clusters reach together.
	Availability         float64 `json:"availability"`
	AchievedAvailability float64 `json:"achieved_availability"`
	// Quorum: most of the clusters must be up, not just one.
	Quorum bool `json:"quorum"`
	// MinScale is how many replicas each function needs in each cluster.
	MinScale uint32   `json:"min_scale"`
	Notes    []string `json:"notes"`
}

// Verdict is why a cluster was taken or not.
type Verdict struct {
	Cluster  string   `json:"cluster"`
	Selected bool     `json:"selected"`
	Score    float64  `json:"score"`
	Reasons  []string `json:"reasons"`
}

// PlanChange is what happens to a unit.
type PlanChange struct {
	// Action is create, keep, replace, change (in its place) or remove.
	Action  string `json:"action"`
	Cluster string `json:"cluster"`
	Unit    string `json:"unit"`
	// Replaces is the unit that goes when this one runs.
	Replaces string `json:"replaces"`
	Reason   string `json:"reason"`
	// Waits: objects would be lost, so it waits until that is allowed.
	Waits bool `json:"waits"`
}

// PackagePlan is what storing a package would lead to.
type PackagePlan struct {
	ID string `json:"id"`
	// Would is create, update or nothing.
	Would string `json:"would"`
	// Deployments of the package that are stored already, without the reasons for each cluster.
	Deployments []Plan `json:"deployments"`
	// Plans of the deployments that were sent with it.
	Plans []Plan `json:"plans"`
	// Omitted is how many deployments were not looked at.
	Omitted int `json:"omitted"`
}

// DeletionPlan is what a deletion would lead to.
type DeletionPlan struct {
	ID string `json:"id"`
	// Deployments that go with a package, and how many more that are not named.
	Deployments []string `json:"deployments"`
	Omitted     int      `json:"omitted"`
	// Claims stay, with their objects.
	Claims []string `json:"claims"`
	// Units that end, and the clusters that they are in. Those of a cluster that is removed are
	// forgotten, and go on there.
	Units    int      `json:"units"`
	Clusters []string `json:"clusters"`
	// Message is what else there is to know.
	Message string `json:"message"`
}

// DrainPlan is what draining a cluster would lead to.
type DrainPlan struct {
	ID    string      `json:"id"`
	Moves []DrainMove `json:"moves"`
	// Omitted is how many deployments were not looked at.
	Omitted int `json:"omitted"`
}

// DrainMove is where a deployment goes.
type DrainMove struct {
	Deployment string   `json:"deployment"`
	To         []string `json:"to"`
	// Stays says why it cannot leave.
	Stays string `json:"stays"`
}
