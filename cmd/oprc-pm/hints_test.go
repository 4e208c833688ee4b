package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/deploy/examples"
)

func TestSlipsOnTheCommandLine(t *testing.T) {
	t.Parallel()
	for typed, want := range map[string]string{
		"aply -f good.yml":       "did you mean apply?",
		"rollout undoo D --wait": "did you mean undo?",
		"rollback D":             "oprc-pm rollout undo NAME",
		"get objects cart":       "oprc-pm objects list DEPLOYMENT",
		"apply good.yml":         "did you mean -f good.yml?",
		"apply -f a b c":         "did you mean -f b -f c?",
		"delete main.go":         "did you mean -f main.go?",
		"diff (1).yml":           "did you mean -f '(1).yml'?",
	} {
		contains(t, oprc(t, "", "", strings.Fields(typed)...).want(t, cli.ExitUsage).err, want)
	}
}

func TestMissingSocketNamesTheFlag(t *testing.T) {
	t.Parallel()
	contains(t, oprc(t, "", "", "access", "init", "--data-dir", t.TempDir()).err, "a running node with --data-dir DIR")
}

// TestEndOfUnitsIsTold: plan and delete report that units will stop. The next deployment with that
// name does not show the old events.
func TestEndOfUnitsIsTold(t *testing.T) { inBubble(t, testEndOfUnitsIsTold) }

func testEndOfUnitsIsTold(t *testing.T) {
	server := startNode(t)
	oprc(t, server, examples.Echo, "apply", "-f", "-", "--wait").want(t, cli.ExitOK)
	const fewer = "{key: Record, package_name: example, class_key: Record, target_envs: [oaas-1]}"
	contains(t, oprc(t, server, fewer, "plan", "-f", "-").want(t, cli.ExitFailure).out, "no longer selected; its data grid is deleted")
	contains(t, oprc(t, server, "", "delete", "package", "example").want(t, cli.ExitConflict).err, "--cascade")
	equal(t, oprc(t, server, "", "delete", "package", "example", "--cascade", "--wait").want(t, cli.ExitOK).err,
		"deleting package/example\n  deployment/Record goes with it\n  this deletes 2 units in oaas-1, oaas-2, with the objects held there\n")
	oprc(t, server, examples.Echo, "apply", "-f", "-", "--wait").want(t, cli.ExitOK)
	if got := oprc(t, server, "", "describe", "deployment", "Record").want(t, cli.ExitOK).out; strings.Count(got, "DeploymentRunning") != 1 {
		t.Errorf("got other events than those since its creation:\n%s", got)
	}
}

// TestOutputFileIsTriedFirst: the refusal is all that is printed.
func TestOutputFileIsTriedFirst(t *testing.T) {
	t.Parallel()
	server := startOwned(t)
	for _, args := range [][]string{
		{"debug", "--out", filepath.Join(t.TempDir(), "missing", "debug.tar.gz")},
		{"bench", "orchestrate", "--smoke", "--out", t.TempDir()},
	} {
		if got := oprc(t, server, "", args...).want(t, cli.ExitFailure).err; !strings.HasPrefix(got, "error: write ") {
			t.Errorf("%s: got %q, want a refusal before the work", args[0], got)
		}
	}
}
