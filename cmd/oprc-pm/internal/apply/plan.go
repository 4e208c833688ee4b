package apply

import (
	"cmp"
	"context"
	"errors"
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
	plans.ApplyOptions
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
	versionFlag(cmd, &o.Version)
	cmd.Flags().BoolVar(&o.Force, "force", false, "plan packages even if they drop deployed classes")
	TakeOverFlag(cmd, &o.TakeOver)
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
	if len(names) > 0 && o.Version != "" {
		return cli.Usagef("--version needs -f FILE; to plan a stored deployment with another version, use promote --dry-run")
	}
	var set Manifests
	if len(names) == 0 {
		var err error
		if set, err = p.load(ctx, o.Source, true); err != nil {
			return err
		}
	}
	return p.WithClient(func(c *client.Client) (err error) {
		var found planSet
		if len(names) > 0 {
			found, err = plansOfStored(ctx, c, names)
		} else {
			preview := func(s *submission) error {
				answers, err := s.preview(ctx, manifest.DetailPlans)
				found = plansIn(answers)
				return errors.Join(err, s.tellPreview(ctx, answers))
			}
			err = p.submit(ctx, c, set, nil, o.ApplyOptions, preview)
			if model.CodeOf(err) == model.CodeForbidden && len(set.Clusters) > 0 && len(set.Packages)+len(set.Deployments) > 0 {
				p.Errorf("warning: this plans without the clusters of the files: %s\n", cli.Message(err.Error()))
				set.Clusters = nil
				err = p.submit(ctx, c, set, nil, o.ApplyOptions, preview)
			}
		}
		if err != nil {
			return err
		}
		p.Buffered(func() {
			err = p.PrintReport(o.output, found, func() { p.printPlans(found, o.output == cli.OutputWide) })
		})
		return cmp.Or(err, cli.ExitIf(found.changed(), cli.ExitFailure))
	})
}

// planSet is the machine-readable output of plan.
type planSet struct {
	Packages    []model.PackagePlan `json:"packages"`
	Versions    []model.PackagePlan `json:"versions,omitempty"`
	Deployments []model.Plan        `json:"deployments"`
}

func (s planSet) changed() bool {
	return slices.ContainsFunc(s.Deployments, model.Plan.Changed) || slices.ContainsFunc(slices.Concat(s.Packages, s.Versions), func(p model.PackagePlan) bool {
		return p.Would != "nothing" || slices.ContainsFunc(p.Deployments, model.Plan.Changed)
	})
}

// all returns the plans of the deployments in the files, and then those of the packages' other deployments.
func (s planSet) all() []model.Plan {
	all := slices.Clone(s.Deployments)
	for _, pkg := range s.Packages {
		all = append(all, pkg.Deployments...)
	}
	return all
}

func plansOfStored(ctx context.Context, c *client.Client, names []string) (planSet, error) {
	found := plansIn(nil)
	for _, name := range names {
		planned, err := plans.Get(ctx, c, name)
		if err != nil {
			return found, fmt.Errorf("plan deployment/%s: %w", name, cli.OrFile(err, name))
		}
		found.Deployments = append(found.Deployments, planned)
	}
	return found, nil
}

// wouldOf has what a dry run says for each outcome of a write.
var wouldOf = map[string]string{"created": "create", "updated": "update", "unchanged": "nothing"}

// plansIn collects the plans in the answers of a dry run.
func plansIn(answers []plans.ApplyResult) planSet {
	found := planSet{Packages: []model.PackagePlan{}, Deployments: []model.Plan{}}
	for _, answer := range answers {
		for i := range answer.Items {
			switch t := &answer.Items[i]; {
			case t.Plan != nil:
				found.Deployments = append(found.Deployments, *t.Plan)
			case t.Kind == manifest.KindVersion:
				found.Versions = append(found.Versions, model.PackagePlan{ID: t.Name, Would: wouldOf[t.Outcome], Deployments: []model.Plan{}})
			case t.Kind == manifest.KindPackage && wouldOf[t.Outcome] != "":
				pkg := model.PackagePlan{ID: t.Name, Would: wouldOf[t.Outcome], Deployments: []model.Plan{}, Omitted: t.Omitted}
				for _, other := range t.OtherDeployments {
					if other.Would != "" {
						pkg.Deployments = append(pkg.Deployments, other.Plan)
					}
				}
				found.Packages = append(found.Packages, pkg)
			}
		}
	}
	return found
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
	for _, version := range found.Versions {
		p.Printf("version/%s: %s\n", version.ID, wouldText(version.Would))
	}
	for i, d := range found.Deployments {
		if i > 0 || len(found.Packages)+len(found.Versions) > 0 {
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

func (p commands) printChanges(d model.Plan, wide bool) {
	plantable.Print(p.Env, d, wide)
	if d.Group == nil && len(d.Changes) > 0 {
		p.printWaves(d)
	}
}

func (p commands) printWaves(d model.Plan) {
	if len(d.Waves) > 0 {
		p.Printf("  waves: %s\n", progress.WavesText(d.Waves))
	}
	for _, held := range d.Held {
		p.Printf("  %s\n", cli.Cell(held))
	}
}

// dryRun prints what apply would do to each resource.
func (s *submission) dryRun(ctx context.Context) error {
	p, set := s.p, &s.set.targets
	answers, err := s.preview(ctx, manifest.DetailPlans)
	if err = errors.Join(err, s.tellPreview(ctx, answers)); err != nil {
		return err
	}
	for _, answer := range answers {
		for i := range answer.Items {
			if t := &answer.Items[i]; t.Kind == manifest.KindCluster {
				p.Printf("%s: %s (dry run)\n", t.ID(), wouldText(wouldOf[t.Outcome]))
			}
		}
	}
	found := plansIn(answers)
	for _, pkg := range found.Packages {
		p.Printf("package/%s: %s (dry run)\n", pkg.ID, wouldText(pkg.Would))
		for _, d := range pkg.Deployments {
			if d.Changed() {
				p.dryRunDeployment(d, set)
			}
		}
	}
	for _, version := range found.Versions {
		p.Printf("version/%s: %s (dry run)\n", version.ID, wouldText(version.Would))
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
func (p commands) dryRunDeployment(d model.Plan, set *manifest.Targets) {
	p.Printf("deployment/%s: %s (dry run)\n", d.ID, wouldText(d.Would))
	switch {
	case set.MayFillShortfall(d.UnknownEnvs):
		// The files supply these clusters, but the plan was made without them.
	case d.Reason != "":
		p.Errorf("warning: deployment/%s cannot be placed (%s): %s\n", d.ID, cli.Cell(d.Reason), cli.Cell(d.Message))
	case d.Shortfall != "":
		p.Errorf("warning: deployment/%s would run in fewer clusters than needed: %s\n", d.ID, cli.Cell(d.Shortfall))
	}
	p.warnOfStakes(d)
}
