package httpapi_test

import (
	"net/http"
	"strings"
	"testing"
)

// A value that no cluster can run is refused if it is new, and kept if it is already stored.
func TestUnrunnableValuesAreRefusedWhenNew(t *testing.T) {
	t.Parallel()
	a := start(t, options{})
	const packages, deployments = "/api/v1/packages/shop", "/api/v1/deployments/cart"
	pkg := func(functions string) string {
		return `{"name":"shop","classes":[{"key":"Cart"}],"functions":[` + functions + `]}`
	}
	const small = `{"key":"add","provision_config":{"container_image":"i","memory_limit":"512m"}}`
	d := func(memory string) string {
		return `{"key":"cart","package_name":"shop","class_key":"Cart","functions":[{"function_key":"add","provision_config":{"container_image":"i","memory_limit":"` + memory + `"}}]}`
	}
	for _, step := range []struct {
		name, path, body string
		status           int
		says             string
	}{
		{"new", packages, pkg(small), http.StatusBadRequest, "functions[0].provision_config.memory_limit"},
		{"dry run", packages + "?dry_run=true", pkg(small), http.StatusBadRequest, "did you mean 512Mi"},
		{"forced", packages + "?force=true", pkg(small), http.StatusCreated, "Warning: 299"},
		{"as it is stored", packages, pkg(small), http.StatusOK, "no cluster can run this"},
		{"beside another one", packages, pkg(`{"key":"total","provision_config":{"container_image":"i"}},` + small), http.StatusOK, "functions[1].provision_config.memory_limit"},
		{"another value", packages, pkg(`{"key":"add","provision_config":{"container_image":"i","memory_limit":"256m"}}`), http.StatusBadRequest, "256Mi"},
		{"another field", packages, pkg(`{"key":"add","provision_config":{"container_image":"i","memory_limit":"512m","port":0}}`), http.StatusBadRequest, "provision_config.port"},
		{"other faults too", packages + "?force=true", pkg(`{"key":"a b","provision_config":{"container_image":"i","port":0}}`), http.StatusBadRequest, "functions[0].key"},
		{"new deployment", deployments, d("512m"), http.StatusBadRequest, "functions[0].provision_config.memory_limit"},
		{"forced deployment", deployments + "?force=true", d("512m"), http.StatusCreated, "Warning: 299"},
		{"deployment as it is stored", deployments, d("512m"), http.StatusOK, "no cluster can run this"},
		{"mended", deployments, d("512Mi"), http.StatusOK, ""},
		{"broken again", deployments, d("512m"), http.StatusBadRequest, "512Mi"},
	} {
		got := a.do(call{"PUT", step.path, step.body, []string{"Content-Type: application/json"}})
		said := string(got.body)
		for _, warning := range got.header.Values("Warning") {
			said += "\nWarning: " + warning
		}
		if got.status != step.status || !strings.Contains(said, step.says) {
			t.Errorf("%s: got %d %s, want %d with %q", step.name, got.status, said, step.status, step.says)
		}
	}
}
