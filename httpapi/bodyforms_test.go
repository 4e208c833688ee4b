package httpapi_test

import (
	"encoding/binary"
	"strings"
	"testing"
	"unicode/utf16"
)

// Every route that stores a document takes it in whatever form its sender's system writes,
// and stores the same.
func TestBodiesInEveryForm(t *testing.T) {
	t.Parallel()
	wide := func(text string, order binary.AppendByteOrder) string {
		var out []byte
		for _, unit := range utf16.Encode([]rune(text)) {
			out = order.AppendUint16(out, unit)
		}
		return string(out)
	}
	const isJSON, isYAML = "application/json", "application/yaml; charset=utf-8"
	forms := []struct {
		name, kind string
		write      func(plain string) string
	}{
		{"a mark", isJSON, func(s string) string { return "\uFEFF" + s }},
		{"UTF-16 with a mark", isJSON, func(s string) string { return wide("\uFEFF"+s, binary.LittleEndian) }},
		{"UTF-16, the other order", isJSON, func(s string) string { return wide("\uFEFF"+s, binary.BigEndian) }},
		{"line ends of Windows", isJSON, func(s string) string { return strings.ReplaceAll(s, ",", ",\r\n\t") + "\r\n" }},
		{"escapes", isJSON, func(s string) string { return strings.ReplaceAll(strings.ReplaceAll(s, "/", `\/`), "é", `\u00e9`) }},
		{"JSON as YAML", isYAML, func(s string) string { return strings.ReplaceAll(s, "/", `\/`) }},
		{"YAML 1.2", isYAML, func(s string) string { return "%YAML 1.2\n---\n" + s + "\n...\n" }},
		{"YAML in UTF-16", "text/yaml", func(s string) string { return wide("\uFEFF# é\r\n"+s, binary.LittleEndian) }},
		{"YAML without quotes", "application/x-yaml", func(s string) string {
			return strings.NewReplacer(`":`, ": ", `"`, "").Replace(s)
		}},
	}
	a := start(t, options{})
	for _, route := range []struct{ method, path, body string }{
		{"PUT", "/api/v1/clusters/c1", `{"name":"c1","base_url":"http://127.0.0.1:1","tls":{"server_name":"é"}}`},
		{"PUT", "/api/v1/packages/shop", `{"name":"shop","version":"1.10","metadata":{"author":"é/è"},"classes":[{"key":"C"}]}`},
		{"POST", "/api/v1/packages/shop", `{"name":"shop","version":"1.10","metadata":{"author":"é/è"},"classes":[{"key":"C"}]}`},
		{"PUT", "/api/v1/deployments/d", `{"key":"d","package_name":"shop","class_key":"C","target_envs":["c1"],"odgm":{"log":"é/è"}}`},
		{"POST", "/api/v1/deployments", `{"key":"d","package_name":"shop","class_key":"C","target_envs":["c1"],"odgm":{"log":"é/è"}}`},
	} {
		send := func(kind, body string) answer {
			return a.do(call{route.method, route.path, body, []string{"Content-Type: " + kind}})
		}
		if got := send(isJSON, route.body); got.status/100 != 2 {
			t.Fatalf("%s %s: got %d %s", route.method, route.path, got.status, got.body)
		}
		want := a.dump()
		for _, form := range forms {
			if got := send(form.kind, form.write(route.body)); got.status/100 != 2 {
				t.Errorf("%s %s, %s: got %d %s", route.method, route.path, form.name, got.status, got.body)
			}
			for key, document := range a.dump() {
				if document != want[key] {
					t.Errorf("%s %s, %s: %s is\n%s\nwant\n%s", route.method, route.path, form.name, key, document, want[key])
				}
			}
		}
	}
}
