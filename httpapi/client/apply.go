package client

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"time"

	core "github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// Applied is the result, or the predicted result, of applying a manifest.
type Applied struct {
	// Stored is true if the changes were made.
	Stored bool `json:"stored"`
	// Things has the outcome for each document in the manifest.
	Things []AppliedThing `json:"things"`
	// Problems are warnings that did not prevent storing, such as fields that have no effect.
	Problems []model.Problem `json:"problems"`
	// Version can be passed to Apply with IfVersion. Apply then refuses the manifest if any of its documents has
	// changed since.
	Version uint64 `json:"-"`
}

// AppliedThing is the outcome for one document in the manifest.
type AppliedThing struct {
	// Kind is cluster, package, version, deployment or runtime-state.
	Kind string `json:"kind"`
	Name string `json:"name"`
	// Outcome is created, updated or unchanged.
	Outcome string `json:"outcome"`
	// Line is the number of the line at which the document is in the manifest.
	Line int `json:"line"`
	// Generation is the document's generation after the write.
	Generation uint64 `json:"generation"`
	// Diff compares the stored document with the one in the manifest, as YAML.
	Diff string `json:"diff"`
	// Effects describes the consequences of the write, if the document is a cluster.
	Effects model.ClusterEffects `json:"effects"`
	// Plan describes what happens to a deployment's units. It omits the reasons why each cluster was or was not chosen.
	Plan *Plan `json:"plan"`
	// These fields are set for a package. Rolls is how many of the package's deployments get new units. Others has the
	// plans for those deployments of the package that are not in the manifest, and Omitted counts the deployments for
	// which no plan was computed.
	Rolls   int    `json:"rolls"`
	Others  []Plan `json:"others"`
	Omitted int    `json:"omitted"`
}

// Apply stores every object in a manifest, like oprc-pm apply. The manifest is YAML or JSON, with
// any number of packages, deployments, clusters and runtime states. Deployments roll out after the
// call returns; use [Deployments.WaitRunning] to wait for one.
func (c *Client) Apply(ctx context.Context, text []byte, opts ...Option) (Applied, error) {
	return c.apply(ctx, text, useWrite, nil, opts)
}

// PlanApply reports what Apply would do. It changes nothing.
func (c *Client) PlanApply(ctx context.Context, text []byte, opts ...Option) (Applied, error) {
	return c.apply(ctx, text, useVersion, url.Values{"dry_run": {"true"}}, opts)
}

func (c *Client) apply(ctx context.Context, text []byte, uses uses, query url.Values, opts []Option) (Applied, error) {
	k := write(http.MethodPost, uses|useForce|useTakeOver|useStrict|useAllow|useAsVersion, text, "apply")
	k.Query, k.Header = query, http.Header{"Content-Type": {contentYAML}}
	response, err := c.do(ctx, k, opts)
	if err != nil {
		return Applied{}, err
	}
	applied := Applied{Version: core.MetaOf(response.Header).ResourceVersion}
	return applied, response.Decode(&applied)
}

// contentYAML also covers JSON, which is valid YAML.
const contentYAML = "application/yaml"

// Rehearsal is the result of [Client.Rehearse], which simulates a change and then the loss of a cluster.
type Rehearsal struct {
	// At is the time of the state that the rehearsal started from.
	At    time.Time       `json:"at"`
	Steps []RehearsalStep `json:"steps"`
	// Short lists the deployments that run in fewer clusters than desired.
	Short []Shortage `json:"short"`
	// Unfinished lists the deployments that will not reach their desired state without help.
	Unfinished []Unfinished `json:"unfinished"`
	// Harm is true if the simulation ends in a worse state than it began in.
	Harm bool `json:"harm"`
}

// RehearsalStep is what happens in one step of a rehearsal: the change, or the loss of the cluster.
type RehearsalStep struct {
	Step string `json:"step"`
	// Seconds is the simulated time until nothing changes any more. Rested is true if the simulation reached that
	// steady state.
	Seconds float64         `json:"seconds"`
	Rested  bool            `json:"rested"`
	Units   []RehearsedUnit `json:"units"`
	// ObjectsLost lists the data grids that stop while they hold the only copy of some objects.
	ObjectsLost []RehearsedUnit `json:"objects_lost"`
	// Brake is off, on or released. The failover brake is on while more than half of the clusters look lost, and no
	// deployment is moved then.
	Brake string `json:"brake"`
	// Groups lists the groups of deployments that start to roll out a new revision in this step.
	Groups []model.GroupPlan `json:"groups,omitempty"`
}

// RehearsedUnit is what happens to a unit in a step of a rehearsal.
type RehearsedUnit struct {
	Deployment string `json:"deployment"`
	// Action is one of "starts", "ends", "moves", "replaced", "changes" and "lost".
	Action   string `json:"action"`
	Cluster  string `json:"cluster"`
	From     string `json:"from"`
	Unit     string `json:"unit"`
	Replaces string `json:"replaces"`
	Reason   string `json:"reason"`
}

// Shortage is a deployment that runs in fewer clusters than desired.
type Shortage = model.Shortage

// Unfinished is a deployment that will not reach its desired state without help.
type Unfinished = model.UnfinishedRollout

// rehearsalTime is a node's time limit for a rehearsal.
const rehearsalTime = 10 * time.Minute

// Rehearse tries the manifest in text, and then the loss of the cluster named lose, on a simulated copy of the
// platform. Either text or lose may be empty. Rehearse changes nothing, and may take minutes.
func (c *Client) Rehearse(ctx context.Context, text []byte, lose string, opts ...Option) (Rehearsal, error) {
	k := write(http.MethodPost, useForce|useTakeOver|useStrict|useAllow, text, "rehearse")
	k.Query, k.Header, k.ExtraTimeout = set(url.Values{}, "lose", lose), http.Header{"Content-Type": {contentYAML}}, rehearsalTime
	response, err := c.do(ctx, k, opts)
	if err != nil {
		return Rehearsal{}, err
	}
	// The server sends the HTTP status before it knows the outcome, so a failure is reported in the body.
	var failed struct {
		Error     string     `json:"error"`
		Code      model.Code `json:"code"`
		RequestID string     `json:"request_id"`
	}
	if json.Unmarshal(response.Body, &failed) == nil && failed.Error != "" {
		return Rehearsal{}, &Error{Code: failed.Code, Message: failed.Error, RequestID: failed.RequestID, Status: response.Status, Server: response.Server}
	}
	var rehearsal Rehearsal
	return rehearsal, response.Decode(&rehearsal)
}
