package main

import (
	"path/filepath"
	"strings"
	"testing"

	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	"sigs.k8s.io/yaml"
)

// parsed reads values as Helm does.
func parsed(t *testing.T, text string) map[string]any {
	t.Helper()
	values := map[string]any{}
	if err := yaml.Unmarshal([]byte(text), &values); err != nil {
		t.Fatal(err)
	}
	return values
}

func rendered(t *testing.T, values string) []string {
	t.Helper()
	objects, err := render(filepath.Join(top, chartDir), parsed(t, values))
	if err != nil {
		t.Fatal(err)
	}
	return objects
}

// TestNamesStayText: valid names that YAML reads as numbers or truth values.
func TestNamesStayText(t *testing.T) {
	t.Parallel()
	const values = `
image: {repository: example.com/pm, tag: NAME, pullSecrets: [NAME]}
volume: {storageClass: NAME}
crm: {url: "http://crm:8088", name: NAME, namespace: NAME}
crmSecrets: {NAME: NAME}
backup: {secret: NAME}
tls: {source: cert-manager, issuer: {nodes: NAME, api: NAME}}
ingress: {enabled: true, className: NAME, tlsSecret: NAME, host: NAME}
monitoring: {serviceMonitor: true, dashboards: true}
gitops: {enabled: true, namespaces: {NAME: NAME}, tokenSecret: NAME, caSecret: NAME}`
	for _, name := range []string{"2026", "007", "1e3", "no"} {
		objects, err := target{release: name, namespace: name}.render(filepath.Join(top, chartDir), parsed(t, strings.ReplaceAll(values, "NAME", `"`+name+`"`)))
		if err != nil {
			t.Fatal(err)
		}
		crm := checkConfig(t, only[*core.ConfigMap](t, decoded(t, objects), name+"-oprc-pm").Data).CRM
		if crm.DefaultCluster != name || crm.Clusters[name].Kubernetes.Namespace != name {
			t.Errorf("got cluster %q of %+v, want %q", crm.DefaultCluster, crm.Clusters, name)
		}
	}
}

// TestNumbersForTextAreRefused by the chart, and not by Kubernetes in the middle of an upgrade.
func TestNumbersForTextAreRefused(t *testing.T) {
	t.Parallel()
	for _, values := range []string{
		"podPatch: {metadata: {annotations: {port: 9090}}}",
		"podPatch: {metadata: {labels: {scrape: true}}}",
		"podPatch: {spec: {containers: [{name: oprc-pm, env: [{name: A, value: 30}]}]}}",
		"podPatch: {spec: {initContainers: [{name: wait, args: [sleep, 5]}]}}",
		"podPatch: {spec: {nodeSelector: {ssd: yes}}}",
		"podPatch: {spec: {tolerations: [{key: infra, value: true}]}}",
		"podPatch: {spec: {dnsConfig: {options: [{name: ndots, value: 2}]}}}",
		"podPatch: {spec: {affinity: {nodeAffinity: {a: [{matchExpressions: [{values: [1]}]}]}}}}",
		"monitoring: {from: [{podSelector: {matchLabels: {scrapes: true}}}]}",
		"gateway: {parentRefs: [{name: outer, namespace: 2026}]}",
	} {
		if _, err := render(filepath.Join(top, chartDir), parsed(t, values)); err == nil || !strings.Contains(err.Error(), "string") {
			t.Errorf("%s: got error %v, want that a string is wanted", values, err)
		}
	}
}

// TestValuesOfAnUmbrellaChart: its condition, and off without quotes.
func TestValuesOfAnUmbrellaChart(t *testing.T) {
	t.Parallel()
	objects := rendered(t, "{enabled: true, auth: {mode: off}, tls: {source: none}, config: {cluster: {security: off}}}")
	if cfg := checkConfig(t, only[*core.ConfigMap](t, decoded(t, objects), "oprc-pm").Data); cfg.Auth.Mode != "off" || cfg.Cluster.Security != "off" {
		t.Errorf("got auth.mode %q and cluster.security %q, want off", cfg.Auth.Mode, cfg.Cluster.Security)
	}
}

func TestIngressTakesLargeBodies(t *testing.T) {
	t.Parallel()
	const key = "nginx.ingress.kubernetes.io/proxy-body-size"
	for own, want := range map[string]string{"": "0", key + ": 64m": "64m"} {
		objects := decoded(t, rendered(t, "ingress: {enabled: true, tlsTerminatedUpstream: true, annotations: {"+own+"}}"))
		if got := only[*networking.Ingress](t, objects, "oprc-pm").Annotations[key]; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestReleasesOfTheGatewayAPI(t *testing.T) {
	t.Parallel()
	const group = "gateway.networking.k8s.io/"
	for kind, want := range map[string]string{
		"v1/BackendTLSPolicy":       "/v1\nkind: BackendTLSPolicy",
		"v1alpha3/BackendTLSPolicy": "/v1alpha3\nkind: BackendTLSPolicy",
		"v1/Gateway":                "install Gateway API 1.4",
	} {
		to := target{release: "oprc-pm", namespace: namespace, kinds: []string{group + "v1/HTTPRoute", group + kind}}
		objects, err := to.render(filepath.Join(top, chartDir), parsed(t, "gateway: {parentRefs: [{name: outer}]}"))
		if err != nil {
			objects = []string{err.Error()}
		}
		if !strings.Contains(strings.Join(objects, "\n"), want) {
			t.Errorf("with %s: got no %q; error %v", kind, want, err)
		}
	}
}

// TestOpenShift: no pod names a user or a group, neither those of Jobs nor that of gitops.
func TestOpenShift(t *testing.T) {
	t.Parallel()
	all := strings.Join(rendered(t, "{openshift: true, gitops: {enabled: true}}"), "\n")
	if pods := strings.Count(all, "runAsNonRoot: true"); pods != 4 || strings.Contains(all, "65532") {
		t.Errorf("got %d pods that don't run as root, want 4, and no id:\n%s", pods, all)
	}
}
