package main

import (
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// A deployment that was rolled back doesn't take a new version of its package. An apply of the
// package alone says so.
func TestPackageOfWhatWasRolledBack(t *testing.T) { inBubble(t, testPackageOfWhatWasRolledBack) }

func testPackageOfWhatWasRolledBack(t *testing.T) {
	server := startNode(t)
	pkg := func(image string) string {
		return "name: p\nclasses: [{key: C, function_bindings: [{name: f, function_key: F, access_modifier: PUBLIC}]}]\n" +
			"functions: [{key: F, provision_config: {container_image: \"" + image + "\"}}]\n"
	}
	const deployment = "---\n{key: D, package_name: p, class_key: C, target_envs: [oaas-1]}\n"
	const follows = "deployment/D is not in the files, but rolls out the change of its package\n"
	for _, image := range []string{"img:1", "img:2"} {
		oprc(t, server, pkg(image)+deployment, "apply", "-f", "-").want(t, cli.ExitOK)
		oprc(t, server, "", "rollout", "status", "D", "--wait=1m").want(t, cli.ExitOK)
	}
	equal(t, oprc(t, server, pkg("img:3"), "apply", "-f", "-").want(t, cli.ExitOK).err, follows)
	oprc(t, server, "", "rollout", "status", "D", "--wait=1m").want(t, cli.ExitOK)
	oprc(t, server, "", "rollout", "undo", "D").want(t, cli.ExitOK)
	const want = "warning: deployment/D: was rolled back to revision 2, and keeps that revision's class and functions until its own file is applied again\n"
	const ends = "warning: deployment/D: was rolled back to revision 2, and apply would end that\n"
	for verb, withDeployment := range map[string]string{"plan": "", "diff": ends} {
		equal(t, oprc(t, server, pkg("img:4"), verb, "-f", "-").want(t, cli.ExitFailure).err, want)
		equal(t, oprc(t, server, pkg("img:4")+deployment, verb, "-f", "-").want(t, cli.ExitFailure).err, withDeployment)
	}
	contains(t, oprc(t, server, "", "describe", "deployment", "D").want(t, cli.ExitOK).out, "it was rolled back to revision 2, and keeps")
	equal(t, oprc(t, server, pkg("img:4"), "apply", "-f", "-").want(t, cli.ExitOK).err, want)
	if r := oprc(t, server, "", "get", "units", "--deployment", "D", "-o", "yaml").want(t, cli.ExitOK); strings.Contains(r.out, "img:4") {
		t.Errorf("it follows its package:\n%s", r.out)
	}
	equal(t, oprc(t, server, pkg("img:5")+deployment, "apply", "-f", "-").want(t, cli.ExitOK).err, "")
	equal(t, oprc(t, server, pkg("img:6"), "apply", "-f", "-").want(t, cli.ExitOK).err, follows)
}

// Fault: no list showed that a deployment keeps the functions of an earlier revision.
// Expected: get -o wide names that revision, until the deployment's file is applied again.
func TestPinnedRevisionIsListed(t *testing.T) { inBubble(t, testPinnedRevisionIsListed) }

func testPinnedRevisionIsListed(t *testing.T) {
	server := startNode(t)
	pinned := func() string {
		t.Helper()
		header, row, _ := strings.Cut(oprc(t, server, "", "get", "deployment", "D", "-o", "wide").want(t, cli.ExitOK).out, "\n")
		at := strings.Index(header, "ROLLED BACK TO")
		if at < 0 {
			t.Fatalf("the column is missing: %s", header)
		}
		return strings.TrimSpace(row[at:strings.Index(header, "LAST BACKUP")]) + "\n"
	}
	file := shopWith("target_envs: [oaas-1]")
	for _, image := range []string{"img:1", "img:2"} {
		oprc(t, server, file, "apply", "-f", "-", "--image", image, "--wait=1m").want(t, cli.ExitOK)
	}
	equal(t, pinned(), "-\n")
	oprc(t, server, "", "rollout", "undo", "D", "--to-revision=1").want(t, cli.ExitOK)
	equal(t, pinned(), "revision 1\n")
	oprc(t, server, file, "apply", "-f", "-").want(t, cli.ExitOK)
	equal(t, pinned(), "-\n")
}

// Fault: A release renames its function and its method, and is undone.
// Expected: The export passes --strict, as an import must. A package that drops a checked method does not.
func TestAPinnedClassIsExported(t *testing.T) { inBubble(t, testAPinnedClassIsExported) }

func testAPinnedClassIsExported(t *testing.T) {
	server := startNode(t)
	pkg := func(name string) string {
		return "name: p\nclasses: [{key: C, function_bindings: [{name: " + name + ", function_key: " + name + ", stateless: true}]}]\n" +
			"functions: [{key: " + name + ", provision_config: {container_image: img}}]\n"
	}
	const deployment = "---\n{key: D, package_name: p, class_key: C, target_envs: [oaas-1]}\n"
	for _, name := range []string{"old", "new"} {
		oprc(t, server, pkg(name)+deployment, "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	}
	oprc(t, server, "", "rollout", "undo", "D", "--wait=1m").want(t, cli.ExitOK)
	exported := oprc(t, server, "", "export").want(t, cli.ExitOK).out
	contains(t, exported, "pinned_class:")
	equal(t, oprc(t, server, exported, "diff", "--strict", "-f", "-").want(t, cli.ExitOK).err, "")

	const checked = "{key: E, package_name: p, class_key: C, target_envs: [oaas-2], rollout: {check: {method: new}}}"
	oprc(t, server, checked, "apply", "-f", "-").want(t, cli.ExitOK)
	refusal := oprc(t, server, pkg("newer"), "apply", "-f", "-").want(t, cli.ExitConflict).err
	contains(t, refusal, "deployment/E: rollout.check.method", "--allow check:E")
	contains(t, oprc(t, server, pkg("newer"), strings.Fields("apply -f - "+printedOverride(t, refusal))...).want(t, cli.ExitOK).err, "deployment/E: rollout.check.method")
}
