package main

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/deploy/examples"
)

// The ways in which users of kubectl ask for lists.
func TestGetAsInKubectl(t *testing.T) { inBubble(t, testGetAsInKubectl) }

func testGetAsInKubectl(t *testing.T) {
	server := startNode(t)
	oprc(t, server, examples.Echo, "apply", "-f", "-", "--wait").want(t, cli.ExitOK)
	oprc(t, server, `clusters:
- {name: paris, base_url: "http://127.0.0.1:1", protocol: http, labels: {zone: eu, tier: edge}}
- {name: rome, base_url: "http://127.0.0.1:2", protocol: http, labels: {zone: eu}}`, "apply", "-f", "-").want(t, cli.ExitOK)
	for typed, want := range map[string]string{
		"get packages,deployments -o name":                                     "package/example\ndeployment/Record\n",
		"get deployments --package none -o name":                               "",
		"get clusters -l zone=eu -o name":                                      "cluster/paris\ncluster/rome\n",
		"get clusters -l zone=eu,tier!=edge -o name":                           "cluster/rome\n",
		"get clusters -l zone=eu --limit 1 -o name":                            "cluster/paris\n",
		"get deployment Record -o jsonpath={.condition}{.none}":                "RUNNING",
		"get clusters -l zone -o jsonpath={.items[*].name}":                    "paris rome",
		"get deployments -o jsonpath={.items[?(@.generation>0)].package_name}": "example",
		"get clusters -l zone=none -o jsonpath={.items[*].name}":               "",
	} {
		if got := oprc(t, server, "", strings.Fields(typed)...).want(t, cli.ExitOK).out; got != want {
			t.Errorf("%s: got %q, want %q", typed, got, want)
		}
	}
	for typed, want := range map[string]string{
		"get packages --no-headers":     `^example .*\n$`,
		"get packages,deployments":      `^NAME .*\nexample .*\n\nKEY .*\nRecord .*\n$`,
		"get functions -o wide":         `^KEY .* PACKAGE\n(Record\.\w+ .* example\n)+$`,
		"get events --since 1d12h":      `deployment/Record`,
		"__complete plan R":             `^Record\n`,
		"__complete logs D --cluster o": `^oaas-1\noaas-2\n`,
	} {
		if got := oprc(t, server, "", strings.Fields(typed)...).want(t, cli.ExitOK).out; !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("%s: got %q, want a match of %s", typed, got, want)
		}
	}
	for typed, want := range map[string]string{
		"get packages -o jsonpath=":      "needs a template",
		"get packages -o jsonpath={.a":   "unclosed action",
		"get packages -o names":          "name, jsonpath=TEMPLATE",
		"get packages -o name --watch":   "not name",
		"get packages -l a=b":            "--tag",
		"get deployments -l a=b":         "only clusters have labels",
		"get cluster paris -l zone=eu":   "not both",
		"get clusters -l =":              "--selector: ",
		"get packages,clusters -o json":  "takes one kind",
		"get packages,":                  `there is no kind ""`,
		"delete packages,deployments":    "say which of the packages",
		"apply -f - --dry-run":           "--dry-run=server shows",
		"apply --dry-run -f good.yml":    "--dry-run=server shows",
		"delete deployment D --dry-run=": "--dry-run must be",
	} {
		contains(t, oprc(t, server, "", strings.Fields(typed)...).want(t, cli.ExitUsage).err, want)
	}
	contains(t, oprc(t, server, "", "describe", "class", "Record").want(t, cli.ExitNotFound).err, "did you mean example.Record?")
	contains(t, oprc(t, server, examples.Echo, "apply", "--dry-run", "server", "-f", "-").want(t, cli.ExitOK).out, "package/example")

	watch := inBackground(t, []string{"OPRC_SERVER=" + server}, "get", "clusters", "-l", "tier=edge", "--watch", "--no-headers")
	waitForText(t, &watch.out, "paris")
	if got := watch.out.String(); !strings.HasPrefix(got, "paris ") || strings.Contains(got, "rome") {
		t.Errorf("the watch printed %q, want only paris", got)
	}
}

