package main

import (
	"encoding/json"
	"reflect"
	"strings"
)

const schemaFile = "internal/manifest/schema.json"

// object is an object of JSON.
type object = map[string]any

func ref(name string) object { return object{"$ref": "#/definitions/" + name} }

// jsonSchema returns the schema of a user's file. It is of draft 7, which editors know best. It accepts
// all that apply accepts, and leaves the checks of values to apply, whose messages are better.
func jsonSchema(documents []*field) (string, error) {
	definitions := object{"document": documentSchema()}
	for _, document := range documents {
		definitions[document.name] = fieldSchema(document)
	}
	list := object{"type": "array", "items": ref("document")}
	text, err := json.MarshalIndent(object{
		"$schema": "http://json-schema.org/draft-07/schema#", "title": "A file for oprc-pm apply",
		"$comment":    "Generated from " + apiFile + " by make generate.",
		"definitions": definitions,
		"if":          object{"type": "array"}, "then": list,
		"else": object{"if": has("items"), "then": object{"properties": object{"items": list}}, "else": ref("document")},
	}, "", " ")
	return string(text) + "\n", err
}

// has matches an object with any of the members.
func has(names ...string) object {
	anyOf := make([]object, len(names))
	for i, name := range names {
		anyOf[i] = object{"required": []string{name}}
	}
	return object{"type": "object", "anyOf": anyOf}
}

// documentSchema tells the kinds of documents apart as model.DecodeManifests does.
func documentSchema() object {
	part := func(name string) object { return ref("package/properties/" + name) }
	deployments := object{"additionalProperties": false, "properties": object{"name": part("name"), "metadata": part("metadata"), "deployments": part("deployments")}}
	clusters := object{"additionalProperties": false, "properties": object{"clusters": object{"type": []string{"array", "null"}, "items": ref("cluster")}}}
	schema := ref("package")
	for _, kind := range [][2]object{ // the last one that matches wins
		{has("key", "package_name", "class_key"), ref("deployment")},
		{{"allOf": []object{has("deployments"), {"not": has("functions")}}}, deployments},
		{has("base_url", "url"), ref("cluster")},
		{has("projects", "runtime_states", "deployment_id"), {}}, // programs write these
		{has("clusters"), clusters},
		{has("classes", "version", "dependencies", "disabled"), ref("package")},
	} {
		schema = object{"if": kind[0], "then": kind[1], "else": schema}
	}
	return schema
}

// fieldSchema returns the schema of a field. oprc-pm explain prints its x-type and its description.
func fieldSchema(f *field) object {
	schema := valueSchema(f, f.goType)
	schema["description"], schema["x-type"] = f.text(), typeText(f.goType)
	return schema
}

// valueSchema returns the schema of a field's value, or of an element in it. Any value may be null, a
// string may be an unquoted scalar, and a number or boolean may be in quotes.
func valueSchema(f *field, t reflect.Type) object {
	types := func(names ...string) []string { return append(names, "null") }
	switch kind := t.Kind(); {
	case f.isDeployments():
		return object{"type": types("array"), "items": ref("deployment")}
	case kind == reflect.Pointer:
		return valueSchema(f, t.Elem())
	case kind == reflect.Slice:
		return object{"type": types("array"), "items": valueSchema(f, t.Elem())}
	case kind == reflect.Map:
		return object{"type": types("object"), "additionalProperties": valueSchema(f, t.Elem())}
	case kind == reflect.Struct:
		return membersSchema(f)
	case f.anyCase:
		return object{"type": types("string"), "pattern": inAnyCase(f.values...), "examples": f.values}
	case len(f.values) > 0:
		values := []any{nil}
		for _, value := range f.values {
			values = append(values, value)
		}
		return object{"enum": values}
	case kind == reflect.String, scalars[t]:
		return object{"type": types("string", "number", "boolean")}
	case kind == reflect.Bool:
		return object{"type": types("boolean", "string"), "pattern": inAnyCase("true", "false")}
	}
	return object{"type": types(typeText(t), "string"), "pattern": "^[-+.0-9][-+.0-9eE]*$"}
}

func membersSchema(f *field) object {
	properties, needed := object{}, []string{}
	for _, name := range f.ignored {
		properties[name] = object{"description": "Programs write this field. In a file, it is ignored.", "readOnly": true, "doNotSuggest": true}
	}
	for _, child := range f.fields {
		properties[child.name] = fieldSchema(child)
		if child.alias != "" {
			alias := fieldSchema(child)
			alias["description"], alias["doNotSuggest"] = "Another name for `"+child.name+"`.", true
			properties[child.alias] = alias
		}
		if child.required {
			needed = append(needed, child.name)
		}
	}
	schema := object{"type": []string{"object", "null"}, "properties": properties, "additionalProperties": false}
	if len(needed) > 0 {
		schema["required"] = needed
	}
	return schema
}

// inAnyCase returns a pattern for words of letters. The patterns of JSON Schema have no flag for case.
func inAnyCase(words ...string) string {
	patterns := make([]string, len(words))
	for i, word := range words {
		for _, letter := range strings.Split(word, "") {
			patterns[i] += "[" + strings.ToUpper(letter) + strings.ToLower(letter) + "]"
		}
	}
	return "^(" + strings.Join(patterns, "|") + ")$"
}
