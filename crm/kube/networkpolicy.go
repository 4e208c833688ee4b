package kube

import "fmt"

// A CRM accepts calls without credentials, and runs any image that a call names. So the NetworkPolicies of this file
// admit only the control plane to the CRM's pods. No other ingress is needed: the CRM itself connects to Kubernetes and
// to its Zenoh router, it serves no metrics, and policies don't block the kubelet's probes. The policies name no port,
// because the platform's chart lets users choose the port.

// crmPolicy is the format string of the NetworkPolicy. Its arguments are the policy's metadata, and the peers that it
// admits.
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

// agentPeer returns the NetworkPolicy peer that selects a cluster's agent in the policy's own namespace.
func agentPeer(cluster string) string {
	return "{podSelector: {matchLabels: " + agentLabels(cluster) + "}}"
}

// CRMNetworkPolicyYAML returns the NetworkPolicy that protects a CRM which runs in the same Kubernetes as the control
// plane's nodes. home is the namespace of the control plane's pods. If it is "", pods with the control plane's label
// are admitted from any namespace, because a wrong guess would cut the control plane off from the CRM. The policy also
// admits the cluster's agent, so that the cluster can join through an agent later.
func CRMNetworkPolicyYAML(cluster, namespace, home string) string {
	homes := "{}"
	if home != "" {
		homes = fmt.Sprintf("{matchLabels: {kubernetes.io/metadata.name: %q}}", home)
	}
	nodes := fmt.Sprintf("{namespaceSelector: %s, podSelector: {matchLabels: {%s: oprc-pm}}}", homes, nameLabel)
	return fmt.Sprintf(crmPolicy, fmt.Sprintf("{name: crm-only-for-the-control-plane, namespace: %q}", namespace), nodes+", "+agentPeer(cluster))
}
