package main

import (
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// explain needs no server, and follows lists, maps and the deployments of a package.
func TestExplain(t *testing.T) {
	t.Parallel()
	const nowhere = "http://127.0.0.1:1"
	for path, want := range map[string][]string{
		"package":                            {"package <object>\n", "\n  name <string> required\n", "\n  classes <list of objects>\n"},
		"package.functions.provision_config": {"\n  port <integer>\n", "\n  cpu_limit <quantity>\n"},
		"packages.functions[0].config":       {"<map of strings>", "A change restarts functions"},
		"package.deployments.odgm":           {"\n  partition_count <integer>\n", "ends the data grid"},
		"deployment.env_overrides":           {"\n  provision_config <object>\n"},
		"deployment.target_clusters":         {"Another name for `target_envs`."},
		"cluster":                            {"\n  base_url <string>"},
	} {
		out := oprc(t, nowhere, "", "explain", path).want(t, cli.ExitOK).out
		contains(t, out+strings.Join(strings.Fields(out), " "), want...)
		if strings.Contains(out, "\n  resource_version") {
			t.Errorf("%s lists a field that users don't write:\n%s", path, out)
		}
	}
	for path, want := range map[string]string{
		"package.functions.image": `functions has no field "image"; it has config, `, "package.name.x": "name has no fields",
		"unit": `knows package, deployment and cluster, but not "unit"`, "document": `but not "document"`, ".": "name a package", "": "empty",
	} {
		contains(t, oprc(t, nowhere, "", "explain", path).want(t, cli.ExitUsage).err, want)
	}
	contains(t, oprc(t, nowhere, "", "__complete", "explain", "deployment.rollout.w").out, "deployment.rollout.wave\n")
	contains(t, oprc(t, nowhere, "", "__complete", "explain", "").out, "cluster\ndeployment\npackage\n:")
}
