package plans

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
)

// ApplyOptions are the options of Apply. Each has the same meaning as for the write of a single document.
type ApplyOptions struct {
	DryRun, Force, TakeOver bool
	Project                 string
	Allowed                 model.Allowed
	// Version, if not empty, stores the packages as that version, and pins the deployments to it.
	Version string
}

// ApplyResult is the server's response to a batch of documents and deletions.
type ApplyResult struct {
	Items []ItemResult `json:"things"`
	// Problems are warnings. KeptHolds has a message for each pause of a rollout, and each cordon or drain of a
	// cluster, that stays in effect after the batch.
	Problems  []model.Problem `json:"problems"`
	KeptHolds []string        `json:"kept"`
	// Usage is the resource usage of each project. If documents are sent in several batches, pass it on to the next
	// batch, in manifest.PriorBatches.
	Usage map[string]model.ProjectUsage `json:"usage"`
	// Index is the log index of the last write, or of the state that was read.
	Index uint64 `json:"-"`
}

// ItemResult is the outcome for one document or deletion of a batch.
type ItemResult struct {
	Kind string `json:"kind"`
	Name string `json:"name"`
	// Outcome is created, updated or unchanged for a document. For a deletion it is manifest.DeletionDone, manifest.DeletionNotFound
	// or manifest.DeletionSkippedOtherPackage.
	Outcome string `json:"outcome"`
	// Generation is the document's generation after the write.
	Generation uint64               `json:"generation"`
	Diff       string               `json:"diff"`
	Effects    model.ClusterEffects `json:"effects"`
	// Plan is a deployment's plan, in as much detail as the batch asked for.
	Plan *model.Plan `json:"plan"`
	// Contents has the model.UnitStatus.Content of each unit that the plan of a stored deployment asks for. It is empty if
	// the server has not planned the deployment, or if the plan is on hold.
	Contents []string `json:"contents"`
	// OtherDeployments is set for a package. It lists the package's stored deployments that are not in the batch.
	// Omitted counts those for which the server computed no plan.
	OtherDeployments []AffectedDeployment `json:"others"`
	Omitted          int                  `json:"omitted"`
	// UnpinnedRevision is the revision to which an earlier rollback has pinned the deployment, if this write removes
	// that pin. Otherwise it is 0.
	UnpinnedRevision uint64 `json:"ends_rollback"`
	// OwnerPackage is set if a deployment was not deleted because it belongs to another package. It names that package.
	OwnerPackage string `json:"owner"`
}

// ID returns KIND/NAME.
func (t *ItemResult) ID() string { return t.Kind + "/" + t.Name }

// IsChange reports whether the document is written or deleted.
func (t *ItemResult) IsChange() bool {
	return t.Outcome != "unchanged" && t.Outcome != manifest.DeletionNotFound && t.Outcome != manifest.DeletionSkippedOtherPackage
}

// AffectedDeployment is a stored deployment that is affected because the batch writes its package. Plan.Action is empty
// if the server computed no plan for the deployment.
type AffectedDeployment struct {
	model.Plan
	Generation uint64 `json:"generation"`
	// Contents is as in ItemResult.
	Contents []string `json:"contents"`
}

// timePerChange is the extra time that a batch gets for each document or deletion, on top of the request timeout.
const timePerChange = 50 * time.Millisecond

// Apply sends a batch to the server, which validates it as a whole, and then stores the documents that have changed.
func Apply(ctx context.Context, c *client.Client, batch manifest.Batch, o ApplyOptions) (applied ApplyResult, _ error) {
	body, err := json.Marshal(batch)
	if err != nil {
		return applied, fmt.Errorf("encode documents: %w", err)
	}
	r := client.Request{
		Method: http.MethodPost, Path: client.APIPath("apply"), Body: body,
		Query: url.Values{"allow": o.Allowed}, Header: http.Header{"Content-Type": {manifest.BatchContentType}},
		ExtraTimeout: time.Duration(len(batch.Documents)+len(batch.Deletions)) * timePerChange,
	}
	for name, isSet := range map[string]bool{"dry_run": o.DryRun, "force": o.Force, "take_over": o.TakeOver} {
		if isSet {
			r.Query.Set(name, "true")
		}
	}
	if o.Version != "" {
		r.Query.Set("version", o.Version)
	}
	response, err := c.DoInProject(ctx, r, o.Project, o.DryRun)
	if refused, ok := errors.AsType[*client.Error](err); ok && refused.Status == http.StatusUnsupportedMediaType {
		return applied, model.Errorf(model.CodeUnavailable,
			"%s runs a release before 1.0, which does not judge sets of documents, so nothing was changed: upgrade it, or use the program of its release", refused.Server)
	}
	if err != nil {
		return applied, err
	}
	applied.Index = client.MetaOf(response.Header).Index
	return applied, response.Decode(&applied)
}

// DocumentsOf encodes the objects of a set, in its order.
func DocumentsOf(set manifest.Set) (documents []manifest.Document, err error) {
	add := func(kind string, body []byte, failed error) {
		documents, err = append(documents, manifest.Document{Kind: kind, Body: body}), errors.Join(err, failed)
	}
	for _, c := range set.Clusters {
		body, err := client.ClusterBody(c)
		add(manifest.KindCluster, body, err)
	}
	for _, p := range set.Packages {
		body, err := client.WrapInBraces(model.EncodePackage(p))
		add(manifest.KindPackage, body, err)
	}
	for _, d := range set.Deployments {
		body, err := client.WrapInBraces(model.EncodeDeployment(d))
		add(manifest.KindDeployment, body, err)
	}
	return documents, err
}
