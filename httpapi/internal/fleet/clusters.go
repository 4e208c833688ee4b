package fleet

import (
	"bytes"
	"cmp"
	"context"
	jsonv1 "encoding/json"
	"encoding/json/v2"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/valyala/fasthttp"
	"golang.org/x/sync/errgroup"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// ListClusters returns the clusters and their last known health. It waits for the CRMs only
// if the client asks for that.
func ListClusters(rq web.Request) error {
	clusters, err := visibleClusters(rq)
	if err != nil {
		return err
	}
	spans := map[string]*model.WindowSpan{}
	for i, c := range clusters {
		if _, known := spans[c.Window]; !known {
			spans[c.Window] = model.WindowOf(c.Window).Span(time.Now())
		}
		clusters[i].NextWindow = spans[c.Window]
	}
	return answerHealth(rq, clusters)
}

// ListClusterHealth answers GET /api/v1/envs/health.
func ListClusterHealth(rq web.Request) error {
	clusters, err := visibleClusters(rq)
	if err != nil {
		return err
	}
	health := make([]model.ClusterHealth, len(clusters))
	for i, c := range clusters {
		health[i] = c.Health
	}
	return answerHealth(rq, health)
}

// visibleClusters reads all clusters from this node's memory, with the consistency that the request asks for.
func visibleClusters(rq web.Request) ([]model.ClusterInfo, error) {
	refresh, err := awaitClusters(rq)
	if err != nil {
		return nil, err
	}
	clusters := rq.Node.Clusters.Clusters()
	if refresh {
		setFailedClusters(rq, refreshAll(rq, clusters))
	}
	for i := range clusters {
		clusters[i].Health = shownHealth(rq, clusters[i].Health)
	}
	return clusters, showRevoked(rq, clusters)
}

// showRevoked corrects the health of sites whose agent's token was revoked after the site's last health probe. Without
// it, a stolen site could look connected after a restore of the control plane: a backup made just after the revocation
// still records the agent as connected.
func showRevoked(rq web.Request, clusters []model.ClusterInfo) error {
	isConnected := func(c model.ClusterInfo) bool { return c.Health.Agent != nil && c.Health.Agent.Connected }
	if !slices.ContainsFunc(clusters, isConnected) {
		return nil
	}
	_, err := rq.ViewWithoutHeaders(storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) error {
		for i := range clusters {
			if !isConnected(clusters[i]) {
				continue
			}
			isRevoked, err := storage.IsRevokedAt(r, clusters[i].Name)
			if err != nil {
				return err
			}
			if health := &clusters[i].Health; isRevoked {
				health.Agent = new(*health.Agent) // the inventory has the same pointer
				health.Agent.Connected, health.Agent.Revoked = false, true
				health.Status, health.Reason, health.Message = model.ClusterUnknown, model.ReasonAgentRevoked, model.AgentRevokedText
			}
		}
		return nil
	})
	return err
}

// shownHealth returns the part of a cluster's health that the caller may read.
func shownHealth(rq web.Request, health model.ClusterHealth) model.ClusterHealth {
	if rq.Node.IsTenant(web.CallerOf(rq.Ctx)) {
		return health.WithoutClaim()
	}
	return health
}

// GetCluster returns a stored cluster and its last known status.
func GetCluster(rq web.Request) error {
	info, err := cluster(rq)
	if err != nil {
		return err
	}
	spec, ok := rq.Node.Clusters.Spec(info.Name)
	if !ok {
		return web.ClusterMissing(info.Name)
	}
	spec.Health, spec.Units = &info.Health, &info.Units
	body, err := json.Marshal(spec, json.Deterministic(true), jsonv1.OmitEmptyWithLegacySemantics(true))
	if err != nil {
		return fmt.Errorf("encode cluster: %w", err)
	}
	rq.SetETag(spec.ResourceVersion)
	return rq.AnswerJSON(fasthttp.StatusOK, append(body, '\n'))
}

// ClusterHealth answers GET /api/v1/clusters/{name}/health.
func ClusterHealth(rq web.Request) error {
	info, err := cluster(rq)
	if err != nil {
		return err
	}
	return answerHealth(rq, info.Health)
}

// cluster reads the cluster named in the request path, with the consistency that the request asks for.
func cluster(rq web.Request) (model.ClusterInfo, error) {
	name, err := rq.PathParam("name")
	if err != nil {
		return model.ClusterInfo{}, err
	}
	refresh, err := awaitClusters(rq)
	if err != nil {
		return model.ClusterInfo{}, err
	}
	info, ok := rq.Node.Clusters.Cluster(name)
	if !ok {
		return info, web.ClusterMissing(name)
	}
	if refresh {
		ctx := rq.TimeoutContext(rq.Node.LiveConfig.Load().RequestTimeout)
		defer ctx.Release()
		if info.Health, err = rq.Node.Clusters.Refresh(ctx, name); err != nil {
			return info, err
		}
	}
	info.Health = shownHealth(rq, info.Health)
	shown := []model.ClusterInfo{info}
	err = showRevoked(rq, shown)
	return shown[0], err
}

