package httpapi_test

import (
	"encoding/json"
	"fmt"
	"mime"
	"net/url"
	"slices"
	"strings"
)

// undescribed returns the parts of a request that had an effect, and the parts of its response,
// that openapi.yaml does not describe.
func undescribed(operation node, c call, got answer) (problems []string) {
	wrong := func(format string, args ...any) { problems = append(problems, fmt.Sprintf(format, args...)) }
	response, found := operation["responses"].(node)[fmt.Sprint(got.status)].(node)
	if !found {
		if got.status < 400 {
			wrong("there is no such answer")
		}
		return problems
	}
	response = resolve(response)
	kind, _, _ := mime.ParseMediaType(got.header.Get("Content-Type"))
	if content, _ := response["content"].(node); len(got.body) > 0 && content[kind] == nil {
		wrong("there is no answer of type %s", kind)
	}
	if got.status >= 400 {
		return problems
	}
	headers, _ := response["headers"].(node)
	for _, name := range []string{"ETag", "Link", "Location", "X-Oprc-Failed-Clusters", "X-Oprc-Digest"} {
		if got.header.Get(name) != "" && headers[name] == nil {
			wrong("the answer has a header %s", name)
		}
	}
	warnings := strings.Join(got.header.Values("Warning"), " ")
	parameters := parametersOf(operation)
	_, query, _ := strings.Cut(c.path, "?")
	asked, err := url.ParseQuery(query)
	if err != nil {
		return problems
	}
	for name := range asked {
		if name == "q" || name == "nme_pattern" { // what tests say that is nonsense
			continue
		}
		ignored := strings.Contains(warnings, "parameter "+name)
		if described := slices.Contains(parameters, "query "+name); described == ignored {
			wrong("parameter %s is described: %t, and ignored: %t", name, described, ignored)
		}
	}
	for _, header := range c.headers {
		name, _, _ := strings.Cut(header, ":")
		if strings.HasPrefix(name, "If-") && !slices.Contains(parameters, "header "+name) {
			wrong("it takes a header %s", name)
		}
	}
	if warnings == "" {
		problems = append(problems, undescribedBody(operation, c)...)
	}
	return problems
}

// parametersOf are the places and names of an operation's parameters.
func parametersOf(operation node) (found []string) {
	list, _ := operation["parameters"].([]any)
	for _, p := range list {
		parameter := resolve(p.(node))
		found = append(found, fmt.Sprint(parameter["in"], " ", parameter["name"]))
	}
	return found
}

// undescribedBody compares a JSON body that was taken with its schema.
func undescribedBody(operation node, c call) []string {
	if c.body == "" || slices.ContainsFunc(c.headers, func(h string) bool { return strings.HasPrefix(h, "Content-Type") }) {
		return nil
	}
	content := contentOf(operation["requestBody"])
	if content == nil {
		return []string{"it takes a body"}
	}
	media, _ := content["application/json"].(node)
	schema, _ := media["schema"].(node)
	var body any
	if len(schema) == 0 || schema["type"] == nil && schema["$ref"] == nil || json.Unmarshal([]byte(c.body), &body) != nil {
		return nil // a text that is no single document
	}
	return slices.DeleteFunc(mismatches(body, schema, "body"), func(problem string) bool {
		return slices.ContainsFunc(lenient, func(l string) bool { return strings.HasSuffix(problem, l) })
	})
}

// lenient lists what is accepted although it is not described: url in place of a cluster's
// base_url, and deployments inside a package that omit the package's name.
var lenient = []string{"body.url is not described", "body.base_url is missing", "].package_name is missing"}
