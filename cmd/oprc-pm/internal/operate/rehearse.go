package operate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/apply"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/node"
	"github.com/oprc/oprc-pm/internal/rehearse"
)

// rehearseOptions are the flags of rehearse.
type rehearseOptions struct {
	apply.Source
	force bool
	take  bool

	drain, lose []string

	fromBackup, fromExport, config string
	unitStart, lookAhead           time.Duration

	output string
}

func (p commands) rehearseCommand() *cobra.Command {
	var o rehearseOptions
	defaults := rehearse.DefaultConfig()
	cmd := p.ClientFlags(&cobra.Command{
		Use:   "rehearse [-f FILE|DIR|-] [--drain CLUSTER] [--lose CLUSTER]",
		Short: "Try a change, or the loss of clusters, on a simulated copy of the platform",
		Long: `Copy the current state into a simulation of the same clusters, make the change there, and
report the result: which units start, stop and move, which objects are lost, which
deployments run in too few clusters, and how long it all takes. Nothing is written to the
platform, and no cluster is called.

The steps run in this order: apply the files, drain clusters, lose clusters. Each step
starts when the previous one has settled. Rules, delays and brakes follow the settings in
--config, or the defaults. Clusters that are down stay down. New units take --unit-start
to come up. The simulation assumes that every rollout.check passes.

The state comes from the server: all of it if you may read backups, otherwise the part that
you can read. --from-backup and --from-export need no server. An export has only the
desired state, so the simulation first starts everything in it.

The command exits with 0 if the outcome is harmless. It exits with 1 if there is new harm:
objects are lost, a deployment runs in too few clusters or can't be placed, or a rollout
is stuck.`,
		Example: `  oprc-pm rehearse -f change.yml
  oprc-pm rehearse -f change.yml --lose edge-7
  oprc-pm rehearse --lose edge-7 --lose edge-8 -o json
  oprc-pm rehearse --drain edge-1 --from-backup monday.backup`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return p.rehearse(cmd.Context(), o) },
	})
	apply.SourceFlags(cmd, &o.Source)
	flags := cmd.Flags()
	flags.BoolVar(&o.force, "force", false, "store packages even if they drop deployed classes")
	apply.TakeOverFlag(cmd, &o.take)
	flags.StringSliceVar(&o.drain, "drain", nil, "`CLUSTER` to drain; may be repeated")
	flags.StringSliceVar(&o.lose, "lose", nil, "`CLUSTER` that stops answering; may be repeated")
	flags.StringVar(&o.fromBackup, "from-backup", "", "start from the backup in `FILE`")
	flags.StringVar(&o.fromExport, "from-export", "", "start from the export in `FILE`")
	flags.StringVar(&o.config, "config", "", "`FILE` with the settings of the nodes")
	flags.DurationVar(&o.unitStart, "unit-start", defaults.UnitStartupTime, "how long a unit takes to come up")
	flags.DurationVar(&o.lookAhead, "look-ahead", defaults.StepTimeout, "maximum simulated time for each step, not counting waits for windows")
	p.UncheckedOutputFlag(cmd, &o.output)
	for _, name := range []string{"drain", "lose"} {
		p.FlagCompletion(cmd, name, show.CompleteNames(p.Env, client.Clusters))
	}
	return cmd
}

