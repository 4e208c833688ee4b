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

// ApplyOptions are the options of Apply. They mean the same as those of a single write.
type ApplyOptions struct {
	DryRun, Force, TakeOver bool
	Project                 string
	Allowed                 model.Allowed
}

// Applied is the answer to a batch.
type Applied struct {
	Things []Thing `json:"things"`
	// Problems are warnings. Kept has a sentence for each pause, cordon or drain that stays.
	Problems []model.Problem `json:"problems"`
	Kept     []string        `json:"kept"`
	// Usage goes into manifest.Earlier.
	Usage map[string]model.ProjectUsage `json:"usage"`
	// Index is the log index of the last write, or of the state that was read.
	Index uint64 `json:"-"`
}

// Thing is the outcome for one document or deletion.
type Thing struct {
	Kind string `json:"kind"`
	Name string `json:"name"`
	// Outcome is created, updated or unchanged, or that of a manifest.Deletion.
	Outcome string `json:"outcome"`
	// Generation is that after the write.
	Generation uint64               `json:"generation"`
	Diff       string               `json:"diff"`
	Effects    model.ClusterEffects `json:"effects"`
	// Plan is that of a deployment, as far as the batch has asked for it.
	Plan *model.Plan `json:"plan"`
	// Others are the deployments of a package that the batch lacks. Omitted counts those that have no plan.
	Others  []Follower `json:"others"`
	Omitted int        `json:"omitted"`
	// EndsRollback is the revision to which a deployment is pinned, if the write ends that.
	EndsRollback uint64 `json:"ends_rollback"`
	// Owner is the package of a deployment that was not deleted, because it is foreign.
	Owner string `json:"owner"`
}

// ID returns KIND/NAME.
func (t *Thing) ID() string { return t.Kind + "/" + t.Name }

// Changes reports whether the thing is written or deleted.
func (t *Thing) Changes() bool {
	return t.Outcome != "unchanged" && t.Outcome != manifest.Absent && t.Outcome != manifest.Foreign
}

// Follower is a deployment whose package is written. Its Would is empty if it was not planned.
type Follower struct {
	model.Plan
	Generation uint64 `json:"generation"`
}

// timePerChange is what a batch may take for each of its parts, beyond the timeout of a request.
const timePerChange = 50 * time.Millisecond

// Apply hands a batch to the server, which judges it as a whole, and then stores what changes.
func Apply(ctx context.Context, c *client.Client, batch manifest.Batch, o ApplyOptions) (applied Applied, _ error) {
	body, err := json.Marshal(batch)
	if err != nil {
		return applied, fmt.Errorf("encode documents: %w", err)
	}
	r := client.Request{
		Method: http.MethodPost, Path: client.Resource("apply"), Body: body,
		Query: url.Values{"allow": o.Allowed}, Header: http.Header{"Content-Type": {manifest.BatchType}},
		Wait: time.Duration(len(batch.Documents)+len(batch.Deletions)) * timePerChange,
	}
	for name, isSet := range map[string]bool{"dry_run": o.DryRun, "force": o.Force, "take_over": o.TakeOver} {
		if isSet {
			r.Query.Set(name, "true")
		}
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
		body, err := client.ClusterObject(c)
		add(manifest.KindCluster, body, err)
	}
	for _, p := range set.Packages {
		body, err := client.ObjectOf(model.EncodePackage(p))
		add(manifest.KindPackage, body, err)
	}
	for _, d := range set.Deployments {
		body, err := client.ObjectOf(model.EncodeDeployment(d))
		add(manifest.KindDeployment, body, err)
	}
	return documents, err
}
