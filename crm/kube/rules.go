package kube

import (
	"fmt"
	"strings"
)

// Rule is a permission that this package needs in the CRM's namespace.
type Rule struct {
	Group    string
	Resource string
	Verbs    []string
	// Optional means that units can be changed in place without this permission. A Role that was granted long ago may
	// lack it.
	Optional bool
}

// Rules returns exactly the permissions that are needed.
func Rules() []Rule {
	return []Rule{
		{Group: classRuntimes.Group, Resource: classRuntimes.Resource, Verbs: []string{"get", "patch"}},
		{Group: deployments.Group, Resource: deployments.Resource, Verbs: []string{"get", "list", "create", "patch", "delete"}},
		{Group: replicaSets.Group, Resource: replicaSets.Resource, Verbs: []string{"delete"}},
		{Group: pods.Group, Resource: pods.Resource, Verbs: []string{"list", "delete"}},
		// The API server requires either create or get for a port-forward, depending on its version.
		{Group: pods.Group, Resource: pods.Resource + "/portforward", Verbs: []string{"create", "get"}},
		{Group: knativeServices.Group, Resource: knativeServices.Resource, Verbs: []string{"list"}},
		{Resource: claims.Resource, Verbs: []string{"get", "create", "patch", "delete"}, Optional: true},
		{Resource: podLogs.Resource, Verbs: []string{"get"}, Optional: true},
		{Group: deployments.Group, Resource: deployments.Resource, Verbs: []string{"watch"}, Optional: true},
		{Resource: pods.Resource, Verbs: []string{"watch"}, Optional: true},
	}
}

// RoleYAML returns a Role with these permissions for a namespace, and a RoleBinding that grants it
// to a service account. subject is NAME, or NAMESPACE/NAME if the account is in another namespace.
// Each account gets its own binding, so that one does not replace another.
func RoleYAML(namespace, subject string) string {
	home, account, other := strings.Cut(subject, "/")
	if !other {
		home, account = namespace, subject
	}
	var b strings.Builder
	fmt.Fprintf(&b, `apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: %[1]s, namespace: %[2]q}
rules:
`, manager, namespace)
	b.WriteString(rulesYAML())
	fmt.Fprintf(&b, `---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: "%[1]s:%[4]s:%[3]s", namespace: %[2]q}
subjects: [{kind: ServiceAccount, name: %[3]q, namespace: %[4]q}]
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: %[1]s}
`, manager, namespace, account, home)
	return b.String()
}

// rulesYAML returns Rules as the items of a Role.
func rulesYAML() string {
	var b strings.Builder
	for _, rule := range Rules() {
		fmt.Fprintf(&b, "- {apiGroups: [%q], resources: [%q], verbs: [%s]}\n", rule.Group, rule.Resource, strings.Join(rule.Verbs, ", "))
	}
	return b.String()
}
