// Package jsonpath checks the output formats of get, and prints what a JSONPath template selects of documents.
package jsonpath

import (
	"encoding/json"
	"fmt"
	"strings"

	kubejson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/client-go/util/jsonpath"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// The formats that only get has, as kubectl has them.
const (
	OutputName     = "name"
	OutputJSONPath = "jsonpath"
)

// Printer collects documents, and prints what a JSONPath template selects of them.
type Printer struct {
	template *jsonpath.JSONPath
	items    []any
}

// NewPrinter checks a value of -o. It returns a printer if that is jsonpath=TEMPLATE, and else nil.
func NewPrinter(output string) (printer *Printer, err error) {
	switch format, text, _ := strings.Cut(output, "="); {
	case format == OutputJSONPath && text == "":
		return nil, cli.Usagef("--output jsonpath needs a template, such as -o jsonpath='{.items[*].name}'")
	case format == OutputJSONPath:
		printer = &Printer{template: jsonpath.New("output").AllowMissingKeys(true), items: []any{}}
		if err := printer.template.Parse(text); err != nil {
			return nil, cli.Usagef("--output %s: %v", output, err)
		}
	case output != OutputName && cli.CheckOutput(output) != nil:
		return nil, cli.Usagef("--output %q is not one of table, wide, json, yaml, name, jsonpath=TEMPLATE", output)
	}
	return printer, nil
}

// Add keeps documents. Whole numbers stay whole, so that they print and compare exactly.
func (j *Printer) Add(raws []json.RawMessage) error {
	for _, raw := range raws {
		var item any
		if err := kubejson.Unmarshal(raw, &item); err != nil {
			return fmt.Errorf("decode document: %w", err)
		}
		j.items = append(j.items, item)
	}
	return nil
}

// Print applies the template to the first document if single is set, and else to {"items": [...]}.
func (j *Printer) Print(env *cli.Env, single bool) error {
	var data any = map[string]any{"items": j.items}
	if single {
		data = j.items[0]
	}
	var text strings.Builder
	if err := j.template.Execute(&text, data); err != nil {
		return cli.Usagef("--output jsonpath: %v", err)
	}
	env.Printf("%s", text.String())
	return nil
}
