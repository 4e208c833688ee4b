package main

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/sim"
)

// TestSecretsInMovesAndWithoutAccess: project move names the new Secrets, and apply says why
// secrets can't be set.
func TestSecretsInMovesAndWithoutAccess(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	inBackground(t, nil, serverArgs(dir)...)
	env := []string{"OPRC_SERVER=http://" + awaitReadyFile(t, filepath.Join(dir, "ready.json")).HTTPAddr}
	run := func(input string, args ...string) result { return runIn(t.Context(), env, input, args...) }
	run("name: a\nbase_url: "+startSim(t, sim.Config{Name: "a"}).URL()+"\n", "apply", "-f", "-").want(t, cli.ExitOK)
	const shop = `name: shop
classes: [{key: Cart, function_bindings: [{name: add, function_key: add}]}]
functions: [{key: add, function_type: CUSTOM, provision_config: {container_image: img}, secrets: [db]}]
deployments: [{key: cart, class_key: Cart, target_envs: [a], env_overrides: {a: {pull_secrets: [registry]}}}]
`
	stuck := run(shop, "apply", "-f", "-", "--wait").want(t, cli.ExitFailure).err
	if contains(t, stuck, "oprc-pm clusters access a", "--as platform"); strings.Contains(stuck, "rollout resume") {
		t.Errorf("a resume would not help:\n%s", stuck)
	}
	project := func(args ...string) result {
		return oprc(t, "", "", slices.Concat([]string{"project"}, args, []string{"--data-dir", filepath.Join(dir, "data")})...)
	}
	project("create", "web").want(t, cli.ExitOK)
	const names = "its Secrets there: oaas.web.db, oaas.web.registry"
	contains(t, project("move", "shop", "--to", "web", "--dry-run").want(t, cli.ExitOK).out, names)
	contains(t, project("move", "shop", "--to", "web").want(t, cli.ExitOK).out, names)
	if again := project("move", "shop", "--to", "web").want(t, cli.ExitOK).out; strings.Contains(again, "Secrets") {
		t.Errorf("nothing moved, but:\n%s", again)
	}
	module := strings.Replace(shop, "pull_secrets: [registry]", "provision_config: {wasm_module_url: 'http://modules.example/add.wasm'}", 1)
	contains(t, run(module, "apply", "-f", "-").err, "WASM module")
}

// TestSharingAPlatform follows docs/teams.md from one team to two: a package moves to its own
// project, and a user manages only that project.
func TestSharingAPlatform(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	data := filepath.Join(dir, "data")
	inBackground(t, nil, serverArgs(dir, "--auth-mode", "enforce")...)
	server := "http://" + awaitReadyFile(t, filepath.Join(dir, "ready.json")).HTTPAddr
	with := func(token, input string, args ...string) result {
		return runIn(t.Context(), []string{"OPRC_SERVER=" + server, "OPRC_TOKEN=" + strings.TrimSpace(token)}, input, args...)
	}
	admin := oprc(t, "", "", "access", "init", "--data-dir", data).want(t, cli.ExitOK).out
	with(admin, "name: base\n---\nname: site\ndependencies: [base]\n", "apply", "-f", "-").want(t, cli.ExitOK)
	with(admin, "", "project", "create", "shop").want(t, cli.ExitOK)
	with(admin, "", "project", "move", "site").want(t, cli.ExitUsage)
	contains(t, with(admin, "", "project", "move", "site", "--to", "shop").want(t, cli.ExitConflict).err, `"site" depends on "base" of project "default"`)
	contains(t, with(admin, "", "project", "move", "site", "base", "--to", "shop", "--dry-run").want(t, cli.ExitOK).out, "package/site would move to project shop")
	contains(t, with(admin, "", "project", "move", "site", "base", "--to", "shop").want(t, cli.ExitOK).out, "package/base moved to project shop")
	contains(t, with(admin, "", "project", "move", "site", "--to", "shop").want(t, cli.ExitOK).out, "package/site in project shop already")
	contains(t, with(admin, "", "project", "move", "gone", "--to", "shop").want(t, cli.ExitNotFound).err, "gone")

	lead := with(admin, "", "token", "create", "lead", "--role", "admin", "--project", "shop").want(t, cli.ExitOK).out
	contains(t, with(lead, "", "get", "packages").want(t, cli.ExitOK).out, "site", "base")
	ci := with(lead, "", "token", "create", "ci", "--role", "developer").want(t, cli.ExitOK).out
	with(ci, "name: more\n", "apply", "-f", "-").want(t, cli.ExitOK)
	contains(t, with(lead, "", "access", "grant", "viewer", "corp:ann").want(t, cli.ExitOK).out, "corp:ann is viewer in project shop")
	list := with(lead, "", "access", "list").want(t, cli.ExitOK).out
	if contains(t, list, "corp:ann", "admin in project shop"); strings.Count(list, "\n") != 4 {
		t.Errorf("the admin of one project is told of other roles:\n%s", list)
	}
	contains(t, with(lead, "", "access", "grant", "admin", "corp:ann", "--project", "default").want(t, cli.ExitFailure).err, "in project default")
}
