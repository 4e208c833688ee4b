package revisiontext

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"slices"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// UnitRow is a unit with the facts that its table takes from other documents. A watch has none of them.
type UnitRow struct {
	model.UnitStatus
	Version string           `json:"version,omitempty"`
	Marks   []string         `json:"marks,omitempty"`
	Site    model.SiteImages `json:"site_images,omitzero"`
}

// UnitFacts reads those documents. The table is worth showing without them, so it ignores errors.
type UnitFacts struct {
	c *client.Client
	// fresh holds the consistency that the user has asked for.
	fresh    url.Values
	clusters map[string]model.ClusterInfo
	// cluster is the one cluster whose units are listed, or "". alwaysImages keeps the images even in a long table.
	cluster      string
	alwaysImages bool
	// rollouts holds the rollouts of all deployments of a long table, whose rows then cost no request. Otherwise it is nil.
	rollouts map[string]*model.RolloutStatus
	// The other fields are about the deployment of the last unit. status is read only once a unit lacks the newest revision.
	key       string
	revisions []model.Revision
	status    *model.RolloutStatus
}

// NewUnitFacts returns facts that are read when they are needed. fresh may hold a consistency, and cluster may be "".
func NewUnitFacts(c *client.Client, fresh url.Values, cluster string, alwaysImages bool) *UnitFacts {
	return &UnitFacts{c: c, fresh: fresh, cluster: cluster, alwaysImages: alwaysImages}
}

// maxVersions is the number of deployments up to which a table shows their images. Each one costs a request.
const maxVersions = 50

// RowsIn returns the rows for the units of one cluster.
func RowsIn(ctx context.Context, c *client.Client, cluster model.ClusterInfo, units []model.UnitStatus) []UnitRow {
	facts := UnitFacts{c: c, clusters: map[string]model.ClusterInfo{cluster.Name: cluster}}
	rows := make([]UnitRow, len(units))
	for i, u := range units {
		if rows[i].UnitStatus = u; len(units) <= maxVersions {
			rows[i] = facts.rowOf(ctx, u)
		}
	}
	return rows
}

// AddTo turns the documents of units into those of UnitRows.
func (f *UnitFacts) AddTo(ctx context.Context, units []json.RawMessage) error {
	if f.clusters == nil && len(units) > 0 {
		f.clusters = map[string]model.ClusterInfo{}
		list, _ := f.c.ListRaw(ctx, client.APIPath(client.Clusters), f.fresh, 0)
		for _, raw := range list.Items {
			var c model.ClusterInfo
			if json.Unmarshal(raw, &c) == nil {
				f.clusters[c.Name] = c
			}
		}
	}
	parsed, deployments := make([]model.UnitStatus, len(units)), map[string]bool{}
	for i, raw := range units {
		var err error
		if parsed[i], err = model.ParseUnit(raw); err != nil {
			return fmt.Errorf("decode unit: %w", err)
		}
		deployments[parsed[i].DeploymentKey] = true
	}
	if len(deployments) > maxVersions && !f.alwaysImages && f.rollouts == nil {
		f.readRollouts(ctx)
	}
	for i, u := range parsed {
		var err error
		if units[i], err = json.Marshal(f.rowOf(ctx, u)); err != nil {
			return fmt.Errorf("encode unit: %w", err)
		}
	}
	return nil
}

func (f *UnitFacts) readRollouts(ctx context.Context) {
	query := url.Values{}
	maps.Copy(query, f.fresh)
	if f.cluster != "" {
		query.Set("cluster", f.cluster)
	}
	f.rollouts, f.revisions = map[string]*model.RolloutStatus{}, nil
	_, _ = f.c.EachPage(ctx, client.APIPath(client.Deployments), query, 0, func(part client.List) error {
		for _, raw := range part.Items {
			var d model.Deployment
			if json.Unmarshal(raw, &d) == nil {
				f.rollouts[d.Key] = d.RolloutStatus
			}
		}
		return nil
	})
}

func (f *UnitFacts) rowOf(ctx context.Context, u model.UnitStatus) UnitRow {
	if f.rollouts != nil {
		f.status = f.rollouts[u.DeploymentKey]
	} else if f.key != u.DeploymentKey {
		f.key, f.status = u.DeploymentKey, nil
		f.revisions, _ = client.ListAll[model.Revision](ctx, f.c, client.APIPath(client.Deployments, f.key, "revisions"), f.fresh)
	}
	if last := len(f.revisions) - 1; f.status == nil && last >= 0 && (u.Revision != f.revisions[last].Revision || u.Runs != "") {
		d, _ := client.Get[model.Deployment](ctx, f.c, client.APIPath(client.Deployments, f.key), f.fresh)
		f.status = d.RolloutStatus
	}
	row := UnitRow{UnitStatus: u, Version: f.versionOf(u), Site: f.clusters[u.Cluster].Health.Images()}
	if f.clusters[u.Cluster].Health.Status == model.ClusterUnhealthy {
		row.Marks = append(row.Marks, "offline")
	}
	if slices.Contains(f.status.BehindClusters(), u.Cluster) {
		row.Marks = append(row.Marks, "behind")
	}
	return row
}

// versionOf returns a text such as "till:1.1 (revision 3)".
func (f *UnitFacts) versionOf(u model.UnitStatus) string {
	if u.Revision == 0 {
		return ""
	}
	text := fmt.Sprint("revision ", u.Revision)
	if at := slices.IndexFunc(f.revisions, func(r model.Revision) bool { return r.Revision == u.Revision }); at >= 0 {
		if images := Images(f.revisions[at], append([]string{u.Cluster}, f.clusters[u.Cluster].Environments...)...); images != "" {
			text = images + " (" + text + ")"
		}
	}
	if u.PackageVersion != "" {
		text = u.PackageVersion + ": " + text
	}
	if u.Runs != "" {
		return "changing to " + text
	}
	return text
}
