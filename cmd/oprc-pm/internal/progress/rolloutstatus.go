package progress

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/client/plans"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// RolloutStatusCommand returns the command rollout status.
func RolloutStatusCommand(env *cli.Env) *cobra.Command {
	p := commands{env}

	var wait time.Duration
	cmd := p.ClientFlags(&cobra.Command{
		Use:   "status DEPLOYMENT",
		Short: "Show the progress of a rollout",
		Long: `Show the phase of a rollout and how many clusters run the new revision.

With --wait the command follows the rollout to its end. It exits with 0 when the rollout
is complete, and no pod from before a rollout restart --functions is left. It exits with 1
if the rollout failed, was rolled back or is paused, with 6 if it waits for an approval,
and with 5 on timeout, or as soon as the rollout waits for a window that opens later.`,
		Example: `  oprc-pm rollout status Record
  oprc-pm rollout status Record --wait=10m`,
		Args:              cli.UsageArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: show.CompleteNames(p.Env, client.Deployments),
		RunE: func(cmd *cobra.Command, args []string) error {
			return p.WithClient(func(c *client.Client) error { return p.rolloutStatus(cmd.Context(), c, args[0], wait) })
		},
	})
	cli.WaitFlag(cmd, &wait, "wait up to this long for the rollout to finish")
	return cmd
}

func (p commands) rolloutStatus(ctx context.Context, c *client.Client, key string, wait time.Duration) error {
	if wait == 0 {
		d, err := c.GetDeployment(ctx, key)
		if err != nil {
			return err
		}
		revision, err := show.CurrentRevision(ctx, c, d)
		if err != nil {
			return err
		}
		p.Printf("deployment/%s %s\n", key, rolloutLine(d, revision.Cause))
		p.printWaves(ctx, c, d)
		p.printDoubts(d)
		for _, line := range restarting(ctx, c, d) {
			p.Printf("  %s\n", line)
		}
		return p.printNotRunning(ctx, c, d)
	}
	return p.followRollout(ctx, c, key, wait)
}

// rolloutLine formats the state of a rollout, with the user's next steps below it.
func rolloutLine(d model.Deployment, cause string) string {
	return strings.Join(append([]string{show.RolloutText(d, cause)}, afterword(d)...), "\n  ")
}

// afterword returns the lines that follow the news of a rollout that has stopped: what serves, and the next steps.
func afterword(d model.Deployment) []string {
	lines := show.RolloutNext(d)
	if sites := d.Sites(); sites != nil && len(lines) > 0 {
		lines = slices.Insert(lines, 0, "Sites: "+sites.ServingText())
	}
	return lines
}

// printWaves prints the waves that are still to come, if windows give them times.
func (p commands) printWaves(ctx context.Context, c *client.Client, d model.Deployment) {
	if s := d.RolloutStatus; s == nil || s.Phase == model.RolloutComplete && s.Behind == nil || s.Phase == model.RolloutFailed {
		return
	}
	planned, err := plans.Get(ctx, c, d.Key)
	if err == nil && len(planned.Waves) > 0 && !planned.Waves[0].At.IsZero() { // the status is worth showing without them
		p.Printf("  waves: %s\n", WavesText(planned.Waves))
	}
}

// printDoubts prints what the rollout state does not show: that the deployment runs with less than
// was requested, or that the state of its units is unknown.
func (p commands) printDoubts(d model.Deployment) {
	for _, c := range d.Conditions {
		if (c.Type == model.ConditionPlanned || c.Type == model.ConditionReachable) && c.Status == model.ConditionFalse {
			p.Printf("  %s is False (%s): %s\n", c.Type, cli.Cell(c.Reason), cli.Cell(c.Message))
		}
	}
}

// printNotRunning lists the units of a rollout that do not run, and why.
func (p commands) printNotRunning(ctx context.Context, c *client.Client, d model.Deployment) error {
	if d.RolloutStatus == nil || d.RolloutStatus.Phase == model.RolloutComplete && d.RolloutStatus.Reason == "" {
		return nil
	}
	units, err := c.ListUnits(ctx, d.Key)
	if err != nil && !client.NotFound(err) {
		return err
	}
	for _, u := range units {
		if text := show.UnitText(u); u.Revision == d.RolloutStatus.Revision && u.Phase != model.UnitRunning && text != "" {
			p.Printf("  %s in %s is %s: %s\n", u.ID, u.Cluster, show.UnitPhaseText(u), cli.Cell(text))
		}
	}
	return nil
}

// followRollout prints the state of a rollout whenever it changes, to its end.
func (p commands) followRollout(ctx context.Context, c *client.Client, key string, wait time.Duration) (err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, wait, ErrWaitOver)
	defer cancel()
	var last model.Deployment
	var first, given uint64 // the generation and the revision that were followed
	said := ""
	var secrets missingSecrets
	defer func() { err = secrets.explain(err) }()
	err = follow(ctx, c, 0, []storage.Kind{storage.KindDeployment, storage.KindUnit}, func(index uint64) (bool, uint64, error) {
		raw, meta, err := c.GetRaw(ctx, client.Resource(client.Deployments, key), url.Values{"min_index": {cli.UintText(index)}})
		if err != nil {
			return false, 0, err
		}
		if last, err = model.ParseDeployment(raw); err != nil {
			return false, 0, err
		}
		if first == 0 {
			if last.RolloutStatus.AboutToReturn() {
				return false, meta.Index, nil // the rollback itself is the next write
			}
			first, given = last.Generation, last.Revision
		}
		revision, err := show.CurrentRevision(ctx, c, last)
		if err != nil {
			return false, 0, err
		}
		if show.RolloutOver(last) && last.DeletionRequestedAt == nil {
			// A change of the package leaves the generation as it is, so only the plan tells of it.
			planned, err := plans.Get(ctx, c, key)
			if err == nil && planned.Reason == "" && planned.Template != revision.Template && slices.ContainsFunc(planned.Changes, comes) {
				return false, meta.Index, nil
			}
		}
		if line := rolloutLine(last, revision.Cause); line != said {
			said = line
			p.Printf("deployment/%s %s\n", key, line)
		}
		if namesSecrets(revision.Deployment) {
			if err := secrets.look(ctx, c, key, meta.Index); err != nil {
				return false, 0, err
			}
			p.Printf("%s", secrets.news())
		}
		if ends, _ := ctx.Deadline(); restsUntil(last, ends) {
			return false, meta.Index, giveUpOnWindows(ctx, c, last)
		}
		return show.RolloutOver(last), meta.Index, nil
	}, func(change client.Change) bool {
		if strings.HasPrefix(change.Key, key+"/") {
			unit, err := model.ParseUnit(change.Document)
			return err == nil && blamesSecret(unit)
		}
		return change.Key == key
	})
	switch {
	case err != nil && errors.Is(context.Cause(ctx), ErrWaitOver):
		return cli.Timeoutf("after %v the rollout of deployment/%s is not over: %s", wait, key, cli.Cell(cmp.Or(last.Summary().Why, "no reason is given")))
	case err != nil:
		return err
	case last.RolloutStatus.Phase != model.RolloutComplete:
		return cli.ExitWith(exitCode(last), cli.ErrSilent)
	case last.Generation > first:
		// A rollback is a separate rollout, and that one succeeds.
		revision, err := show.CurrentRevision(ctx, c, last)
		if err == nil && revision.IsReturn() && revision.Revision > given {
			err = fmt.Errorf("the change of deployment/%s was rolled back: %s", key, causeOfRollback(ctx, c, key, revision))
		}
		if err != nil {
			return err
		}
	}
	return p.awaitRestart(ctx, c, last, wait)
}
