package main

import (
	"fmt"
	"maps"
	"path/filepath"
	"strings"
	"testing"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
)

// Pods have addresses beyond loopback, so the program's defaults would refuse them.
func TestChartWritesBothModes(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]string{
		"{}":                    "enforce require",
		"auth: {mode: observe}": "observe require",
		"auth: {mode: off}":     "off require",
		"{auth: {mode: off}, tls: {source: none}}": "off off",
	} {
		read := checkConfig(t, only[*core.ConfigMap](t, decoded(t, rendered(t, values)), "oprc-pm").Data)
		if got := fmt.Sprintf("%s %s", read.Auth.Mode, read.Cluster.Security); got != want || read.Cluster.SecurityImplied {
			t.Errorf("%s: got %s (implied: %t), want %s", values, got, read.Cluster.SecurityImplied, want)
		}
	}
}

func TestIngressCarriesNoTokenUnencrypted(t *testing.T) {
	t.Parallel()
	_, err := render(filepath.Join(top, chartDir), parsed(t, "ingress: {enabled: true}"))
	if err == nil || !strings.Contains(err.Error(), "ingress.tlsTerminatedUpstream=true") {
		t.Errorf("an Ingress without TLS: %v", err)
	}
	rendered(t, "ingress: {enabled: true, tlsTerminatedUpstream: true}")
	rendered(t, "{ingress: {enabled: true}, auth: {mode: off}}")
}

func TestChartClosesThePortOfItsCRM(t *testing.T) {
	t.Parallel()
	for crm, want := range map[string]bool{
		`{url: "http://oprc-crm:8088"}`:                       true,
		`{url: "http://crm.shop.svc:8088", namespace: shop}`:  true,
		`{url: "http://crm.shop.svc.cluster.local/"}`:         true,
		`{url: "https://crm.example.com"}`:                    false,
		`{url: "http://[fd00::1]:8088"}`:                      false,
		`{url: "http://oprc-crm:8088", networkPolicy: false}`: false,
	} {
		objects := decoded(t, rendered(t, "crm: "+crm))
		if got := strings.Contains(strings.Join(rendered(t, "crm: "+crm), ""), "component: crm"); got != want {
			t.Fatalf("%s: got a policy: %t, want %t", crm, got, want)
		}
		if !want {
			continue
		}
		admitted := only[*networking.NetworkPolicy](t, objects, "oprc-pm-crm").Spec.Ingress[0].From[0].PodSelector.MatchLabels
		if nodes := only[*apps.StatefulSet](t, objects, "oprc-pm").Spec.Selector.MatchLabels; !maps.Equal(admitted, nodes) {
			t.Errorf("%s: got pods with %v admitted, want the nodes, which have %v", crm, admitted, nodes)
		}
	}
}
