package main

import (
	"net/http"
	"net/url"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// The rule of emptyvalues.go holds for query parameters too. Each parameter in openapi.yaml belongs
// to one of these classes.
var (
	// refusedParameters get a 400 when they are empty, as numbers do. An entry is a name, or an
	// operation followed by a name.
	refusedParameters = []string{
		"deleteDeployment cluster", "deleteDeployment env", "getProfile node", "getReport node", "wait", "consistency",
		"invoke cluster", "invoke object", "getObject id", "getObject collection", "getObject cluster", "exportObjects cluster", "importObjects cluster",
		"restartDeployment cluster", "restartFunctions cluster", "getFunctionRestart cluster", "listObjectBackups cluster", "backUpObjects cluster", "exportObjectBackup cluster",
		"prepareRestart cluster", "prepared", "exportObjects prefix", "importObjects overwrite", "restoreObjects cluster", "restoreObjects backup", "cancelObjectRestore cluster",
		"publishObjects selector", "publishObjects all_clusters", "max_change", "dismissLoss cluster",
		"undoPublication selector", "undoPublication all_clusters", "apply version", "setEntry id", "setEntry entry", "setEntry collection", "setEntry cluster",
	}
	// switchParameters are true when they are present, with or without "=".
	switchParameters = []string{
		"apply_deployments", "as_text", "cascade", "data_grid", "disabled", "dry_run", "force", "here", "previous", "refresh", "replicas", "strict", "take_over", "until_start",
	}
	// readingParameters are harmless in operations that change nothing. They are filters, positions
	// and the steps of a login.
	readingParameters = []string{
		"after", "by", "class_key", "cluster", "code", "collection", "condition", "cursor", "depends_on", "deployment", "env", "environment", "error",
		"error_description", "filter", "kind", "lose", "name", "name_pattern", "package", "package_name", "page", "prefix", "reason", "search", "since", "source",
		"state", "status", "tags", "target_cluster", "target_env", "text", "type", "view",
	}
)

// describedParameter is a parameter in openapi.yaml, or a reference to one.
type describedParameter struct {
	Ref    string `yaml:"$ref"`
	Name   string `yaml:"name"`
	In     string `yaml:"in"`
	Schema struct {
		Type string `yaml:"type"`
	} `yaml:"schema"`
}

// eachQueryParameter calls fn for each query parameter of each operation in a description.
func eachQueryParameter(t *testing.T, description []byte, fn func(method, path, operation string, p describedParameter)) {
	t.Helper()
	var api struct {
		Paths map[string]map[string]struct {
			OperationID string               `yaml:"operationId"`
			Parameters  []describedParameter `yaml:"parameters"`
		} `yaml:"paths"`
		Components struct {
			Parameters map[string]describedParameter `yaml:"parameters"`
		} `yaml:"components"`
	}
	if err := yaml.Unmarshal(description, &api); err != nil {
		t.Fatal(err)
	}
	for route, methods := range api.Paths {
		for method, operation := range methods {
			for _, p := range operation.Parameters {
				if p.Ref != "" {
					p = api.Components.Parameters[path.Base(p.Ref)]
				}
				if p.In == "query" {
					fn(strings.ToUpper(method), route, operation.OperationID, p)
				}
			}
		}
	}
}

// Fault: DELETE …/deployments/KEY?cluster= deleted the deployment in every cluster.
// Expected: each empty parameter is refused with 400 and its name, or is classified as harmless.
// The deployment stays.
func TestEveryQueryParameterWithAnEmptyValue(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	// The routes of modules answer only with a compiler; nothing here calls it.
	inBackground(t, []string{"OPRC_COMPILER_URL=http://127.0.0.1:1", "OPRC_ARTIFACT_DIR=" + t.TempDir()}, serverArgs(dir)...)
	awaitReadyFile(t, filepath.Join(dir, "ready.json"))
	cfg := client.DefaultConfig()
	cfg.Servers = []string{cli.SocketOf(filepath.Join(dir, "data"))}
	oprc(t, cfg.Servers[0], "name: P\nclasses: [{key: C}]\ndeployments: [{key: D, class_key: C, target_envs: [a, b]}]\n", "apply", "-f", "-").want(t, cli.ExitOK)
	c, err := client.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	description, err := c.Do(t.Context(), client.Request{Method: http.MethodGet, Path: "/openapi.yaml"})
	if err != nil {
		t.Fatal(err)
	}
	names := strings.NewReplacer("packages/{name}", "packages/P", "{key}", "D", "{revision}", "1", "{kind}", "heap")
	asked := 0
	eachQueryParameter(t, description.Body, func(method, route, operation string, p describedParameter) {
		switch {
		case p.Schema.Type == "boolean" && slices.Contains(switchParameters, p.Name):
		case p.Schema.Type == "integer" || slices.Contains(refusedParameters, p.Name) || slices.Contains(refusedParameters, operation+" "+p.Name):
			request := client.Request{Method: method, Path: regexp.MustCompile(`\{\w+\}`).ReplaceAllString(names.Replace(route), "a")}
			if method == http.MethodPost || method == http.MethodPut {
				request.Body = []byte(`{"key":"D","package_name":"P","class_key":"C"}`)
			}
			for _, empty := range []string{"", " "} {
				request.Query = url.Values{p.Name: {empty}}
				if _, err := c.Do(t.Context(), request); model.CodeOf(err) != model.CodeInvalid || !strings.Contains(err.Error(), p.Name) {
					t.Errorf("%s %s?%s=%s: got %v, want 400 and the parameter's name", method, route, p.Name, empty, err)
				}
			}
			asked++
		case p.Name == "allow": // an empty reason allows nothing
		case (method == http.MethodGet || operation == "rehearse") && slices.Contains(readingParameters, p.Name):
		default:
			t.Errorf("%s %s: decide what an empty %s does, and add it to a list of this test", method, route, p.Name)
		}
	})
	if asked < 100 {
		t.Errorf("only %d parameters were tried", asked)
	}
	// An empty name in the path must not select the collection or the parent.
	for _, route := range []string{"packages/", "deployments/", "deployments/D/units/", "deployments//units/x", "clusters/"} {
		if _, err := c.Do(t.Context(), client.Request{Method: http.MethodDelete, Path: "/api/v1/" + route}); err == nil {
			t.Errorf("DELETE %s was accepted", route)
		}
	}
	list, err := c.ListDeployments(t.Context(), url.Values{"package_name": {""}, "cluster": {""}, "target_env": {""}})
	if err != nil || len(list) != 1 || list[0].DeletionRequestedAt != nil || len(list[0].TargetEnvs) != 2 {
		t.Errorf("got %+v, %v, want the deployment as it was applied", list, err)
	}
}
