package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/internal/client"
)

// getOptions are the flags of get.
type getOptions struct {
	output      string
	watch       bool
	limit       int
	consistency string
}

func (p *program) getCommand() *cobra.Command {
	var o getOptions
	cmd := p.clientFlags(&cobra.Command{
		Use:   "get KIND [NAME...] | KIND/NAME...",
		Short: "List resources, or show some by name",
		Long: `List resources of a kind, or show some by name. The kinds are packages,
deployments, classes, functions, clusters, units, revisions, events, records,
runtimes, members and runtime-states.

Records (and runtimes, their older name) are what the clusters themselves say
they run: every cluster is asked. One that does not answer is named on stderr,
and the others are listed all the same.

With --watch the list is followed by every change to it, as it happens, also
across restarts of the server; a name need not exist yet. With -o json each
change is one line: the change as the API tells it.`,
		Example: `  oprc-pm get packages
  oprc-pm get deployment Record -o yaml
  oprc-pm get deployments --package example --watch
  oprc-pm get units --deployment Record -o wide
  oprc-pm get clusters -o wide --watch
  oprc-pm get events --type Warning --since 1h
  oprc-pm get revisions --deployment Record
  oprc-pm get records --cluster oaas-1
  oprc-pm get members -o json`,
		Args:              usageArgs(cobra.MinimumNArgs(1)),
		ValidArgsFunction: p.completeTargets(func(*kind) bool { return true }),
		RunE: func(cmd *cobra.Command, args []string) error {
			return p.get(cmd, args, o)
		},
	})
	p.outputFlag(cmd, &o.output)
	cmd.Flags().BoolVarP(&o.watch, "watch", "w", false, "go on with every change")
	cmd.Flags().IntVar(&o.limit, "limit", 0, "show at most so many (0: all, and of events the newest 500)")
	cmd.Flags().StringVar(&o.consistency, "consistency", "", "linearizable (default) or stale; lease means linearizable")
	addFilterFlags(cmd)
	fixedCompletion(cmd, "consistency", "linearizable", "lease", "stale")
	return cmd
}

// outputFlag declares -o with the formats of a list.
func (p *program) outputFlag(cmd *cobra.Command, output *string) {
	cmd.Flags().StringVarP(output, "output", "o", outputTable, "table, wide, json or yaml")
	fixedCompletion(cmd, "output", outputFormats...)
}

func (p *program) get(cmd *cobra.Command, args []string, o getOptions) error {
	targets, err := parseTargets(args)
	if err != nil {
		return err
	}
	if err := checkOutput(o.output); err != nil {
		return err
	}
	if o.limit < 0 {
		return usagef("--limit must not be negative")
	}
	c, err := p.client()
	if err != nil {
		return err
	}
	defer c.Close()
	if o.watch {
		return p.getWatch(cmd, c, targets, o)
	}
	groups := groupTargets(targets)
	for i, group := range groups {
		query, err := queryOf(cmd, group.kind)
		if err != nil {
			return err
		}
		if o.consistency != "" {
			query.Set("consistency", o.consistency)
		}
		if i > 0 && o.output != outputJSON && o.output != outputYAML {
			p.printf("\n")
		}
		more, err := p.getGroup(cmd.Context(), c, group, query, o, len(targets) == 1)
		if err != nil {
			return err
		}
		if more {
			p.warnMore(group.kind, o.limit)
		}
	}
	return nil
}

// getGroup prints the documents of a group as they arrive. alone: nothing else is printed.
func (p *program) getGroup(ctx context.Context, c *client.Client, g targetGroup, query url.Values, o getOptions, alone bool) (more bool, err error) {
	list := &listing{p: p, kind: g.kind, output: o.output, single: alone && len(g.names) == 1}
	first := true
	more, err = eachFound(ctx, c, g, query, o.limit, func(part client.List) error {
		if first {
			p.warnFailed(part.Failed)
			p.warnOld(part.Meta)
		}
		first = false
		return list.add(part.Items)
	})
	if err != nil {
		return more, err
	}
	list.end()
	return more, nil
}

// warnMore tells that a list is not the whole.
func (p *program) warnMore(k *kind, limit int) {
	text := "there are more"
	if k.newest > 0 {
		text = "there are older ones"
	}
	if limit == 0 {
		_, _ = fmt.Fprintf(p.err, "%s; --limit shows more than %d\n", text, k.newest)
		return
	}
	_, _ = fmt.Fprintf(p.err, "%s; --limit %d was reached\n", text, limit)
}

// warnFailed names the clusters that a list lacks.
func (p *program) warnFailed(failed []client.FailedCluster) {
	for _, f := range failed {
		switch f.Class {
		case "": // a count, not a name
			_, _ = fmt.Fprintf(p.err, "warning: %s clusters did not answer; what they hold is missing here\n", cell(f.Name))
		case "truncated":
			_, _ = fmt.Fprintf(p.err, "warning: cluster %s holds more than is listed here\n", cell(f.Name))
		default:
			_, _ = fmt.Fprintf(p.err, "warning: cluster %s did not answer (%s); what it holds is missing here\n", cell(f.Name), failureText(f.Class))
		}
	}
}

// failureText words why a cluster did not answer. A class that is not known here
// is shown as it is.
func failureText(class string) string {
	switch class {
	case "circuit_open":
		return "it was not asked, since it has not answered for some time"
	case "timeout":
		return "no answer in time"
	case "retryable":
		return "it cannot be reached, or has a fault"
	case "terminal", "fenced":
		return "it refused"
	case "not_supported":
		return "its CRM cannot list"
	case "no_client":
		return "the node that was asked does not know how to reach it"
	case "busy":
		return "too many questions wait for it"
	}
	return cell(class)
}

// oldAfter is how long a node may be without its leader before what it tells
// from its own memory is marked: a few heartbeats are lost now and then.
const oldAfter = 3 * time.Second

// warnOld tells that the node that answered may not know what is new.
func (p *program) warnOld(m client.Meta) {
	switch {
	case m.LastContact < 0:
		_, _ = fmt.Fprintln(p.err, "warning: the node that answered has not heard from a leader yet; this may be out of date")
	case m.LastContact > oldAfter:
		_, _ = fmt.Fprintf(p.err, "warning: the node that answered last heard from the leader %s ago; this may be out of date\n", humanDuration(m.LastContact))
	}
}

// targetGroup is the targets of one kind.
type targetGroup struct {
	kind  *kind
	names []string
}

// groupTargets joins targets of the same kind, in order.
func groupTargets(targets []target) []targetGroup {
	var groups []targetGroup
	for _, t := range targets {
		i := slices.IndexFunc(groups, func(g targetGroup) bool { return g.kind == t.kind })
		if i < 0 {
			i = len(groups)
			groups = append(groups, targetGroup{kind: t.kind})
		}
		if t.name != "" {
			groups[i].names = append(groups[i].names, t.name)
		}
	}
	return groups
}

// compactJSON puts a document on one line.
func compactJSON(v any) ([]byte, error) {
	data, err := json.Marshal(v)
	if err != nil {
		return nil, fmt.Errorf("encode output: %w", err)
	}
	var line bytes.Buffer
	if err := json.Compact(&line, data); err != nil {
		return nil, fmt.Errorf("encode output: %w", err)
	}
	return line.Bytes(), nil
}
