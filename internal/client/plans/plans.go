// Package plans asks a server what a change would do, and why. Its answers hold the planner's own
// types, so it is apart from package client: the public Go client must not pull the planner in.
package plans

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// Plan describes where a deployment should run, and the changes that get it there from the recorded
// state.
type Plan struct {
	ID string `json:"id"`
	// Would is what the write would do: create, update, roll (the deployment
	// stays, its units change) or nothing.
	Would string `json:"would"`
	// Reason and Message say why there is no plan.
	Reason       string                 `json:"reason,omitempty"`
	Message      string                 `json:"message,omitempty"`
	Units        []model.DeploymentUnit `json:"units,omitempty"`
	PlacedOn     []model.PlacedCluster  `json:"placed_on,omitempty"`
	Requirements plan.Requirements      `json:"requirements"`
	Verdicts     []plan.Verdict         `json:"verdicts,omitempty"`
	Changes      []plan.Change          `json:"changes"`
	// Images stands in for Units among the deployments of a package; see ImagesOfUnits.
	Images map[string][]string `json:"images,omitempty"`
	// Group is set for a member of a group. Waves, Held and Undone are then those of the group.
	Group *model.GroupPlan `json:"group,omitempty"`
	// Waves is the order in which the clusters change. It is empty if they all change at once.
	Waves []rollout.Wave `json:"waves,omitempty"`
	// Held names the clusters that are in no wave for a reason that Waits does not give.
	Held        []string `json:"held,omitempty"`
	Shortfall   string   `json:"shortfall,omitempty"`
	UnknownEnvs []string `json:"unknown_envs,omitempty"`
	Stranded    []string `json:"stranded,omitempty"`
	Stays       string   `json:"stays,omitempty"`
	Template    string   `json:"template,omitempty"`
	// Unaffected is set among the deployments of a package. It means that the write gives the deployment no new content.
	Unaffected bool `json:"unaffected,omitempty"`
	// Undone is the revision, rolled back or rejected, whose content the change would release again.
	Undone uint64 `json:"undone,omitempty"`
	// Waits is set if the change is on hold, and says which objects it would lose.
	Waits string `json:"waits,omitempty"`
	// Ways are the user's options for a change that is on hold.
	Ways []string `json:"ways,omitempty"`
	// Objects says where the objects will be stored. Warning is about the volume of a persistent
	// class.
	Objects string `json:"objects,omitempty"`
	Warning string `json:"warning,omitempty"`
}

// Changed reports whether anything would be done.
func (p Plan) Changed() bool { return p.Would != "nothing" }

// ImagesOfUnits returns the images and modules of the planned units, by the ids of the units.
func (p Plan) ImagesOfUnits() map[string][]string {
	if p.Images != nil {
		return p.Images
	}
	return model.ImagesOfUnits(p.Units)
}

// OneOfEachGroup returns the first plan of each group.
func OneOfEachGroup(all []Plan) (first []Plan) {
	for _, d := range all {
		if d.Group != nil && !slices.ContainsFunc(first, func(other Plan) bool { return d.Group.Is(other.Group) }) {
			first = append(first, d)
		}
	}
	return first
}

// Package describes the effect of storing a package.
type Package struct {
	ID    string `json:"id"`
	Would string `json:"would"`
	// Deployments are the plans of the package's deployments, without Units, Verdicts, and the
	// Changes that keep a unit.
	Deployments []Plan `json:"deployments"`
	// Plans are the full plans of the deployments that were sent with the package.
	Plans []Plan `json:"plans"`
	// Omitted is how many deployments were not planned.
	Omitted int `json:"omitted"`
}

// Rollback is the plan of a rollback.
type Rollback struct {
	Plan
	// Revision is the one that the deployment would return to.
	Revision uint64 `json:"revision"`
	// Restores is the document of a rollback that keeps the sites of today. Notice says why a rollback does less than
	// its user may expect.
	Restores *model.Deployment `json:"restores,omitempty"`
	Notice   string            `json:"notice,omitempty"`
	// Others are the plans of the other members of the deployment's group.
	Others []Rollback `json:"others,omitempty"`
}

// OfRollback returns what a rollback to a revision would do; 0 means the last good one.
func OfRollback(ctx context.Context, c *client.Client, key string, revision uint64, allowed ...string) (none Rollback, _ error) {
	body, err := json.Marshal(model.Rollback{Revision: revision})
	if err != nil {
		return none, fmt.Errorf("encode request: %w", err)
	}
	// Release 0.2 ignores dry_run. No document has this version, so there the request fails.
	return client.Answer[Rollback](ctx, c, client.Request{
		Method: http.MethodPost, Path: client.Resource(client.Deployments, key, "rollback"), Query: url.Values{"dry_run": {"true"}, "allow": allowed}, Body: body,
		Header: http.Header{"If-Match": {noVersion}},
	})
}

// Get reads where a stored deployment should run now, and why.
func Get(ctx context.Context, c *client.Client, key string) (Plan, error) {
	return client.Get[Plan](ctx, c, client.Resource(client.Deployments, key, "plan"), nil)
}

// Wave is an entry of Plan.Waves.
type Wave = rollout.Wave
