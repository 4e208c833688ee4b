package main

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// local runs a verb that needs no server.
func local(t *testing.T, stdin string, args ...string) result { return oprc(t, "", stdin, args...) }

func TestDirectoryHoldsFilesOfPeople(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for name, content := range map[string]string{
		"a.YML": "name: a\n", "b.Yaml": "name: b\n", "c.JSON": `{"name":"c"}`,
		".a.yml": "name: hidden\n", "._b.yaml": "\x00\x05", ".#c.yml": "x", ".d.yml.swp": "x", "d.yml~": "x", "#e.yml#": "x", "f.yml.bak": "x",
	} {
		if err := writeFile(filepath.Join(dir, name), content); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Mkdir(filepath.Join(dir, "g.yml"), 0o700); err != nil {
		t.Fatal(err)
	}
	r := local(t, "", "apply", "--dry-run=client", "-f", dir).want(t, cli.ExitOK)
	equal(t, r.out, "package/a valid (dry run)\npackage/b valid (dry run)\npackage/c valid (dry run)\n")
}

func TestFormsOfInput(t *testing.T) {
	t.Parallel()
	const p = "package/p valid (dry run)\n"
	utf16 := "\xff\xfen\x00a\x00m\x00e\x00:\x00 \x00p\x00\r\x00\n\x00"
	for name, tt := range map[string]struct {
		file, content, out string
		err                string
	}{
		"utf16":           {"a.yml", utf16, p, ""},
		"mark in json":    {"a.json", "\uFEFF" + `{"name":"p"}`, p, ""},
		"json in yaml":    {"a.yml", `{"name":"p","metadata":{"description":"\ud83d\udcda \/"}}`, p, ""},
		"list":            {"a.json", `[{"name":"p"},{"name":"q"}]`, p + "package/q valid (dry run)\n", ""},
		"list in yaml":    {"a.yml", "- name: p\n- name: q\n", p + "package/q valid (dry run)\n", ""},
		"yaml fault":      {"a.yml", "name: p\nfunctions:\n  - key: f\n version: 1\n", "", "a.yml: document 1: malformed YAML: line 4, column 2: "},
		"value":           {"a.yml", "name: p\ndisabled: yes\n", "", `a.yml: document 1: disabled: must be true or false, got "yes" (line 2, column 11)`},
		"unrunnable":      {"a.yml", "name: p\nfunctions:\n- key: f\n  provision_config:\n    memory_limit: 512m\n", "", "a.yml: document 1: functions[0].provision_config.memory_limit: is less than a byte, since m stands for thousandths, did you mean 512Mi? got 512m (line 5, column 19)"},
		"no-break spaces": {"a.yml", "name: p\nclasses:\n\u00a0\u00a0- key: C\n", "", "a.yml: document 1: malformed YAML: line 3 begins with a no-break space (U+00A0)"},
	} {
		t.Run(name, func(t *testing.T) {
			code := cli.ExitOK
			if tt.err != "" {
				code = cli.ExitUsage
			}
			r := local(t, "", "apply", "--dry-run=client", "-f", tempFile(t, tt.file, tt.content)).want(t, code)
			equal(t, r.out, tt.out)
			contains(t, r.err, tt.err)
			if strings.HasSuffix(tt.file, ".yml") {
				r := local(t, tt.content, "apply", "--dry-run=client", "-f", "-").want(t, code)
				equal(t, r.out, tt.out)
				contains(t, r.err, strings.Replace(tt.err, "a.yml: ", "standard input: ", 1))
			}
		})
	}
}

func TestApplyFromURL(t *testing.T) {
	t.Parallel()
	mux := http.NewServeMux()
	answer := func(path, kind, body string) {
		mux.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", kind)
			_, _ = w.Write([]byte(body))
		})
	}
	answer("/shop.yml", "text/plain", "name: shop\n")
	answer("/page", "text/html; charset=utf-8", "<html>")
	answer("/bad.yml", "text/plain", "name: [")
	answer("/large.yml", "text/plain", strings.Repeat("# large\n", 64<<20/8+1))
	mux.Handle("/moved.yml", http.RedirectHandler("/shop.yml", http.StatusFound))
	mux.Handle("/loop.yml", http.RedirectHandler("/loop.yml", http.StatusFound))
	mux.HandleFunc("/cut.yml", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "100")
		_, _ = w.Write([]byte("name: shop\n"))
	})
	mux.HandleFunc("/ends.yml", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	secret := strings.Replace(server.URL, "http://", "http://me:hidden@", 1)
	for address, tt := range map[string]struct {
		code int
		text string
	}{
		server.URL + "/shop.yml":             {cli.ExitOK, "package/shop valid"},
		server.URL + "/moved.yml":            {cli.ExitOK, "package/shop valid"},
		secret + "/shop.yml?token=hidden":    {cli.ExitOK, "package/shop valid"},
		secret + "/nowhere.yml?token=hidden": {cli.ExitUsage, server.URL + "/nowhere.yml: the server answers 404 Not Found"},
		secret + "/bad.yml?token=hidden":     {cli.ExitUsage, server.URL + "/bad.yml: document 1: malformed YAML: line 1, column 8: the text ends too early"},
		server.URL + "/page":                 {cli.ExitUsage, "is a web page, not a YAML or JSON file: give the address of the raw file"},
		server.URL + "/large.yml":            {cli.ExitUsage, "/large.yml is larger than 64 MiB"},
		server.URL + "/loop.yml":             {cli.ExitUnavailable, "/loop.yml: more than 10 redirects"},
		server.URL + "/cut.yml":              {cli.ExitUnavailable, "/cut.yml: unexpected EOF"},
		server.URL + "/ends.yml":             {cli.ExitUnavailable, "/ends.yml: EOF"},
		"http://me:hidden@[::1/x.yml":        {cli.ExitUsage, "the URL is not a valid URL"},
	} {
		r := local(t, "", "apply", "--dry-run=client", "-f", address).want(t, tt.code)
		contains(t, r.out+r.err, tt.text)
		if strings.Contains(r.out+r.err, "hidden") {
			t.Errorf("%s: a secret shows in:\n%s", address, r.err)
		}
	}
}

