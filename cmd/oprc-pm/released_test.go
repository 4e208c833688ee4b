package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v4"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
)

// Programs that follow the manual of the previous release must keep working. Each list in testdata/released has what
// that release had. At release time, OPRC_RELEASE=1 go test -run TestReleased ./cmd/oprc-pm writes the lists anew.

func releasedFile(name string) string { return filepath.Join("testdata", "released", name+".txt") }

func released(t *testing.T, name string) []string {
	t.Helper()
	data, err := os.ReadFile(releasedFile(name))
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSuffix(string(data), "\n"), "\n")
}

// keep fails the test for each line of a list that today's lines lack.
func keep(t *testing.T, name string, today map[string]bool) {
	t.Helper()
	if os.Getenv("OPRC_RELEASE") != "" {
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
		if !today[line] {
			t.Errorf("%s: the previous release had it, and it is gone: %s", name, line)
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

// Other tests compare the description of the API with the router.
func TestReleasedRoutes(t *testing.T) {
	t.Parallel()
	description, err := os.ReadFile("../../httpapi/openapi.yaml")
	check(t, err)
	var api struct {
		Paths map[string]map[string]struct {
			OperationID string `yaml:"operationId"`
		} `yaml:"paths"`
	}
	check(t, yaml.Unmarshal(description, &api))
	routes := map[string]bool{}
	for path, methods := range api.Paths {
		for method, operation := range methods {
			if operation.OperationID != "" {
				routes[strings.ToUpper(method)+" "+path+" "+operation.OperationID] = true
			}
		}
	}
	keep(t, "routes", routes)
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
