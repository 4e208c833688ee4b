package show

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/jsonpath"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/revisiontext"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/sitetext"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/storage"
)

// getOptions are the flags of get.
type getOptions struct {
	output      string
	watch       bool
	limit       int
	consistency string
	selectors   []string
	noHeaders   bool
	// path, if not nil, takes the documents in place of a listing.
	path *jsonpath.Printer
}

func (p commands) getCommand() *cobra.Command {
	var o getOptions
	cmd := p.ClientFlags(&cobra.Command{
		Use:   "get KIND [NAME...] | KIND/NAME...",
		Short: "List resources, or show some by name",
		Long: `List resources of a kind, or show some by name. The kinds are packages,
deployments, classes, functions, clusters, units, revisions, events, records,
runtimes, members and runtime-states. get versions PACKAGE lists the versions of one
package, with the deployments that pin each and the environments that run it.

Records (older name: runtimes) are what the clusters themselves report as running, so
every cluster is queried. A cluster that does not respond is named on stderr, and the
others are still listed.

A table with the units of more than 50 deployments names their revisions, but not their
images, which cost a request for each deployment. -o wide always has the images.

--project shows only what is in that project. Clusters and members are in none, and are
always shown. OPRC_PROJECT does not filter.

-o name prints KIND/NAME, which other commands take. -o jsonpath=TEMPLATE works as in
kubectl: it sees one named document as it is, and a list as {"items": [...]}.

With --watch the command prints the list and then every change to it, even across
restarts of the server. You can watch a name that does not exist yet. With -o json each
change is one line, in the format of the API.`,
		Example: `  oprc-pm get packages,deployments
  oprc-pm get deployment Record -o yaml
  oprc-pm get deployments --package example --watch
  oprc-pm get units --deployment Record -o wide
  oprc-pm get clusters -o wide --watch
  oprc-pm get clusters -l zone=eu -o name
  oprc-pm get deployment Record -o jsonpath='{.condition}'
  oprc-pm get events --type Warning --since 1h
  oprc-pm get events --cluster edge-1 --since 2026-01-02
  oprc-pm get versions thumbs
  oprc-pm get revisions --deployment Record
  oprc-pm get records --cluster oaas-1
  oprc-pm get members -o json`,
		Args:              cli.UsageArgs(cobra.MinimumNArgs(1)),
		ValidArgsFunction: CompleteTargets(p.Env, func(*Kind) bool { return true }),
		RunE: func(cmd *cobra.Command, args []string) error {
			return p.get(cmd, args, o)
		},
	})
	cmd.Flags().StringVarP(&o.output, "output", "o", cli.OutputTable, "table, wide, json, yaml, name or jsonpath=TEMPLATE")
	p.FixedCompletion(cmd, "output", cli.OutputTable, cli.OutputWide, cli.OutputJSON, cli.OutputYAML, jsonpath.OutputName, jsonpath.OutputJSONPath+"=")
	cmd.Flags().BoolVar(&o.noHeaders, "no-headers", false, "print tables without their first line")
	cmd.Flags().StringArrayVarP(&o.selectors, "selector", "l", nil, "clusters whose labels fit a `SELECTOR`, such as zone=eu,tier!=edge or 'zone in (eu,us)'; if it is repeated, all must fit")
	cmd.Flags().BoolVarP(&o.watch, "watch", "w", false, "after the list, print every change")
	cmd.Flags().IntVar(&o.limit, "limit", 0, "maximum number of items (0: all; for events, the newest 500)")
	cmd.Flags().StringVar(&o.consistency, "consistency", "", "linearizable (default) or stale; lease means linearizable")
	addFilterFlags(cmd)
	p.FlagCompletion(cmd, "cluster", CompleteNames(p.Env, client.Clusters))
	p.FixedCompletion(cmd, "consistency", "linearizable", "lease", "stale")
	return cmd
}

func (p commands) get(cmd *cobra.Command, args []string, o getOptions) error {
	pkg, asksVersions, err := versionsOf(args)
	if err != nil {
		return err
	}
	if o.path, err = jsonpath.NewPrinter(o.output); err != nil {
		return err
	}
	if asksVersions {
		return p.WithClient(func(c *client.Client) error { return p.getVersions(cmd.Context(), c, pkg, o) })
	}
	targets, err := ParseTargets(args)
	if err != nil {
		return err
	}
	if o.output == cli.OutputJSON && len(targets) > len(args) {
		return cli.Usagef("--output json prints one list, so it takes one kind; use yaml, name or jsonpath for several")
	}
	if o.limit < 0 {
		return cli.Usagef("--limit must not be negative")
	}
	return p.WithClient(func(c *client.Client) error {
		groups := groupTargets(targets)
		for i := range groups {
			if err := groups[i].setSelector(strings.Join(slices.DeleteFunc(slices.Clone(o.selectors), func(s string) bool { return strings.TrimSpace(s) == "" }), ",")); err != nil {
				return err
			}
		}
		if groups[0].selector != nil {
			if clusters, err := c.ListClusters(cmd.Context()); err == nil { // the listing below reports a failure
				cli.WarnOfUnknownKeys(p.Err, o.selectors, clusters)
			}
		}
		if o.watch {
			return p.getWatch(cmd, c, groups, o)
		}
		for i, group := range groups {
			query, err := queryOf(cmd, group.kind)
			if err != nil {
				return err
			}
			if o.consistency != "" {
				query.Set("consistency", o.consistency)
			}
			if group.project, err = p.projectFilter(cmd, c, group.kind, query); err != nil {
				return err
			}
			if i > 0 && !o.noHeaders && (o.output == cli.OutputTable || o.output == cli.OutputWide) {
				p.Printf("\n")
			}
			more, err := p.getGroup(cmd.Context(), c, group, query, o, len(targets) == 1)
			if err != nil {
				return err
			}
			if more {
				p.warnMore(group.kind, o.limit)
			}
		}
		if o.path != nil {
			return o.path.Print(p.Env, len(targets) == 1 && targets[0].Name != "")
		}
		return nil
	})
}

