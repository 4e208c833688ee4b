package kube

import "fmt"

// A CRM takes calls without credentials, and runs any image that they name. The NetworkPolicies of this file admit only
// the control plane to its pods. Nothing of the platform calls a CRM: it dials Kubernetes and its Zenoh router itself, it
// serves no metrics, and no policy stops the probes of the kubelet. They name no port, because the platform's chart lets
// users choose that.

// crmPolicy has the metadata of a policy, and the peers that it admits.
const crmPolicy = `# The CRM (port 8088) runs any image for any caller, so this admits only the control plane to it.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: %s
spec:
  podSelector: {matchLabels: {app.kubernetes.io/component: crm}}
  policyTypes: [Ingress]
  ingress:
  - from: [%s]
`

// agentLabels returns the labels of the pod of a cluster's agent, and of its other objects.
func agentLabels(cluster string) string {
	return fmt.Sprintf("{%s: %s, app.kubernetes.io/instance: %s}", nameLabel, agentApp, AgentName(cluster))
}

// agentPeer selects the agent of a cluster, in the namespace of the policy.
func agentPeer(cluster string) string {
	return "{podSelector: {matchLabels: " + agentLabels(cluster) + "}}"
}

// NodesPolicyYAML returns the NetworkPolicy for a cluster whose CRM the nodes call from the same Kubernetes. home is the
// namespace of the nodes. If that is "", their label counts in any namespace, because a wrong guess would cut them off.
// The policy admits the cluster's agent too, so that it does not stand in the way of a later join.
func NodesPolicyYAML(cluster, namespace, home string) string {
	homes := "{}"
	if home != "" {
		homes = fmt.Sprintf("{matchLabels: {kubernetes.io/metadata.name: %q}}", home)
	}
	nodes := fmt.Sprintf("{namespaceSelector: %s, podSelector: {matchLabels: {%s: oprc-pm}}}", homes, nameLabel)
	return fmt.Sprintf(crmPolicy, fmt.Sprintf("{name: crm-only-for-the-control-plane, namespace: %q}", namespace), nodes+", "+agentPeer(cluster))
}
