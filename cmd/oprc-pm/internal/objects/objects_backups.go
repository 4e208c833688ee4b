package objects

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

const backupsHelp = `List the backups of a deployment's objects, the newest first, also after the deployment
was deleted. Each listed backup was read back when it was made; one that has been found
damaged since is marked. With more than ten clusters, the table has only the newest and
the pinned ones of each; --cluster shows the rest.

To have backups made, give the deployment this field:

  backup: {interval: 24h, keep: 7}

The nodes need a destination (backup.s3 or backup.directory). Backups made with --now
rotate among themselves, and only if the deployment has that field.
If a backup has under half of the objects of an earlier one,
the earlier one is pinned: it stays until an admin removes the pin.

A backup is no snapshot while writers run: each object is read at another time.`

// listedClusters is the number of clusters up to which a table has all backups.
const listedClusters = 10

func (p commands) objectsBackupsCommand() *cobra.Command {
	var cluster, output string
	var now bool
	cmd := p.objectsFlags(&cluster, &cobra.Command{
		Use:   "backups DEPLOYMENT [--now]",
		Short: "List the backups of a deployment's objects, or make one",
		Long:  backupsHelp,
		Example: `  oprc-pm objects backups cart
  oprc-pm objects backups till --cluster shop-1 --now
  oprc-pm objects import cart --from-backup latest`,
		Args: cli.UsageArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			return p.WithClient(func(c *client.Client) error {
				if now {
					return p.backUp(cmd.Context(), c, args[0], cluster, output)
				}
				return p.listBackups(cmd.Context(), c, args[0], cluster, output)
			})
		},
	})
	cmd.Flags().BoolVar(&now, "now", false, "make a backup, and wait until it was read back")
	p.OutputFlag(cmd, &output)
	return cmd
}

func (p commands) backUp(ctx context.Context, c *client.Client, key, cluster, output string) error {
	var count atomic.Int64
	var made model.BackupProgress
	begun := p.Now()
	end := p.showProgress(func() string { return model.Counted(int(count.Load()), "object") + " exported" })
	err := findServer(ctx, c, key)
	if err == nil {
		made, err = c.BackUpObjects(ctx, key, cluster, &count)
	}
	if end(); made.Warning != "" {
		p.Warn("deployment/"+key, made.Warning)
	}
	if err != nil {
		return fmt.Errorf("back up the objects of deployment/%s: %w", key, err)
	}
	return p.PrintReport(output, made.Backup, func() {
		p.Printf("deployment/%s: backup %s has %s, and was read back (%s in %s)\n", key, cli.Cell(made.Backup.ID), model.Counted(made.Backup.Objects, "object"),
			show.SizeText(made.Backup.Size), p.Now().Sub(begun).Round(10*time.Millisecond))
	})
}

func (p commands) listBackups(ctx context.Context, c *client.Client, key, cluster, output string) error {
	// This call also finds a server that answers.
	d, err := c.GetDeployment(ctx, key)
	var backups []model.ObjectBackup
	var warnings []string
	if err == nil || client.NotFound(err) {
		backups, warnings, err = c.ObjectBackups(ctx, key, cluster)
	}
	if err != nil {
		return fmt.Errorf("list the backups of deployment/%s: %w", key, err)
	}
	if output != cli.OutputJSON && output != cli.OutputYAML {
		backups = fewerBackups(backups)
	}
	raws := make([]json.RawMessage, len(backups))
	for i, b := range backups {
		if raws[i], err = json.Marshal(b); err != nil {
			return fmt.Errorf("encode output: %w", err)
		}
	}
	list := &show.Listing{Env: p.Env, Kind: &show.Kind{Name: "backups", Tabulate: show.Tabulate(backupColumns(backups))}, Output: output}
	if err := list.Add(raws); err != nil {
		return err
	}
	list.End()
	if state := d.BackedUp(); state.Type != "" && state.Reason != model.ReasonObjectsBackedUp {
		warnings = append(warnings, state.Message)
	} else if d.Key != "" && d.Backup == nil {
		warnings = append(warnings, "no backups are scheduled; to have them made, add backup: {interval: 24h} to the deployment")
	}
	for _, text := range warnings {
		p.Warn("deployment/"+key, text)
	}
	return nil
}

// fewerBackups returns only the newest and the pinned backups of each cluster, if there are many clusters.
func fewerBackups(all []model.ObjectBackup) (few []model.ObjectBackup) {
	seen := map[string]bool{}
	for _, b := range all {
		if !seen[b.Cluster] || b.Pinned {
			seen[b.Cluster], few = true, append(few, b)
		}
	}
	if len(seen) <= listedClusters {
		return all
	}
	return few
}

func backupColumns(all []model.ObjectBackup) []show.Column[model.ObjectBackup] {
	type backup = model.ObjectBackup
	oneProject := !slices.ContainsFunc(all, func(b backup) bool { return b.Project != all[0].Project })
	return []show.Column[backup]{
		{Title: "ID", Value: func(b backup, _ time.Time) string { return b.ID }},
		{Title: "CLUSTER", Value: func(b backup, _ time.Time) string { return cmp.Or(b.Cluster, "(all)") }},
		{Title: "AGE", Value: func(b backup, now time.Time) string { return cli.Age(now, &b.CreatedAt) }},
		{Title: "OBJECTS", Value: func(b backup, _ time.Time) string { return strconv.Itoa(b.Objects) }},
		{Title: "SIZE", Value: func(b backup, _ time.Time) string { return show.SizeText(b.Size) }},
		{Title: "KIND", Value: func(b backup, _ time.Time) string {
			kind := "scheduled"
			if b.Requested {
				kind = "requested"
			}
			if b.Pinned {
				kind += ", pinned"
			}
			if b.Damaged {
				kind += ", DAMAGED"
			}
			return kind
		}},
		{Title: "PROJECT", Wide: oneProject, Value: func(b backup, _ time.Time) string { return b.Project }},
		{Title: "FILES", Wide: true, Value: func(b backup, _ time.Time) string { return strings.Join(b.Files, " ") }},
	}
}

// fetchBackup downloads the whole backup of an import into a temporary file.
func (p commands) fetchBackup(ctx context.Context, c *client.Client, im *objectImport) (*os.File, error) {
	if _, err := c.GetDeployment(ctx, im.key); client.NotFound(err) {
		return nil, p.importStopped(ctx, im, "written", fmt.Errorf("%w; apply it first, because a backup has only its objects", err))
	}
	file, err := p.namelessFile()
	if err != nil {
		return nil, err
	}
	export := &objectExport{key: im.key, cluster: im.cluster, backup: im.backup}
	if err := p.receiveExport(ctx, c, export, file); err != nil {
		return nil, errors.Join(p.importStopped(ctx, im, "written", err), file.Close())
	}
	for _, text := range export.warnings {
		p.Warn("deployment/"+im.key, text)
	}
	return file, nil
}
