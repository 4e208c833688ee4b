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

// convertTable returns the lines of a table's objects, and says how it has read them.
func (p commands) convertTable(name string, table []byte, options sheet.Options) ([]byte, error) {
	lines, notes, err := sheet.Convert(table, options)
	if err != nil {
		return nil, cli.Usagef("%s: %v", name, err)
	}
	for _, note := range notes {
		p.Errorf("%s: %s\n", cli.Cell(name), cli.Cell(note))
	}
	return lines, nil
}

// spoolTable is convertTable for an import, which reads a file.
func (p commands) spoolTable(im *objectImport, text io.Reader) (*os.File, error) {
	table, err := io.ReadAll(io.LimitReader(text, sheet.MaxBytes+1))
	if err != nil {
		return nil, err
	}
	lines, err := p.convertTable(im.source, table, sheet.Options{ID: im.idPattern, RefuseEmpty: im.overwrite})
	if err != nil {
		return nil, err
	}
	return p.spool(im.source, bytes.NewReader(lines))
}
