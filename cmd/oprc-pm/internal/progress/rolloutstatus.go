package progress

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/revisiontext"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/client/plans"
	"github.com/oprc/oprc-pm/model"
)

// RolloutStatusCommand returns the command rollout status.
func RolloutStatusCommand(env *cli.Env) *cobra.Command {
	p := commands{env}

	var wait time.Duration
	cmd := p.ClientFlags(&cobra.Command{
		Use:   "status DEPLOYMENT",
		Short: "Show the progress of a rollout",
		Long: `Show the phase of a rollout and how many clusters run the new revision. For a member of
a group, it shows the rollout of the whole group.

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
	if wait != 0 {
		return p.followRollout(ctx, c, key, wait)
	}
	rel, _, err := readRelease(ctx, c, key, nil)
	if err != nil {
		return err
	}
	revision, err := revisiontext.CurrentRevision(ctx, c, rel.lead())
	if err != nil {
		return err
	}
	p.Printf("%s\n", rolloutLine(rel, revision))
	p.printWaves(ctx, c, rel.lead())
	for _, line := range revisiontext.ResultNotes(rel.lead()) {
		p.Printf("  %s\n", line)
	}
	for _, f := range rel.findings(func(d model.Deployment) []string { return append(doubts(d), restarting(ctx, c, d)...) }) {
		if rel.isGroup() {
			f.text = f.about() + ": " + f.text
		}
		p.Printf("  %s\n", f.text)
	}
	for _, d := range rel {
		if err := p.printNotRunning(ctx, c, d); err != nil {
			return err
		}
	}
	return nil
}

// rolloutLine formats the state of a rollout, with the user's next steps below it.
func rolloutLine(rel release, revision model.Revision) string {
	return strings.Join(append([]string{rel.name() + " " + rel.text(revision)}, rel.afterword()...), "\n  ")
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

// doubts returns what the rollout state does not show: that the deployment runs with less than
// was requested, or that the state of its units is unknown.
func doubts(d model.Deployment) (lines []string) {
	for _, c := range d.Conditions {
		if (c.Type == model.ConditionPlanned || c.Type == model.ConditionReachable) && c.Status == model.ConditionFalse {
			lines = append(lines, fmt.Sprintf("%s is False (%s): %s", c.Type, cli.Cell(c.Reason), cli.Cell(c.Message)))
		}
	}
	return lines
}

// printNotRunning lists the units of a rollout that do not run, and why.
func (p commands) printNotRunning(ctx context.Context, c *client.Client, d model.Deployment) error {
	if d.RolloutStatus == nil || d.RolloutStatus.Phase == model.RolloutComplete && d.RolloutStatus.Reason == "" {
		return nil
	}
	units, err := c.ListUnits(ctx, d.Key)
	if err != nil && !client.IsNotFound(err) {
		return err
	}
	for _, u := range units {
		if text := show.UnitText(u); u.Revision == d.RolloutStatus.Revision && u.Phase != model.UnitRunning && text != "" {
			p.Printf("  %s in %s is %s: %s\n", u.ID, u.Cluster, show.UnitPhaseText(u), cli.Cell(text))
		}
	}
	return nil
}
