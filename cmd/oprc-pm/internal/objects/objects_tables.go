package objects

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/sheet"
	"github.com/oprc/oprc-pm/model"
)

// This file converts the tables of spreadsheets for publish and import. The routes take only JSON Lines.

const tableHelp = `A file named *.csv or *.tsv is a table, and so is any file with --id. Each row is an object,
and each column an entry. An empty cell is null. A column in which half the cells are numbers
must have only numbers, and any other holds text. A header such as ean:text, price:number
or sold_out:boolean decides the type.`

func idFlag(cmd *cobra.Command, pattern *string) {
	cmd.Flags().StringVar(pattern, "id", "", "read the file as CSV, and make each id from its columns by a `PATTERN` such as 'p-{SKU}' (default: the column id)")
}

// isTable reports whether a file is to be converted. A file of objects stays one, whatever its name is.
func isTable(name, pattern string, text io.Reader) bool {
	suffix := filepath.Ext(strings.TrimSuffix(strings.ToLower(name), ".gz"))
	if pattern != "" || !slices.Contains([]string{".csv", ".tsv", ".xlsx", ".xls", ".ods"}, suffix) {
		return pattern != ""
	}
	lines := objects.NewReader(text)
	_, err := lines.Next()
	return err != nil && lines.Header() == nil
}

// convertTable returns a table's objects, and says how it has read them.
func (p commands) convertTable(name string, table []byte, options sheet.Options) (sheet.Converted, error) {
	converted, err := sheet.Convert(table, options)
	if err != nil {
		return converted, cli.Usagef("%s: %v", name, withEncodingAdvice(err))
	}
	p.printNotes(name, converted.Notes)
	return converted, nil
}

func (p commands) printNotes(name string, notes []string) {
	for _, note := range notes {
		p.Errorf("%s: %s\n", cli.Cell(name), cli.Cell(note))
	}
}

// sortDoubts makes a mistake of each doubt about an entry or an id that is new, and a note of the others. So a first
// mistake is refused, and a job that has run before goes on.
func sortDoubts(doubts []sheet.Warning, r *model.PublishResult) (mistakes []model.Mistake, notes []sheet.Warning) {
	isFirst := r.Version == 1 && !r.Unchanged
	isCompared := r.New < r.Objects || r.Dropped > 0 // otherwise the former file is gone
	for _, d := range doubts {
		isNew := slices.Contains(r.NewIDs, d.ID) || slices.ContainsFunc(r.Entries, func(e model.EntryChanges) bool { return e.Name == d.Entry && e.New == r.Objects })
		switch isMistake := isFirst || isCompared && isNew; {
		case !isMistake:
			notes = append(notes, d)
		case d.ID != "":
			mistakes = append(mistakes, model.Mistake{Kind: model.MistakeRows, Subject: r.Name, Message: d.Text})
		default:
			mistakes = append(mistakes, model.Mistake{Kind: model.MistakeColumn, Subject: d.Entry, Message: d.Text})
		}
	}
	return mistakes, notes
}

// doubtTexts describes the first ten, and counts the others.
func doubtTexts(doubts []sheet.Warning) (texts []string) {
	const most = 10
	for _, d := range doubts[:min(len(doubts), most)] {
		texts = append(texts, d.Text)
	}
	if len(doubts) > most {
		texts = append(texts, "the table has "+model.Counted(len(doubts)-most, "more doubt"))
	}
	return texts
}

// spoolTable is convertTable for an import, which reads a file.
func (p commands) spoolTable(im *objectImport, text io.Reader) (*os.File, error) {
	table, err := io.ReadAll(io.LimitReader(text, sheet.MaxBytes+1))
	if err != nil {
		return nil, err
	}
	converted, err := p.convertTable(im.source, table, sheet.Options{ID: im.idPattern, RefuseEmpty: im.overwrite, Encoding: im.encoding.charset})
	if err != nil {
		return nil, err
	}
	p.printNotes(im.source, doubtTexts(converted.Warnings))
	im.encoding = fileEncoding{} // the lines are UTF-8
	return p.spool(im.source, bytes.NewReader(converted.Lines))
}
