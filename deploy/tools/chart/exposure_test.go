package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	core "k8s.io/api/core/v1"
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
