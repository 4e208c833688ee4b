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
