package kube

import (
	"strings"
	"testing"
)

// Fault: after helm upgrade, the former CRM still runs, and would name the former image.
// Expected: the restart waits, and asks no CRM.
func TestARestartWaitsForTheFormerCRM(t *testing.T) {
	t.Parallel()
	s, n := newAPIServer(t, sampleUnit+`---
apiVersion: v1
kind: Pod
metadata: {name: crm-0, labels: {app.kubernetes.io/component: crm}, deletionTimestamp: "2026-01-01T00:01:00Z"}
status: {containerStatuses: [{name: crm, state: {running: {}}}]}
`)
	if plan, err := n.PrepareRestart(t.Context(), "u", ""); err != nil || !strings.Contains(plan.Waits, "former CRM") || len(s.written()) > 0 {
		t.Errorf("got %+v, %v, and the writes %q", plan, err, s.written())
	}
}

// Fault: a policy gives each pod the image of a mirror.
// Expected: the pull ends all the same, but not with the pod of an earlier template.
func TestAPullEndsWithARewrittenImage(t *testing.T) {
	t.Parallel()
	for updated, want := range map[string]bool{"0": true, "1": false} {
		_, n := newAPIServer(t, sampleUnit+`---
apiVersion: apps/v1
kind: Deployment
metadata: {name: u-pull, labels: {oprc-pm/pulls-for: u}}
spec: {replicas: 1, selector: {matchLabels: {oprc-pm/pulls-for: u}}, template: {spec: {containers: [{name: pull, image: "odgm:1"}]}}}
status: {replicas: 1, updatedReplicas: `+updated+`}
---
apiVersion: v1
kind: Pod
metadata: {name: u-pull-0, labels: {oprc-pm/pulls-for: u}}
spec: {containers: [{name: pull, image: "mirror/odgm:1"}]}
status: {containerStatuses: [{name: pull, state: {terminated: {exitCode: 128}}}]}
`)
		u, err := n.unit(t.Context(), "u")
		if err != nil {
			t.Fatal(err)
		}
		if got, err := n.pull(t.Context(), u, &pod{}); got != want || err != nil {
			t.Errorf("with %s updated pods: pulling is %v, want %v: %v", updated, got, want, err)
		}
	}
}