// getGroup prints the documents of a group as they arrive. alone means that it is the only group.
func (p commands) getGroup(ctx context.Context, c *client.Client, g targetGroup, query url.Values, o getOptions, alone bool) (more bool, err error) {
	list := &Listing{Env: p.Env, Kind: g.kind, Output: o.output, single: alone && len(g.names) == 1, titled: o.noHeaders}
	g.withPackage = g.kind.Collection == client.Functions && o.output == cli.OutputWide
	first, count, recap := true, 0, new(sitetext.Recap)
	facts := revisiontext.NewUnitFacts(c, pick(query, "consistency"), query.Get("env"), o.output == cli.OutputWide)
	isTable, notes := o.output == cli.OutputTable || o.output == cli.OutputWide, revisiontext.NewNotes()
	more, err = eachFound(ctx, c, g, query, o.limit, func(part client.List) error {
		if first {
			p.warnFailed(part.FailedClusters)
			p.warnOld(part.Meta)
		}
		first, count = false, count+len(part.Items)
		if o.path != nil {
			return o.path.Add(part.Items)
		}
		if isTable && g.kind.event == storage.KindDeployment {
			if err := notes.Add(part.Items); err != nil {
				return err
			}
		}
		if isTable && g.kind.Collection == client.Clusters {
			if err := recap.Add(part.Items); err != nil {
				return err
			}
		}
		if isTable && g.kind.event == storage.KindUnit {
			if err := facts.AddTo(ctx, part.Items); err != nil {
				return err
			}
		}
		return list.Add(part.Items)
	})
	if err != nil {
		return more, err
	}
	if o.path == nil {
		list.End()
	}
	notes.Print(p.Env)
	if !more && !o.noHeaders {
		p.Errorf("%s", recap)
	}
	if list.single && count > 1 {
		err = p.warnOfNamesakes(ctx, c, g, count, o.output == cli.OutputJSON || o.output == cli.OutputYAML || o.path != nil)
	}
	return more, err
}

// warnMore warns that a list is incomplete.
func (p commands) warnMore(k *Kind, limit int) {
	text := "there are more"
	if k.newest > 0 {
		text = "there are older ones"
	}
	if limit == 0 {
		p.Errorf("%s; --limit shows more than %d\n", text, k.newest)
		return
	}
	p.Errorf("%s; --limit %d was reached\n", text, limit)
}

// warnFailed names the clusters that are missing from a list.
func (p commands) warnFailed(failed []client.FailedCluster) {
	for _, f := range failed {
		switch f.Class {
		case "": // a count, not a name
			p.Errorf("warning: %s clusters did not answer; what they hold is missing here\n", cli.Cell(f.Name))
		case "truncated":
			p.Errorf("warning: cluster %s holds more than is listed here\n", cli.Cell(f.Name))
		default:
			p.Errorf("warning: cluster %s did not answer (%s); what it holds is missing here\n", cli.Cell(f.Name), failureText(f.Class))
		}
	}
}

// failureText explains why a cluster did not respond. An unknown class is shown as it is.
func failureText(class string) string {
	switch class {
	case "circuit_open":
		return "it was skipped, since it has not answered for some time"
	case "timeout":
		return "no answer in time"
	case "retryable":
		return "it cannot be reached, or has a fault"
	case "terminal", "fenced":
		return "it refused"
	case "not_supported":
		return "its CRM cannot list"
	case "no_client":
		return "this node does not know how to reach it"
	case "busy":
		return "too many requests are queued for it"
	}
	return cli.Cell(class)
}

// oldAfter is how long a node may be out of contact with the leader before its local reads are
// marked as stale. It allows for a few lost heartbeats.
const oldAfter = 3 * time.Second

// warnOld warns that the response may be stale.
func (p commands) warnOld(m client.Meta) {
	switch {
	case m.LastContact < 0:
		_, _ = fmt.Fprintln(p.Err, "warning: the node that answered has not heard from a leader yet; this may be out of date")
	case m.LastContact > oldAfter:
		p.Errorf("warning: the node that answered last heard from the leader %s ago; this may be out of date\n", cli.HumanDuration(m.LastContact))
	}
}

// targetGroup is the targets of one kind.
type targetGroup struct {
	kind  *Kind
	names []string
	// project, if not nil, narrows the group to one project.
	project *projectFilter
	// selector, if not nil, narrows it by labels.
	selector labels.Selector
	// withPackage adds the member "package" to each function, which the API does not.
	withPackage bool
}

// groupTargets joins targets of the same kind, in order.
func groupTargets(targets []Target) []targetGroup {
	var groups []targetGroup
	for _, t := range targets {
		i := slices.IndexFunc(groups, func(g targetGroup) bool { return g.kind == t.Kind })
		if i < 0 {
			i = len(groups)
			groups = append(groups, targetGroup{kind: t.Kind})
		}
		if t.Name != "" {
			groups[i].names = append(groups[i].names, t.Name)
		}
	}
	return groups
}
