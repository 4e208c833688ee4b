package objects

import (
	"cmp"
	"context"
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
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/many"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/sitetext"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

const backupsHelp = `List the backups of a deployment's objects, the newest first, also after the deployment
was deleted. Each listed backup was read back when it was made; one that has been found
damaged since is marked. With more than ten clusters, the table has only the newest and
the pinned ones of each; --cluster shows the rest.

A deployment on a volume is backed up each day, with its changes, unless it was created
before release 1.0. This field sets another schedule, and {enabled: false} opts out:

  backup: {interval: 24h, keep: 7, changes: true, before_change: true}

With before_change, each cluster is also backed up just before a release changes it,
and before the deployment leaves it. With changes: true, the leader also collects the
changed objects of each site every minute, and the table says how far those reach.
The nodes need a destination (backup.s3 or backup.directory). Backups made with --now
rotate among themselves, and only if the deployment has scheduled backups.
If a backup has under half of the objects of an earlier one,
the earlier one is pinned: it stays until an admin removes the pin.

A backup with LOST has objects of a former volume that its site lacks. objects restore
--from-backup lost brings them back. --dismiss gives them up, and keeps the backup.

A backup is no snapshot while writers run: each object is read at another time.

` + many.Help

// listedClusters is the number of clusters up to which a table has all backups.
const listedClusters = 10

func (p commands) objectsBackupsCommand() *cobra.Command {
	var output, dismissed string
	var now bool
	var choice many.Choice
	cmd := p.objectsFlags(&choice.Cluster, &cobra.Command{
		Use:   "backups DEPLOYMENT [--now | --dismiss ID]",
		Short: "List the backups of a deployment's objects, or make one",
		Long:  backupsHelp,
		Example: `  oprc-pm objects backups cart
  oprc-pm objects backups meter --cluster edge-1 --now
  oprc-pm objects backups meter -l region=north --now
  oprc-pm objects backups meter --dismiss 20270102T140500Z-0f3a91c2
  oprc-pm objects restore meter --cluster edge-1 --from-backup latest`,
		Args: cli.UsageArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if dismissed != "" && (now || choice.IsMany()) {
				return cli.Usagef("--dismiss names one backup, and takes neither --now nor many clusters")
			}
			return p.WithClient(func(c *client.Client) error {
				switch {
				case dismissed != "":
					return p.dismissLoss(cmd.Context(), c, args[0], choice.Cluster, dismissed, output)
				case !now:
					return p.listBackups(cmd.Context(), c, args[0], output, &choice)
				case choice.IsMany():
					return p.backUpMany(cmd.Context(), c, args[0], output, &choice)
				}
				made, report, err := p.makeBackup(cmd.Context(), c, args[0], choice.Cluster)
				if err != nil {
					return err
				}
				return p.PrintReport(output, made, func() { p.Printf("deployment/%s: %s\n", args[0], report) })
			})
		},
	})
	cmd.Flags().BoolVar(&now, "now", false, "make a backup, and wait until it was read back")
	cmd.Flags().StringVar(&dismissed, "dismiss", "", "close the loss in the backup with this `ID`, although its site lacks some of those objects")
	choice.Flags(cmd)
	p.OutputFlag(cmd, &output)
	return cmd
}

// makeBackup makes a backup, and returns it with a sentence about it.
func (p commands) makeBackup(ctx context.Context, c *client.Client, key, cluster string) (_ model.ObjectBackup, report string, _ error) {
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
		return model.ObjectBackup{}, "", fmt.Errorf("back up the objects of deployment/%s: %w", key, err)
	}
	b := *made.Backup
	return b, fmt.Sprintf("backup %s has %s, and was read back (%s in %s)", cli.Cell(b.ID), model.Counted(b.Objects, "object"),
		sitetext.SizeText(b.Size), p.Now().Sub(begun).Round(10*time.Millisecond)), nil
}

// chosenBackups lists the backups of the chosen clusters.
func chosenBackups(ctx context.Context, c *client.Client, key string, choice *many.Choice) (backups []model.ObjectBackup, warnings []string, _ error) {
	if !choice.IsMany() {
		return c.ObjectBackups(ctx, key, choice.Cluster)
	}
	clusters, err := choice.Clusters(ctx, c)
	if err != nil {
		return nil, nil, err
	}
	isChosen := map[string]bool{"": true} // a backup without a cluster has the objects of all
	for _, cluster := range clusters {
		isChosen[cluster.Name] = true
	}
	backups, warnings, err = c.ObjectBackups(ctx, key, "")
	return slices.DeleteFunc(backups, func(b model.ObjectBackup) bool { return !isChosen[b.Cluster] }), warnings, err
}

