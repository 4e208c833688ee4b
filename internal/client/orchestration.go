package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// PackageBody encodes a package with deployments embedded.
func PackageBody(p model.Package, deployments []model.Deployment) ([]byte, error) {
	members, err := model.EncodePackage(p)
	if err != nil {
		return nil, fmt.Errorf("encode document: %w", err)
	}
	// Decode the package to replace its JSON member "deployments". That member already exists but is empty, because
	// embedded deployments are not stored with the package.
	var document map[string]json.RawMessage
	if err := json.Unmarshal([]byte("{"+string(members)+"}"), &document); err != nil {
		return nil, fmt.Errorf("encode document: %w", err)
	}
	embedded := make([]json.RawMessage, len(deployments))
	for i, d := range deployments {
		if embedded[i], err = WrapInBraces(model.EncodeDeployment(d)); err != nil {
			return nil, err
		}
	}
	if document["deployments"], err = json.Marshal(embedded); err != nil {
		return nil, fmt.Errorf("encode document: %w", err)
	}
	body, err := json.Marshal(document)
	if err != nil {
		return nil, fmt.Errorf("encode document: %w", err)
	}
	return body, nil
}

// GetCluster reads a cluster with its health.
func (c *Client) GetCluster(ctx context.Context, name string) (model.Cluster, error) {
	return Get[model.Cluster](ctx, c, APIPath(Clusters, name), nil)
}

// ClusterBody returns the request body that stores a cluster. Omitted fields are detected or have
// defaults.
func ClusterBody(cluster model.Cluster) ([]byte, error) {
	cluster.SetDefaults()
	cluster.PreviousWindow = "" // the node decides it, and an older one does not know the field
	return WrapInBraces(model.EncodeCluster(cluster))
}

// CreateCluster adds a cluster; an existing name is a conflict.
func (c *Client) CreateCluster(ctx context.Context, cluster model.Cluster, o WriteOptions) (WriteResult, error) {
	body, err := ClusterBody(cluster)
	if err != nil {
		return WriteResult{}, err
	}
	return c.write(ctx, http.MethodPost, APIPath(Clusters), body, o)
}

// PutCluster adds or replaces a cluster.
func (c *Client) PutCluster(ctx context.Context, cluster model.Cluster, o WriteOptions) (WriteResult, error) {
	body, err := ClusterBody(cluster)
	if err != nil {
		return WriteResult{}, err
	}
	return c.write(ctx, http.MethodPut, APIPath(Clusters, cluster.Name), body, o)
}

// DeleteCluster removes a cluster. If the cluster has recorded units, this requires Force.
func (c *Client) DeleteCluster(ctx context.Context, name string, o WriteOptions) (WriteResult, error) {
	return c.write(ctx, http.MethodDelete, APIPath(Clusters, name), nil, o)
}

// Actions on a cluster.
const (
	ActionProtect   = "protect"
	ActionUnprotect = "unprotect"
	ActionCordon    = "cordon"
	ActionUncordon  = "uncordon"
	ActionDrain     = "drain"
)

// ActOnCluster cordons, uncordons or drains a cluster.
func (c *Client) ActOnCluster(ctx context.Context, name, action string, o WriteOptions) (WriteResult, error) {
	return c.write(ctx, http.MethodPost, APIPath(Clusters, name, action), nil, o)
}

// EachUnitChunk is EachUnpagedChunk for the units of all deployments in a cluster, or in all clusters if the name is empty.
// A cluster that does not exist has no units.
func (c *Client) EachUnitChunk(ctx context.Context, cluster string, query url.Values, fn func(List) error) error {
	if cluster == "" {
		return c.EachUnpagedChunk(ctx, APIPath(Units), query, fn)
	}
	err := c.EachUnpagedChunk(ctx, APIPath(Clusters, cluster, Units), query, fn)
	if !IsNotFound(err) {
		return err
	}
	// The refusal has no index, and a watch needs one to go on from the empty list.
	return c.EachUnpagedChunk(ctx, APIPath(Units), query, func(part List) error {
		part.Items = nil
		return fn(part)
	})
}

