package main

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"

	apiextensions "k8s.io/apiextensions-api/pkg/apis/apiextensions/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/oprc/oprc-pm/model"
)

type schema = apiextensions.JSONSchemaProps

// required lists, by type, the fields without which the program refuses a document. Fields that
// have an alternative name are in rules.
var required = map[reflect.Type][]string{
	reflect.TypeFor[model.Package]():                {"name"},
	reflect.TypeFor[model.Class]():                  {"key"},
	reflect.TypeFor[model.FunctionBinding]():        {"function_key", "name"},
	reflect.TypeFor[model.KeySpecification]():       {"key_type", "name"},
	reflect.TypeFor[model.Function]():               {"key"},
	reflect.TypeFor[model.Deployment]():             {"class_key", "key"},
	reflect.TypeFor[model.FunctionDeploymentSpec](): {"function_key"},
	reflect.TypeFor[model.QoSRequirement]():         {"availability"},
	reflect.TypeFor[model.LabelRequirement]():       {"key", "operator"},
	reflect.TypeFor[model.SpreadConstraint]():       {"label"},
	reflect.TypeFor[model.Cluster]():                {"name"},
}

// rules are the validation rules that involve several fields of a type.
var rules = map[reflect.Type][]apiextensions.ValidationRule{
	reflect.TypeFor[model.AffinityTerm](): {{Rule: "has(self.class) != has(self.deployment)", Message: "must name a class or a deployment, and not both"}},
	reflect.TypeFor[model.Cluster]():      {{Rule: "has(self.base_url) || has(self.url)", Message: "base_url is required"}},
}

// longest holds the maximum lengths of the lists that contain rules. Kubernetes estimates the cost
// of the rules from them.
var longest = map[string]int64{"deployments": model.MaxDeployments, "affinity": model.MaxLabels, "anti_affinity": model.MaxLabels}

// scalars are the string types that files often give as unquoted numbers: 80, 1.2, 0.5.
var scalars = map[reflect.Type]bool{
	reflect.TypeFor[model.Quantity](): true, reflect.TypeFor[model.Duration](): true, reflect.TypeFor[model.Share](): true,
}

// observed lists the types that the control plane writes.
var observed = map[reflect.Type]bool{reflect.TypeFor[model.Meta](): true, reflect.TypeFor[model.DeploymentObserved](): true}

// schemaOf returns the schema of a type. Checks that involve more than one field are left to the
// program, which gives better messages.
func (s *source) schemaOf(t reflect.Type) (schema, error) {
	switch {
	case scalars[t]:
		return anyScalar(), nil
	case t == reflect.TypeFor[meta.Condition]():
		return condition(), nil
	}
	switch t.Kind() {
	case reflect.Pointer:
		return s.schemaOf(t.Elem())
	case reflect.String:
		return s.text(t), nil
	case reflect.Bool:
		return schema{Type: "boolean"}, nil
	case reflect.Float64:
		return schema{Type: "number"}, nil
	case reflect.Int64:
		return schema{Type: "integer", Format: "int64"}, nil
	case reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return number(t), nil
	case reflect.Slice:
		of, err := s.schemaOf(t.Elem())
		return schema{Type: "array", Items: &apiextensions.JSONSchemaPropsOrArray{Schema: &of}}, err
	case reflect.Map:
		of, err := s.schemaOf(t.Elem())
		if t.Elem().Kind() == reflect.String {
			of = anyScalar()
		}
		return schema{Type: "object", AdditionalProperties: &apiextensions.JSONSchemaPropsOrBool{Allows: true, Schema: &of}}, err
	case reflect.Struct:
		return s.object(t)
	}
	return schema{}, fmt.Errorf("there is no schema for %v", t)
}

// anyScalar accepts any value that may stand for a string in a file. The program refuses the
// invalid ones.
func anyScalar() schema {
	yes := true
	return schema{XPreserveUnknownFields: &yes}
}

func (s *source) text(t reflect.Type) schema {
	of := schema{Type: "string"}
	if t.PkgPath() == "" || s.anyCase[t.Name()] {
		return of
	}
	for _, value := range s.values[t.Name()] {
		of.Enum = append(of.Enum, encoded(value))
	}
	return of
}

func number(t reflect.Type) schema {
	least := 0.0
	of := schema{Type: "integer", Format: "int64", Minimum: &least}
	if t.Bits() < 64 {
		most := float64(uint64(1)<<t.Bits() - 1)
		of.Maximum = &most
	}
	return of
}

// object returns the schema of a struct.
func (s *source) object(t reflect.Type) (schema, error) {
	of := schema{Type: "object", Properties: map[string]schema{}, Required: required[t], XValidations: rules[t]}
	for i := range t.NumField() {
		field := t.Field(i)
		name, alias := member(field), field.Tag.Get("alias")
		if observed[field.Type] || field.Tag.Get("bind") == "ignored" {
			continue
		}
		property, err := s.schemaOf(field.Type)
		if err != nil {
			return of, fmt.Errorf("%s.%s: %w", t.Name(), name, err)
		}
		if name == "version" {
			property = anyScalar()
		}
		property.Description = s.describe(t, field)
		if most, ok := longest[name]; ok && property.Type == "array" {
			property.MaxItems = &most
		}
		of.Properties[name] = property
		if alias != "" {
			property.Description = "Another name for " + name + "."
			of.Properties[alias] = property
			of.XValidations = append(of.XValidations, apiextensions.ValidationRule{
				Rule: fmt.Sprintf("!(has(self.%s) && has(self.%s))", name, alias), Message: fmt.Sprintf("%s and %s are the same: give one of them", name, alias),
			})
		}
	}
	return of, nil
}

// member returns the name of a field in documents.
func member(field reflect.StructField) string {
	name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
	return name
}

func encoded(value any) apiextensions.JSON {
	raw, err := json.Marshal(value)
	if err != nil {
		panic(err) // strings and numbers can always be encoded
	}
	return apiextensions.JSON{Raw: raw}
}

// condition returns the schema of Kubernetes' own condition type.
func condition() schema {
	text := func(description string) schema { return schema{Type: "string", Description: description} }
	status, since := text("True, False or Unknown."), text("When the status last became another one.")
	status.Enum, since.Format = []apiextensions.JSON{encoded("True"), encoded("False"), encoded("Unknown")}, "date-time"
	return schema{
		Type: "object", Required: []string{"type", "status", "lastTransitionTime", "reason", "message"},
		Properties: map[string]schema{
			"type": text("What this is about."), "status": status, "reason": text("Why, for programs."), "message": text("Why, for people."),
			"lastTransitionTime": since, "observedGeneration": {Type: "integer", Format: "int64", Description: "The generation of the resource that this is true of."},
		},
	}
}
