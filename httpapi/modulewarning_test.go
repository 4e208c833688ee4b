package httpapi_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/model"
)

// TestModulesThatNoDataGridFinds covers what the API says about a module's address.
//
// Fault: The address means something only on the author's machine, or on the node's.
// Expected: A path is refused, with the command that takes it. file:// gets a warning, and so does a
// loopback URL for a cluster on another machine.
func TestModulesThatNoDataGridFinds(t *testing.T) {
	t.Parallel()
	const setting = "scripts.artifact_base_url"
	a := startPlanning(t)
	for name, url := range map[string]string{"here": "http://localhost:8088", "far": "http://crm.example.com", "near": "http://crm.oaas.svc:8088"} {
		a.addCluster(name, url)
		a.setHealth(name, model.ClusterHealthy, nil)
	}
	for i, c := range []struct {
		module, cluster string
		status          int
		want            string
	}{
		{"./a.wasm", "edge-1", 400, "only oprc-pm apply -f FILE uploads"},
		{"file:///a.wasm", "edge-1", 201, "in the data grid's pod"},
		{"http://127.0.0.1:8080/a", "edge-1", 201, setting},
		{"http://localhost/a", "edge-1", 201, setting},
		{"oci+http://[::1]:5000/a", "edge-1", 201, "own pod"},
		{"http://127.0.0.1:8080/a", "here", 201, ""},
		{"http://pm:8082/a", "edge-1", 201, ""},
		{"http://pm.oaas.svc:8082/a", "far", 201, "unless it is in the same Kubernetes"},
		{"http://pm.oaas.svc:8082/a", "near", 201, ""},
		{"oci://registry:5000/repo:v1@sha256:ab", "edge-1", 201, "leave out the tag"},
		{"oci://registry:5000/repo@sha256:ab", "edge-1", 201, ""},
	} {
		body := fmt.Sprintf(`{"name":"p%d","classes":[{"key":"C","function_bindings":[{"name":"f","function_key":"f"}]}],
			"functions":[{"key":"f","provision_config":{"wasm_module_url":%q}}],
			"deployments":[{"key":"d%[1]d","class_key":"C","target_envs":[%[3]q]}]}`, i, c.module, c.cluster)
		got := a.must(a.do(call{"POST", "/api/v1/packages?apply_deployments=true", body, nil}), c.status)
		warnings := strings.Join(got.header.Values("Warning"), "\n")
		if !strings.Contains(warnings+string(got.body), c.want) || c.want == "" && warnings != "" {
			t.Errorf("%s in %s: got %s %s, want %q", c.module, c.cluster, warnings, got.body, c.want)
		}
	}
}