// ListClusterUnits returns the units of all deployments in a cluster, and the index of the read.
func (c *Client) ListClusterUnits(ctx context.Context, name string, query url.Values) ([]model.UnitStatus, uint64, error) {
	path := APIPath(Clusters, name, "units")
	list, err := c.ListRaw(ctx, path, query, 0)
	if err != nil {
		return nil, 0, err
	}
	units, err := decodeItems[model.UnitStatus](list, path)
	return units, list.Index, err
}

// Actions on the rollout of a deployment.
const (
	ActionPause  = "pause"
	ActionResume = "resume"
	// ActionLoseObjects confirms that the deployment's pending change may delete data grids, although their objects are
	// then lost.
	ActionLoseObjects = "lose-objects"
	// ActionLiftWindows lets the current rollout change clusters outside their maintenance windows.
	ActionLiftWindows = "lift-windows"
)

// ActOnDeployment applies an action, such as ActionPause or ActionResume, to a deployment.
func (c *Client) ActOnDeployment(ctx context.Context, key, action string, o WriteOptions) (WriteResult, error) {
	return c.write(ctx, http.MethodPost, APIPath(Deployments, key, action), nil, o)
}

// PrepareRestart returns what a restart of a deployment's data grid with these options would change. If the restart
// needs a new image, the cluster starts pulling it.
func (c *Client) PrepareRestart(ctx context.Context, key string, o WriteOptions) (model.RestartPlan, error) {
	query := withoutEmptyValues(url.Values{"cluster": {o.Cluster}, "prepared": {o.PreparedImage}, "force": {strconv.FormatBool(o.Force)}})
	return DoAndDecode[model.RestartPlan](ctx, c, Request{Method: http.MethodPost, Path: APIPath(Deployments, key, "prepare-restart"), Query: query})
}

// Rollback rolls a deployment back to a revision; 0 lets the server choose the last good one.
func (c *Client) Rollback(ctx context.Context, key string, revision uint64, o WriteOptions) (WriteResult, error) {
	body, err := json.Marshal(model.Rollback{Revision: revision})
	if err != nil {
		return WriteResult{}, fmt.Errorf("encode request: %w", err)
	}
	return c.write(ctx, http.MethodPost, APIPath(Deployments, key, "rollback"), body, o)
}

// Approve approves a revision whose rollout waits for approval, so that the rollout continues beyond its canary
// clusters.
func (c *Client) Approve(ctx context.Context, key string, revision uint64, o WriteOptions) (WriteResult, error) {
	return c.write(ctx, http.MethodPost, APIPath(Deployments, key, ActionResume), fmt.Appendf(nil, `{"revision":%d}`, revision), o)
}

// ListRevisions reads the revisions of a deployment that are still stored, the oldest first.
func (c *Client) ListRevisions(ctx context.Context, key string) ([]model.Revision, error) {
	return ListAll[model.Revision](ctx, c, APIPath(Deployments, key, "revisions"), nil)
}

// ListEvents reads events, the oldest first; query selects by kind, name, type,
// reason, since and limit.
func (c *Client) ListEvents(ctx context.Context, query url.Values) ([]model.Event, error) {
	return ListAll[model.Event](ctx, c, APIPath(Events), query)
}

// FailedCluster is a cluster whose CRM did not answer, so that its part of a response is missing. Class is the kind of
// failure.
type FailedCluster struct{ Name, Class string }

// failedClusters parses the response headers that list the clusters whose CRMs did not answer.
func failedClusters(header http.Header) []FailedCluster {
	var failed []FailedCluster
	for part := range strings.SplitSeq(header.Get("X-Oprc-Failed-Clusters"), ",") {
		if name, class, ok := strings.Cut(part, "="); ok {
			failed = append(failed, FailedCluster{name, class})
		}
	}
	// The header names only some clusters; the rest are only counted.
	if count, err := strconv.Atoi(header.Get("X-Oprc-Failed-Count")); err == nil && count > len(failed) && count < 1<<20 {
		failed = append(failed, FailedCluster{Name: fmt.Sprintf("%d more", count-len(failed))})
	}
	return failed
}
