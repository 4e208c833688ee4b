package main

import (
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
)

// TestRepairCommands: each command gets the data directory, and the claim of the chosen node.
func TestRepairCommands(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ values, claim, want string }{
		{"repair: {node: 0, command: check}", "data-oprc-pm-0", "check /data/node"},
		{"repair: {node: 1, command: cluster rebuild}", "data-oprc-pm-1", "cluster rebuild --data-dir /data/node"},
		{"repair: {node: 2, command: cluster rejoin --force}", "data-oprc-pm-2", "cluster rejoin --force --data-dir /data/node"},
		// kubectl scale may have added nodes that the values do not know.
		{"repair: {node: 4, command: cluster compact}", "data-oprc-pm-4", "cluster compact --data-dir /data/node"},
		{"repair: {node: 0, command: cluster recover --accept-data-loss --yes}", "data-oprc-pm-0", "cluster recover --accept-data-loss --yes --data-dir /data/node"},
		{"{repair: {node: 0, command: check}, config: {cluster: {data_dir: /data/other}}}", "data-oprc-pm-0", "check /data/other"},
		// Other templates must not fail because helm template sees no cluster.
		{"{repair: {node: 0, command: check}, gateway: {parentRefs: [{name: edge}]}}", "data-oprc-pm-0", "check /data/node"},
		{"{repair: {node: 0, command: check}, tls: {source: none}}", "data-oprc-pm-0", "check /data/node"},
	} {
		pod := only[*core.Pod](t, decoded(t, rendered(t, test.values)), "oprc-pm-repair").Spec
		if got := strings.Join(pod.Containers[0].Args, " "); got != "oprc-pm "+test.want {
			t.Errorf("%s: got command %q, want %q", test.values, got, test.want)
		}
		if len(pod.Volumes) != 1 || pod.Volumes[0].PersistentVolumeClaim.ClaimName != test.claim {
			t.Errorf("%s: got volumes %+v, want only %s", test.values, pod.Volumes, test.claim)
		}
	}
}

// TestRepairPod: the pod has a node's image, permissions and scheduling, but runs only once and is
// not taken for a node.
func TestRepairPod(t *testing.T) {
	t.Parallel()
	all := decoded(t, rendered(t, `
repair: {node: 1, command: check}
image: {repository: example.com/pm, tag: v1, pullSecrets: [registry]}
podPatch:
  metadata: {labels: {team: oaas}, annotations: {mesh: "no"}}
  spec:
    nodeSelector: {disk: ssd}
    tolerations: [{key: dedicated, operator: Exists}]
    securityContext: {runAsUser: 1000}
    containers: [{name: sidecar, image: example.com/sidecar}]
    affinity:
      nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: pool, operator: Exists}]}]}}
      podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: zone, labelSelector: {matchLabels: {app.kubernetes.io/name: oprc-pm}}}]}
`))
	pod, node := only[*core.Pod](t, all, "oprc-pm-repair"), only[*apps.StatefulSet](t, all, "oprc-pm").Spec.Template.Spec
	checkPod(t, pod.Spec)
	shared := func(p core.PodSpec) []any {
		c := p.Containers[0]
		return []any{c.Image, c.SecurityContext, c.Resources, p.SecurityContext, p.ServiceAccountName, p.ImagePullSecrets, p.NodeSelector, p.Tolerations, p.Affinity.NodeAffinity}
	}
	if got, want := shared(pod.Spec), shared(node); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, but a node has %+v", got, want)
	}
	if c := pod.Spec.Containers[0]; len(pod.Spec.Containers) != 1 || pod.Spec.RestartPolicy != core.RestartPolicyNever || c.LivenessProbe != nil || c.Lifecycle != nil {
		t.Errorf("the pod does more than run the command once: %+v", pod.Spec)
	}
	const name = "statefulset.kubernetes.io/pod-name"
	if want := map[string]string{"team": "oaas", name: "oprc-pm-1"}; !reflect.DeepEqual(pod.Labels, want) || pod.Annotations["mesh"] != "no" {
		t.Errorf("got labels %v and annotations %v", pod.Labels, pod.Annotations)
	}
	beside := pod.Spec.Affinity.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution[0].LabelSelector.MatchLabels
	if beside[name] != "oprc-pm-1" || pod.Spec.Affinity.PodAntiAffinity != nil || pod.Spec.TopologySpreadConstraints != nil {
		t.Errorf("the pod may not get to the node's machine: %+v", pod.Spec)
	}
}

// TestRefusedRepairs: the chart refuses incomplete and unknown repairs, and any repair in an upgrade.
func TestRefusedRepairs(t *testing.T) {
	t.Parallel()
	const usage = "repair needs repair.node"
	for repair, want := range map[string]string{
		"{node: 0}":                                    usage,
		"{command: check}":                             usage,
		`{node: 0, command: ""}`:                       usage,
		"{node: 0, command: server}":                   usage,
		"{node: 0, command: check /data}":              usage,
		"{node: 0, command: cluster rebuild --yes}":    usage,
		`{node: "", command: check}`:                   "/repair/node",
		"{node: -1, command: check}":                   "/repair/node",
		"{node: oprc-pm-0, command: check}":            "/repair/node",
		"{node: 0, command: check, claim: data-other}": "claim",
	} {
		if _, err := render(filepath.Join(top, chartDir), parsed(t, "repair: "+repair)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got error %v, want %q in it", repair, err, want)
		}
	}
	upgrade := target{release: "oprc-pm", namespace: namespace, upgrade: true}
	if _, err := upgrade.render(filepath.Join(top, chartDir), parsed(t, "repair: {node: 0, command: check}")); err == nil || !strings.Contains(err.Error(), "only for `helm template") {
		t.Errorf("an upgrade with a repair: got error %v", err)
	}
	// helm upgrade --reuse-values brings the values of a chart that had no repair.
	if _, err := upgrade.render(filepath.Join(top, chartDir), map[string]any{"repair": nil}); err != nil {
		t.Error(err)
	}
}