// awaitClusters waits until this node's in-memory copy of the clusters is as recent as ?min_index= or an explicit
// ?consistency= demands. Without either parameter, it only waits briefly for that copy to reflect the log entries that
// this node has applied. It also returns the value of ?refresh=.
func awaitClusters(rq web.Request) (refresh bool, err error) {
	if refresh, _, err = rq.QueryBool("refresh"); err != nil {
		return false, err
	}
	opts, err := rq.ReadOptions()
	if err != nil {
		return false, err
	}
	_, given, err := rq.Query("consistency")
	if err != nil {
		return false, err
	}
	if given || opts.MinIndex > 0 {
		if !given {
			opts.Consistency = storage.Stale
		}
		info, err := rq.View(opts, func(storage.Reader) error { return nil })
		if err != nil {
			return false, err
		}
		return refresh, rq.WaitForClusterView(info.Index)
	}
	ctx, cancel := context.WithTimeout(rq.Node.Base, web.ClusterViewTimeout)
	defer cancel()
	status := rq.Node.Store.Status()
	rq.SetLastContact(status.LastContact)
	if rq.Node.Clusters.WaitFor(ctx, status.AppliedIndex) == nil {
		rq.SetIndex(status.AppliedIndex)
	}
	return refresh, nil
}

// maxRefreshes limits how many clusters one request probes at once.
const maxRefreshes = 32

// refreshAll probes every CRM and stores the results in clusters. It returns the clusters that did
// not respond; they keep their last known health.
func refreshAll(rq web.Request, clusters []model.ClusterInfo) []model.ClusterFailure {
	ctx := rq.TimeoutContext(rq.Node.LiveConfig.Load().RequestTimeout)
	defer ctx.Release()
	failures := make([]*model.ClusterFailure, len(clusters))
	var group errgroup.Group
	group.SetLimit(maxRefreshes)
	for i := range clusters {
		group.Go(func() error {
			health, err := rq.Node.Clusters.Refresh(ctx, clusters[i].Name)
			if err != nil {
				failures[i] = clusterFailed(clusters[i].Name, err)
				return nil
			}
			clusters[i].Health = health
			return nil
		})
	}
	_ = group.Wait() // the functions return no errors
	var failed []model.ClusterFailure
	for _, f := range failures {
		if f != nil {
			failed = append(failed, *f)
		}
	}
	return failed
}

// clusterFailed makes sure that an error from a CRM names its cluster.
func clusterFailed(name string, err error) *model.ClusterFailure {
	if known, ok := errors.AsType[*model.ClusterFailure](err); ok {
		return known
	}
	f := &model.ClusterFailure{Cluster: name, Code: model.CodeClusterFailed, Message: "its CRM is unreachable", Err: err}
	if errors.Is(err, context.DeadlineExceeded) {
		f.Code, f.Message = model.CodeClusterTimeout, "no answer in time"
	}
	return f
}

const (
	headerFailedClusters = "X-Oprc-Failed-Clusters"
	headerFailedCount    = "X-Oprc-Failed-Count"
	// maxFailedShown limits how many clusters the header names.
	maxFailedShown = 100
)

// setFailedClusters sets the response headers that name and count the clusters missing from a partial response. The
// list has the form CLUSTER=CAUSE,CLUSTER=CAUSE, where CAUSE is the kind of failure.
func setFailedClusters(rq web.Request, failed []model.ClusterFailure) {
	if len(failed) == 0 {
		return
	}
	parts := make([]string, 0, min(len(failed), maxFailedShown))
	for _, f := range failed[:min(len(failed), maxFailedShown)] {
		parts = append(parts, web.HeaderSafe(f.Cluster)+"="+web.HeaderSafe(cmp.Or(f.Class, string(f.Code))))
	}
	slices.Sort(parts)
	h := &rq.Ctx.Response.Header
	h.Set(headerFailedClusters, strings.Join(parts, ","))
	h.Set(headerFailedCount, strconv.Itoa(len(failed)))
}

// ListMembers returns the members of the control plane.
func ListMembers(rq web.Request) error {
	members := []storage.Member{}
	if rq.Node.Members != nil {
		ctx, cancel := context.WithTimeout(rq.Node.Base, rq.Node.LiveConfig.Load().RequestTimeout)
		defer cancel()
		found, err := rq.Node.Members(ctx)
		if err != nil {
			return fmt.Errorf("list members: %w", err)
		}
		members = append(members, found...)
	}
	return rq.AnswerValue(members)
}

// neverSeen is the encoded last_seen of a cluster that has never been reached.
var neverSeen, isNull = []byte(`"last_seen":"0001-01-01T00:00:00Z"`), []byte(`"last_seen":null`)

// answerHealth responds with the health of clusters. With Config.Legacy, it replaces a zero last_seen with null,
// because the platform's web pages would otherwise show the year 1.
func answerHealth(rq web.Request, v any) error {
	if !rq.Node.Config.Legacy {
		return rq.AnswerValue(v)
	}
	body, err := json.Marshal(v, json.Deterministic(true))
	if err != nil {
		return fmt.Errorf("encode answer: %w", err)
	}
	return rq.AnswerJSON(fasthttp.StatusOK, append(bytes.ReplaceAll(body, neverSeen, isNull), '\n'))
}
