package httpapi_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/httpapi"
)

// writePages makes a directory of web pages as the platform exports its own, beside a secret.
func writePages(t *testing.T) string {
	t.Helper()
	above := t.TempDir()
	dir := filepath.Join(above, "static")
	for name, text := range map[string]string{
		"static/index.html": "<p>first</p>", "static/packages/index.html": "<p>packages</p>", "static/_next/a b.js": "js()", "static/icon.ico": "i",
		"static/empty/x.txt": "x", "secret": "secret",
	} {
		file := filepath.Join(above, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink("../secret", filepath.Join(dir, "link")); err != nil {
		t.Fatal(err)
	}
	return dir
}

// TestPages: other pages have / and what no route has, and nothing outside their directory.
func TestPages(t *testing.T) {
	t.Parallel()
	dir := writePages(t)
	a := start(t, options{config: func(c *httpapi.Config) { c.StaticDir = dir }})
	for _, c := range []struct {
		path       string
		status     int
		body, kind string
	}{
		{"/", 200, "<p>first</p>", "text/html"},
		{"/index.html", 200, "<p>first</p>", "text/html"},
		{"/packages/", 200, "<p>packages</p>", "text/html"},
		{"/_next/a%20b.js", 200, "js()", "text/javascript"},
		{"/icon.ico", 200, "i", "image/x-icon"},
		{"/none", 404, "<p>first</p>", "text/html"},
		{"/index.html/", 404, "<p>first</p>", "text/html"},
		{"/empty/", 404, "<p>first</p>", "text/html"},
		{"/link", 404, "<p>first</p>", "text/html"},
		{"/../secret", 404, "<p>first</p>", "text/html"},
		{"/%2e%2e/secret", 404, "<p>first</p>", "text/html"},
		{"/packages/..%2f..%2fsecret", 404, "<p>first</p>", "text/html"},
		{"/a%00b", 404, "<p>first</p>", "text/html"},
		{"/a%zz", 404, "<p>first</p>", "text/html"},
		{"/api/v1/none", 404, "no such path", "application/json"},
		{"/health", 200, `"status":"healthy"`, "application/json"},
		{"/console/", 200, `data-below="/console"`, "text/html"},
	} {
		got := a.get(c.path)
		if got.status != c.status || !strings.Contains(string(got.body), c.body) || !strings.HasPrefix(got.header.Get("Content-Type"), c.kind) {
			t.Errorf("%s: %d %s %.80s, want %d %s %s", c.path, got.status, got.header.Get("Content-Type"), got.body, c.status, c.kind, c.body)
		}
		if policy := got.header.Get("Content-Security-Policy"); (policy != "") != (c.path == "/console/") {
			t.Errorf("%s has the policy %q", c.path, policy)
		}
	}
	for path, to := range map[string]string{"/packages?a=b": "/packages/?a=b", "/console": "/console/", "/packages//": ""} {
		if got := a.get(path); got.header.Get("Location") != to || (got.status == 307) != (to != "") {
			t.Errorf("%s: %d to %q, want %q", path, got.status, got.header.Get("Location"), to)
		}
	}
	if got := a.do(call{"GET", "/packages", "", []string{"X-Forwarded-Prefix: /pm"}}); got.header.Get("Location") != "/pm/packages/" {
		t.Errorf("behind a proxy it leads to %q", got.header.Get("Location"))
	}
	tag := a.get("/").header.Get("ETag")
	a.must(a.do(call{"GET", "/", "", []string{"If-None-Match: " + tag}}), 304)
	if err := os.WriteFile(filepath.Join(dir, "index.html"), []byte("<p>later</p>"), 0o600); err != nil {
		t.Fatal(err)
	}
	a.must(a.do(call{"GET", "/", "", []string{"If-None-Match: " + tag}}), 200)
	a.must(a.do(call{"POST", "/none", "{}", nil}), 404)
}

// TestNoPages: a directory without a first page leaves the console where it is.
func TestNoPages(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	a := start(t, options{config: func(c *httpapi.Config) { c.StaticDir = dir }})
	if got := string(a.must(a.get("/"), 200).body); !strings.Contains(got, "/api/v1/watch") {
		t.Errorf("/ is %.80s", got)
	}
	a.must(a.get("/none"), 404)
	if !strings.Contains(a.log.String(), dir) {
		t.Error("nobody is told")
	}
}
