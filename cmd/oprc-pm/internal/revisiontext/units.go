package revisiontext

import (
	"context"
	"encoding/json"
	"fmt"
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
	// The other fields are about the deployment of the last unit. status is read only once a unit lacks the newest revision.
	key       string
	revisions []model.Revision
	status    *model.RolloutStatus
}

// NewUnitFacts returns facts that are read when they are needed. fresh may hold a consistency.
func NewUnitFacts(c *client.Client, fresh url.Values) *UnitFacts {
	return &UnitFacts{c: c, fresh: fresh}
}

// maxVersions is the number of units up to which RowsIn reads their versions. Each one costs a request.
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
	for i, raw := range units {
		u, err := model.ParseUnit(raw)
		if err == nil {
			units[i], err = json.Marshal(f.rowOf(ctx, u))
		}
		if err != nil {
			return fmt.Errorf("decode unit: %w", err)
		}
	}
	return nil
}

func (f *UnitFacts) rowOf(ctx context.Context, u model.UnitStatus) UnitRow {
	if f.key != u.DeploymentKey {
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
