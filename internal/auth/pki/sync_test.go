package pki

import (
	"crypto/tls"
	"crypto/x509"
	"maps"
	"strings"
	"testing"
	"time"
)

func newShared() KubernetesSecrets {
	return KubernetesSecrets{Authorities: map[string]string{}, Nodes: map[string]string{}, API: map[string]string{}, Gossip: map[string]string{}, Public: map[string]string{}}
}

// shown gives the certificate that files hold, with the right key.
func shown(t *testing.T, files map[string]string) *x509.Certificate {
	t.Helper()
	pair, err := tls.X509KeyPair([]byte(files["tls.crt"]), []byte(files["tls.key"]))
	if err != nil {
		t.Fatal(err)
	}
	return pair.Leaf
}

// verified fails unless whoever trusts the files' authority believes the certificate.
func verified(t *testing.T, files map[string]string, name string, now time.Time, use x509.ExtKeyUsage) {
	t.Helper()
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM([]byte(files["ca.crt"])) {
		t.Fatal("there is no authority")
	}
	if _, err := shown(t, files).Verify(x509.VerifyOptions{DNSName: name, Roots: roots, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{use}}); err != nil {
		t.Error(err)
	}
}

func TestComplete(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	hosts := []string{"pm", "*.pm-peers.oaas", "127.0.0.1"}
	s := newShared()
	complete := func(at time.Time, hosts ...string) {
		t.Helper()
		if err := s.Ensure("pm", hosts, at); err != nil {
			t.Fatal(err)
		}
		verified(t, s.Nodes, NodeDNSName("pm"), at, x509.ExtKeyUsageClientAuth)
		verified(t, s.API, "pm-0.pm-peers.oaas", at, x509.ExtKeyUsageServerAuth)
		verified(t, s.API, "127.0.0.1", at, x509.ExtKeyUsageServerAuth)
	}
	complete(now, hosts...)
	first := KubernetesSecrets{maps.Clone(s.Authorities), maps.Clone(s.Nodes), maps.Clone(s.API), maps.Clone(s.Gossip), maps.Clone(s.Public)}
	same := func(what string) {
		t.Helper()
		for name, pair := range map[string][2]map[string]string{
			"authorities": {first.Authorities, s.Authorities}, "nodes": {first.Nodes, s.Nodes}, "api": {first.API, s.API}, "gossip": {first.Gossip, s.Gossip},
		} {
			for file, text := range pair[0] {
				if strings.HasSuffix(file, ".key") || strings.HasSuffix(file, ".keys") {
					if text != pair[1][file] {
						t.Errorf("%s: %s has another %s", what, name, file)
					}
				}
			}
		}
	}
	complete(now.Add(time.Hour), hosts...)
	if !maps.Equal(s.Nodes, first.Nodes) || !maps.Equal(s.API, first.API) || !maps.Equal(s.Authorities, first.Authorities) {
		t.Error("something changed that was complete")
	}
	complete(now.Add(CertificateLifetime-24*time.Hour), hosts...)
	same("renewed")
	complete(now.Add(CertificateLifetime), append(hosts, "pm.example.com")...)
	same("another host")
	verified(t, s.API, "pm.example.com", now.Add(CertificateLifetime), x509.ExtKeyUsageServerAuth)
	complete(now.Add(AuthorityLifetime-24*time.Hour), hosts...)
	complete(now.Add(AuthorityLifetime+24*time.Hour), hosts...)
	same("after all authorities ended")
	clear(s.API)
	complete(now.Add(AuthorityLifetime+25*time.Hour), hosts...)
}

// TestCompleteRefuses covers inputs that would leave nodes unable to trust each other.
func TestCompleteRefuses(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for name, tt := range map[string]struct {
		spoil func(s KubernetesSecrets)
		want  string
	}{
		"authorities lost": {func(s KubernetesSecrets) { clear(s.Authorities) }, "nodes is gone"},
		"key lost":         {func(s KubernetesSecrets) { delete(s.Nodes, "tls.key") }, "exists; put the other one back"},
		"of somebody else": {func(s KubernetesSecrets) {
			other := newShared()
			if err := other.Ensure("other", []string{"x"}, now); err != nil {
				t.Error(err)
			}
			maps.Copy(s.API, other.API)
		}, "another authority"},
	} {
		s := newShared()
		if err := s.Ensure("pm", []string{"pm"}, now); err != nil {
			t.Fatal(err)
		}
		tt.spoil(s)
		if err := s.Ensure("pm", []string{"pm"}, now); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: got error %v, want %q in it", name, err, tt.want)
		}
	}
}
