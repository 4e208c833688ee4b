package show

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

func (p commands) describeCommand() *cobra.Command {
	return p.ClientFlags(&cobra.Command{
		Use:   "describe KIND NAME... | KIND/NAME...",
		Short: "Show the details of a resource",
		Long: `Show a resource and everything that belongs to it:

  package     its classes, functions and deployments
  deployment  its conditions, rollout, placement with reasons, units and events
  cluster     its health, units and events

A healthy deployment gets a short form; plan and get events have the rest.
The output is meant for people. In scripts, use get -o json.`,
		Example: `  oprc-pm describe deployment Record
  oprc-pm describe package example
  oprc-pm describe cluster oaas-1`,
		Args:              cli.UsageArgs(cobra.MinimumNArgs(1)),
		ValidArgsFunction: CompleteTargets(p.Env, func(*Kind) bool { return true }),
		RunE:              func(cmd *cobra.Command, args []string) error { return p.describe(cmd.Context(), args) },
	})
}

func (p commands) describe(ctx context.Context, args []string) error {
	targets, err := ParseTargets(args)
	if err != nil {
		return err
	}
	return p.WithClient(func(c *client.Client) error {
		for i, t := range targets {
			if t.Name == "" {
				return cli.Usagef("say which of the %s to describe", t.Kind.Name)
			}
			g := targetGroup{kind: t.Kind, names: []string{t.Name}}
			found, err := fetch(ctx, c, g, url.Values{}, 0)
			if err == nil && len(found.Items) > 1 {
				err = p.warnOfNamesakes(ctx, c, g, len(found.Items), false)
			}
			if err != nil {
				return err
			}
			if i > 0 {
				p.Printf("\n")
			}
			d := &description{p: p, c: c, now: p.Now()}
			for n, raw := range found.Items {
				if n > 0 {
					p.Printf("---\n")
				}
				if err := d.describe(ctx, t.Kind, raw); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

// description prints one resource.
type description struct {
	p   commands
	c   *client.Client
	now time.Time
}

func (d *description) describe(ctx context.Context, k *Kind, raw json.RawMessage) error {
	switch k.Collection {
	case client.Packages:
		return decodeThen(raw, func(pkg model.Package) error { return d.describePackage(ctx, pkg) })
	case client.Deployments:
		return decodeThen(raw, func(dep model.Deployment) error { return d.describeDeployment(ctx, dep) })
	case client.Clusters:
		return decodeThen(raw, func(cluster clusterRow) error { return d.describeCluster(ctx, cluster) })
	}
	// Other kinds have nothing beyond their document.
	text, err := model.MarshalYAML(raw)
	if err != nil {
		return err
	}
	d.p.Printf("%s", text)
	return nil
}

func decodeThen[T any](raw json.RawMessage, fn func(T) error) error {
	var v T
	if err := json.Unmarshal(raw, &v); err != nil {
		return fmt.Errorf("decode document: %w", err)
	}
	return fn(v)
}

// fields prints aligned name: value lines; empty values are left out.
func (d *description) fields(pairs ...string) {
	width := 0
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			width = max(width, len(pairs[i]))
		}
	}
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			name := pairs[i]
			if name != "" {
				name += ":" // without a name, the value continues the previous line
			}
			d.p.Printf("%-*s  %s\n", width+1, name, cli.Cell(pairs[i+1]))
		}
	}
}

// section prints an indented table with a title, or "none" if it is empty.
func (d *description) section(title string, t cli.Table) {
	d.p.Printf("\n%s:", title)
	if len(t.Rows) == 0 {
		d.p.Printf("\n  none\n")
		return
	}
	d.p.PrintIndented(t)
}

// sectionIfAny is section for a table that is left out if it is empty.
func (d *description) sectionIfAny(title string, t cli.Table) {
	if len(t.Rows) > 0 {
		d.section(title, t)
	}
}

// when prints a time with how long ago it was.
func (d *description) when(t *time.Time) string {
	if t == nil || t.IsZero() {
		return ""
	}
	return fmt.Sprintf("%s (%s ago)", t.UTC().Format(time.RFC3339), cli.Age(d.now, t))
}

func metaText(m model.Meta) string {
	return fmt.Sprintf("%d (resource version %d)", m.Generation, m.ResourceVersion)
}

func (d *description) describePackage(ctx context.Context, pkg model.Package) error {
	disabled := ""
	if pkg.IsDisabled() {
		disabled = "yes"
	}
	d.fields("Package", pkg.Name, "Version", cli.Optional(pkg.Version),
		"Description", cli.Optional(pkg.Metadata.Description), "Author", cli.Optional(pkg.Metadata.Author),
		"Tags", strings.Join(pkg.Metadata.Tags, ", "), "Depends on", strings.Join(pkg.Dependencies, ", "),
		"Disabled", disabled, "Generation", metaText(pkg.Meta),
		"Created", d.when(pkg.CreatedAt), "Updated", d.when(pkg.UpdatedAt), "Changed by", senderText(pkg.ChangedBy))

	classes := cli.Table{Header: []string{"CLASS", "BINDING", "FUNCTION", "ACCESS", "STATELESS"}}
	for _, class := range pkg.Classes {
		if len(class.FunctionBindings) == 0 {
			classes.Rows = append(classes.Rows, []string{cli.Cell(class.Key), "-", "-", "-", "-"})
		}
		for i, b := range class.FunctionBindings {
			row := []string{cli.Cell(class.Key), cli.Cell(b.Name), cli.Cell(b.FunctionKey), cli.Cell(string(b.AccessModifier)), cli.YesNo(b.Stateless)}
			if i > 0 {
				row[0] = ""
			}
			classes.Rows = append(classes.Rows, row)
		}
	}
	d.section("Classes", classes)
	if err := sectionOf(d, "Functions", pkg.Functions, functionColumns); err != nil {
		return err
	}
	d.packageSecrets(pkg)
	return d.deploymentsSection(ctx, "Deployments", url.Values{"package_name": {pkg.Name}})
}

// deploymentsSection lists the deployments that query selects.
func (d *description) deploymentsSection(ctx context.Context, title string, query url.Values) error {
	deployments, err := d.c.ListDeployments(ctx, query)
	if err != nil {
		return err
	}
	return sectionOf(d, title, deployments, deploymentColumns)
}

// sectionOf prints a section with the table that get would print for these values.
func sectionOf[V, T any](d *description, title string, values []V, columns []Column[T]) error {
	raws, err := Documents(values)
	if err != nil {
		return err
	}
	t, err := Tabulate(columns)(raws, false, d.now)
	if err != nil {
		return err
	}
	d.section(title, t)
	return nil
}
