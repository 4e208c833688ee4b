package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	lua "github.com/yuin/gopher-lua"
	"sigs.k8s.io/yaml"
)

// health runs the script for a kind as Argo CD does, with a resource that is written in Lua.
func health(t *testing.T, script, resource string) (status, message string) {
	t.Helper()
	state := lua.NewState()
	defer state.Close()
	if err := state.DoString("obj = " + resource); err != nil {
		t.Fatal(err)
	}
	if err := state.DoString(script); err != nil {
		t.Fatal(err)
	}
	result, ok := state.Get(-1).(*lua.LTable)
	if !ok {
		t.Fatalf("the script returns %v", state.Get(-1))
	}
	return result.RawGetString("status").String(), result.RawGetString("message").String()
}

func TestHealth(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile(filepath.Join(top, "deploy/crds/argocd.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	var patch struct{ Data map[string]string }
	if err := yaml.UnmarshalStrict(text, &patch); err != nil {
		t.Fatal(err)
	}
	condition := func(kind, status, reason string) string {
		return `{type = "` + kind + `", status = "` + status + `", reason = "` + reason + `", message = "` + strings.ToLower(reason) + `"}`
	}
	resource := func(observed string, conditions ...string) string {
		return "{metadata = {generation = 2}, status = {observedGeneration = " + observed + ", conditions = {" + strings.Join(conditions, ", ") + "}}}"
	}
	for _, r := range resources {
		script := patch.Data["resource.customizations.health."+group+"_"+r.kind]
		for _, test := range []struct{ name, resource, status, message string }{
			{"new", "{metadata = {generation = 1}}", "Progressing", "not dealt with"},
			{"no conditions", "{metadata = {generation = 1}, status = {observedGeneration = -1}}", "Progressing", "not dealt with"},
			{"changed", resource("1", condition("Ready", "True", "Running")), "Progressing", "not dealt with"},
			{"runs", resource("2", condition("Ready", "True", "Running"), condition("Stalled", "False", "Running")), "Healthy", "running"},
			{"on its way", resource("2", condition("Ready", "False", "Progressing"), condition("Stalled", "False", "Progressing")), "Progressing", "progressing"},
			{"paused", resource("2", condition("Ready", "False", "Paused")), "Suspended", "paused"},
			{"refused", resource("2", condition("Ready", "False", "Invalid"), condition("Stalled", "True", "Invalid")), "Degraded", "invalid"},
			{"failed", resource("2", condition("Ready", "False", "Failed")), "Degraded", "failed"},
		} {
			if status, message := health(t, script, test.resource); status != test.status || !strings.Contains(message, test.message) {
				t.Errorf("%s, %s: got %s (%s), want %s (%s)", r.kind, test.name, status, message, test.status, test.message)
			}
		}
	}
}
