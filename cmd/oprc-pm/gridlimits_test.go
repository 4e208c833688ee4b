package main

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// Fault: A data grid passes its memory_limit, and Kubernetes restarts it at once. Later, somebody deletes its Deployment.
// Expected: The unit and a Warning name the field. The new Deployment has the limits too.
func TestTheLimitsOfADataGrid(t *testing.T) { inBubble(t, testTheLimitsOfADataGrid) }

func testTheLimitsOfADataGrid(t *testing.T) {
	s, sites := startTills(t, 1)
	a := sites[0]
	hasLimits := func() error {
		const want = `"resources":{"limits":{"cpu":"1","memory":"32Mi"},"requests":{"cpu":"10m","memory":"32Mi"}}`
		if got := exchange(t, http.MethodGet, a.URL()+"/apis/apps/v1/namespaces/s000/deployments", "", ""); !strings.Contains(got, want) {
			return fmt.Errorf("got %s", got)
		}
		return nil
	}
	check(t, a.Gateway().Put(tillClass, "p", []byte("5")))
	s.release(cli.ExitOK, "1", "odgm: {cpu_limit: 1, memory_limit: 32Mi}")
	check(t, hasLimits())
	a.wantPrice("p", 5)
	unit := a.Units()[0].Unit.ID
	s.release(cli.ExitOK, "1", "odgm: {cpu_limit: 1000m, memory_limit: 32Mi}")
	equal(t, a.Units()[0].Unit.ID, unit)

	check(t, a.CrashGrid(unit))
	const advice = "ran out of memory, and has restarted; raise odgm.memory_limit above 32Mi"
	s.await("get events --type Warning", advice)
	s.await("get units", advice)
	check(t, a.DeleteObject("deployments", unit+"-odgm"))
	waitFor(t, "the limits", hasLimits)
	for _, wrong := range []string{`cpu_limit: ""`, "cpu_limit: 0", "cpu_limit: -1", "cpu_limit: 1Gi", "memory_limit: 512"} {
		contains(t, s.release(cli.ExitUsage, "1", "odgm: {"+wrong+"}"), "odgm."+strings.Split(wrong, ":")[0])
	}
}

func TestApplyAdvisesOnModules(t *testing.T) { inBubble(t, testApplyAdvisesOnModules) }

func testApplyAdvisesOnModules(t *testing.T) {
	s, _ := startAgentSites(t, 1)
	contains(t, s.feed(cli.ExitOK, "apply --strict", `name: p
functions: [{key: m, provision_config: {wasm_module_url: "oci://r.example/m:1", memory_limit: 64Mi}}, {key: c, provision_config: {container_image: "c:1"}}]
classes:
  - {key: Module, function_bindings: [{name: a, function_key: m}]}
  - {key: Both, function_bindings: [{name: a, function_key: m}, {name: b, function_key: c}]}`), "memory_limit of a WASM function")
	for _, step := range []struct {
		fields string
		warns  bool
	}{
		{"key: a, class_key: Module", false},
		{"key: a, class_key: Module, env_overrides: {s000: {config: {A: b}}}", true},
		{"key: b, class_key: Both, odgm: {cpu_limit: 1}, env_overrides: {s000: {config: {A: b}}}", false},
		{"key: b, class_key: Both, env_overrides: {s000: {functions: [{function_key: m, provision_config: {cpu_limit: 1}}]}}", true},
	} {
		got := s.feed(cli.ExitOK, "apply --strict --lose-objects", "{package_name: p, "+step.fields+"}")
		if strings.Contains(got, "of a WASM function") != step.warns {
			t.Errorf("%+v: got\n%s", step, got)
		}
	}
}
