package show

import (
	"bufio"
	"encoding/json"
	"fmt"
	"strings"

	"context"
	"net/url"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/jsonpath"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// heldRows is how many rows are buffered to compute the column widths. In a longer table, later
// rows may widen the columns.
const heldRows = 10_000

// Listing prints documents of a kind as they arrive, in one of the formats of get: as one
// list, or alone when single is set.
type Listing struct {
	Env    *cli.Env
	Kind   *Kind
	Output string
	single bool

	count  int
	Held   cli.Table
	widths []int
	// titled is true once the table header is printed.
	titled bool
}

// PrintList prints the documents of a kind that a query selects, for commands other than get.
func PrintList(ctx context.Context, env *cli.Env, kindName string, query url.Values, output string) error {
	return env.WithClient(func(c *client.Client) error {
		k := KindOf(kindName)
		found, err := fetch(ctx, c, targetGroup{kind: k}, query, 0)
		if err != nil {
			return err
		}
		return printAll(env, k, found.Items, output)
	})
}

// PrintRows prints rows that a command has made itself, in the table of a kind or as JSON or YAML.
func PrintRows[T any](env *cli.Env, kind *Kind, rows []T, output string) error {
	raws, err := Documents(rows)
	if err != nil {
		return err
	}
	return printAll(env, kind, raws, output)
}

func printAll(env *cli.Env, kind *Kind, raws []json.RawMessage, output string) error {
	list := &Listing{Env: env, Kind: kind, Output: output}
	if err := list.Add(raws); err != nil {
		return err
	}
	list.End()
	return nil
}

// Documents encodes rows, because listings and tables take JSON.
func Documents[T any](rows []T) (_ []json.RawMessage, err error) {
	raws := make([]json.RawMessage, len(rows))
	for i := range rows {
		if raws[i], err = json.Marshal(rows[i]); err != nil {
			return nil, fmt.Errorf("encode output: %w", err)
		}
	}
	return raws, nil
}

// Add prints some more documents.
func (l *Listing) Add(raws []json.RawMessage) error {
	out := bufio.NewWriterSize(l.Env.Out, 1<<16)
	for _, raw := range raws {
		if l.count++; l.single && l.count > 1 {
			break
		}
		if err := l.document(out, raw); err != nil {
			return err
		}
	}
	if l.Output == cli.OutputJSON || l.Output == cli.OutputYAML || l.Output == jsonpath.OutputName || len(raws) == 0 {
		return out.Flush()
	}
	t, err := commands{l.Env}.tableFor(l.Kind, raws, l.Output)
	if err != nil {
		return err
	}
	l.Held.Header, l.Held.Rows = t.Header, append(l.Held.Rows, t.Rows...)
	if len(l.Held.Rows) >= heldRows {
		l.WriteRows()
	}
	return nil
}

// document prints one document in a machine-readable format.
func (l *Listing) document(out *bufio.Writer, raw json.RawMessage) error {
	var text []byte
	var err error
	switch {
	case l.Output == jsonpath.OutputName:
		text = []byte(l.Kind.Singular + "/" + cli.Cell(l.Kind.key(raw)) + "\n")
	case l.Output == cli.OutputJSON && l.single:
		text, err = cli.IndentedJSON(raw, "")
	case l.Output == cli.OutputJSON:
		text, err = cli.IndentedJSON(raw, "  ")
		between := ",\n  "
		if l.count == 1 {
			between = "[\n  "
		}
		_, _ = out.WriteString(between) // the writer keeps the error
	case l.Output == cli.OutputYAML && l.single:
		text, err = model.MarshalYAML(raw)
	case l.Output == cli.OutputYAML:
		text, err = model.MarshalYAML([]json.RawMessage{raw})
	}
	if err != nil {
		return fmt.Errorf("encode output: %w", err)
	}
	_, err = out.Write(text)
	return err
}

// End finishes the list.
func (l *Listing) End() {
	switch {
	case l.Output == cli.OutputJSON && l.single:
		l.Env.Printf("\n")
	case l.Output == cli.OutputJSON && l.count == 0, l.Output == cli.OutputYAML && l.count == 0:
		l.Env.Printf("[]\n")
	case l.Output == cli.OutputJSON:
		l.Env.Printf("\n]\n")
	case l.Output == cli.OutputYAML, l.Output == jsonpath.OutputName:
	case l.count == 0:
		l.Env.Errorf("no %s found\n", l.Kind.Name)
	default:
		l.WriteRows()
	}
}

// WriteRows prints the buffered rows.
func (l *Listing) WriteRows() {
	l.widths = l.Held.Widths(l.widths)
	l.Held.WriteWidths(l.Env.Out, l.widths, !l.titled)
	l.titled, l.Held.Rows = true, nil
}

// widestSentence is the maximum width of a message in a table, in terminal columns.
const widestSentence = 100

// tableFor builds the table for the documents. Long messages are truncated only on a terminal, and
// never with -o wide.
func (p commands) tableFor(k *Kind, raws []json.RawMessage, output string) (cli.Table, error) {
	t, err := k.Tabulate(raws, output == cli.OutputWide, p.Now())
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
