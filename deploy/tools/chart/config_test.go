package main

import (
	"path/filepath"
	"strings"
	"testing"

	core "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/oprc/oprc-pm/internal/config"
)

// checkConfig reads what the nodes would read, as they do.
func checkConfig(t *testing.T, files map[string]string) config.Config {
	t.Helper()
	// The pods' variables; the last is of deploy/chart/etcd.yaml.
	environ := []string{"POD_NAME=oprc-pm-0", "POD_IP=10.0.0.7", "ETCD_PASSWORD=secret"}
	read, err := config.Load("oprc-pm.yaml", []byte(files["oprc-pm.yaml"]), environ)
	if err == nil {
		err = read.Validate()
	}
	if err != nil {
		t.Errorf("%v\n%s", err, files["oprc-pm.yaml"])
	}
	if _, there := files["grants.yaml"]; there != (read.Auth.GrantsFile != "") {
		t.Errorf("grants.yaml is there: %t, but auth.grants_file is %q", there, read.Auth.GrantsFile)
	}
	return read
}

// TestGrants: what `token create --grants-file` writes is what the values take and the nodes get.
func TestGrants(t *testing.T) {
	t.Parallel()
	const file = `grants:
    - principal: token:zvbhwb3ovrgt
      role: admin
    - group: ops
      role: operator
tokens:
    - id: zvbhwb3ovrgt
      name: admin
      sha256: cb048dd124f84e85ad18a10e7a49308156f825cbd0a4b15d57822d305a41da15
      expires_at: 2027-03-20T13:49:12Z
`
	values := map[string]any{}
	if err := yaml.Unmarshal([]byte(file), &values); err != nil {
		t.Fatal(err)
	}
	objects, err := render(filepath.Join(top, chartDir), map[string]any{"auth": values})
	if err != nil {
		t.Fatal(err)
	}
	files := only[*core.ConfigMap](t, decoded(t, objects), "oprc-pm").Data
	checkConfig(t, files)
	got, err := config.ReadGrants([]byte(files["grants.yaml"]))
	if err != nil {
		t.Fatal(err)
	}
	text, err := got.YAML()
	if err != nil || strings.TrimSpace(string(text)) != strings.TrimSpace(file) {
		t.Errorf("the nodes get (%v)\n%s\nwant\n%s", err, text, file)
	}
}
