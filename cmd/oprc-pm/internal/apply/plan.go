package apply

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/plantable"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/progress"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/client/plans"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
)

// planOptions are the flags of plan.
type planOptions struct {
	Source
	force  bool
	take   bool
	output string
}

func (p commands) planCommand() *cobra.Command {
	var o planOptions
	cmd := p.ClientFlags(&cobra.Command{
		Use:   "plan -f FILE|DIR|- | plan DEPLOYMENT...",
		Short: "Show where deployments would run, why, and what would change",
		Long: `Show where the deployments in the files would run: which clusters are selected and why,
and which units would be created, replaced, kept or removed, with their images. Packages
in the files are treated as if they were stored. Their other deployments are shown too, if
their units would change. Nothing is changed.

With names instead of files, the stored deployments are planned.

The command exits with 0 if nothing would change, and with 1 if something would.`,
		Example: `  oprc-pm plan -f deploy/examples/echo.yml
  oprc-pm plan -f deploy/examples -o json
  oprc-pm plan Record`,
		ValidArgsFunction: show.CompleteNames(p.Env, client.Deployments),
		RunE:              func(cmd *cobra.Command, args []string) error { return p.plan(cmd.Context(), args, o) },
	})
	SourceFlags(cmd, &o.Source)
	cmd.Flags().BoolVar(&o.force, "force", false, "plan packages even if they drop deployed classes")
	TakeOverFlag(cmd, &o.take)
	p.OutputFlag(cmd, &o.output)
	return cmd
}

func (p commands) plan(ctx context.Context, names []string, o planOptions) error {
	if len(names) > 0 && len(o.Files) > 0 {
		return cli.Usagef("give names or -f, not both")
	}
	if len(names)+len(o.Files) == 0 {
		return cli.Usagef("say what to plan: names of deployments, or -f FILE")
	}
	var set Manifests
	if len(names) == 0 {
		var err error
		if set, err = LoadSource(ctx, p.Env, o.Source, true); err != nil {
			return err
		}
		WarnIneffective(p.Env, set)
		p.EndWarnings()
	}
	set.Force, set.TakeOver = o.force, o.take
	return p.WithClient(func(c *client.Client) error {
		if err := CheckRunnable(ctx, p.Env, c, set); err != nil {
			return err
		}
		if err := set.Modules.Locate(ctx, c); err != nil {
			return err
		}
		if err := TellNamed(ctx, p.Env, c, set.Functions, o.Strict); err != nil {
			return err
		}
		if o.Strict {
			if err := refuseLostChecks(ctx, c, set); err != nil {
				return err
			}
		}
		if err := KeepSwitches(ctx, p.Env, c, &set); err != nil {
			return err
		}
		if err := p.tellUndone(ctx, c, set, o.Strict); err != nil {
			return err
		}
		if len(set.Deployments) > 0 {
			WarnOfTargets(p.Env, set, serverTargets(ctx, c))
		}
		found, err := p.askPlans(ctx, c, names, set)
		if err != nil {
			return err
		}
		for _, pkg := range found.Packages {
			if pkg.Would == "update" {
				if err := p.tellRolledBack(ctx, c, pkg.ID, set.images, set.hasDeployment); err != nil {
					return err
				}
			}
		}
		err = p.PrintReport(o.output, found, func() { p.printPlans(found, o.output == cli.OutputWide) })
		return cmp.Or(err, cli.ExitIf(found.changed(), cli.ExitFailure))
	})
}

// planSet is the machine-readable output of plan.
type planSet struct {
	Packages    []plans.Package `json:"packages"`
	Deployments []plans.Plan    `json:"deployments"`
}

func (s planSet) changed() bool {
	return slices.ContainsFunc(s.Deployments, plans.Plan.Changed) || slices.ContainsFunc(s.Packages, func(p plans.Package) bool {
		return p.Would != "nothing" || slices.ContainsFunc(p.Deployments, plans.Plan.Changed)
	})
}

// all returns the plans of the deployments in the files, and then those of the packages' other deployments.
func (s planSet) all() []plans.Plan {
	all := slices.Clone(s.Deployments)
	for _, pkg := range s.Packages {
		all = append(all, pkg.Deployments...)
	}
	return all
}

// askPlans requests the plans of a set, or of stored deployments. If a deployment's package is in
// the set, it is sent along, because it may not be stored yet.
func (p commands) askPlans(ctx context.Context, c *client.Client, names []string, set Manifests) (planSet, error) {
	done := p.NewCounter("planned")
	defer done.Clear()
	found := planSet{Packages: []plans.Package{}, Deployments: []plans.Plan{}}
	for _, name := range names {
		planned, err := plans.Get(ctx, c, name)
		if err != nil {
			return found, fmt.Errorf("plan deployment/%s: %w", name, cli.OrFile(err, name))
		}
		found.Deployments = append(found.Deployments, planned)
		done.Add()
	}
	sent := map[string]bool{}
	for _, pkg := range set.Packages {
		var along []model.Deployment
		for _, d := range set.Deployments {
			if d.PackageName == pkg.Name {
				along, sent[d.Key] = append(along, d), true
			}
		}
		planned, err := plans.OfPackage(ctx, c, pkg, along, set.Force)
		if client.DropsDeployed(err) {
			// Deployments may be moving to other packages of the set.
			if leaving, unknown := deploymentsOf(ctx, c, set, pkg); unknown == nil && leaving.complete {
				planned, err = plans.OfPackage(ctx, c, pkg, along, true)
			}
		}
		if err != nil {
			return found, fmt.Errorf("plan package/%s: %w", pkg.Name, err)
		}
		found.Deployments = append(found.Deployments, planned.Plans...)
		planned.Plans = nil // they are in the combined list
		planned.Deployments = slices.DeleteFunc(planned.Deployments, func(d plans.Plan) bool { return sent[d.ID] })
		found.Packages = append(found.Packages, planned)
		done.Add()
	}
	for _, d := range set.Deployments {
		if sent[d.Key] {
			continue
		}
		planned, err := planWithMembers(ctx, c, d, set)
		if err != nil {
			return found, fmt.Errorf("plan deployment/%s: %w", d.Key, err)
		}
		for _, one := range planned {
			found.Deployments, sent[one.ID] = append(found.Deployments, one), true
		}
		done.Add()
	}
	return found, nil
}

