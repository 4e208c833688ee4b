package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"strings"

	"context"
	"net/url"

	"github.com/oprc/oprc-pm/model"
)

// heldRows is how many rows are buffered to compute the column widths. In a longer table, later
// rows may widen the columns.
const heldRows = 10_000

// listing prints documents of a kind as they arrive, in one of the formats of get: as one
// list, or alone when single is set.
type listing struct {
	p      *program
	kind   *kind
	output string
	single bool

	count  int
	held   table
	widths []int
	// titled is true once the table header is printed.
	titled bool
}

// printList prints the documents of a kind that a query selects, for commands other than get.
func (p *program) printList(ctx context.Context, kindName string, query url.Values, output string) error {
	if err := checkOutput(output); err != nil {
		return err
	}
	c, err := p.client()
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
	out := bufio.NewWriterSize(l.p.out, 1<<16)
	for _, raw := range raws {
		if l.count++; l.single && l.count > 1 {
			break
		}
		if err := l.document(out, raw); err != nil {
			return err
		}
	}
	if l.output == outputJSON || l.output == outputYAML || len(raws) == 0 {
		return out.Flush()
	}
	t, err := l.p.tableFor(l.kind, raws, l.output)
	if err != nil {
		return err
	}
	l.held.header, l.held.rows = t.header, append(l.held.rows, t.rows...)
	if len(l.held.rows) >= heldRows {
		l.writeRows()
	}
	return nil
}

// document prints one document in a machine-readable format.
func (l *listing) document(out *bufio.Writer, raw json.RawMessage) error {
	var text []byte
	var err error
	switch {
	case l.output == outputJSON && l.single:
		text, err = indentedJSON(raw, "")
	case l.output == outputJSON:
		text, err = indentedJSON(raw, "  ")
		between := ",\n  "
		if l.count == 1 {
			between = "[\n  "
		}
		_, _ = out.WriteString(between) // the writer keeps the error
	case l.output == outputYAML && l.single:
		text, err = model.MarshalYAML(raw)
	case l.output == outputYAML:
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
	case l.output == outputJSON && l.single:
		l.p.printf("\n")
	case l.output == outputJSON && l.count == 0, l.output == outputYAML && l.count == 0:
		l.p.printf("[]\n")
	case l.output == outputJSON:
		l.p.printf("\n]\n")
	case l.output == outputYAML:
	case l.count == 0:
		l.p.errorf("no %s found\n", l.kind.name)
	default:
		l.writeRows()
	}
}

// writeRows prints the buffered rows.
func (l *listing) writeRows() {
	l.widths = l.held.widths(l.widths)
	l.held.writeWidths(l.p.out, l.widths, !l.titled)
	l.titled, l.held.rows = true, nil
}

// widestSentence is the maximum width of a message in a table, in terminal columns.
const widestSentence = 100

// tableFor builds the table for the documents. Long messages are truncated only on a terminal, and
// never with -o wide.
func (p *program) tableFor(k *kind, raws []json.RawMessage, output string) (table, error) {
	t, err := k.tabulate(raws, output == outputWide, p.now())
	if output == outputWide || !p.terminal(p.out) {
		return t, err
	}
	for _, row := range t.rows {
		for i, text := range row {
			// Names have no spaces and are never truncated. Half a command would create a wrong Secret.
			if strings.Contains(text, " ") && !model.LacksSecret(text) {
				row[i] = shorten(text, widestSentence)
			}
		}
	}
	return t, err
}
