package show

import (
	"context"
	"slices"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/sitetext"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// troubleSection lists the unhealthy clusters of a deployment. The records of their units show the
// last known state. If all clusters are healthy, it prints nothing.
func (d *description) troubleSection(ctx context.Context, dep model.Deployment, units []model.UnitStatus) error {
	at := map[string]bool{}
	for _, p := range dep.PlacedOn {
		at[p.Cluster] = true
	}
	for _, u := range units {
		at[u.Cluster] = true
	}
	if len(at) == 0 {
		return nil
	}
	clusters, err := d.c.ListClusters(ctx)
	if err != nil && !client.IsNotFound(err) {
		return err
	}
	t := cli.Table{Header: []string{"CLUSTER", "STATUS", "SINCE", "REASON", "WHAT FOLLOWS"}}
	for _, c := range clusters {
		if status := OrUnknown(c.Health.Status); at[c.Name] && status != model.ClusterHealthy {
			reason := sitetext.Reason(c)
			t.Rows = append(t.Rows, []string{cli.Cell(c.Name), cli.Cell(status), cli.Cell(cli.Age(d.now, c.Health.Since)), cli.Cell(reason),
				sitetext.Consequence(dep, units, c.Name, status)})
		}
	}
	d.sectionIfAny("Clusters in trouble (their units are shown as last seen)", t)
	return nil
}

// sitesSection lists the worst sites of a deployment that runs everywhere, if any is in trouble.
func (d *description) sitesSection(dep model.Deployment) {
	t := cli.Table{Header: []string{"CLUSTER", "STATE", "WHY"}}
	for _, site := range dep.Sites().Worst {
		t.Rows = append(t.Rows, []string{cli.Cell(site.Cluster), cli.Cell(string(site.State)), cli.Cell(site.Why)})
	}
	d.sectionIfAny("Worst sites (oprc-pm get units --deployment "+dep.Key+" lists all units)", t)
}

// damageSection says how old the backups are that would replace damaged shards.
func (d *description) damageSection(ctx context.Context, units []model.UnitStatus) {
	ctx, cancel := context.WithTimeout(ctx, AskingFor)
	defer cancel()
	t := cli.Table{Header: []string{"CLUSTER", "LAST BACKUP", "TO RESTORE IT"}}
	for _, u := range units {
		if u.Reason != model.ReasonShardDamaged || len(t.Rows) == maxAsked {
			continue
		}
		backups, _, err := d.c.ObjectBackups(ctx, u.DeploymentKey, u.Cluster)
		backups = slices.DeleteFunc(backups, func(b model.ObjectBackup) bool { return b.Replaced || b.Damaged })
		age, command := "none", ""
		if err != nil {
			age = "unknown: " + err.Error()
		} else if len(backups) > 0 { // the newest comes first
			age, command = cli.Age(d.now, &backups[0].CreatedAt)+" ago", u.RestoreCommand()
		}
		t.Rows = append(t.Rows, []string{cli.Cell(u.Cluster), cli.Cell(age), cli.Cell(command)})
	}
	d.sectionIfAny("Damaged volumes", t)
}
