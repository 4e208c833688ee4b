package main

import (
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"

	"github.com/oprc/oprc-pm/internal/config"
)

// TestDataGridsReachModules follows a module's URL through the Service and the NetworkPolicy to
// the port on which a node listens.
//
// Fault: The chart is installed with its defaults, and a class has a module.
// Expected: Its URL works in plain HTTP from any namespace, also without a quorum.
func TestDataGridsReachModules(t *testing.T) {
	t.Parallel()
	for _, values := range []string{"crm: {url: 'http://crm:8088', name: edge}", "config: {scripts: {artifact_addr: ':9000'}}"} {
		objects, err := render(filepath.Join(top, chartDir), parsed(t, values))
		if err != nil {
			t.Fatal(err)
		}
		all := decoded(t, objects)
		node := only[*apps.StatefulSet](t, all, "oprc-pm").Spec.Template.Spec.Containers[0]
		file := only[*core.ConfigMap](t, all, "oprc-pm").Data["oprc-pm.yaml"]
		if strings.Contains(file, "artifact_addr") && !strings.Contains(values, "artifact_addr") {
			t.Error("a pod of 0.7 that restarts during the upgrade can't read the ConfigMap")
		}
		environ := []string{"POD_NAME=oprc-pm-0", "POD_IP=10.0.0.7"}
		for _, v := range node.Env {
			if v.ValueFrom == nil {
				environ = append(environ, v.Name+"="+v.Value)
			}
		}
		read, err := config.Load("oprc-pm.yaml", []byte(file), environ)
		if err != nil {
			t.Fatal(err)
		}
		if read.Scripts.ArtifactDir != "/data/wasm-modules" {
			t.Errorf("modules are in %q, not on the volume where 0.7 left them", read.Scripts.ArtifactDir)
		}
		base, err := url.Parse(read.Scripts.ArtifactBaseURL)
		if err != nil {
			t.Fatal(err)
		}
		name, qualified := strings.CutSuffix(base.Hostname(), "."+namespace+".svc")
		if !qualified || base.Scheme != "http" || base.Path != "/api/v1/artifacts" {
			t.Fatalf("got base URL %q", base)
		}
		service := only[*core.Service](t, all, name).Spec
		if !service.PublishNotReadyAddresses || len(service.Ports) != 1 || strconv.Itoa(int(service.Ports[0].Port)) != base.Port() {
			t.Fatalf("got Service %+v for %s", service, base)
		}
		target := service.Ports[0].TargetPort
		if service.ClusterIP != core.ClusterIPNone {
			t.Error("the Service has one address, so a data grid that meets a dead node tries no other")
		}
		if !slices.ContainsFunc(node.Ports, func(p core.ContainerPort) bool {
			return p.Name == target.String() && p.ContainerPort == service.Ports[0].Port && // a headless Service maps no ports
				strings.HasSuffix(read.Scripts.ArtifactAddr, ":"+strconv.Itoa(int(p.ContainerPort)))
		}) {
			t.Errorf("%s: port %s of %+v is not %q", values, &target, node.Ports, read.Scripts.ArtifactAddr)
		}
		if !slices.ContainsFunc(only[*networking.NetworkPolicy](t, all, "oprc-pm").Spec.Ingress, func(rule networking.NetworkPolicyIngressRule) bool {
			return len(rule.From) == 0 && slices.ContainsFunc(rule.Ports, func(p networking.NetworkPolicyPort) bool { return *p.Port == target })
		}) {
			t.Error("the NetworkPolicy closes the port")
		}
	}
}

// TestOwnModuleURL: the user's base URL wins over the chart's.
func TestOwnModuleURL(t *testing.T) {
	t.Parallel()
	const own = "https://modules.example.org/api/v1/artifacts"
	objects, err := render(filepath.Join(top, chartDir), parsed(t, "config: {scripts: {artifact_base_url: '"+own+"'}}"))
	if err != nil {
		t.Fatal(err)
	}
	if got := checkConfig(t, only[*core.ConfigMap](t, decoded(t, objects), "oprc-pm").Data).Scripts.ArtifactBaseURL; got != own {
		t.Errorf("got %q, want %q", got, own)
	}
}
