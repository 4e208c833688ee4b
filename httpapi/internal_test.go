package httpapi

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v4"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/config"
)

// openAPIDocument is what the tests need of the description.
type openAPIDocument struct {
	Paths map[string]map[string]struct {
		OperationID string `yaml:"operationId"`
		Parameters  []struct {
			Ref string `yaml:"$ref"`
		} `yaml:"parameters"`
		RequestBody any            `yaml:"requestBody"`
		Responses   map[string]any `yaml:"responses"`
	} `yaml:"paths"`
	Components map[string]map[string]struct {
		In   string `yaml:"in"`
		Name string `yaml:"name"`
	} `yaml:"components"`
}

// verbs end the paths of actions that take no body.
var verbs = []string{"undo", "backups", "restores", "cancel", "dismiss", "test", "cordon", "uncordon", "protect", "unprotect", "drain", "pause", "resume", "restart", "prepare-restart", "restart-functions", "export", "lose-objects", "lift-windows", "leave", "remove", "run", "compact", "rotate"}

// TestOpenAPIMatchesRoutes: the description and the route table name the same
// operations.
func TestOpenAPIMatchesRoutes(t *testing.T) {
	t.Parallel()
	var doc openAPIDocument
	if err := yaml.Unmarshal(openAPI, &doc); err != nil {
		t.Fatal(err)
	}
	var want, got []string
	for _, r := range routes {
		want = append(want, r.Method+" "+strings.Replace(r.Path, ":*}", "}", 1)+" "+r.Name)
	}
	for path, operations := range doc.Paths {
		for method, op := range operations {
			got = append(got, strings.ToUpper(method)+" "+path+" "+op.OperationID)
			var params []string
			for _, p := range op.Parameters {
				name := strings.TrimPrefix(p.Ref, "#/components/parameters/")
				declared, ok := doc.Components["parameters"][name]
				if !ok {
					t.Errorf("%s: parameter %s is not declared", op.OperationID, p.Ref)
				}
				if declared.In == "path" {
					params = append(params, "{"+declared.Name+"}")
				}
			}
			for _, p := range params {
				if !strings.Contains(path, p) {
					t.Errorf("%s: path parameter %s is not in %s", op.OperationID, p, path)
				}
			}
			if n := strings.Count(path, "{"); n != len(params) {
				t.Errorf("%s: %d path parameters described, want %d", op.OperationID, len(params), n)
			}
			// What is done to a thing by name (its path ends in a verb) needs no body; a script has no
			// name when it is tested, and a resume names the revision that it approves.
			postsABody := !slices.Contains(verbs, path[strings.LastIndexByte(path, '/')+1:]) || path == "/api/v1/scripts/test" || op.OperationID == "resumeDeployment"
			withBody := method == "put" || method == "patch" || method == "post" && postsABody
			if withBody != (op.RequestBody != nil) {
				t.Errorf("%s: a body is described for %s: %v", op.OperationID, method, op.RequestBody != nil)
			}
		}
	}
	slices.Sort(want)
	slices.Sort(got)
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("operations (-routes +openapi):\n%s", diff)
	}
	for _, ref := range references(t) {
		parts := strings.Split(strings.TrimPrefix(ref, "#/components/"), "/")
		if _, ok := doc.Components[parts[0]][parts[1]]; !ok {
			t.Errorf("%s leads nowhere", ref)
		}
	}
}

// references returns every $ref of the description.
func references(t *testing.T) []string {
	t.Helper()
	var root yaml.Node
	if err := yaml.Unmarshal(openAPI, &root); err != nil {
		t.Fatal(err)
	}
	var refs []string
	var walk func(n *yaml.Node)
	walk = func(n *yaml.Node) {
		for i, child := range n.Content {
			if n.Kind == yaml.MappingNode && i%2 == 0 && child.Value == "$ref" {
				refs = append(refs, n.Content[i+1].Value)
			}
			walk(child)
		}
	}
	walk(&root)
	if len(refs) == 0 {
		t.Fatal("no references found")
	}
	return refs
}

func TestRoutesSayWhetherTheyWrite(t *testing.T) {
	t.Parallel()
	names := map[string]bool{}
	for _, r := range routes {
		if names[r.Name] {
			t.Errorf("two routes are called %s", r.Name)
		}
		names[r.Name] = true
		if want := r.Method != get; (r.Verb != access.Read) != want {
			t.Errorf("%s: write is %v, want %v", r.Name, !want, want)
		}
	}
}

func TestConfigValidate(t *testing.T) {
	t.Parallel()
	if err := DefaultConfig().Validate(); err != nil {
		t.Errorf("defaults: %v", err)
	}
	err := Config{API: config.API{CORSAllowOrigin: "a b"}, DefaultPageSize: 2, MaxPageSize: 1}.Validate()
	if err == nil {
		t.Fatal("the zero config is valid")
	}
	for _, name := range []string{
		"max_body_bytes", "max_header_bytes", "read_timeout", "write_timeout", "idle_timeout", "max_conns", "max_in_flight", "max_waiters",
		"request_timeout", "max_wait", "list_chunk_bytes", "watch_heartbeat", "watch_write_timeout", "cors_allow_origin", "default_page",
	} {
		if !strings.Contains(err.Error(), name) {
			t.Errorf("%s is not named: %v", name, err)
		}
	}
}

func TestAppendText(t *testing.T) {
	t.Parallel()
	tests := []struct {
		text string
		hide bool
		want string
	}{
		{"plain", false, `"plain"`},
		{"q\"b\\n\n\x7f<&>", false, `"q\"b\\n\u000a\u007f\u003c\u0026\u003e"`},
		{"ü€😀", false, `"ü€😀"`},
		{"a\xffb", false, "\"a\uFFFDb\""},
		{"404", false, `"404"`},
		{"404", true, `"4\u00304"`},
		{"40404 400 44", true, `"4\u00304\u00304 400 44"`},
	}
	for _, tt := range tests {
		if got := string(web.AppendJSONString(nil, tt.text, tt.hide)); got != tt.want {
			t.Errorf("appendText(%q, %v) = %s, want %s", tt.text, tt.hide, got, tt.want)
		}
	}
}

func TestHashSource(t *testing.T) {
	t.Parallel()
	page := newWebPage(indexHTML)
	for _, want := range []string{"default-src 'none'", "script-src 'sha256-", "style-src 'sha256-", "connect-src 'self'"} {
		if !strings.Contains(page.policy, want) {
			t.Errorf("policy %q lacks %q", page.policy, want)
		}
	}
	for _, tag := range []string{"<script", "<style"} {
		if n := strings.Count(string(indexHTML), tag); n != 1 {
			t.Errorf("the page has %d elements %s, the policy covers one", n, tag)
		}
	}
	sources, err := filepath.Glob("ui/src/*")
	if err != nil || len(sources) == 0 {
		t.Fatalf("the page's sources: %v, %v", sources, err)
	}
	for _, name := range sources {
		source, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, forbidden := range []string{"innerhtml", "outerhtml", "insertadjacenthtml", "document.write", "eval(", "http://", "https://"} {
			if strings.Contains(strings.ToLower(string(source)), forbidden) {
				t.Errorf("%s contains %q", name, forbidden)
			}
		}
	}
}

// routes is the table of a server that was given nothing.
var routes = func() (all []web.Route) {
	for _, row := range New(DefaultConfig(), Deps{}).routes() {
		all = append(all, web.Route(row))
	}
	return all
}()
