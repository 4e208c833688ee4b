// Package explain holds the command explain. It may use cli and show.
package explain

import (
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/internal/manifest"
)

// commands gives the environment of a run to the commands of this package.
type commands struct{ *cli.Env }

// Commands returns the top-level commands of this package.
func Commands(env *cli.Env) []*cobra.Command { return []*cobra.Command{commands{env}.explainCommand()} }

func (p commands) explainCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "explain package|deployment|cluster[.FIELD…]",
		Short: "Describe the fields of a package, deployment or cluster",
		Long: `Describe a field of the files that apply takes, and the fields directly below it: type,
default, effect, and whether a change restarts functions or ends a data grid.

A data grid holds the objects of a class. If a change would end one that has them in
memory, the change waits until you allow the loss. This command needs no server.`,
		Example: `  oprc-pm explain package
  oprc-pm explain package.functions.provision_config
  oprc-pm explain deployment.rollout.wave`,
		Args: cli.UsageArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: func(_ *cobra.Command, args []string, typed string) (paths []string, _ cobra.ShellCompDirective) {
			parent := typed[:strings.LastIndexByte(typed, '.')+1]
			if f, err := findField(strings.TrimSuffix(parent, ".")); err == nil && len(args) == 0 {
				for _, name := range f.names() {
					paths = append(paths, parent+name)
				}
			}
			return paths, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
		},
		RunE: func(_ *cobra.Command, args []string) error { return p.explain(args[0]) },
	}
}

// fieldSchema is the part of manifest.Schema that explain shows.
type fieldSchema struct {
	Description string                  `json:"description"`
	Type        string                  `json:"x-type"`
	JSONType    any                     `json:"type"`
	Hidden      bool                    `json:"doNotSuggest"`
	Required    []string                `json:"required"`
	Properties  map[string]*fieldSchema `json:"properties"`
	// The fields of a list or a map are those of its elements.
	Items  *fieldSchema `json:"items"`
	Values *fieldSchema `json:"additionalProperties"`
	Ref    string       `json:"$ref"`
}

// UnmarshalJSON also accepts the schema false, which forbids unknown fields.
func (f *fieldSchema) UnmarshalJSON(text []byte) error {
	type plain fieldSchema
	if string(text) == "false" {
		return nil
	}
	return json.Unmarshal(text, (*plain)(f))
}

// isAllowed reports whether f is any schema but false.
func (f *fieldSchema) isAllowed() bool {
	return f.Ref != "" || f.Type != "" || f.Properties != nil || f.JSONType != nil
}

// names returns the fields directly below f that a user writes.
func (f *fieldSchema) names() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(f.Properties)), func(name string) bool {
		return f.Properties[name].Hidden || f.Properties[name].Type == ""
	})
}

// findField returns the field at a path. Below the empty path are the kinds of documents.
func findField(fieldPath string) (*fieldSchema, error) {
	var schema struct {
		Definitions map[string]*fieldSchema `json:"definitions"`
	}
	if err := json.Unmarshal(manifest.Schema, &schema); err != nil {
		return nil, fmt.Errorf("read the schema: %w", err)
	}
	f, parent, keyed := &fieldSchema{Properties: schema.Definitions}, "", false
	for i, name := range strings.FieldsFunc(fieldPath, func(r rune) bool { return r == '.' }) {
		name, _, _ = strings.Cut(name, "[") // messages about a file have paths such as functions[0].port
		if k, err := show.KindByName(name); err == nil && i == 0 {
			name = k.Singular
		}
		child := f.Properties[name]
		switch {
		case child != nil && child.Description != "":
		case f.Values != nil && f.Values.isAllowed() && (!keyed || len(f.names()) == 0):
			keyed = true // a key of the map, as in env_overrides.edge
			continue
		case i == 0:
			return nil, cli.Usagef("explain knows package, deployment and cluster, but not %q", name)
		case len(f.names()) == 0:
			return nil, cli.Usagef("%s has no fields", parent)
		default:
			return nil, cli.Usagef("%s has no field %q; it has %s", parent, name, strings.Join(f.names(), ", "))
		}
		f, parent, keyed = child, name, false
		for _, element := range []*fieldSchema{f.Items, f.Values} {
			if element != nil && element.Ref != "" {
				element = schema.Definitions[path.Base(element.Ref)]
			}
			if element != nil && element.Properties != nil {
				f.Properties, f.Required = element.Properties, element.Required
			}
		}
	}
	return f, nil
}

func (p commands) explain(fieldPath string) error {
	f, err := findField(fieldPath)
	if err != nil {
		return err
	}
	if f.Description == "" {
		return cli.Usagef("name a package, a deployment or a cluster, or a field of one (see oprc-pm explain --help)")
	}
	p.Printf("%s <%s>\n%s", cli.Cell(fieldPath), f.Type, wrapped("    ", f.Description))
	for i, name := range f.names() {
		if i == 0 {
			p.Printf("\nFields:\n")
		}
		child, required := f.Properties[name], ""
		if slices.Contains(f.Required, name) {
			required = " required"
		}
		p.Printf("\n  %s <%s>%s\n%s", name, child.Type, required, wrapped("    ", child.Description))
	}
	return nil
}

// wrapped returns a text in indented lines of at most 80 columns.
func wrapped(indent, text string) string {
	var lines strings.Builder
	line := ""
	for word := range strings.FieldsSeq(text) {
		if line != "" && len(indent+line+word) >= 80 {
			lines.WriteString(indent + line + "\n")
			line = ""
		}
		line = strings.TrimPrefix(line+" "+word, " ")
	}
	return lines.String() + indent + line + "\n"
}
