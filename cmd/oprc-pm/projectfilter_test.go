package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// lacks returns an error if text does not contain want.
func lacks(text, want string) error {
	if !strings.Contains(text, want) {
		return fmt.Errorf("%q is not in:\n%s", want, text)
	}
	return nil
}

// Fault: get --project showed an admin all projects, and accepted an unknown one.
// Expected: the flag filters every kind that is in a project. OPRC_PROJECT does not filter.
func TestGetInOneProject(t *testing.T) {
	t.Parallel()
	server := startOwned(t)
	addSim(t, server, "edge")
	apply := func(team, name string) {
		text := strings.ReplaceAll(`name: X-p
classes: [{key: C, function_bindings: [{name: f, function_key: X-f}]}]
functions: [{key: X-f, provision_config: {container_image: "img:1"}}]
deployments: [{key: X-d, class_key: C, target_envs: [edge]}]
---
runtime_states: [{key: X-s, class_key: C, deployment_id: X-d}]
`, "X", name)
		oprc(t, server, text, "apply", "-f", "-", "--project", team, "--wait=1m").want(t, cli.ExitOK)
	}
	oprc(t, server, "", "project", "create", "shop").want(t, cli.ExitOK)
	apply("default", "bank")
	apply("shop", "shop")
	apply("default", "zoo")
	for _, kind := range []string{"packages", "deployments", "classes", "functions", "units", "revisions", "events", "records", "runtimes", "runtime-states"} {
		for _, limit := range []string{"0", "1"} {
			got := oprc(t, server, "", "get", kind, "--project", "shop", "-o", "json", "--limit", limit).want(t, cli.ExitOK).out
			if !strings.Contains(got, "shop-") || strings.Contains(got, "bank-") || strings.Contains(got, "zoo-") {
				t.Errorf("%s in shop, limit %s:\n%s", kind, limit, got)
			}
		}
		got := oprc(t, server, "", "get", kind, "--project", "default", "-o", "json").want(t, cli.ExitOK).out
		if strings.Contains(got, "shop-") || !strings.Contains(got, "bank-") {
			t.Errorf("%s in default:\n%s", kind, got)
		}
	}
	contains(t, oprc(t, server, "", "get", "clusters", "--project", "shop").want(t, cli.ExitOK).out, "edge")
	contains(t, runIn(t.Context(), []string{"OPRC_SERVER=" + server, "OPRC_PROJECT=shop"}, "", "get", "packages").want(t, cli.ExitOK).out, "bank-p")
	contains(t, oprc(t, server, "", "get", "packages", "--project", "shpo").want(t, cli.ExitNotFound).err, `project "shpo" does not exist`)
	oprc(t, server, "", "get", "package", "shop-p", "--project", "shop").want(t, cli.ExitOK)
	contains(t, oprc(t, server, "", "get", "package", "bank-p", "--project", "shop").want(t, cli.ExitNotFound).err, "does not exist in project shop")

	watch := inBackground(t, []string{"OPRC_SERVER=" + server}, "get", "units", "--project", "shop", "--watch")
	waitForText(t, &watch.out, "shop-d")
	apply("default", "bank2")
	apply("shop", "shop2")
	waitForText(t, &watch.out, "shop2-d")
	if got := watch.out.String(); strings.Contains(got, "bank") {
		t.Errorf("the watch shows another project:\n%s", got)
	}
}

// Fault: export --project wrote all projects without a word, and the import of that file into the
// project blamed a missing role.
// Expected: the export stays whole, and warns. The error names --project.
func TestExportInOneProject(t *testing.T) {
	t.Parallel()
	server := withTeams(t)
	r := oprc(t, server, "", "export", "--project", "bank").want(t, cli.ExitOK)
	contains(t, r.out, "name: shop-p\n", "name: bank-p\n")
	contains(t, r.err, "warning: the export holds all projects, not only bank")
	equal(t, oprc(t, server, "", "export").want(t, cli.ExitOK).err, "")
	got := oprc(t, server, "name: shop-p\n", "import", "-f", "-", "--project", "bank").want(t, cli.ExitFailure).err
	contains(t, got, "it is in shop, and the request is limited to bank by --project")
}
