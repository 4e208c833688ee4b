package sitetext

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/revisiontext"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// maxClasses limits the first table of a cluster, because each row costs two requests.
const maxClasses = 20

// Classes says for each class in a cluster whether it works, what it runs and when it was saved. The worst come first.
// problems has a line for each class whose verdict has a cause.
func Classes(ctx context.Context, api *client.Client, c model.ClusterInfo, units []revisiontext.UnitRow, now time.Time) (_ cli.Table, problems []string) {
	order := []model.VerdictLevel{model.VerdictFailing, model.VerdictWarning, model.VerdictWell, model.VerdictChanging}
	units = slices.SortedStableFunc(slices.Values(units), func(a, b revisiontext.UnitRow) int {
		return slices.Index(order, a.Verdict().Level) - slices.Index(order, b.Verdict().Level)
	})
	t, shown := cli.Table{Header: []string{"DEPLOYMENT", "VERDICT", "RUNS", "PUBLICATIONS", "LAST BACKUP"}}, map[string]bool{}
	for _, u := range units {
		if shown[u.DeploymentKey] || len(shown) == maxClasses {
			continue
		}
		shown[u.DeploymentKey] = true
		v := u.Verdict()
		word := string(v.Level)
		if c.Health.Status == model.ClusterUnhealthy {
			word = "Offline"
		} else if v.Reason != "" {
			problems = append(problems, u.DeploymentKey+": "+v.Text())
		}
		t.Rows = append(t.Rows, []string{cli.Cell(u.DeploymentKey), word, cli.Cell(u.Version), cli.Cell(publishedAt(ctx, api, &u.UnitStatus)), lastBackupOf(ctx, api, &u.UnitStatus, now)})
	}
	return t, problems
}

// publishedAt names the publications that a unit should have, with the versions that it has.
func publishedAt(ctx context.Context, api *client.Client, u *model.UnitStatus) string {
	if u.Volume == nil {
		return "-"
	}
	all, err := client.Get[[]model.PublicationStatus](ctx, api, client.APIPath(client.Deployments, u.DeploymentKey, "publications"), url.Values{"cluster": {u.Cluster}})
	if err != nil {
		return "unknown"
	}
	var texts []string
	for _, p := range all {
		switch at := slices.IndexFunc(p.Lacking, func(site model.LackingSite) bool { return site.Cluster == u.Cluster }); {
		case p.Sites == 0:
		case at < 0:
			texts = append(texts, fmt.Sprintf("%s v%d", p.Name, p.Version))
		case p.Lacking[at].Version == 0:
			texts = append(texts, fmt.Sprintf("%s (lacks v%d)", p.Name, p.Version))
		default:
			texts = append(texts, fmt.Sprintf("%s v%d (lacks v%d)", p.Name, p.Lacking[at].Version, p.Version))
		}
	}
	return cmp.Or(strings.Join(texts, ", "), "-")
}

func lastBackupOf(ctx context.Context, api *client.Client, u *model.UnitStatus, now time.Time) string {
	if !u.Stateful {
		return "-"
	}
	backups, warnings, err := api.ObjectBackups(ctx, u.DeploymentKey, u.Cluster)
	switch at := slices.IndexFunc(backups, func(b model.ObjectBackup) bool { return !b.Replaced && !b.Damaged }); {
	case at >= 0 && !backups[at].ChangesUntil.IsZero():
		return cli.Age(now, &backups[at].CreatedAt) + " ago, with changes until " + cli.Age(now, &backups[at].ChangesUntil) + " ago"
	case at >= 0:
		return cli.Age(now, &backups[at].CreatedAt) + " ago, " + model.Counted(backups[at].Objects, "object")
	case err != nil, len(warnings) > 0:
		return "unknown"
	}
	return "none"
}
