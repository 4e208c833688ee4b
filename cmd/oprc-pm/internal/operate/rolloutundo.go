package operate

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/progress"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/revisiontext"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/client/plans"
	"github.com/oprc/oprc-pm/model"
)

// This file lists the revisions of a deployment, and returns to one.

func (p commands) rolloutHistoryCommand() *cobra.Command {
	var output string
	cmd := p.ClientFlags(&cobra.Command{
		Use:   "history DEPLOYMENT",
		Short: "List the revisions of a deployment",
		Long: `List the stored revisions: the newest ten, the last five good ones, and each one that a
cluster still runs. undo rolls back to one of them.

RESULT says how the rollout has ended. CAUSE names the images and the other fields that differ
from the revision before.`,
		Example: `  oprc-pm rollout history Record
  oprc-pm rollout history Record -o yaml`,
		Args:              cli.UsageArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: show.CompleteNames(p.Env, client.Deployments),
		RunE: func(cmd *cobra.Command, args []string) error {
			if output == cli.OutputJSON || output == cli.OutputYAML {
				return show.PrintList(cmd.Context(), p.Env, client.Revisions, url.Values{"deployment": {args[0]}}, output)
			}
			return p.WithClient(func(c *client.Client) error { return p.rolloutHistory(cmd.Context(), c, args[0], output) })
		},
	})
	p.OutputFlag(cmd, &output)
	return cmd
}

func (p commands) rolloutHistory(ctx context.Context, c *client.Client, key, output string) error {
	d, err := c.GetDeployment(ctx, key)
	if err != nil {
		return err
	}
	revisions, err := c.ListRevisions(ctx, key)
	if err != nil {
		return err
	}
	rows, err := revisiontext.History(revisions, d.RolloutStatus)
	if err != nil {
		return err
	}
	kind, err := show.KindByName(client.Revisions)
	if err != nil {
		return err
	}
	return show.PrintRows(p.Env, kind, rows, output)
}

func (p commands) rolloutUndoCommand() *cobra.Command {
	var revision uint64
	var dryRun bool
	var wait time.Duration
	cmd := p.ClientFlags(&cobra.Command{
		Use:   "undo DEPLOYMENT",
		Short: "Roll back to an earlier revision",
		Long: `Roll a deployment back to an earlier revision. While a rollout is open, the default is the
good revision, or the one that you have reverted your file to. Otherwise it is the newest
good revision that differs from the current one, so each further undo goes back one more.
undo skips rejected revisions, and those that name deleted clusters; pick one of those
with --to-revision.

The rollback lifts a pause, and keeps the size of the waves. If the revision is good, it
skips windows, soak, canary and check, and waits for no offline cluster. A rejected
revision goes out as an ordinary release. A class that runs everywhere keeps its sites.
The deployment keeps the class and the functions of that revision, even if its package
differs, until you apply the deployment's own file again.

The command prints each change, including those to the settings of single clusters
(env_overrides). It brings back no objects; objects restore does that.`,
		Example: `  oprc-pm rollout undo Record --dry-run
  oprc-pm rollout undo Record --to-revision=3 --wait`,
		Args:              cli.UsageArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: show.CompleteNames(p.Env, client.Deployments),
		RunE: func(cmd *cobra.Command, args []string) error {
			return p.WithClient(func(c *client.Client) error {
				if dryRun {
					return p.previewUndo(cmd.Context(), c, args[0], revision)
				}
				return p.rolloutUndo(cmd.Context(), c, args[0], revision, wait)
			})
		},
	})
	cmd.Flags().Uint64Var(&revision, "to-revision", 0, "`NUMBER` of the revision (0: the last good one)")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "print what would change, and change nothing")
	cli.WaitFlag(cmd, &wait, "wait up to this long until all clusters that are online run that revision")
	return cmd
}

func (p commands) previewUndo(ctx context.Context, c *client.Client, key string, revision uint64) error {
	revisions, err := c.ListRevisions(ctx, key)
	if err != nil {
		return fmt.Errorf("undo deployment/%s: %w", key, err)
	}
	planned, err := plans.OfRollback(ctx, c, key, revision)
	if err != nil {
		return fmt.Errorf("undo deployment/%s: %w", key, err)
	}
	if planned.Would != "update" { // the document stays
		p.Printf("deployment/%s unchanged: it is at revision %d (dry run)\n", key, planned.Revision)
		return nil
	}
	p.Printf("deployment/%s would be rolled back to revision %d (dry run)\n", key, planned.Revision)
	if planned.Waits != "" {
		p.Warn("deployment/"+key, "the rollback would wait: "+planned.Waits)
	}
	if planned.Notice != "" {
		p.Warn("deployment/"+key, planned.Notice)
	}
	return p.printRollback(revisions, planned.Revision, planned.Restores)
}

// printRollback prints the changes from the newest revision to another one. restored is the document of the rollback,
// or nil if that is the revision's own.
func (p commands) printRollback(revisions []model.Revision, to uint64, restored *model.Deployment) error {
	at := slices.IndexFunc(revisions, func(r model.Revision) bool { return r.Revision == to })
	if at < 0 {
		return nil
	}
	target, from := revisions[at], len(revisions)-1
	if from > at+1 && revisions[from].HasContentOf(&target) {
		from-- // the file was reverted, but the clusters may still run the revision before that
	}
	if d := &target.Deployment; restored != nil {
		d.Placement, d.TargetEnvs, d.AvailableEnvs, d.EnvOverrides = restored.Placement, restored.TargetEnvs, restored.AvailableEnvs, restored.EnvOverrides
	}
	lines, err := revisiontext.OfRollback(revisions[from], target)
	for _, line := range lines {
		p.Printf("  %s\n", cli.Cell(line))
	}
	return err
}

func (p commands) rolloutUndo(ctx context.Context, c *client.Client, key string, revision uint64, wait time.Duration) error {
	revisions, _ := c.ListRevisions(ctx, key) // the rollback matters more than its description
	result, err := c.Rollback(ctx, key, revision, client.WriteOptions{})
	if err != nil {
		return fmt.Errorf("undo deployment/%s: %w", key, err)
	}
	text := "deployment/" + key + " is being rolled back to revision " + cli.UintText(result.Revision)
	if result.Status == "unchanged" {
		text = "deployment/" + key + " unchanged: it is at revision " + cli.UintText(result.Revision)
	}
	p.Printf("%s\n", text)
	if result.Status != "unchanged" {
		stored, err := c.GetDeployment(ctx, key)
		if err == nil {
			err = p.printRollback(revisions, result.Revision, &stored)
		}
		if err != nil {
			p.Warn("deployment/"+key, err.Error())
		}
		p.Errorf("It keeps the class and the functions of that revision until you apply a file that has this deployment. Put the good version into your files first.\n")
	}
	for _, warning := range result.Warnings {
		p.Warn("deployment/"+key, warning)
	}
	if wait == 0 {
		return nil
	}
	return progress.WaitRunning(ctx, p.Env, c, []progress.Applied{{Key: key, Index: result.Index, Generation: result.Generation}}, wait)
}
