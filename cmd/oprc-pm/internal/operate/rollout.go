package operate

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/apply"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/progress"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

func (p commands) rolloutCommand() *cobra.Command {
	cmd := cli.Group(&cobra.Command{
		Use:   "rollout",
		Short: "Follow, pause and roll back changes to deployments",
		Example: `  oprc-pm rollout status Record --wait
  oprc-pm rollout undo Record`,
	})
	cmd.AddCommand(progress.RolloutStatusCommand(p.Env), p.rolloutActionCommand(client.ActionPause), p.rolloutActionCommand(client.ActionResume),
		p.rolloutHistoryCommand(), p.rolloutUndoCommand(), p.rolloutRestartCommand())
	return cmd
}

func (p commands) rolloutActionCommand(action string) *cobra.Command {
	var lose, now bool
	var revision uint64
	var wait time.Duration
	cmd := &cobra.Command{
		Use:   "pause DEPLOYMENT...",
		Short: "Pause rollouts",
		Long: `Pause rollouts. Changes in progress finish, but no further cluster is changed, even if
the deployment changes again. Use resume to continue. For a member of a group
(rollout.group), the pause covers all members.`,
		Example: `  oprc-pm rollout pause Record`,
	}
	if action == client.ActionResume {
		cmd = &cobra.Command{
			Use:   "resume DEPLOYMENT...",
			Short: "Resume paused rollouts, retry failed ones, or approve a canary",
			Long: `Resume paused rollouts, or retry failed ones. A retry repeats the check.

If a rollout has passed in its canaries and waits for an approval, resume gives it. With
--revision it approves that revision or nothing, so a newer one can't slip through. A
resume that lifts a pause, retries or has --lose-objects or --now approves nothing.

--now is for an emergency: until this rollout ends, clusters change outside their windows.
Frozen clusters don't. Waves, checks and approvals stay, but backup.before_change makes no
backups. It needs the role operator.

If a restore or an import has paused a deployment with ClustersDiffer, resume rolls its
documents out as a new revision, with canaries and waves. That replaces what runs.

If a change would delete data grids and the objects in them, it waits, and describe
deployment shows which ones. --lose-objects allows the loss, but only for the change that
is planned now, not for later changes. To keep the objects, run objects export before, and
objects import when the rollout is complete.

For a member of a group (rollout.group), resume acts on all members. Only --lose-objects
covers just the deployments that you name.`,
			Example: `  oprc-pm rollout resume Record
  oprc-pm rollout resume Record --revision 4 --wait
  oprc-pm rollout resume Record --now
  oprc-pm rollout resume Record --lose-objects`,
		}
		cmd.Flags().Uint64Var(&revision, "revision", 0, "approve only the revision with this `NUMBER`")
		cmd.Flags().BoolVar(&now, "now", false, "change the clusters outside their windows, until this rollout ends")
		apply.LoseObjectsFlag(cmd, &lose)
		cli.WaitFlag(cmd, &wait, "wait up to this long until the rollout is complete")
	}
	cmd.Args = cli.UsageArgs(cobra.MinimumNArgs(1))
	cmd.ValidArgsFunction = show.CompleteNames(p.Env, client.Deployments)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		asked := rolloutAction{action, revision, lose, now}
		if cmd.Flags().Changed("revision") && (revision == 0 || !asked.mayApprove() || len(args) > 1) {
			return cli.Usagef("--revision needs a number from 1 and one deployment, and excludes --lose-objects and --now")
		}
		return p.WithClient(func(c *client.Client) error {
			applied, err := p.actOnRollouts(cmd.Context(), c, args, asked)
			if err != nil || wait == 0 {
				return err
			}
			return progress.WaitRunning(cmd.Context(), p.Env, c, applied, wait)
		})
	}
	return p.ClientFlags(cmd)
}

// rolloutAction is a pause, or a resume with its flags.
type rolloutAction struct {
	name      string
	revision  uint64
	lose, now bool
}

func (a rolloutAction) mayApprove() bool { return a.name == client.ActionResume && !a.lose && !a.now }

// actOnRollouts acts once on each group, because a second resume could approve what the first has only let through.
func (p commands) actOnRollouts(ctx context.Context, c *client.Client, keys []string, a rolloutAction) (applied []progress.Applied, _ error) {
	var covered, resumed []string
	for _, key := range keys {
		var result client.WriteResult
		var err error
		switch {
		case !slices.Contains(covered, key):
			result, err = p.actOnRollout(ctx, c, key, a)
			covered = append(covered, result.Members...)
			if a.name == client.ActionResume && result.Revision == 0 { // an approval has a revision
				resumed = append(resumed, coveredBy(key, result)...)
			}
		case a.lose:
			result, err = p.loseObjects(ctx, c, key)
		default:
			continue
		}
		if err != nil {
			return nil, err
		}
		applied = append(applied, progress.Applied{Key: key, Index: result.Index, Generation: result.Generation})
	}
	// resume alone does not release a change that would lose objects.
	changed := make([]progress.Applied, len(resumed))
	for i, key := range resumed {
		changed[i] = progress.Applied{Key: key, Changed: true}
	}
	return applied, apply.TellStakes(ctx, p.Env, c, changed, false)
}

