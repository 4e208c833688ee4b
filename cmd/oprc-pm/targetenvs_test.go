package main

import (
	"strings"
	"testing"
)

// Every command reports a misspelled cluster in the same words.
func TestUnknownClustersAreToldEverywhere(t *testing.T) {
	t.Parallel()
	server := startNode(t)
	text := shopWith("target_envs: [oaas-1, oaas-22]")
	const want = "warning: deployment/D: target_envs: no cluster or environment is called oaas-22; known: oaas-2, oaas-1\n"
	for _, line := range []string{"plan", "apply --dry-run=server", "diff", "rehearse", "apply", "diff"} {
		r := oprc(t, server, text, append(strings.Fields(line), "-f", "-")...)
		if n := strings.Count(r.err, want); n != 1 {
			t.Errorf("%s: told %d times in\n%s", line, n, r.err)
		}
	}
	// One that comes with the same files is known.
	text = "clusters: [{name: oaas-22, base_url: \"http://crm.invalid\"}]\n---\n" + text
	for _, line := range []string{"plan", "apply --dry-run=server", "diff", "rehearse"} {
		if r := oprc(t, server, text, append(strings.Fields(line), "-f", "-")...); strings.Contains(r.err, "is called") {
			t.Errorf("%s: %s", line, r.err)
		}
	}
}