func (p commands) rehearse(ctx context.Context, o rehearseOptions) error {
	if err := o.check(); err != nil {
		return err
	}
	cfg, err := p.rehearsalConfig(o)
	if err != nil {
		return err
	}
	var set apply.Manifests
	if len(o.Files) > 0 {
		if set, err = apply.LoadSource(ctx, p.Env, o.Source, true); err != nil {
			return err
		}
		apply.WarnIneffective(p.Env, set)
		p.EndWarnings()
		set.Force, set.TakeOver = o.force, o.take
	}
	state, err := p.rehearsalState(ctx, o)
	if err != nil {
		return err
	}
	if err := apply.CheckRunnable(ctx, p.Env, state, set); err != nil {
		return err
	}
	if err := p.locateForRehearsal(ctx, o, state, set); err != nil {
		return err
	}
	if err := apply.TellNamed(ctx, p.Env, state, set.Functions, o.Strict); err != nil {
		return err
	}
	if err := apply.KeepSwitches(ctx, p.Env, state, &set); err != nil {
		return err
	}
	targets, err := apply.StateTargets(state)
	if err != nil {
		return err
	}
	apply.WarnOfTargets(p.Env, set, targets)
	report, err := p.runRehearsal(ctx, state, cfg, rehearse.Plan{Apply: documentsOf(set), Drain: o.drain, Lose: o.lose})
	if err != nil {
		return fmt.Errorf("rehearse: %w%s", err, apply.ForceHint(err, o.force))
	}
	err = p.PrintReport(o.output, report, func() { p.printRehearsal(report, o.output == cli.OutputWide) })
	return cmp.Or(err, cli.ExitIf(report.Harmful, cli.ExitFailure))
}

// locateForRehearsal gives the modules in the files the URLs that apply would give them.
func (p commands) locateForRehearsal(ctx context.Context, o rehearseOptions, state *rehearse.State, set apply.Manifests) error {
	if o.fromBackup != "" || o.fromExport != "" {
		set.Modules.LocateStored(ctx, state, set.Set)
		return nil
	}
	return p.WithClient(func(c *client.Client) error {
		return set.Modules.Locate(ctx, c)
	})
}

func (o rehearseOptions) check() error {
	switch {
	case len(o.Files)+len(o.drain)+len(o.lose) == 0:
		return cli.Usagef("say what to rehearse: -f FILE, --drain CLUSTER or --lose CLUSTER")
	case o.fromBackup != "" && o.fromExport != "":
		return cli.Usagef("give --from-backup or --from-export, not both")
	case o.unitStart < 0:
		return cli.Usagef("--unit-start must not be negative")
	case o.lookAhead <= 0:
		return cli.Usagef("--look-ahead must be longer than 0")
	}
	return cli.CheckOutput(o.output)
}

func (p commands) rehearsalConfig(o rehearseOptions) (rehearse.Config, error) {
	cfg := rehearse.DefaultConfig()
	cfg.UnitStartupTime, cfg.StepTimeout = o.unitStart, o.lookAhead
	if o.config == "" {
		return cfg, nil
	}
	settings, err := p.ServerConfig(o.config)
	if err != nil {
		return cfg, err
	}
	crms, err := node.CRMConfig(settings)
	if err != nil {
		return cfg, err
	}
	cfg.Control = node.ControlConfig(settings, crms.LocalClusters())
	return cfg, nil
}

func documentsOf(set apply.Manifests) rehearse.Documents {
	return rehearse.Documents{Clusters: set.Clusters, Packages: set.Packages, Versions: set.Versions, Deployments: set.Deployments, Force: set.Force}
}

// progressEvery is the interval between progress messages of a rehearsal.
const progressEvery = 2 * time.Second

// runRehearsal runs the rehearsal and reports its progress. The reporter must run outside the
// rehearsal, because time is simulated inside it.
func (p commands) runRehearsal(ctx context.Context, state *rehearse.State, cfg rehearse.Config, plan rehearse.Plan) (rehearse.Report, error) {
	var stage atomic.Pointer[string]
	cfg.OnProgress = func(step string, passed time.Duration) {
		text := fmt.Sprintf("%s: %s later", step, cli.HumanDuration(passed))
		stage.Store(&text)
	}
	last := ""
	stop := cli.Every(progressEvery, func() {
		if text := stage.Load(); text != nil && *text != last {
			last = *text
			p.Errorf("%s\n", last)
		}
	})
	report, err := rehearse.Run(ctx, state, cfg, plan)
	stop()
	if ctx.Err() != nil {
		err = errors.Join(ctx.Err(), err)
	}
	return report, err
}
