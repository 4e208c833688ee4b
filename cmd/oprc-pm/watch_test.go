package main

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/storage"
)

func TestWatchTable(t *testing.T) { inBubble(t, testWatchTable) }

func testWatchTable(t *testing.T) {
	server := startNode(t)
	oprc(t, server, "name: before\nversion: 1\nmetadata: {tags: [x]}\n", "apply", "-f", "-").want(t, cli.ExitOK)
	watch := inBackground(t, []string{"OPRC_SERVER=" + server}, "get", "packages", "--tag", "x", "--watch")
	waitForText(t, &watch.out, "before")
	oprc(t, server, "name: before\nversion: 1\nmetadata: {tags: [x], author: unseen}\n", "apply", "-f", "-").want(t, cli.ExitOK)
	oprc(t, server, "name: other\nversion: 1\n", "apply", "-f", "-").want(t, cli.ExitOK)
	oprc(t, server, "name: after-all-of-them\nversion: 1\nmetadata: {tags: [x]}\n", "apply", "-f", "-").want(t, cli.ExitOK)
	waitForText(t, &watch.out, "after-all-of-them")
	oprc(t, server, "", "delete", "package", "before").want(t, cli.ExitOK)
	waitForText(t, &watch.out, "deleted")
	if code := watch.end(t); code != cli.ExitInterrupted {
		t.Errorf("exit code %d\n%s", code, watch.err.String())
	}
	equal(t, settled(watch.out.String()), `NAME                   VERSION   CLASSES   FUNCTIONS   TAGS    AGE
before                 1         0         0           x       0s
after-all-of-them      1         0         0           x       0s
before                 deleted
`)
}

// With -o json every change is one line, in order, and a deployment's way to
// RUNNING can be followed.
func TestWatchJSON(t *testing.T) { inBubble(t, testWatchJSON) }

func testWatchJSON(t *testing.T) {
	server := startNode(t)
	watch := inBackground(t, []string{"OPRC_SERVER=" + server}, "get", "deployments", "-w", "-o", "json")
	oprc(t, server, "", "apply", "-f", example, "--wait").want(t, cli.ExitOK)
	waitForText(t, &watch.out, `"condition":"RUNNING"`)
	oprc(t, server, "", "delete", "deployment", "Record", "--wait").want(t, cli.ExitOK)
	waitForText(t, &watch.out, `"type":"delete"`)
	watch.end(t)
	var index uint64
	for line := range strings.Lines(watch.out.String()) {
		var change client.Change
		if err := json.Unmarshal([]byte(line), &change); err != nil {
			t.Fatalf("%v in %q", err, line)
		}
		if change.Index <= index || change.Kind != storage.KindDeployment || change.Key != "Record" {
			t.Errorf("unexpected %s", line)
		}
		index = change.Index
	}
}

func TestWatchUnits(t *testing.T) { inBubble(t, testWatchUnits) }

func testWatchUnits(t *testing.T) {
	server := startNode(t)
	oprc(t, server, "", "apply", "-f", example, "--wait").want(t, cli.ExitOK)
	watch := inBackground(t, []string{"OPRC_SERVER=" + server}, "get", "units", "--env", "oaas-2", "-w")
	// What it lists first tells that it watches from there on.
	waitForText(t, &watch.out, "RUNNING")
	oprc(t, server, "", "delete", "deployment", "Record", "--wait").want(t, cli.ExitOK)
	waitForText(t, &watch.out, "DELETING")
	watch.end(t)
	if strings.Contains(watch.out.String(), "oaas-1") {
		t.Errorf("the filter does not hold:\n%s", watch.out.String())
	}
}