// printPlans prints plans as text.
func (p commands) printPlans(found planSet, wide bool) {
	for _, pkg := range found.Packages {
		p.Printf("package/%s: %s\n", pkg.ID, wouldText(pkg.Would))
		for _, d := range pkg.Deployments {
			if d.Changed() || d.Reason != "" {
				p.Printf("\ndeployment/%s: %s\n", d.ID, wouldText(d.Would))
				plantable.PrintProblems(p.Env, d)
				p.printSecrets(d)
				p.printChanges(d, wide)
			}
		}
		if pkg.Omitted > 0 {
			p.Printf("\n%d further deployments of the package were not checked\n", pkg.Omitted)
		}
	}
	for i, d := range found.Deployments {
		if i > 0 || len(found.Packages) > 0 {
			p.Printf("\n")
		}
		p.Printf("deployment/%s: %s\n", d.ID, wouldText(d.Would))
		plantable.PrintProblems(p.Env, d)
		plantable.PrintRequirements(p.Env, d)
		p.printSecrets(d)
		p.printChanges(d, wide)
	}
	for _, d := range plans.OneOfEachGroup(found.all()) {
		p.Printf("\n%s\n", cli.Cell(d.Group.Text()))
		if d.Group.Warning != "" {
			p.Printf("  warning: %s\n", cli.Cell(d.Group.Warning))
		}
		p.printWaves(d)
	}
}

func wouldText(would string) string {
	switch would {
	case "create":
		return "would be created"
	case "update":
		return "would be updated"
	case "roll":
		return "stays, its units would change"
	}
	return "nothing would change"
}

func (p commands) printChanges(d plans.Plan, wide bool) {
	plantable.Print(p.Env, d, wide)
	if d.Group == nil && len(d.Changes) > 0 {
		p.printWaves(d)
	}
}

func (p commands) printWaves(d plans.Plan) {
	if len(d.Waves) > 0 {
		p.Printf("  waves: %s\n", progress.WavesText(d.Waves))
	}
	for _, held := range d.Held {
		p.Printf("  %s\n", cli.Cell(held))
	}
}

// dryRunManifests prints what apply would do to each resource.
func (p commands) dryRunManifests(ctx context.Context, c *client.Client, set Manifests) error {
	for _, cluster := range set.Clusters {
		before, err := serverForm(ctx, c, client.Resource(client.Clusters, cluster.Name), model.ParseCluster, manifest.EncodeCluster)
		if err != nil {
			return fmt.Errorf("read cluster/%s: %w", cluster.Name, err)
		}
		after, err := manifest.Text(cluster, manifest.EncodeCluster)
		if err != nil {
			return err
		}
		would := map[bool]string{true: "nothing", false: "update"}[before == after]
		if before == "" {
			would = "create"
		}
		p.Printf("cluster/%s: %s (dry run)\n", cluster.Name, wouldText(would))
	}
	found, err := p.askPlans(ctx, c, nil, set)
	if err != nil {
		return err
	}
	for _, pkg := range found.Packages {
		p.Printf("package/%s: %s (dry run)\n", pkg.ID, wouldText(pkg.Would))
		for _, d := range pkg.Deployments {
			if d.Changed() {
				p.dryRunDeployment(d, set)
			}
		}
	}
	for _, d := range found.Deployments {
		p.dryRunDeployment(d, set)
	}
	for _, d := range plans.OneOfEachGroup(found.all()) {
		p.warnOfGroup(d.Group)
	}
	return nil
}

// dryRunDeployment prints what apply would do to a deployment, and warns if it would not run as
// specified. The same files may supply what it lacks.
func (p commands) dryRunDeployment(d plans.Plan, set Manifests) {
	p.Printf("deployment/%s: %s (dry run)\n", d.ID, wouldText(d.Would))
	switch {
	case set.Supplies(d.UnknownEnvs):
		// The files supply these clusters, but the plan was made without them.
	case d.Reason != "":
		_, _ = fmt.Fprintf(p.Err, "warning: deployment/%s cannot be placed (%s): %s\n", d.ID, cli.Cell(d.Reason), cli.Cell(d.Message))
	case d.Shortfall != "":
		_, _ = fmt.Fprintf(p.Err, "warning: deployment/%s would run in fewer clusters than needed: %s\n", d.ID, cli.Cell(d.Shortfall))
	}
	p.warnOfStakes(d)
}
