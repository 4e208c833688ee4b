//go:build !quick

package kube

import (
	"errors"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"

	"github.com/oprc/oprc-pm/model"
)

// Fault: a value of join looks like YAML, or a cluster's name is no name in Kubernetes.
// Expected: each value arrives as its text, in a pod that meets the standard "restricted".
func TestAgentManifests(t *testing.T) {
	t.Parallel()
	for noVolume, count := range map[bool]int{false: 9, true: 7} {
		m := AgentManifests{Cluster: "Shop_" + strings.Repeat("x", 58), NoVolume: noVolume, NoPriority: noVolume, JoinTicket: model.JoinTicket{Namespace: "123", Image: "a: b\n---\n#"}}
		var text strings.Builder
		err := m.Write(&text)
		documents := strings.Split(text.String(), "\n---\n")
		var d struct {
			Metadata metadata `json:"metadata"`
			Spec     struct {
				Template corev1.PodTemplateSpec `json:"template"`
			} `json:"spec"`
		}
		if err := errors.Join(err, utilyaml.Unmarshal([]byte(documents[len(documents)-1]), &d)); err != nil || len(documents) != count {
			t.Fatalf("%v in:\n%s", err, &text)
		}
		pod := d.Spec.Template.Spec
		if d.Metadata.Name != "oprc-pm-agent-shop-"+strings.Repeat("x", 44) || !strings.Contains(documents[0], `namespace: "123"`) || d.Metadata.Annotations[clusterAnnotation] != m.Cluster ||
			pod.Containers[0].Image != m.Image || (pod.Volumes[1].EmptyDir != nil) != noVolume {
			t.Errorf("got %+v", d)
		}
		for part, has := range map[string]bool{
			"quota": strings.Contains(documents[0], "kind: ResourceQuota"), "priority": pod.PriorityClassName == "system-cluster-critical", "toleration": len(pod.Tolerations) == 1,
		} {
			if has == m.NoPriority {
				t.Errorf("with NoPriority %v, the %s is there: %v", m.NoPriority, part, has)
			}
		}
		if c := pod.Containers[0].SecurityContext; !*pod.SecurityContext.RunAsNonRoot || pod.SecurityContext.SeccompProfile == nil || *c.AllowPrivilegeEscalation || c.Capabilities.Drop[0] != "ALL" {
			t.Errorf("got %+v", pod)
		}
	}
}