func (p commands) actOnRollout(ctx context.Context, c *client.Client, key string, a rolloutAction) (result client.WriteResult, err error) {
	if a.mayApprove() {
		if result, err = p.approve(ctx, c, key, a.revision); err != nil || result.Status != "" {
			return result, err
		}
	}
	allowed := false
	if a.lose {
		if result, err = p.loseObjects(ctx, c, key); err != nil {
			return result, err
		}
		allowed = result.Status != "unchanged"
	}
	if a.now {
		if err := p.liftWindows(ctx, c, key); err != nil {
			return result, err
		}
	}
	if result, err = c.ActOnDeployment(ctx, key, a.name, client.WriteOptions{}); err != nil {
		return result, fmt.Errorf("%s deployment/%s: %w", a.name, key, err)
	}
	switch {
	case (allowed || a.now) && result.Status == "unchanged": // the permission alone has released the change
	case len(result.Members) > 1:
		p.Printf("%s %s\n", subjectOf(key, result.Group, result.Members), result.Status)
	default:
		p.PrintWritten("deployment", key, result)
	}
	return result, nil
}

// subjectOf names what a command has acted on: a group with all its members, or else the deployment.
func subjectOf(key, group string, members []string) string {
	if len(members) < 2 {
		return "deployment/" + key
	}
	return "group " + show.GroupText(group, members)
}

// coveredBy returns the keys of the deployments that a write has acted on.
func coveredBy(key string, result client.WriteResult) []string {
	if len(result.Members) == 0 {
		return []string{key}
	}
	return result.Members
}

// approve approves a revision. If revision is 0, it takes the one that waits for an approval. If there is none, the
// result has no status.
func (p commands) approve(ctx context.Context, c *client.Client, key string, revision uint64) (none client.WriteResult, _ error) {
	if revision == 0 {
		d, err := c.GetDeployment(ctx, key)
		if err != nil {
			return none, fmt.Errorf("resume deployment/%s: %w", key, err)
		}
		if !d.AwaitsApproval() {
			return none, nil
		}
		revision = d.RolloutStatus.Revision
	}
	result, err := c.Approve(ctx, key, revision, client.WriteOptions{})
	if err != nil {
		return none, fmt.Errorf("approve deployment/%s: %w", key, err)
	}
	p.Printf("%s revision %d approved\n", subjectOf(key, result.Group, result.Members), revision)
	return result, nil
}

// liftWindows lets the present rollout of a deployment change clusters outside their windows.
func (p commands) liftWindows(ctx context.Context, c *client.Client, key string) error {
	result, err := c.ActOnDeployment(ctx, key, client.ActionLiftWindows, client.WriteOptions{})
	subject := subjectOf(key, result.Group, result.Members)
	switch {
	case err != nil:
		return fmt.Errorf("lift the windows of deployment/%s: %w", key, err)
	case result.Status == "unchanged":
		p.Printf("%s revision %d waits for no window\n", subject, result.Revision)
	default:
		p.Printf("%s revision %d changes clusters outside their windows, until its rollout ends\n", subject, result.Revision)
	}
	switch frozen, err := frozenClustersOf(ctx, c, coveredBy(key, result)); {
	case err != nil: // the emergency must go on
		p.Errorf("warning: frozen clusters get no release, and it is not known which are frozen: %s\n", cli.Cell(err.Error()))
	case len(frozen) > 0:
		p.Errorf("warning: --now does not reach %s; to end the freeze, run oprc-pm clusters window previous --cluster %s\n",
			model.Counted(len(frozen), "frozen cluster"), strings.Join(frozen, ","))
	}
	return nil
}

// frozenClustersOf returns the frozen clusters in which one of the deployments has a unit.
func frozenClustersOf(ctx context.Context, c *client.Client, keys []string) (frozen []string, _ error) {
	hasUnit := map[string]bool{}
	for _, key := range keys {
		units, err := c.ListUnits(ctx, key)
		if err != nil {
			return nil, err
		}
		for _, u := range units {
			hasUnit[u.Cluster] = true
		}
	}
	clusters, err := c.ListClusters(ctx)
	for _, cluster := range clusters {
		if hasUnit[cluster.Name] && model.WindowOf(cluster.Window).IsFrozen() {
			frozen = append(frozen, cluster.Name)
		}
	}
	return frozen, err
}

// loseObjects allows the currently planned change of a deployment to lose objects. It prints a
// confirmation only if the change needed the permission: most changes lose no objects.
func (p commands) loseObjects(ctx context.Context, c *client.Client, key string) (client.WriteResult, error) {
	result, err := c.ActOnDeployment(ctx, key, client.ActionLoseObjects, client.WriteOptions{})
	if err != nil {
		return result, fmt.Errorf("let deployment/%s lose objects: %w", key, err)
	}
	if result.Status != "unchanged" {
		p.Printf("deployment/%s may lose objects by this change\n", key)
	}
	return result, nil
}
