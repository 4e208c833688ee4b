package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"strings"

	"context"
	"net/url"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/model"
)

// heldRows is how many rows are buffered to compute the column widths. In a longer table, later
// rows may widen the columns.
const heldRows = 10_000

// listing prints documents of a kind as they arrive, in one of the formats of get: as one
// list, or alone when single is set.
type listing struct {
	p      commands
	kind   *kind
	output string
	single bool

	count  int
	held   cli.Table
	widths []int
	// titled is true once the table header is printed.
	titled bool
}

// printList prints the documents of a kind that a query selects, for commands other than get.
func (p commands) printList(ctx context.Context, kindName string, query url.Values, output string) error {
	if err := cli.CheckOutput(output); err != nil {
		return err
	}
	c, err := p.Client()
	if err != nil {
		return err
	}
	defer c.Close()
	k, err := kindByName(kindName)
	if err != nil {
		return err
	}
	found, err := fetch(ctx, c, targetGroup{kind: k}, query, 0)
	if err != nil {
		return err
	}
	list := &listing{p: p, kind: k, output: output}
	if err := list.add(found.Items); err != nil {
		return err
	}
	list.end()
	return nil
}

// add prints some more documents.
func (l *listing) add(raws []json.RawMessage) error {
	out := bufio.NewWriterSize(l.p.Out, 1<<16)
	for _, raw := range raws {
		if l.count++; l.single && l.count > 1 {
			break
		}
		if err := l.document(out, raw); err != nil {
			return err
		}
	}
	if l.output == cli.OutputJSON || l.output == cli.OutputYAML || len(raws) == 0 {
		return out.Flush()
	}
	t, err := l.p.tableFor(l.kind, raws, l.output)
	if err != nil {
		return err
	}
	l.held.Header, l.held.Rows = t.Header, append(l.held.Rows, t.Rows...)
	if len(l.held.Rows) >= heldRows {
		l.writeRows()
	}
	return nil
}

// document prints one document in a machine-readable format.
func (l *listing) document(out *bufio.Writer, raw json.RawMessage) error {
	var text []byte
	var err error
	switch {
	case l.output == cli.OutputJSON && l.single:
		text, err = cli.IndentedJSON(raw, "")
	case l.output == cli.OutputJSON:
		text, err = cli.IndentedJSON(raw, "  ")
		between := ",\n  "
		if l.count == 1 {
			between = "[\n  "
		}
		_, _ = out.WriteString(between) // the writer keeps the error
	case l.output == cli.OutputYAML && l.single:
		text, err = model.MarshalYAML(raw)
	case l.output == cli.OutputYAML:
		text, err = model.MarshalYAML([]json.RawMessage{raw})
	}
	if err != nil {
		return fmt.Errorf("encode output: %w", err)
	}
	_, err = out.Write(text)
	return err
}

// end finishes the list.
func (l *listing) end() {
	switch {
	case l.output == cli.OutputJSON && l.single:
		l.p.Printf("\n")
	case l.output == cli.OutputJSON && l.count == 0, l.output == cli.OutputYAML && l.count == 0:
		l.p.Printf("[]\n")
	case l.output == cli.OutputJSON:
		l.p.Printf("\n]\n")
	case l.output == cli.OutputYAML:
	case l.count == 0:
		l.p.Errorf("no %s found\n", l.kind.name)
	default:
		l.writeRows()
	}
}

// writeRows prints the buffered rows.
func (l *listing) writeRows() {
	l.widths = l.held.Widths(l.widths)
	l.held.WriteWidths(l.p.Out, l.widths, !l.titled)
	l.titled, l.held.Rows = true, nil
}

// widestSentence is the maximum width of a message in a table, in terminal columns.
const widestSentence = 100

// tableFor builds the table for the documents. Long messages are truncated only on a terminal, and
// never with -o wide.
func (p commands) tableFor(k *kind, raws []json.RawMessage, output string) (cli.Table, error) {
	t, err := k.tabulate(raws, output == cli.OutputWide, p.Now())
	if output == cli.OutputWide || !p.Terminal(p.Out) {
		return t, err
	}
	for _, row := range t.Rows {
		for i, text := range row {
			// Names have no spaces and are never truncated. Half a command would create a wrong Secret.
			if strings.Contains(text, " ") && !model.LacksSecret(text) {
				row[i] = cli.Shorten(text, widestSentence)
			}
		}
	}
	return t, err
}
