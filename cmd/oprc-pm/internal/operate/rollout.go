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
			Short: "Resume paused rollouts, or retry failed ones",
			Long: `Resume paused rollouts, or retry failed ones.

If a change would delete data grids and the objects in them, it waits, and describe
deployment shows which ones. --lose-objects allows the loss, but only for the change that
is planned now, not for later changes. To keep the objects, run objects export before, and
objects import when the rollout is complete.`,
			Example: `  oprc-pm rollout resume Record
  oprc-pm rollout resume Record --lose-objects`,
		}
		apply.LoseObjectsFlag(cmd, &lose)
	}
	cmd.Args = cli.UsageArgs(cobra.MinimumNArgs(1))
	cmd.ValidArgsFunction = show.CompleteNames(p.Env, client.Deployments)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		c, err := p.Client()
		if err != nil {
			return err
		}
		defer c.Close()
		for _, key := range args {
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
	}
	return p.ClientFlags(cmd)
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

CAUSE names the fields that differ from the revision before. apply stores a package
and then its deployment, so one apply that changes both can make two revisions.`,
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
undo skips revisions that name deleted clusters; pick one of those with --to-revision.

The rollback creates a new generation and is rolled out like any other change. It also
lifts a pause. The deployment keeps the functions of that revision, even if its package
differs, until you apply the deployment's own file again.`,
		Example: `  oprc-pm rollout undo Record
  oprc-pm rollout undo Record --to-revision=3 --wait`,
		Args:              cli.UsageArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: show.CompleteNames(p.Env, client.Deployments),
		RunE: func(cmd *cobra.Command, args []string) error {
			return p.rolloutUndo(cmd.Context(), args[0], revision, wait)
		},
	})
	cmd.Flags().Uint64Var(&revision, "to-revision", 0, "`NUMBER` of the revision (0: the last good one)")
	cli.WaitFlag(cmd, &wait, "wait up to this long until the deployment is running")
	return cmd
}

func (p commands) rolloutUndo(ctx context.Context, key string, revision uint64, wait time.Duration) error {
	c, err := p.Client()
	if err != nil {
		return err
	}
	defer c.Close()
	result, err := c.Rollback(ctx, key, revision, client.WriteOptions{})
	if err != nil {
		return fmt.Errorf("undo deployment/%s: %w", key, err)
	}
	text := "deployment/" + key + " rolled back to revision " + cli.UintText(result.Revision)
	if result.Status == "unchanged" {
		text = "deployment/" + key + " unchanged: it is at revision " + cli.UintText(result.Revision)
	}
	p.Printf("%s\n", text)
	if result.Status != "unchanged" {
		p.Errorf("It keeps the functions of that revision, whatever its package says, until its own file is applied again.\n")
	}
	if wait == 0 {
		return nil
	}
	return progress.WaitRunning(ctx, p.Env, c, []progress.Applied{{Key: key, Index: result.Index, Generation: result.Generation}}, wait)
}
