package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/getkin/kin-openapi/openapi3"
)

const operationsFile = "docs/rest-reference.md"

const operationsHead = `<!-- Generated from httpapi/openapi.yaml by make generate. -->
# Reference of the REST API

This page lists every operation. Start with [the REST guide](rest.md), which also explains the [errors](rest.md#errors) that all operations share.
The names of schemas refer to [openapi.yaml](../httpapi/openapi.yaml), and [Fields](fields.md) describes those of packages, deployments and clusters.
Parameters that many operations take are described once, under [common parameters](#common-parameters).
`

// commonFrom is the number of operations from which a parameter is described only once.
const commonFrom = 5

// operation is one method of one path.
type operation struct {
	method, path string
	*openapi3.Operation
}

// operationsPage returns the reference of all operations, grouped by their tags. api is the text of openapi.yaml.
func operationsPage(api []byte) (string, error) {
	spec, err := openapi3.NewLoader().LoadFromData(api)
	if err != nil {
		return "", fmt.Errorf("read %s: %w", apiFile, err)
	}
	byTag, uses := map[string][]operation{}, map[string]int{}
	for _, route := range slices.Sorted(maps.Keys(spec.Paths.Map())) {
		for _, method := range []string{"GET", "POST", "PUT", "PATCH", "DELETE"} {
			op := spec.Paths.Value(route).GetOperation(method)
			if op == nil {
				continue
			}
			if len(op.Tags) != 1 || spec.Tags.Get(op.Tags[0]) == nil {
				return "", fmt.Errorf("%s: %s must have one of the tags that the file lists", apiFile, op.OperationID)
			}
			byTag[op.Tags[0]] = append(byTag[op.Tags[0]], operation{method, route, op})
			for _, p := range op.Parameters {
				uses[p.Ref]++
			}
		}
	}
	w := operationsWriter{uses: uses, common: map[string]bool{}}
	w.WriteString(operationsHead + "\n")
	for _, tag := range spec.Tags {
		_, _ = fmt.Fprintf(&w, "- [%s](#%s): %s\n", capitalized(tag.Name), strings.ReplaceAll(tag.Name, " ", "-"), tag.Description)
	}
	for _, tag := range spec.Tags {
		_, _ = fmt.Fprintf(&w, "\n## %s\n", capitalized(tag.Name))
		for _, op := range byTag[tag.Name] {
			w.operation(op)
		}
	}
	w.WriteString("\n## Common parameters\n\n" + strings.Join(slices.Sorted(maps.Keys(w.common)), ""))
	return w.String(), nil
}

// operationsWriter writes the sections of the operations.
type operationsWriter struct {
	strings.Builder
	// uses counts the operations that take a parameter, by its reference.
	uses map[string]int
	// common holds the lines that describe the common parameters.
	common map[string]bool
}

func (w *operationsWriter) operation(op operation) {
	_, _ = fmt.Fprintf(w, "\n### %s\n\n`%s %s` (`%s`)\n\n", op.Summary, op.method, op.path, op.OperationID)
	if op.Description != "" {
		w.WriteString(strings.TrimSpace(op.Description) + "\n\n")
	}
	w.parameters(op.Parameters)
	if op.RequestBody != nil {
		w.content("**Request body**", op.RequestBody.Value.Description, op.RequestBody.Value.Content)
	}
	for _, status := range slices.Sorted(maps.Keys(op.Responses.Map())) {
		// The shared responses are the errors, which the guide explains.
		if response := op.Responses.Value(status); response.Ref == "" || status < "400" {
			w.content("**"+status+"**", *response.Value.Description, response.Value.Content)
		}
	}
}

// parameters describes the parameters of one operation, and only names the common ones.
func (w *operationsWriter) parameters(parameters openapi3.Parameters) {
	var names []string
	for _, p := range parameters {
		place := p.Value.In
		if p.Value.Required && place != openapi3.ParameterInPath {
			place += ", required"
		}
		line := strings.TrimSuffix(fmt.Sprintf("- `%s` (%s): %s", p.Value.Name, place, oneLine(p.Value.Description)), ": ") + "\n"
		if p.Ref == "" || w.uses[p.Ref] < commonFrom {
			w.WriteString(line)
			continue
		}
		w.common[line] = true
		if p.Value.In != openapi3.ParameterInPath {
			names = append(names, "`"+p.Value.Name+"`")
		}
	}
	if len(names) > 0 {
		_, _ = fmt.Fprintf(w, "- [Common parameters](#common-parameters): %s\n", strings.Join(names, ", "))
	}
}

// content describes the body of a request or of a response, with its example.
func (w *operationsWriter) content(label, description string, content openapi3.Content) {
	var kinds []string
	for _, name := range slices.Sorted(maps.Keys(content)) {
		if name == "application/json" {
			kinds = append(kinds, schemaText(content[name].Schema))
		} else if name != "application/octet-stream" || len(content) == 1 {
			kinds = append(kinds, "`"+name+"`")
		}
	}
	if len(kinds) > 0 {
		label += " (" + strings.Join(kinds, ", or ") + ")"
	}
	w.WriteString(strings.TrimSuffix("- "+label+": "+oneLine(description), ": ") + "\n")
	if media := content["application/json"]; media != nil && media.Example != nil {
		text, _ := json.Marshal(media.Example) // it was decoded from YAML with string keys
		_, _ = fmt.Fprintf(w, "  ```json\n  %s\n  ```\n", text)
	}
}

// schemaText names a schema, or the schemas of which it consists.
func schemaText(schema *openapi3.SchemaRef) string {
	switch {
	case schema == nil:
		return "JSON"
	case schema.Ref != "":
		return "`" + path.Base(schema.Ref) + "`"
	case schema.Value.Items != nil:
		return "a list of " + schemaText(schema.Value.Items)
	}
	var choices []string
	for _, choice := range slices.Concat(schema.Value.OneOf, schema.Value.AnyOf) {
		choices = append(choices, schemaText(choice))
	}
	if len(choices) > 0 {
		return strings.Join(choices, " or ")
	}
	if members := slices.Sorted(maps.Keys(schema.Value.Properties)); len(members) > 0 {
		return "an object with `" + strings.Join(members, "`, `") + "`"
	}
	return "JSON"
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

func capitalized(text string) string { return strings.ToUpper(text[:1]) + text[1:] }
