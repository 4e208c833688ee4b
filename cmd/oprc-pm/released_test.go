package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/printer"
	"go/token"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v4"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/model"
)

// Interfaces that programs and scripts rely on must stay. Each list in testdata/released records
// what earlier releases had, and may only grow. At release time, OPRC_RELEASE=1 go test -run
// TestReleased ./cmd/oprc-pm adds the current entries.

func releasedFile(name string) string { return filepath.Join("testdata", "released", name+".txt") }

func released(t *testing.T, name string) []string {
	t.Helper()
	data, err := os.ReadFile(releasedFile(name))
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSuffix(string(data), "\n"), "\n")
}

// lifted matches the recorded refusals of requests that are served now: modules need no compiler.
var lifted = regexp.MustCompile(`^GET /api/v1/artifacts(/\{id\})? 503\.`)

// optionalPersistent matches the records of state_spec.persistent as a plain bool that every answer has. Since release
// 1.0 an absent value differs from false, and a client that writes back what it has read must not change that.
var optionalPersistent = regexp.MustCompile(`\.state_spec\.persistent$|^model: type StateSpecification\.Persistent bool$`)

// keep fails the test for each line of a list that today's lines lack.
func keep(t *testing.T, name string, today map[string]bool) {
	t.Helper()
	if os.Getenv("OPRC_RELEASE") != "" {
		if _, err := os.Stat(releasedFile(name)); err == nil {
			for _, line := range released(t, name) {
				today[line] = true
			}
		}
		text := strings.Join(slices.Sorted(maps.Keys(today)), "\n") + "\n"
		if err := os.WriteFile(releasedFile(name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	lines := released(t, name)
	if len(lines) < 9 {
		t.Errorf("only %d lines are in %s", len(lines), releasedFile(name))
	}
	for _, line := range lines {
		if !today[line] && !lifted.MatchString(line) && !optionalPersistent.MatchString(line) {
			t.Errorf("%s: a release had it, and it is gone: %s", name, line)
		}
	}
}

func TestReleasedCommands(t *testing.T) {
	t.Parallel()
	today := map[string]bool{}
	var walk func(path string, cmd *cobra.Command)
	walk = func(path string, cmd *cobra.Command) {
		today[path] = true
		cmd.InitDefaultHelpFlag()
		cmd.InitDefaultVersionFlag()
		add := func(f *pflag.Flag) {
			today[path+" --"+f.Name] = true
			if f.Shorthand != "" {
				today[path+" -"+f.Shorthand] = true
			}
		}
		cmd.LocalFlags().VisitAll(add)
		cmd.InheritedFlags().VisitAll(add)
		for _, child := range cmd.Commands() {
			for _, name := range append([]string{child.Name()}, child.Aliases...) {
				walk(path+" "+name, child)
			}
		}
	}
	walk("oprc-pm", newRoot())
	for _, k := range show.Kinds {
		for _, name := range append([]string{k.Name, k.Singular}, k.Aliases...) {
			today["oprc-pm get "+name] = true
		}
	}
	keep(t, "commands", today)
}

func TestReleasedExitCodes(t *testing.T) {
	t.Parallel()
	today := map[string]bool{}
	for what, code := range map[string]int{
		"success": cli.ExitOK, "failure or a difference": cli.ExitFailure, "wrong usage or invalid input": cli.ExitUsage, "not found": cli.ExitNotFound,
		"conflict": cli.ExitConflict, "unavailable or out of time": cli.ExitUnavailable, "damaged data directory": cli.ExitDamaged,
		"a fault stopped the node": cli.ExitFault, "interrupted": cli.ExitInterrupted,
	} {
		today[fmt.Sprintf("%d %s", code, what)] = true
	}
	keep(t, "exitcodes", today)
}

// Each line of settings.txt has a source (a file, or variables), what is set there, and what
// comes of it.
func TestReleasedSettings(t *testing.T) {
	t.Parallel()
	if os.Getenv("OPRC_RELEASE") != "" {
		recordSettings(t)
	}
	for _, line := range released(t, "settings") {
		source, rest, _ := strings.Cut(line, "\t")
		given, wanted, complete := strings.Cut(rest, "\t")
		if !complete {
			t.Fatalf("malformed: %q", line)
		}
		file, environ := given, []string(nil)
		if source == "env" {
			file, environ = "", strings.Split(given, " ")
		}
		got, ok := settingsInEffect(t, file, environ)
		if !ok {
			t.Errorf("%s %s: it is refused", source, given)
			continue
		}
		for _, want := range strings.Split(wanted, " ") {
			if name, value, _ := strings.Cut(want, "="); got[name] != value {
				t.Errorf("%s %s: %s is not in effect", source, given, want)
			}
		}
	}
}

// flatten calls fn for each value of a document that holds no others.
func flatten(name string, value any, fn func(name, value string)) {
	if members, is := value.(map[string]any); is && len(members) > 0 {
		for key, member := range members {
			flatten(strings.TrimPrefix(name+"."+key, "."), member, fn)
		}
		return
	}
	text, err := json.Marshal(value)
	if err != nil {
		text = []byte(err.Error())
	}
	fn(name, string(text))
}

// variable is what stands in the place of a name in an answer's members.
var variable = regexp.MustCompile(`^(oaas-\d|record-.*|[0-9a-f]{32}|Record|example|[A-Z]+_[A-Z_]+)$`)

// memberNames adds the members of a JSON document, with their places.
func memberNames(place string, value any, to map[string]bool) {
	switch value := value.(type) {
	case map[string]any:
		for name, member := range value {
			if variable.MatchString(name) {
				name = "*"
			}
			to[place+"."+name] = true
			memberNames(place+"."+name, member, to)
		}
	case []any:
		for _, element := range value {
			memberNames(place+"[]", element, to)
		}
	}
}

func TestReleasedRoutesAndAnswers(t *testing.T) {
	t.Parallel()
	server := startNode(t)
	// Until its first probe, a cluster counts as the platform's, and its units have other members.
	waitFor(t, "the clusters are healthy", func() error {
		if out := oprc(t, server, "", "get", "clusters").out; strings.Count(out, model.ClusterHealthy) != 2 {
			return errors.New(out)
		}
		return nil
	})
	text, err := os.ReadFile(example)
	if err != nil {
		t.Fatal(err)
	}
	oprc(t, server, string(text)+"    odgm: {log: warn}\n", "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	ask := func(method, path, body string) (int, string) { return askNode(t, server, "", method, path, body) }
	_, description := ask(http.MethodGet, "/openapi.yaml", "")
	var api struct {
		Paths map[string]map[string]struct {
			OperationID string `yaml:"operationId"`
		} `yaml:"paths"`
	}
	if err := yaml.Unmarshal([]byte(description), &api); err != nil {
		t.Fatal(err)
	}
	unit := regexp.MustCompile(`record-[a-z2-7]{16}`).FindString(oprc(t, server, "", "get", "units", "-o", "json").out)
	routes, answers := map[string]bool{}, map[string]bool{}
	for path, methods := range api.Paths {
		for method, operation := range methods {
			if operation.OperationID == "" {
				continue
			}
			routes[strings.ToUpper(method)+" "+path+" "+operation.OperationID] = true
			if method != "get" || operation.OperationID == "watch" || operation.OperationID == "saveSnapshot" {
				continue
			}
			asked := strings.NewReplacer("{name}", "oaas-1", "{key}", "Record", "{revision}", "1", "{id}", unit).Replace(path)
			if strings.HasPrefix(path, "/api/v1/packages/") {
				asked = strings.Replace(path, "{name}", "example", 1)
			}
			status, text := ask(http.MethodGet, asked, "")
			var answer any
			if json.Unmarshal([]byte(text), &answer) == nil {
				memberNames(fmt.Sprintf("GET %s %d", path, status), answer, answers)
			}
		}
	}
	for _, rq := range [][3]string{
		{http.MethodPost, "/api/v1/packages", `{"name":"other"}`},
		{http.MethodPost, "/api/v1/packages", `{"name":""}`},
		{http.MethodPut, "/api/v1/packages/other?dry_run=true", `{"name":"other","version":"2"}`},
		{http.MethodPost, "/api/v1/deployments", `{"key":"Second","package_name":"example","class_key":"Record","target_envs":["oaas-1"]}`},
		{http.MethodGet, "/api/v1/packages/none", ``},
		{http.MethodPost, "/api/v1/deployments/Second/pause", ``},
		{http.MethodPost, "/api/v1/deployments/Second/resume", ``},
		{http.MethodPost, "/api/v1/clusters/oaas-1/cordon", ``},
		{http.MethodDelete, "/api/v1/deployments/Second", ``},
		{http.MethodDelete, "/api/v1/packages/other", ``},
	} {
		status, text := ask(rq[0], rq[1], rq[2])
		answers[fmt.Sprintf("%s %s %d", rq[0], rq[1], status)] = true
		var answer any
		if json.Unmarshal([]byte(text), &answer) == nil {
			memberNames(fmt.Sprintf("%s %s %d", rq[0], rq[1], status), answer, answers)
		}
	}
	closedAnswers(t, answers)
	platformAnswers(t, answers)
	keep(t, "routes", routes)
	keep(t, "answers", answers)
}

// askNode sends a request, with a token if there is one.
func askNode(t *testing.T, server, token, method, path, body string) (int, string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, server+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	browser := &http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}
	res, err := browser.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	return res.StatusCode, string(text)
}

// closedAnswers adds the responses that only a node with authentication gives.
func closedAnswers(t *testing.T, answers map[string]bool) {
	t.Helper()
	dir := t.TempDir()
	inBackground(t, nil, serverArgs(dir, "--auth-mode", "enforce")...)
	server := "http://" + awaitReadyFile(t, filepath.Join(dir, "ready.json")).HTTPAddr
	token := strings.TrimSpace(oprc(t, "", "", "access", "init", "--data-dir", filepath.Join(dir, "data")).want(t, cli.ExitOK).out)
	for _, rq := range [][3]string{
		{http.MethodPost, "/api/v1/projects", `{"name":"web","limits":{"packages":7}}`},
		{http.MethodPost, "/api/v1/access/tokens", `{"name":"ci","role":"developer"}`},
		{http.MethodPost, "/api/v1/access/grants", `{"principal":"corp:ann","role":"viewer","project":"web"}`},
		{http.MethodGet, "/api/v1/projects", ""},
		{http.MethodGet, "/api/v1/access/tokens", ""},
		{http.MethodGet, "/api/v1/access/grants", ""},
		{http.MethodGet, "/api/v1/session", ""},
		{http.MethodGet, "/api/v1/audit/hashes", ""},
		{http.MethodGet, "/api/v1/packages", ""},
	} {
		status, text := askNode(t, server, token, rq[0], rq[1], rq[2])
		if status >= http.StatusBadRequest {
			t.Errorf("%s %s: %d: %s", rq[0], rq[1], status, text)
		}
		var answer any
		if json.Unmarshal([]byte(text), &answer) == nil {
			memberNames(fmt.Sprintf("as admin, %s %s %d", rq[0], rq[1], status), answer, answers)
		}
	}
}

// platformAnswers adds the members that only the units of the platform's CRM have.
func platformAnswers(t *testing.T, answers map[string]bool) {
	t.Helper()
	server, _ := startTwoPlatformClusters(t)
	withObjects := strings.Replace(shopInTwo("", ""), "stateless: true", "stateless: false", 1)
	oprc(t, server, withObjects, "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	for _, path := range []string{"/api/v1/deployments/{key}/units", "/api/v1/clusters/{name}/units"} {
		status, text := askNode(t, server, "", http.MethodGet, strings.NewReplacer("{key}", "D", "{name}", "east").Replace(path), "")
		var answer any
		if err := json.Unmarshal([]byte(text), &answer); err != nil {
			t.Fatal(err)
		}
		memberNames(fmt.Sprintf("GET %s %d", path, status), answer, answers)
	}
}

func TestReleasedMetrics(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../internal/observe/telemetry/table.go") // which other tests compare with the source
	if err != nil {
		t.Fatal(err)
	}
	today := map[string]bool{}
	for _, name := range regexp.MustCompile(`\boprc_[a-z0-9_]+(\{[a-z, ]+\})?`).FindAllString(string(text), -1) {
		today[name] = true
	}
	keep(t, "metrics", today)
}

// The packages that programs import keep what they declare, to the letter.
func TestReleasedPackages(t *testing.T) {
	t.Parallel()
	today := map[string]bool{}
	for _, dir := range []string{"model", "crm/crmpb", "httpapi/client"} {
		files, err := filepath.Glob(filepath.Join("..", "..", dir, "*.go"))
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range files {
			if strings.HasSuffix(name, "_test.go") {
				continue
			}
			file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			for _, decl := range file.Decls {
				declared(decl, func(line string) { today[dir+": "+line] = true })
			}
		}
	}
	keep(t, "packages", today)
}

// declared calls add for each exported thing that a declaration declares, members of
// structures one by one.
func declared(decl ast.Decl, add func(string)) {
	text := func(node any) string {
		var b strings.Builder
		if err := printer.Fprint(&b, token.NewFileSet(), node); err != nil {
			return err.Error()
		}
		return strings.Join(strings.Fields(b.String()), " ")
	}
	switch decl := decl.(type) {
	case *ast.FuncDecl:
		receiver := ""
		if decl.Recv != nil {
			receiver = text(decl.Recv.List[0].Type)
		}
		if decl.Name.IsExported() && (receiver == "" || ast.IsExported(strings.TrimPrefix(receiver, "*"))) {
			add(fmt.Sprintf("func (%s) %s%s", receiver, decl.Name, strings.TrimPrefix(text(decl.Type), "func")))
		}
	case *ast.GenDecl:
		for _, spec := range decl.Specs {
			switch spec := spec.(type) {
			case *ast.ValueSpec:
				for _, name := range spec.Names {
					if name.IsExported() {
						add(fmt.Sprintf("%s %s", decl.Tok, name))
					}
				}
			case *ast.TypeSpec:
				fields, is := spec.Type.(*ast.StructType)
				switch {
				case !spec.Name.IsExported():
				case !is:
					add(fmt.Sprintf("type %s %s", spec.Name, text(spec.Type)))
				default:
					add(fmt.Sprintf("type %s struct", spec.Name))
					for _, field := range fields.Fields.List {
						for _, name := range field.Names {
							if name.IsExported() {
								add(fmt.Sprintf("type %s.%s %s", spec.Name, name, text(field.Type)))
							}
						}
					}
				}
			}
		}
	}
}

// TestReleasedExports imports what releases exported; then nothing differs from the file.
func TestReleasedExports(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("testdata/released/exports/*.yaml")
	if err != nil || len(files) == 0 {
		t.Fatalf("there are no exports: %v", err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			t.Parallel()
			server := startNode(t)
			oprc(t, server, "", "import", "-f", file).want(t, cli.ExitOK)
			oprc(t, server, "", "diff", "-f", file).want(t, cli.ExitOK)
		})
	}
}
