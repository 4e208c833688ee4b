package show

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/jsonpath"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// getWatch prints the current list and then every change, until it is interrupted.
func (p commands) getWatch(cmd *cobra.Command, c *client.Client, groups []targetGroup, o getOptions) error {
	if len(groups) != 1 {
		return cli.Usagef("--watch follows one kind at a time")
	}
	g := groups[0]
	if g.kind.event == "" {
		return cli.Usagef("%s cannot be watched; those that can are %s", g.kind.Name,
			strings.Join(KindNames(func(k *Kind) bool { return k.event != "" }), ", "))
	}
	if o.output == cli.OutputYAML || o.output == jsonpath.OutputName || o.path != nil {
		return cli.Usagef("--watch prints tables or JSON, not %s", o.output)
	}
	if o.limit > 0 {
		return cli.Usagef("--limit and --watch exclude each other")
	}
	query, err := queryOf(cmd, g.kind)
	if err != nil {
		return err
	}
	if g.project, err = p.projectFilter(cmd, c, g.kind, query); err != nil {
		return err
	}
	w := &watcher{p: p, c: c, group: g, query: query, output: o.output, titled: o.noHeaders, last: map[string]json.RawMessage{}}
	return w.run(cmd.Context())
}

// watcher prints the changes of one kind. It keeps the last document of each key, to print a row
// when the key is deleted.
type watcher struct {
	p      commands
	c      *client.Client
	group  targetGroup
	query  url.Values
	output string

	last   map[string]json.RawMessage
	widths []int
	titled bool
}

func (w *watcher) run(ctx context.Context) error {
	for {
		index, err := w.list(ctx, 0)
		if err != nil {
			return err
		}
		err = w.follow(ctx, index)
		if model.CodeOf(err) != model.CodeGone {
			return err
		}
		// Disconnected for too long: list again, and continue from there.
	}
}

// list prints the documents that are new to the watcher. It returns the list's index, which is at
// least atLeast.
func (w *watcher) list(ctx context.Context, atLeast uint64) (uint64, error) {
	all := w.group
	// A name that does not exist yet may appear later, and a cluster that loses a label is not deleted.
	all.names, all.selector = nil, nil
	query := maps.Clone(w.query)
	if atLeast > 0 {
		query.Set("min_index", cli.UintText(atLeast))
	}
	found, err := fetch(ctx, w.c, all, query, 0)
	if err != nil {
		return 0, err
	}
	present := map[string]bool{}
	var fresh []client.Change
	for _, raw := range found.Items {
		raw = oneLine(raw)
		key := w.changeKey(raw)
		present[key] = true
		if last, shown := w.last[key]; shown && w.looksSame(last, raw) || !w.wanted(raw) {
			continue
		}
		w.last[key] = raw
		fresh = append(fresh, client.Change{Index: found.Index, Type: storage.EventPut, Kind: w.group.kind.event, Key: key, Document: raw})
	}
	if err := w.print(fresh...); err != nil {
		return 0, err
	}
	for key := range w.last {
		if !present[key] {
			if err := w.removed(client.Change{Index: found.Index, Type: storage.EventDelete, Kind: w.group.kind.event, Key: key}); err != nil {
				return 0, err
			}
		}
	}
	return found.Index, nil
}

// oneLine drops the white space between the members of a document, so that two
// forms of it compare equal.
func oneLine(raw json.RawMessage) json.RawMessage {
	var line bytes.Buffer
	if json.Compact(&line, raw) != nil {
		return raw
	}
	return line.Bytes()
}

// changeKey is the key that the change stream uses for a document.
func (w *watcher) changeKey(raw json.RawMessage) string {
	if w.group.kind.changeKey != nil {
		return w.group.kind.changeKey(raw)
	}
	return w.group.kind.key(raw)
}

// wanted applies names and filters.
func (w *watcher) wanted(raw json.RawMessage) bool {
	if len(w.group.names) > 0 && !slices.Contains(w.group.names, w.group.kind.key(raw)) || w.group.unselected(raw) {
		return false
	}
	return w.group.kind.matches == nil || w.group.kind.matches(raw, w.query)
}

