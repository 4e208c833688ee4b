package crm

import (
	"context"
	"errors"
	"testing"
)

// TestServiceNamespace resolves a name that could be a Service in this Kubernetes cluster or an
// external host.
func TestServiceNamespace(t *testing.T) {
	t.Parallel()
	hosts := map[string]string{
		"crm.oaas.svc": "10.96.0.7", "crm.oaas": "10.96.0.7", "crm.oaas.svc.cluster.local": "10.96.0.7", "crm": "10.96.0.7",
		"crm.oaas.svc.clusterset.local": "10.200.0.1", "crm.dev": "93.184.215.14", "crm.example.com": "93.184.215.14",
		"www.prod": "93.184.215.14", "www.prod.svc": "10.96.0.8",
	}
	lookup := func(_ context.Context, host string) ([]string, error) {
		if hosts[host] == "" {
			return nil, errors.New("no such host")
		}
		return []string{"fd00::1" + host, hosts[host]}, nil
	}
	for url, want := range map[string]string{
		"http://crm.oaas:8088": "oaas", "http://crm.oaas.svc:8088": "oaas", "https://crm.oaas.svc.cluster.local": "oaas", "http://crm:8088": "oaas",
		"http://crm.oaas.svc.clusterset.local": "", "http://crm.dev:8088": "", "http://crm.example.com": "", "http://www.prod": "",
		"http://10.96.0.7:8088": "", "http://[::1]:8088": "", "http://gone.oaas:8088": "",
	} {
		if got := serviceNamespace(t.Context(), url, "oaas", lookup); got != want {
			t.Errorf("%s: got namespace %q, want %q", url, got, want)
		}
	}
}