// Fault: A user wants to see what a deletion would take, also at a node that knows no dry run.
// Expected: The command says so, and deletes nothing.
func TestDeleteDryRun(t *testing.T) {
	t.Parallel()
	server := startNode(t)
	oprc(t, server, examples.Echo, "apply", "-f", "-", "--wait").want(t, cli.ExitOK)
	const units = "  this deletes 2 units in oaas-1, oaas-2, with the objects held in memory there\n"
	equal(t, oprc(t, server, "", "delete", "deployment", "Record", "--dry-run").want(t, cli.ExitOK).out, "deployment/Record deleted (dry run)\n"+units)
	equal(t, oprc(t, server, "", "delete", "package", "example", "--cascade", "--dry-run=client").want(t, cli.ExitOK).out,
		"package/example deleted (dry run)\n  deployment/Record goes with it\n"+units)
	contains(t, oprc(t, server, "", "delete", "cluster", "oaas-1", "--force", "--dry-run").want(t, cli.ExitOK).out, "this forgets 1 unit")
	contains(t, oprc(t, server, examples.Echo, "delete", "-f", "-", "--dry-run").want(t, cli.ExitOK).out, units, "package/example deleted after those above")
	oprc(t, server, "", "delete", "package", "example", "--dry-run").want(t, cli.ExitConflict)
	oprc(t, server, "", "delete", "package", "none", "example", "--ignore-not-found", "--dry-run").want(t, cli.ExitConflict)
	oprc(t, server, "", "delete", "package", "none", "--dry-run").want(t, cli.ExitNotFound)
	oprc(t, server, "", "delete", "deployment", "Record", "--cluster", "oaas-1", "--dry-run").want(t, cli.ExitUsage)
	equal(t, oprc(t, server, "", "get", "deployment", "Record", "-o", "jsonpath={.condition}{.deletion_requested_at}").want(t, cli.ExitOK).out, "RUNNING")
}

// Fault: A user types a command of kubectl that has another form here.
// Expected: One line says how it is done, and only for that word at that place.
func TestCommandsOfKubectl(t *testing.T) {
	t.Parallel()
	for _, word := range []string{"scale", "edit", "status", "wait", "validate", "top"} {
		got := oprc(t, "", "", word, "deployment", "D", "--all").want(t, cli.ExitUsage).err
		_, hint, _ := strings.Cut(got, `for "oprc-pm": `)
		if !strings.Contains(hint, "oprc-pm ") || strings.Count(got, "\n") != 1 {
			t.Errorf("%s: got %q, want one line with a command", word, got)
		}
	}
	if got := oprc(t, "", "", "token", "status").want(t, cli.ExitUsage).err; strings.Contains(got, "deployments") {
		t.Errorf("token status: got %q, want no hint about deployments", got)
	}
}

func TestMistakesInAFile(t *testing.T) {
	t.Parallel()
	contains(t, oprc(t, "", "name: p\nfunctions: [{key: f, image: i, env: {A: b}}]", "apply", "-f", "-", "--strict", "--dry-run=client").want(t, cli.ExitUsage).err,
		"did you mean provision_config.container_image?", "did you mean config?")

	got := oprc(t, "", `name: p
deployments:
- {key: "no name", class_key: C}
functions:
- {key: f, function_type: NONE}
classes:
- {key: "no name"}
`, "apply", "-f", "-", "--dry-run=client").want(t, cli.ExitUsage).err
	var lines []int
	for _, found := range regexp.MustCompile(`line (\d+)`).FindAllStringSubmatch(got, -1) {
		line, _ := strconv.Atoi(found[1]) // only digits
		lines = append(lines, line)
	}
	if !slices.Equal(slices.Compact(lines), []int{3, 5, 7}) {
		t.Errorf("got the lines %v, want 3, 5 and 7:\n%s", lines, got)
	}
}
