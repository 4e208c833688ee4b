package apply

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/progress"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/client/plans"
	"github.com/oprc/oprc-pm/model"
)

// promoteOptions are the flags of promote.
type promoteOptions struct {
	model.Promotion
	version string
	dryRun  bool
	allowed model.Allowed
	wait    time.Duration
}

func (p commands) promoteCommand() *cobra.Command {
	var o promoteOptions
	cmd := p.ClientFlags(&cobra.Command{
		Use:   "promote PACKAGE --to NAME [--from NAME] [--version VERSION]",
		Short: "Pin deployments to the version that has passed elsewhere",
		Long: `Pin deployments of a package to one of its versions. A NAME is the key of a deployment,
a group, an environment or a cluster. An environment or a cluster selects the package's
deployments that are placed there, and a group is always taken whole.

With --from, the version is the one that has passed in the sources. Each source must have
completed its rollout, and be neither failing nor rolled back. With --version as well, the
sources must run that version, so that no newer release slips through.

--version alone pins without a source, for a first pin or a hotfix. --version latest removes
the pin, so that the deployments follow the package again.

All targets change in one write, which also ends their rollbacks. Each then rolls out under
its own policy. --wait and its exit codes are those of apply.`,
		Example: `  oprc-pm promote thumbs --from dev --to staging --wait
  oprc-pm promote thumbs --from staging --to production --version 1.4.0 --dry-run
  oprc-pm promote thumbs --to resize-prod --version 1.3.2`,
		Args:              cli.UsageArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: show.CompleteNames(p.Env, client.Packages),
		RunE: func(cmd *cobra.Command, args []string) error {
			if o.version != "" {
				o.Version = &o.version
			}
			switch {
			case len(o.To) == 0:
				return cli.Usagef("--to NAME is missing")
			case len(o.From) == 0 && o.Version == nil:
				return cli.Usagef("say what to promote: --from NAME, or --version VERSION")
			}
			return p.WithClient(func(c *client.Client) error { return p.promote(cmd.Context(), c, args[0], o) })
		},
	})
	f := cmd.Flags()
	f.StringSliceVar(&o.From, "from", nil, "`NAME` of the deployments in which the version has passed; may be repeated")
	f.StringSliceVar(&o.To, "to", nil, "`NAME` of the deployments to pin; may be repeated")
	f.StringVar(&o.version, "version", "", "the `VERSION` to pin, or latest to remove the pin")
	f.BoolVar(&o.dryRun, "dry-run", false, "print the plan, and change nothing")
	cli.AllowFlag(cmd, &o.allowed)
	cli.WaitFlag(cmd, &o.wait, "wait up to this long until the rollouts are complete")
	return cmd
}

func (p commands) promote(ctx context.Context, c *client.Client, pkg string, o promoteOptions) error {
	var result model.PromotionResult
	var index uint64
	if err := p.Allowing(ctx, &o.allowed, func() (err error) {
		result, index, err = c.Promote(ctx, pkg, o.Promotion, o.allowed, o.dryRun)
		return err
	}); err != nil {
		return err
	}
	for _, warning := range result.Warnings {
		p.Errorf("warning: %s\n", cli.Cell(warning))
	}
	var found planSet
	var applied []progress.Applied
	for _, d := range result.Deployments {
		p.tellPromoted(d, result)
		found.Deployments = append(found.Deployments, d.Plan)
		applied = append(applied, progress.Applied{Key: d.Key, Index: index, Generation: d.Generation, Changed: d.Changed})
	}
	for _, planned := range found.Deployments {
		p.warnOfStakes(planned)
	}
	if o.dryRun {
		p.Printf("\n")
		p.printPlans(found, false)
		return nil
	}
	for _, planned := range plans.OneOfEachGroup(found.Deployments) {
		p.tellWaves("group "+planned.Group.Name, planned, "changes", "is")
		p.warnOfGroup(planned.Group)
	}
	for _, planned := range found.Deployments {
		if planned.Group == nil {
			p.tellWaves("deployment/"+planned.ID, planned, "changes", "is")
		}
	}
	if o.wait == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, o.wait, progress.ErrWaitOver)
	defer cancel()
	return progress.WaitRunning(ctx, p.Env, c, applied, o.wait)
}

// tellPromoted prints what a promotion does to one deployment.
func (p commands) tellPromoted(d model.PromotedDeployment, result model.PromotionResult) {
	text := "pinned to " + result.Version
	if result.Version == model.Latest {
		text = "follows the latest, without a pin"
	}
	switch {
	case !d.Changed:
		text = "unchanged: " + text
	case d.PreviousVersion != result.Version:
		text += " (was " + d.PreviousVersion + ")"
	}
	if !result.Stored {
		text += " (dry run)"
	}
	p.Printf("deployment/%s %s\n", d.Key, text)
	if d.EndsRollback != 0 {
		p.Errorf("deployment/%s: this ends its rollback to revision %d\n", d.Key, d.EndsRollback)
	}
	if len(d.RestoredFields) > 0 {
		p.Errorf("deployment/%s keeps what the rollback restored in %s, until its file is applied\n", d.Key, strings.Join(d.RestoredFields, ", "))
	}
	if d.Plan.Warning != "" && result.Stored {
		p.Warn("deployment/"+d.Key, d.Plan.Warning)
		p.EndWarnings()
	}
}
