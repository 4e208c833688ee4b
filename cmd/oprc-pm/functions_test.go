package main

import (
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// Every command reports a misspelled function in a deployment, because the unit would contain
// nothing else.
func TestUnknownFunctionsAreToldEverywhere(t *testing.T) {
	t.Parallel()
	server := startNode(t)
	const deployment = "{key: D, class_key: C, package_name: shop, functions: [{function_key: G, provision_config: {container_image: \"img:1\"}}]}\n"
	const want = "warning: deployment/D: functions[0].function_key: function \"G\" is not defined in package shop; known: F\n"
	told := func(text string, lines ...string) {
		t.Helper()
		for _, line := range lines {
			r := oprc(t, server, text, append(strings.Fields(line), "-f", "-", "--allow", "function:G")...)
			if n := strings.Count(r.err, "is not defined"); n != 1 || !strings.Contains(r.err, want) {
				t.Errorf("%s: told %d times in\n%s", line, n, r.err)
			}
			// The server refuses it only until it is stored. A command without a server does so with --strict.
			if line == "rehearse" || line == "apply --dry-run=client" {
				r = oprc(t, server, text, append(strings.Fields(line), "--strict", "-f", "-")...).want(t, cli.ExitUsage)
				contains(t, r.err, "is not defined in package shop; known: F")
			}
		}
	}
	told(shopPackage+"deployments:\n- "+deployment, "apply --dry-run=client", "plan", "apply --dry-run=server", "diff", "rehearse", "apply", "import")
	// The package may be at the server alone.
	told(deployment, "plan", "apply --dry-run=server", "diff", "rehearse", "apply", "import")
}
