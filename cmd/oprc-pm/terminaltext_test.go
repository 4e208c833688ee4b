package main

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// Fault: characters that reverse text reached the terminal in YAML, diffs, watches and messages.
// Expected: no output has them, and YAML and JSON read back as the same text.
func TestNoOutputControlsTheTerminal(t *testing.T) { inBubble(t, testNoOutputControlsTheTerminal) }

func testNoOutputControlsTheTerminal(t *testing.T) {
	const odd = `a\u202eb\u2066c\u200fd\u061ce` // as JSON and YAML write it
	file := func(text string) string {
		return strings.ReplaceAll(`{"name": "p", "metadata": {"description": "X"}, "classes": [{"key": "C", "description": "line\nX\n"}],
"functions": [{"key": "F", "description": "X\u009b\u001b[2J", "provision_config": {"container_image": "img:1"}}],
"deployments": [{"key": "D", "class_key": "C", "target_envs": ["oaas-1"], "telemetry": {"resource_attributes": {"X": "X"}}}]}`, "X", text)
	}
	server := startNode(t)
	oprc(t, server, file(odd), "apply", "-f", "-").want(t, cli.ExitOK)
	harmless := func(what, text string) {
		t.Helper()
		if !strings.Contains(text, `\u202e`) || strings.ContainsFunc(strings.ReplaceAll(text, "\n", ""), cli.IsControl) {
			t.Errorf("%s: got %+q", what, text)
		}
	}
	for _, line := range []string{
		"get packages -o yaml", "get package p -o json", "get deployment D -o yaml", "describe function F", "describe class p.C",
		"describe deployment D", "export", "diff -f -",
	} {
		harmless(line, oprc(t, server, file("plain"), strings.Fields(line)...).out)
	}
	watch := inBackground(t, []string{"OPRC_SERVER=" + server}, "get", "packages", "--watch", "-o", "json")
	waitForText(t, &watch.out, "\n")
	harmless("watch", watch.out.String())
	if !json.Valid([]byte(watch.out.String())) {
		t.Errorf("the watch prints no JSON: %s", watch.out.String())
	}
	for _, format := range []string{cli.OutputYAML, cli.OutputJSON} {
		text := oprc(t, server, "", "get", "package", "p", "-o", format).want(t, cli.ExitOK).out
		equal(t, oprc(t, server, text, "apply", "-f", "-").want(t, cli.ExitOK).out, "package/p unchanged\n")
	}

	// Text that no command has cleaned: a result, a question and a cell.
	backup := t.TempDir() + "/a\u202eb"
	harmless("save", oprc(t, server, "", "cluster", "snapshot", "save", backup).want(t, cli.ExitOK).out)
	harmless("restore", oprc(t, server+"/\u202e", "no\n", "cluster", "snapshot", "restore", backup, "--force").err)
	var drawn strings.Builder
	cli.Table{Header: []string{"A", "B"}, Rows: [][]string{{"\u202e", "1"}}}.Write(&drawn)
	equal(t, drawn.String(), "A        B\n\\u202e   1\n")
}
