package kube

import (
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestRoleYAML(t *testing.T) {
	t.Parallel()
	want := `apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: oprc-pm, namespace: "oaas"}
rules:
- {apiGroups: ["oaas.io"], resources: ["classruntimes"], verbs: [get, patch]}
- {apiGroups: ["apps"], resources: ["deployments"], verbs: [get, list, create, patch, delete]}
- {apiGroups: ["apps"], resources: ["replicasets"], verbs: [delete]}
- {apiGroups: [""], resources: ["pods"], verbs: [list, delete]}
- {apiGroups: [""], resources: ["pods/portforward"], verbs: [create, get]}
- {apiGroups: ["serving.knative.dev"], resources: ["services"], verbs: [list]}
- {apiGroups: [""], resources: ["persistentvolumeclaims"], verbs: [get, create, patch, delete]}
- {apiGroups: [""], resources: ["pods/log"], verbs: [get]}
- {apiGroups: ["apps"], resources: ["deployments"], verbs: [watch]}
- {apiGroups: [""], resources: ["pods"], verbs: [watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: "oprc-pm:control:pm", namespace: "oaas"}
subjects: [{kind: ServiceAccount, name: "pm", namespace: "control"}]
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: oprc-pm}
`
	if diff := cmp.Diff(RoleYAML("oaas", "control/pm"), want); diff != "" {
		t.Errorf("role (-got +want):\n%s", diff)
	}
}

// TestChartGrantsTheRules: the Helm chart gives the nodes these rights, where a CRM is beside them.
func TestChartGrantsTheRules(t *testing.T) {
	t.Parallel()
	chart, err := os.ReadFile("../../deploy/chart/templates/crm.yaml")
	if err != nil {
		t.Fatal(err)
	}
	wanted := 0
	for line := range strings.Lines(RoleYAML("oaas", "oprc-pm")) {
		if strings.HasPrefix(line, "- {apiGroups") {
			wanted++
			if !strings.Contains(string(chart), line) {
				t.Errorf("it does not have %s", line)
			}
		}
	}
	if got := strings.Count(string(chart), "apiGroups:"); got != wanted {
		t.Errorf("it has %d rules, want %d", got, wanted)
	}
}
