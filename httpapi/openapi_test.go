package httpapi_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"go.yaml.in/yaml/v4"
)

// Every answer that any test of this package gets is compared with openapi.yaml: it has
// the members that are required, of the types that are described, and no others.

// node is a part of the description.
type node = map[string]any

var description = sync.OnceValue(func() node {
	text, err := os.ReadFile("openapi.yaml")
	if err != nil {
		panic(err)
	}
	var doc node
	if err := yaml.Unmarshal(text, &doc); err != nil {
		panic(err)
	}
	return doc
})

// resolve follows a reference to another part.
func resolve(n node) node {
	ref, ok := n["$ref"].(string)
	if !ok {
		return n
	}
	at := any(description())
	for part := range strings.SplitSeq(strings.TrimPrefix(ref, "#/"), "/") {
		at = at.(node)[part]
	}
	return resolve(at.(node))
}

// operationOf finds what describes a request, or nil.
func operationOf(method, path string) node {
	path, _, _ = strings.Cut(path, "?")
	segments := strings.Split(path, "/")
	var best node
	for template, item := range description()["paths"].(node) {
		described := strings.Split(template, "/")
		if len(described) != len(segments) {
			continue
		}
		literal := true
		if !slices.EqualFunc(described, segments, func(d, s string) bool {
			if strings.HasPrefix(d, "{") {
				literal = false
				return true
			}
			return d == s
		}) {
			continue
		}
		if operation, ok := item.(node)[strings.ToLower(method)].(node); ok && (best == nil || literal) {
			best = operation
		}
	}
	return best
}

// schemaOf is the schema of a JSON answer, or nil.
func schemaOf(operation node, status int) node {
	responses := operation["responses"].(node)
	response, ok := responses[fmt.Sprint(status)].(node)
	if !ok {
		if response, ok = responses["default"].(node); !ok || status < 400 {
			return nil
		}
	}
	content, _ := resolve(response)["content"].(node)
	media, _ := content["application/json"].(node)
	schema, _ := media["schema"].(node)
	return schema
}

// checkDescribed compares an answer with the description of its operation.
func checkDescribed(t testing.TB, c call, got answer) {
	t.Helper()
	operation := operationOf(c.method, c.path)
	if operation == nil {
		return
	}
	for _, problem := range undescribed(operation, c, got) {
		t.Errorf("%s %s, status %d: openapi.yaml: %s", c.method, c.path, got.status, problem)
	}
	if got.header.Get("Content-Type") != "application/json" || len(got.body) == 0 {
		return
	}
	schema := schemaOf(operation, got.status)
	if schema == nil {
		t.Errorf("%s %s: openapi.yaml has no schema for status %d", c.method, c.path, got.status)
		return
	}
	var value any
	if err := json.Unmarshal(got.body, &value); err != nil {
		return // what the test itself finds
	}
	for _, problem := range mismatches(value, schema, "answer") {
		t.Errorf("%s %s, status %d: openapi.yaml: %s", c.method, c.path, got.status, problem)
	}
}

// mismatches tells where a value is not what its schema says.
func mismatches(v any, schema node, at string) []string {
	schema = resolve(schema)
	if all, ok := schema["allOf"].([]any); ok {
		schema = merged(all)
	}
	if alternatives, ok := schema["oneOf"].([]any); ok {
		var found []string
		for _, alternative := range alternatives {
			if found = mismatches(v, alternative.(node), at); len(found) == 0 {
				return nil
			}
		}
		return found
	}
	wrong := func(format string, args ...any) []string { return []string{at + " " + fmt.Sprintf(format, args...)} }
	kind, _ := schema["type"].(string)
	if v == nil {
		if schema["nullable"] != true {
			return wrong("is null, described as %s", kind)
		}
		return nil
	}
	if words, ok := schema["enum"].([]any); ok && !slices.Contains(words, v) {
		return wrong("is %v, described as one of %v", v, words)
	}
	var problems []string
	switch v := v.(type) {
	case node:
		if kind != "object" {
			return wrong("is an object, described as %s", kind)
		}
		problems = mismatchedMembers(v, schema, at)
	case []any:
		items, ok := schema["items"].(node)
		if kind != "array" || !ok {
			return wrong("is a list, described as %s", kind)
		}
		for i, item := range v {
			problems = append(problems, mismatches(item, items, fmt.Sprintf("%s[%d]", at, i))...)
		}
	case string:
		if kind != "string" {
			return wrong("is text, described as %s", kind)
		}
	case bool:
		if kind != "boolean" {
			return wrong("is %t, described as %s", v, kind)
		}
	case float64:
		if kind != "number" && (kind != "integer" || v != float64(int64(v))) {
			return wrong("is %v, described as %s", v, kind)
		}
	}
	return problems
}

func mismatchedMembers(v, schema node, at string) (problems []string) {
	properties, _ := schema["properties"].(node)
	additional, open := schema["additionalProperties"].(node)
	for _, name := range slices.Sorted(maps.Keys(v)) {
		property, described := properties[name].(node)
		switch {
		case described:
			problems = append(problems, mismatches(v[name], property, at+"."+name)...)
		case open:
			problems = append(problems, mismatches(v[name], additional, at+"."+name)...)
		default:
			problems = append(problems, at+"."+name+" is not described")
		}
	}
	required, _ := schema["required"].([]any)
	for _, name := range required {
		if _, there := v[name.(string)]; !there {
			problems = append(problems, fmt.Sprintf("%s.%v is missing", at, name))
		}
	}
	return problems
}