func (w *watcher) follow(ctx context.Context, since uint64) error {
	stream := w.c.Watch(ctx, since, append([]storage.Kind{w.group.kind.event}, w.group.kind.alsoOn...)...)
	defer stream.Close()
	for {
		change, err := stream.Next()
		if err != nil {
			return err
		}
		wanted := change.Type != storage.EventDelete && w.wanted(change.Document)
		if project := w.group.project; wanted && project != nil {
			clear(project.owners) // a deployment may have moved to another project
			if wanted, err = project.passes(ctx, w.c, w.group.kind, change.Document); err != nil {
				return err
			}
		}
		switch {
		case len(w.group.kind.alsoOn) > 0:
			_, err = w.list(ctx, change.Index)
		case change.Type == storage.EventDelete && w.group.kind.fades:
			delete(w.last, change.Key)
		case change.Type == storage.EventDelete:
			err = w.removed(change)
		case w.last[change.Key] != nil && wanted && w.looksSame(w.last[change.Key], oneLine(change.Document)):
			// It was shown already.
		case wanted:
			w.last[change.Key] = oneLine(change.Document)
			err = w.print(change)
		case w.last[change.Key] != nil:
			// It no longer passes the filter, so this is its last row.
			delete(w.last, change.Key)
			err = w.print(change)
		}
		if err != nil {
			return err
		}
	}
}

// looksSame reports whether a change to a document would be invisible in the output.
func (w *watcher) looksSame(before, after json.RawMessage) bool {
	if same := essence(before) == essence(after); same || w.output == cli.OutputJSON {
		return same
	}
	t, err := w.p.tableFor(w.group.kind, []json.RawMessage{before, after}, w.output)
	return err == nil && slices.Equal(t.Rows[0], t.Rows[1])
}

// removed prints the deletion of a document that was shown.
func (w *watcher) removed(change client.Change) error {
	last, known := w.last[change.Key]
	if !known {
		return nil
	}
	delete(w.last, change.Key)
	if w.output == cli.OutputJSON {
		return w.print(change)
	}
	t, err := w.group.kind.Tabulate([]json.RawMessage{last}, w.output == cli.OutputWide, w.p.Now())
	if err != nil {
		return err
	}
	// Put the mark in the state column, or else right after the name.
	at := max(1, slices.IndexFunc(t.Header, func(title string) bool { return stateWidths[title] > 0 }))
	t.Rows[0] = append(t.Rows[0][:at], "deleted")
	w.printTable(t)
	return nil
}

// print prints changes that are not deletes, in one table or a line each.
func (w *watcher) print(changes ...client.Change) error {
	if w.output == cli.OutputJSON {
		for _, change := range changes {
			line, err := json.Marshal(change)
			if err != nil {
				return fmt.Errorf("encode output: %w", err)
			}
			w.p.Printf("%s\n", line)
		}
		return nil
	}
	if len(changes) == 0 {
		return nil
	}
	raws := make([]json.RawMessage, len(changes))
	for i, change := range changes {
		raws[i] = change.Document
	}
	t, err := w.p.tableFor(w.group.kind, raws, w.output)
	if err != nil {
		return err
	}
	w.printTable(t)
	return nil
}

// stateWidths maps each state column to the width of its longest value.
var stateWidths = map[string]int{"CONDITION": len("DEPLOYING (unconfirmed)"), "PHASE": len("DEPLOYING"), "STATUS": len("Unhealthy,draining")}

// roomyWidth is the minimum width of columns with names or lists of clusters.
const roomyWidth = 20

// printTable prints rows below the earlier ones. Columns start wide enough for likely values, and
// never shrink.
func (w *watcher) printTable(t cli.Table) {
	w.widths = t.Widths(w.widths)
	for i, title := range t.Header {
		w.widths[i] = max(w.widths[i], stateWidths[title], len("9m59s"))
		if slices.Contains([]string{"NAME", "KEY", "DEPLOYMENT", "ENVIRONMENTS", "ABOUT", "REASON"}, title) {
			w.widths[i] = max(w.widths[i], roomyWidth)
		}
	}
	t.WriteWidths(w.p.Out, w.widths, !w.titled)
	w.titled = true
}
