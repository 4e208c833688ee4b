package main

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	apps "k8s.io/api/apps/v1"
	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
)

// TestAgentsReachTheAPI checks the defaults of clusters join, and the way that its URL takes.
func TestAgentsReachTheAPI(t *testing.T) {
	t.Parallel()
	const balancer = "agents: {host: pm.example.com}"
	for _, values := range []string{balancer, "ingress: {enabled: true, host: pm.example.com, tlsSecret: pm}"} {
		objects, err := render(filepath.Join(top, chartDir), parsed(t, values))
		if err != nil {
			t.Fatal(err)
		}
		all := decoded(t, objects)
		node := only[*apps.StatefulSet](t, all, "oprc-pm").Spec.Template.Spec.Containers[0]
		for name, value := range map[string]string{"OPRC_AGENTS_URL": "https://pm.example.com", "OPRC_AGENTS_IMAGE": node.Image} {
			if !slices.Contains(node.Env, core.EnvVar{Name: name, Value: value}) {
				t.Errorf("%s: %+v lacks %s=%s", values, node.Env, name, value)
			}
		}
		if values != balancer {
			continue
		}
		if s := only[*core.Service](t, all, "oprc-pm-agents").Spec; s.Type != core.ServiceTypeLoadBalancer || len(s.Ports) != 1 || s.Ports[0].Port != 443 || s.Ports[0].TargetPort.StrVal != "https" {
			t.Errorf("got the Service %+v", s)
		}
		if args := only[*batch.CronJob](t, all, "oprc-pm-tls").Spec.JobTemplate.Spec.Template.Spec.Containers[0].Args; !slices.Contains(args, "--host=pm.example.com") {
			t.Errorf("the certificate is made with %q", args)
		}
	}
	if _, err := render(filepath.Join(top, chartDir), parsed(t, balancer+"\nauth: {mode: observe}")); err == nil || !strings.Contains(err.Error(), "enforce") {
		t.Errorf("an open API on a LoadBalancer: got %v", err)
	}
}

// On k3s, Traefik holds port 443, and reads its settings for a backend from the Service.
func TestTheValuesForK3s(t *testing.T) {
	t.Parallel()
	const transport = "traefik.ingress.kubernetes.io/service.serverstransport"
	objects, err := render(filepath.Join(top, chartDir), parsed(t, "{agents: {host: pm.example.com, port: 8443}, service: {annotations: {"+transport+": ours}}}"))
	if err != nil {
		t.Fatal(err)
	}
	all := decoded(t, objects)
	if env := only[*apps.StatefulSet](t, all, "oprc-pm").Spec.Template.Spec.Containers[0].Env; !slices.Contains(env, core.EnvVar{Name: "OPRC_AGENTS_URL", Value: "https://pm.example.com:8443"}) {
		t.Errorf("the nodes get %+v", env)
	}
	if ports := only[*core.Service](t, all, "oprc-pm-agents").Spec.Ports; ports[0].Port != 8443 {
		t.Errorf("the LoadBalancer has %+v", ports)
	}
	if got := only[*core.Service](t, all, "oprc-pm").Annotations; got[transport] != "ours" {
		t.Errorf("the Service has the annotations %v", got)
	}
}