// merged is one schema of several that all hold.
func merged(all []any) node {
	properties, required := node{}, []any{}
	for _, part := range all {
		part := resolve(part.(node))
		if inner, ok := part["allOf"].([]any); ok {
			part = merged(inner)
		}
		more, _ := part["properties"].(node)
		maps.Copy(properties, more)
		names, _ := part["required"].([]any)
		required = append(required, names...)
	}
	return node{"type": "object", "properties": properties, "required": required}
}

// TestSchemasSayWhatIsInside: no object is left undescribed, so that comparing answers
// with the schemas means something.
func TestSchemasSayWhatIsInside(t *testing.T) {
	t.Parallel()
	var visit func(at string, v any)
	visit = func(at string, v any) {
		switch v := v.(type) {
		case node:
			_, members := v["properties"]
			_, open := v["additionalProperties"]
			if v["type"] == "object" && !members && !open {
				t.Errorf("%s is an object of which nothing is said", at)
			}
			for name, inner := range v {
				visit(at+"/"+name, inner)
			}
		case []any:
			for _, inner := range v {
				visit(at, inner)
			}
		}
	}
	visit("", description())
	for path, item := range description()["paths"].(node) {
		for method, operation := range item.(node) {
			responses, ok := operation.(node)["responses"].(node)
			if !ok {
				continue
			}
			for status, response := range responses {
				for kind, media := range contentOf(response) {
					if schema, _ := media.(node)["schema"].(node); kind == "application/json" && schema == nil {
						t.Errorf("%s %s: the answer %s has no schema", method, path, status)
					}
				}
			}
		}
	}
}

// contentOf is the content of a response or a request body, by type.
func contentOf(part any) node {
	described, ok := part.(node)
	if !ok {
		return nil
	}
	content, _ := resolve(described)["content"].(node)
	return content
}

// TestFiltersAreHeeded gives each list every parameter that is described for it, and one that
// is not: a misspelt filter lets everything through, so the answer names it.
func TestFiltersAreHeeded(t *testing.T) {
	t.Parallel()
	a := start(t, options{})
	a.putPackage("shop") // min_index=1 waits for something
	const misspelt = "nme_pattern"
	asked := 0
	for path, item := range description()["paths"].(node) {
		operation, ok := item.(node)["get"].(node)
		if !ok || strings.Contains(path, "{") || strings.HasPrefix(path, "/api/v1/watch") {
			continue
		}
		parameters, _ := operation["parameters"].([]any)
		for _, p := range parameters {
			parameter := resolve(p.(node))
			if parameter["in"] != "query" {
				continue
			}
			name := parameter["name"].(string)
			got := a.get(path + "?" + name + "=1&" + misspelt + "=x")
			warnings := strings.Join(got.header.Values("Warning"), " ")
			if got.status != 200 {
				continue // 1 is no value for it
			}
			asked++
			if strings.Contains(warnings, "parameter "+name) || strings.HasPrefix(path, "/api/v1/packages") && !strings.Contains(warnings, misspelt) {
				t.Errorf("%s?%s: the answer warns of %q", path, name, warnings)
			}
		}
	}
	if asked < 20 {
		t.Errorf("only %d parameters were asked for", asked)
	}
}

// TestAnswersMatchOneBranch compares the branches of every oneOf in pairs. checkDescribed holds
// each answer to one branch; here no other branch may accept it. A validating client allows
// members that a schema does not name.
//
// Fault: a plan of a package required no member, so every outcome matched it too, and a summary of
// a deployment matched the deployment. Validating clients refused these answers.
// Expected: each answer matches exactly one branch.
func TestAnswersMatchOneBranch(t *testing.T) {
	t.Parallel()
	pairs := 0
	var visit func(at string, v any)
	visit = func(at string, v any) {
		switch v := v.(type) {
		case node:
			branches, _ := v["oneOf"].([]any)
			for i, answer := range branches {
				for j, other := range branches {
					if i == j {
						continue
					}
					pairs++
					if !refuses(resolve(other.(node)), resolve(answer.(node))) {
						t.Errorf("%s: an answer of %v may also match %v", at, answer, other)
					}
				}
			}
			for name, inner := range v {
				visit(at+"/"+name, inner)
			}
		case []any:
			for _, inner := range v {
				visit(at, inner)
			}
		}
	}
	visit("", description())
	if pairs == 0 {
		t.Error("no oneOf was found")
	}
}

// refuses reports whether schema refuses every object that has the members that answer requires,
// and none that answer does not describe.
func refuses(schema, answer node) bool {
	described, _ := answer["properties"].(node)
	present, _ := answer["required"].([]any)
	_, open := answer["additionalProperties"]
	required, _ := schema["required"].([]any)
	if !open && described != nil && slices.ContainsFunc(required, func(name any) bool { return described[name.(string)] == nil }) {
		return true
	}
	not, _ := schema["not"].(node)
	if forbidden, ok := not["required"].([]any); ok && !slices.ContainsFunc(forbidden, func(name any) bool { return !slices.Contains(present, name) }) {
		return true
	}
	properties, _ := schema["properties"].(node)
	return slices.ContainsFunc(slices.Concat(present, required), func(name any) bool {
		want, _ := properties[name.(string)].(node)
		got, _ := described[name.(string)].(node)
		// Only a list against something else: other types overlap, as integer and number do.
		wanted, given := resolve(want)["type"], resolve(got)["type"]
		return wanted != nil && given != nil && (wanted == "array") != (given == "array")
	})
}
