package main

import (
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// An export keeps the short names of Secrets and their order. An import validates them as apply
// does.
func TestExportKeepsSecrets(t *testing.T) {
	t.Parallel()
	const text = `name: shop
classes: [{key: K}]
functions: [{key: f, provision_config: {container_image: "f:1"}, secrets: [pg, "007"], pull_secrets: [registry]}]
deployments:
  - key: d
    class_key: K
    functions: [{function_key: f, provision_config: {container_image: "f:2"}, secrets: [own], pull_secrets: []}]
    env_overrides: {east: {secrets: [all], functions: [{function_key: f, pull_secrets: [mirror]}]}}
`
	first, second := startOwned(t), startOwned(t)
	oprc(t, first, text, "apply", "-f", "-").want(t, cli.ExitOK)
	contains(t, oprc(t, first, strings.Replace(text, ", pull_secrets: []", "", 1), "apply", "-f", "-").want(t, cli.ExitOK).out,
		"package/shop unchanged", "deployment/d unchanged")
	oprc(t, first, text, "diff", "-f", "-").want(t, cli.ExitOK)

	exported := exportOf(t, first)
	contains(t, strings.Join(strings.Fields(exported), " "), `secrets: - pg - "007" pull_secrets: - registry`, "secrets: - own", "secrets: - all", "pull_secrets: - mirror")
	for _, name := range []string{`""`, "..", "a/b", "DB", "d\u0431", "oaas.bank.db"} {
		if r := oprc(t, second, strings.Replace(exported, "- mirror", "- "+name, 1), "import", "-f", "-"); r.code == cli.ExitOK || !strings.Contains(r.err, "pull_secrets[0]") {
			t.Errorf("import with %s: got %+v, want a refusal", name, r)
		}
	}
	contains(t, oprc(t, second, exported, "import", "-f", "-").want(t, cli.ExitOK).out, "package/shop created")
	equal(t, exportOf(t, second), exported)
}