// Reapplying the output of get changes nothing. A document that an earlier release accepted can be
// applied as stored.
func TestApplyOfWhatGetPrints(t *testing.T) { inBubble(t, testApplyOfWhatGetPrints) }

func testApplyOfWhatGetPrints(t *testing.T) {
	server := startNode(t)
	oprc(t, server, "", "apply", "-f", example, "--wait").want(t, cli.ExitOK)
	oprc(t, server, "name: old\nfunctions: [{key: f, provision_config: {container_image: f, memory_limit: 512m}}]\n", "apply", "--force", "-f", "-").want(t, cli.ExitOK)
	oprc(t, server, "name: new\nfunctions: [{key: f, provision_config: {memory_limit: 512m}}]\n", "apply", "-f", "-").want(t, cli.ExitUsage)
	for _, kind := range []string{"packages", "deployments", "package/example", "deployment/Record", "cluster/oaas-1"} {
		for _, format := range []string{"json", "yaml"} {
			printed := oprc(t, server, "", "get", kind, "-o", format).want(t, cli.ExitOK)
			r := oprc(t, server, printed.out, "apply", "--strict", "-f", "-").want(t, cli.ExitOK)
			if r.out == "" || strings.Contains(r.out, "updated") || strings.Contains(r.out, "created") {
				t.Errorf("get %s -o %s, applied: got %s", kind, format, r.out)
			}
		}
	}
	clusters := oprc(t, server, "", "get", "clusters", "-o", "yaml").want(t, cli.ExitOK)
	r := oprc(t, server, clusters.out, "apply", "-f", "-").want(t, cli.ExitUsage)
	contains(t, r.err, "document 1: [0]: comes from a list of clusters", "oprc-pm export")
}

// Fields that nothing heeds are named once for each document, by every command that stores them
// or says what storing them would do.
func TestFieldsWithoutEffectAreToldOnce(t *testing.T) {
	inBubble(t, testFieldsWithoutEffectAreToldOnce)
}

func testFieldsWithoutEffectAreToldOnce(t *testing.T) {
	server := startNode(t)
	const text = `name: shop
classes: [{key: A, state_spec: {default_provider: memory}}, {key: B, state_spec: {default_provider: memory}}]
deployments: [{key: d, class_key: A, functions: [{function_key: f, qos_requirement: {availability: 0.9}}]}]
`
	const want = "warning: package/shop: state_spec.default_provider is stored and has no effect\n" +
		"warning: deployment/d: functions.qos_requirement is stored and has no effect, nfr_requirements of the deployment has one\n"
	for _, line := range []string{"apply --dry-run=client -f -", "apply --dry-run=server -f -", "plan -f -", "apply -f -", "import -f -"} {
		r := oprc(t, server, text, strings.Fields(line+" --allow image:f --allow function:f")...)
		var warned strings.Builder
		for one := range strings.Lines(r.err) {
			if strings.Contains(one, "no effect") {
				warned.WriteString(one)
			}
		}
		equal(t, line+"\n"+warned.String(), line+"\n"+want)
	}
}
