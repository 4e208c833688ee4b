package operate

import (
	"context"
	"fmt"
	"net/url"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/apply"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/progress"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/internal/client"
)

func (p commands) rolloutCommand() *cobra.Command {
	cmd := cli.Group(&cobra.Command{
		Use:   "rollout",
		Short: "Follow, pause and roll back changes to deployments",
		Example: `  oprc-pm rollout status Record --wait
  oprc-pm rollout undo Record`,
	})
	cmd.AddCommand(progress.RolloutStatusCommand(p.Env), p.rolloutActionCommand(client.Pause), p.rolloutActionCommand(client.Resume),
		p.rolloutHistoryCommand(), p.rolloutUndoCommand(), p.rolloutRestartCommand())
	return cmd
}

func (p commands) rolloutActionCommand(action string) *cobra.Command {
	var lose bool
	var revision uint64
	cmd := &cobra.Command{
		Use:   "pause DEPLOYMENT...",
		Short: "Pause rollouts",
		Long: `Pause rollouts. Changes in progress finish, but no further cluster is changed, even if
the deployment changes again. Use resume to continue.`,
		Example: `  oprc-pm rollout pause Record`,
	}
	if action == client.Resume {
		cmd = &cobra.Command{
			Use:   "resume DEPLOYMENT...",
			Short: "Resume paused rollouts, retry failed ones, or approve a canary",
			Long: `Resume paused rollouts, or retry failed ones. A retry repeats the check.

If a rollout has passed in its canaries and waits for an approval, resume gives it. With
--revision it approves that revision or nothing, so a newer one can't slip through. A
resume that lifts a pause, retries or has --lose-objects approves nothing.

If a restore or an import has paused a deployment with ClustersDiffer, resume rolls its
documents out as a new revision, with canaries and waves. That replaces what runs.

If a change would delete data grids and the objects in them, it waits, and describe
deployment shows which ones. --lose-objects allows the loss, but only for the change that
is planned now, not for later changes. To keep the objects, run objects export before, and
objects import when the rollout is complete.`,
			Example: `  oprc-pm rollout resume Record
  oprc-pm rollout resume Record --revision 4
  oprc-pm rollout resume Record --lose-objects`,
		}
		cmd.Flags().Uint64Var(&revision, "revision", 0, "approve only the revision with this `NUMBER`")
		apply.LoseObjectsFlag(cmd, &lose)
	}
	cmd.Args = cli.UsageArgs(cobra.MinimumNArgs(1))
	cmd.ValidArgsFunction = show.CompleteNames(p.Env, client.Deployments)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if cmd.Flags().Changed("revision") && (revision == 0 || lose || len(args) > 1) {
			return cli.Usagef("--revision needs a number from 1 and one deployment, and excludes --lose-objects")
		}
		return p.WithClient(func(c *client.Client) (err error) {
			for _, key := range args {
				if action == client.Resume && !lose {
					if approved, err := p.approve(cmd.Context(), c, key, revision); err != nil {
						return err
					} else if approved {
						continue
					}
				}
				allowed := false
				if lose {
					if allowed, err = p.loseObjects(cmd.Context(), c, key); err != nil {
						return err
					}
				}
				result, err := c.ActOnDeployment(cmd.Context(), key, action, client.WriteOptions{})
				if err != nil {
					return fmt.Errorf("%s deployment/%s: %w", action, key, err)
				}
				if !allowed || result.Status != "unchanged" { // the permission alone has released the change
					p.PrintWritten("deployment", key, result)
				}
				if action != client.Resume {
					continue
				}
				// resume alone does not release a change that would lose objects.
				if err := apply.TellStakes(cmd.Context(), p.Env, c, []progress.Applied{{Key: key, Changed: true}}, false); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return p.ClientFlags(cmd)
}

// approve approves a revision, and reports whether it was asked to. If revision is 0, it takes the one
// that waits for an approval, if any.
func (p commands) approve(ctx context.Context, c *client.Client, key string, revision uint64) (asked bool, _ error) {
	if revision == 0 {
		d, err := c.GetDeployment(ctx, key)
		if err != nil {
			return false, fmt.Errorf("resume deployment/%s: %w", key, err)
		}
		if !d.AwaitsApproval() {
			return false, nil
		}
		revision = d.RolloutStatus.Revision
	}
	if _, err := c.Approve(ctx, key, revision, client.WriteOptions{}); err != nil {
		return true, fmt.Errorf("approve deployment/%s: %w", key, err)
	}
	p.Printf("deployment/%s revision %d approved\n", key, revision)
	return true, nil
}

// loseObjects allows the currently planned change of a deployment to lose objects. It prints a
// confirmation only if the change needed the permission: most changes lose no objects.
func (p commands) loseObjects(ctx context.Context, c *client.Client, key string) (allowed bool, _ error) {
	result, err := c.ActOnDeployment(ctx, key, client.LoseObjects, client.WriteOptions{})
	if err != nil {
		return false, fmt.Errorf("let deployment/%s lose objects: %w", key, err)
	}
	if allowed = result.Status != "unchanged"; allowed {
		p.Printf("deployment/%s may lose objects by this change\n", key)
	}
	return allowed, nil
}

func (p commands) rolloutHistoryCommand() *cobra.Command {
	var output string
	cmd := p.ClientFlags(&cobra.Command{
		Use:   "history DEPLOYMENT",
		Short: "List the revisions of a deployment",
		Long: `List the stored revisions: the newest ones, and always the last one that ran everywhere.
undo rolls back to one of them.

CAUSE names the fields that differ from the revision before.`,
		Example: `  oprc-pm rollout history Record
  oprc-pm rollout history Record -o yaml`,
		Args:              cli.UsageArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: show.CompleteNames(p.Env, client.Deployments),
		RunE: func(cmd *cobra.Command, args []string) error {
			return show.PrintList(cmd.Context(), p.Env, client.Revisions, url.Values{"deployment": {args[0]}}, output)
		},
	})
	p.OutputFlag(cmd, &output)
	return cmd
}

func (p commands) rolloutUndoCommand() *cobra.Command {
	var revision uint64
	var wait time.Duration
	cmd := p.ClientFlags(&cobra.Command{
		Use:   "undo DEPLOYMENT",
		Short: "Roll back to an earlier revision",
		Long: `Roll a deployment back to an earlier revision. The default is the newest revision that ran
everywhere and differs from the current one, so each further undo goes back one more.
undo skips revisions that an earlier rollback rejected, and those that name deleted
clusters; pick one of those with --to-revision.

The rollback lifts a pause, and keeps the size of the waves. If the revision has run
everywhere before, it skips soak, canary and check, and waits for no offline cluster.
The deployment keeps the class and the functions of that revision, even if its package
differs, until you apply the deployment's own file again.`,
		Example: `  oprc-pm rollout undo Record
  oprc-pm rollout undo Record --to-revision=3 --wait`,
		Args:              cli.UsageArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: show.CompleteNames(p.Env, client.Deployments),
		RunE: func(cmd *cobra.Command, args []string) error {
			return p.WithClient(func(c *client.Client) error { return p.rolloutUndo(cmd.Context(), c, args[0], revision, wait) })
		},
	})
	cmd.Flags().Uint64Var(&revision, "to-revision", 0, "`NUMBER` of the revision (0: the last good one)")
	cli.WaitFlag(cmd, &wait, "wait up to this long until all clusters that are online run that revision")
	return cmd
}

func (p commands) rolloutUndo(ctx context.Context, c *client.Client, key string, revision uint64, wait time.Duration) error {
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
		p.Errorf("It keeps the class and the functions of that revision, whatever its package says, until its own file is applied again.\n")
	}
	if wait == 0 {
		return nil
	}
	return progress.WaitRunning(ctx, p.Env, c, []progress.Applied{{Key: key, Index: result.Index, Generation: result.Generation}}, wait)
}
