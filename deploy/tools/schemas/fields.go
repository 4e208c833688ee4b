package main

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/oprc/oprc-pm/model"
)

const apiFile = "httpapi/openapi.yaml"

// changes has a sentence for each value of x-change.
var changes = map[string]string{
	"nothing":   "A change restarts nothing.",
	"scale":     "A change adds or removes pods, and restarts none.",
	"functions": "A change restarts functions; the objects stay.",
	"grid":      "A change ends the data grid.",
	"placement": "A change may move deployments to other clusters.",
	"identity":  "Another value names another document.",
}

// field is a field of a user's file, or a whole document.
type field struct {
	name, alias string
	// goType is the field's type, and element the type inside its pointers, lists and maps.
	goType, element reflect.Type
	required        bool
	// values lists the allowed values, if there is such a list. With anyCase, their case does not matter.
	values  []string
	anyCase bool
	// change is a key of changes. It is empty for a group whose fields differ in this.
	description, byDefault, change string
	// fields are those of element, and ignored names its members that are accepted but never read.
	fields  []*field
	ignored []string
}

// apiSchema is the part of a schema in openapi.yaml that describes fields.
type apiSchema struct {
	Ref                  string                `json:"$ref"`
	AllOf                []*apiSchema          `json:"allOf"`
	Description          string                `json:"description"`
	Default              any                   `json:"default"`
	DefaultText          any                   `json:"x-default"`
	Change               string                `json:"x-change"`
	Properties           map[string]*apiSchema `json:"properties"`
	Items                *apiSchema            `json:"items"`
	AdditionalProperties any                   `json:"additionalProperties"`
}

// describer walks the Go types beside the schemas of openapi.yaml.
type describer struct {
	model    *source
	schemas  map[string]*apiSchema
	problems error
}

// describeDocuments returns the package, the deployment and the cluster. It fails if a field has no
// description, or does not say what a change does.
func describeDocuments(src *source, api []byte) ([]*field, error) {
	var file struct {
		Components struct{ Schemas map[string]*apiSchema }
	}
	if err := yaml.Unmarshal(api, &file); err != nil {
		return nil, fmt.Errorf("%s: %w", apiFile, err)
	}
	d := describer{model: src, schemas: file.Components.Schemas}
	var documents []*field
	for _, r := range resources {
		document := &field{name: strings.ToLower(r.spec.Name()), goType: r.spec}
		d.describe(document, document.name, &apiSchema{Ref: r.spec.Name()}, "")
		documents = append(documents, document)
	}
	return documents, d.problems
}

// resolve follows references. What a schema says itself wins over what it refers to.
func (d *describer) resolve(s *apiSchema) apiSchema {
	var target apiSchema
	switch {
	case s == nil:
		return target
	case s.Ref != "":
		target = d.resolve(d.schemas[s.Ref[strings.LastIndexByte(s.Ref, '/')+1:]])
	case len(s.AllOf) == 1:
		target = d.resolve(s.AllOf[0])
	default:
		return *s
	}
	target.Description, target.Change = cmp.Or(s.Description, target.Description), cmp.Or(s.Change, target.Change)
	target.DefaultText = cmp.Or(s.DefaultText, target.DefaultText)
	return target
}

// describe completes a field, and the fields below it. inherited is the x-change of its parent.
func (d *describer) describe(f *field, path string, described *apiSchema, inherited string) {
	s := d.resolve(described)
	f.description, f.change = strings.Join(strings.Fields(s.Description), " "), s.Change
	if byDefault := cmp.Or(s.DefaultText, s.Default); byDefault != nil {
		f.byDefault = fmt.Sprint(byDefault)
	}
	f.element, s = d.inside(f.goType, s)
	inherited = cmp.Or(f.change, s.Change, inherited)
	if f.element.Kind() == reflect.Struct {
		d.describeMembers(f, path, s, inherited)
	} else {
		f.change = inherited
		if f.element.PkgPath() != "" && !scalars[f.element] {
			f.values, f.anyCase = d.model.values[f.element.Name()], d.model.anyCase[f.element.Name()]
		}
	}
	if f.description == "" {
		d.problems = errors.Join(d.problems, fmt.Errorf("%s has no description in %s", path, apiFile))
	}
	if changes[f.change] == "" && (f.change != "" || len(f.fields) == 0) {
		d.problems = errors.Join(d.problems, fmt.Errorf("%s has no valid x-change in %s", path, apiFile))
	}
}

