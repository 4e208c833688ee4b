//go:build !quick

package kube

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"

	"github.com/oprc/oprc-pm/model"
)

// Fault: a policy selects other pods of the platform, or shuts out the caller for which it is printed.
// Expected: it selects only the CRM, leaves its egress alone, and admits only the agent, or the nodes too.
func TestPoliciesAdmitOnlyTheControlPlane(t *testing.T) {
	t.Parallel()
	var text strings.Builder
	if err := (AgentManifests{Cluster: "edge", JoinTicket: model.JoinTicket{Namespace: "oaas"}}).Write(&text); err != nil {
		t.Fatal(err)
	}
	documents := strings.Split(text.String(), "\n---\n")
	var agent struct {
		Spec struct {
			Template corev1.PodTemplateSpec `json:"template"`
		} `json:"spec"`
	}
	if err := utilyaml.Unmarshal([]byte(documents[len(documents)-1]), &agent); err != nil {
		t.Fatal(err)
	}
	ofPlatform := func(component string) labels.Set { // as the platform's chart labels its pods
		return labels.Set{nameLabel: "oprc-crm", "app.kubernetes.io/instance": "oaas-crm-1", "app.kubernetes.io/component": component}
	}
	pods := map[string]labels.Set{
		"oaas/crm": ofPlatform("crm"), "oaas/gateway": ofPlatform("gateway"), "oaas/router": ofPlatform("router"), "oaas/function": {classLabel: "shop.Till"},
		"oaas/agent": agent.Spec.Template.Labels, "other/agent": agent.Spec.Template.Labels,
		"control/node": {nameLabel: "oprc-pm"}, "other/node": {nameLabel: "oprc-pm"}, "control/web": {nameLabel: "web"},
	}
	matches := func(s *metav1.LabelSelector, set labels.Set) bool {
		return labels.SelectorFromSet(s.MatchLabels).Matches(set)
	}
	ofSite := documents[slices.IndexFunc(documents, func(d string) bool { return strings.Contains(d, "kind: NetworkPolicy") })]
	for document, admitted := range map[string][]string{
		ofSite: {"oaas/agent"},
		CRMNetworkPolicyYAML("edge", "oaas", "control"): {"oaas/agent", "control/node"},
		CRMNetworkPolicyYAML("edge", "oaas", ""):        {"oaas/agent", "control/node", "other/node"},
	} {
		var policy networkingv1.NetworkPolicy
		if err := utilyaml.UnmarshalStrict([]byte(document), &policy); err != nil || policy.Namespace != "oaas" || len(policy.Spec.Ingress) != 1 ||
			!slices.Equal(policy.Spec.PolicyTypes, []networkingv1.PolicyType{networkingv1.PolicyTypeIngress}) {
			t.Fatalf("%v in:\n%s", err, document)
		}
		for name, set := range pods {
			namespace, _, _ := strings.Cut(name, "/")
			if got := matches(&policy.Spec.PodSelector, set); got != (name == "oaas/crm") {
				t.Errorf("%s is selected: %v, by:\n%s", name, got, document)
			}
			got := slices.ContainsFunc(policy.Spec.Ingress[0].From, func(peer networkingv1.NetworkPolicyPeer) bool {
				if peer.NamespaceSelector == nil {
					return namespace == policy.Namespace && matches(peer.PodSelector, set)
				}
				return matches(peer.NamespaceSelector, labels.Set{corev1.LabelMetadataName: namespace}) && matches(peer.PodSelector, set)
			})
			if got != slices.Contains(admitted, name) {
				t.Errorf("%s is admitted: %v, by:\n%s", name, got, document)
			}
		}
	}
}