func (p commands) listBackups(ctx context.Context, c *client.Client, key, output string, choice *many.Choice) error {
	// This call also finds a server that answers.
	d, err := c.GetDeployment(ctx, key)
	var backups []model.ObjectBackup
	var warnings []string
	if err == nil || client.IsNotFound(err) {
		backups, warnings, err = chosenBackups(ctx, c, key, choice)
	}
	if err != nil {
		return fmt.Errorf("list the backups of deployment/%s: %w", key, err)
	}
	if output != cli.OutputJSON && output != cli.OutputYAML {
		backups = fewerBackups(backups)
	}
	if err := show.PrintRows(p.Env, &show.Kind{Name: "backups", Tabulate: show.Tabulate(backupColumns(backups))}, backups, output); err != nil {
		return err
	}
	if state := d.BackedUp(); state.Type != "" && state.Reason != model.ReasonObjectsBackedUp {
		warnings = append(warnings, state.Message)
	} else if d.Key != "" && d.EffectiveBackup() == nil && d.Backup == nil {
		line := "backup: {interval: 24h}"
		if d.VolumeClaim != "" {
			line = model.DefaultBackupLine
		}
		warnings = append(warnings, "no backups are scheduled; to have them made, add "+line+" to the deployment")
	}
	if state := d.ObjectsKept(); state.Status == model.ConditionFalse {
		warnings = append(warnings, state.Message)
	}
	warnings = append(warnings, slowBackups(ctx, c, key, backups)...)
	p.Warn("deployment/"+key, warnings...)
	return nil
}

// manyObjects is the size of a backup from which the way through the data grid is worth a warning.
const manyObjects = 10_000

// slowBackups warns of the clusters whose large backups are read through the data grid.
func slowBackups(ctx context.Context, c *client.Client, key string, backups []model.ObjectBackup) []string {
	isLarge := map[string]bool{}
	for _, b := range backups {
		if b.Objects >= manyObjects {
			isLarge[b.Cluster] = true
		}
	}
	if len(isLarge) == 0 {
		return nil
	}
	units, _ := c.ListUnits(ctx, key) // a deleted deployment has none
	units = slices.DeleteFunc(units, func(u model.UnitStatus) bool { return !isLarge[u.Cluster] && !isLarge[""] })
	if how, isSlow := sitetext.Reading(units); isSlow {
		return []string{"backups " + how}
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
	hasChanges := slices.ContainsFunc(all, func(b backup) bool { return !b.ChangesUntil.IsZero() })
	return []show.Column[backup]{
		{Title: "ID", Value: func(b backup, _ time.Time) string { return b.ID }},
		{Title: "CLUSTER", Value: func(b backup, _ time.Time) string { return cmp.Or(b.Cluster, "(all)") }},
		{Title: "AGE", Value: func(b backup, now time.Time) string { return cli.Age(now, &b.CreatedAt) }},
		{Title: "OBJECTS", Value: func(b backup, _ time.Time) string { return strconv.Itoa(b.Objects) }},
		{Title: "SIZE", Value: func(b backup, _ time.Time) string { return sitetext.SizeText(b.Size) }},
		{Title: "KIND", Value: func(b backup, _ time.Time) string {
			kind := sitetext.BackupKind(b)
			if b.Pinned {
				kind += ", pinned"
			}
			if b.IsOpenLoss() {
				kind += ", LOST"
			}
			if b.Damaged {
				kind += ", DAMAGED"
			}
			return kind
		}},
		{Title: "CHANGES UNTIL", Wide: !hasChanges, Value: func(b backup, now time.Time) string {
			if b.ChangesUntil.IsZero() {
				return ""
			}
			return cli.Age(now, &b.ChangesUntil) + " ago"
		}},
		{Title: "PROJECT", Wide: oneProject, Value: func(b backup, _ time.Time) string { return b.Project }},
		{Title: "FILES", Wide: true, Value: func(b backup, _ time.Time) string { return strings.Join(b.Files, " ") }},
	}
}

// fetchBackup downloads the whole backup of an import into a temporary file.
func (p commands) fetchBackup(ctx context.Context, c *client.Client, im *objectImport) (*os.File, error) {
	if _, err := c.GetDeployment(ctx, im.key); client.IsNotFound(err) {
		return nil, p.importStopped(ctx, im, "written", fmt.Errorf("%w; apply it first, because a backup has only its objects", err))
	}
	file, err := p.namelessFile()
	if err != nil {
		return nil, err
	}
	export := &objectExport{key: im.key, cluster: im.cluster, backup: im.backup, prefix: im.prefix, allowed: im.allowed}
	if err := p.receiveExport(ctx, c, export, file); err != nil {
		return nil, errors.Join(p.importStopped(ctx, im, "written", err), file.Close())
	}
	if export.BackupID != "" && export.BackupID != im.backup {
		p.Errorf("deployment/%s: %s fetched%s\n", im.key, model.Counted(int(export.count.Load()), "object"), export.origin(p.Now()))
	}
	p.Warn("deployment/"+im.key, export.Warnings...)
	return file, nil
}