// inside returns the type inside pointers, lists and maps, and its schema.
func (d *describer) inside(t reflect.Type, s apiSchema) (reflect.Type, apiSchema) {
	switch t.Kind() {
	case reflect.Pointer:
		return d.inside(t.Elem(), s)
	case reflect.Slice:
		return d.inside(t.Elem(), d.resolve(s.Items))
	case reflect.Map:
		var values apiSchema // additionalProperties may also be true, which describes nothing
		if text, err := yaml.Marshal(s.AdditionalProperties); err == nil && yaml.Unmarshal(text, &values) == nil {
			return d.inside(t.Elem(), d.resolve(&values))
		}
		return d.inside(t.Elem(), values)
	}
	return t, s
}

func (d *describer) describeMembers(f *field, path string, s apiSchema, inherited string) {
	if f.element == reflect.TypeFor[model.FunctionBinding]() {
		f.ignored = []string{"immutable"} // the platform's SDK writes it
	}
	for _, m := range reflect.VisibleFields(f.element) {
		switch name := member(m); {
		case m.Anonymous || name == "-" || !m.IsExported():
		case observed[f.element.Field(m.Index[0]).Type] || m.Tag.Get("bind") == "ignored":
			f.ignored = append(f.ignored, name)
		default:
			child := &field{name: name, alias: m.Tag.Get("alias"), goType: m.Type, required: slices.Contains(required[f.element], name)}
			d.describe(child, path+"."+name, s.Properties[name], inherited)
			f.fields = append(f.fields, child)
		}
	}
}

// typeText names a type for people: "list of strings".
func typeText(t reflect.Type) string {
	switch t {
	case reflect.TypeFor[model.Quantity]():
		return "quantity"
	case reflect.TypeFor[model.Duration]():
		return "duration"
	case reflect.TypeFor[model.Share]():
		return "integer or percentage"
	}
	switch t.Kind() {
	case reflect.Pointer:
		return typeText(t.Elem())
	case reflect.Slice:
		return "list of " + plural(typeText(t.Elem()))
	case reflect.Map:
		return "map of " + plural(typeText(t.Elem()))
	case reflect.Struct:
		return "object"
	case reflect.String:
		return "string"
	case reflect.Bool:
		return "boolean"
	case reflect.Float64:
		return "number"
	}
	return "integer"
}

func plural(text string) string {
	first, rest, _ := strings.Cut(text, " ")
	return strings.TrimSpace(first + "s " + rest)
}

// text returns all that a reader needs to know about a field, but its type.
func (f *field) text() string {
	parts := []string{f.description}
	if slices.ContainsFunc(f.values, func(value string) bool { return !strings.Contains(f.description, value) }) {
		parts = append(parts, "Values: `"+strings.Join(f.values, "`, `")+"`.")
	}
	if f.alias != "" && !strings.Contains(f.description, f.alias) {
		parts = append(parts, "Its other name is `"+f.alias+"`.")
	}
	if f.byDefault != "" {
		parts = append(parts, "Default: "+f.byDefault+".")
	}
	if f.change != "" && (!f.hasNoEffect() || f.change != "nothing") {
		parts = append(parts, changes[f.change])
	}
	return strings.Join(parts, " ")
}

func (f *field) hasNoEffect() bool { return strings.HasPrefix(f.description, "Has no effect.") }

// isDeployments reports whether a field is the list of deployments in a package. Their fields are
// described once, with the document of their own.
func (f *field) isDeployments() bool { return f.goType == reflect.TypeFor[[]model.Deployment]() }
