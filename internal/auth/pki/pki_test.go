package pki

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/pem"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/internal/auth/secretfile"
)

// at is a clock that stands still.
func at(t time.Time) func() time.Time { return func() time.Time { return t } }

func newFolder(t *testing.T, now time.Time) Folder {
	t.Helper()
	f := Folder{Path: filepath.Join(t.TempDir(), "pki"), Now: at(now)}
	if _, err := f.Init("shop"); err != nil {
		t.Fatal(err)
	}
	return f
}

func read(t *testing.T, parts ...string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(parts...))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func readCert(t *testing.T, parts ...string) *x509.Certificate {
	t.Helper()
	certs, err := ParseCertificates(read(t, parts...))
	if err != nil {
		t.Fatal(err)
	}
	return certs[0]
}

// contents are all files below a folder, by name.
func contents(t *testing.T, dir string) map[string]string {
	t.Helper()
	found := map[string]string{}
	if err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		if info, err := entry.Info(); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s has mode %v, %v", path, info.Mode(), err)
		}
		name, err := filepath.Rel(dir, path)
		found[name] = string(read(t, path))
		return err
	}); err != nil {
		t.Fatal(err)
	}
	return found
}

func names(files map[string]string) map[string]bool {
	found := map[string]bool{}
	for name := range files {
		found[name] = true
	}
	return found
}

// What a member gets is all that it needs, and no key of an authority.
func TestFolderOfMembers(t *testing.T) {
	t.Parallel()
	f := newFolder(t, time.Now())
	if err := f.CreateNode("n1", []string{"n1.example.com", "10.0.0.1"}, CertificateLifetime); err != nil {
		t.Fatal(err)
	}
	if err := f.CreateClient("ci", CertificateLifetime); err != nil {
		t.Fatal(err)
	}
	want := map[string]bool{
		"node.crt": true, "node.key": true, "api.crt": true, "api.key": true,
		"nodes-ca.crt": true, "api-ca.crt": true, "clients-ca.crt": true, "gossip.keys": true,
	}
	if diff := cmp.Diff(want, names(contents(t, f.file("n1")))); diff != "" {
		t.Errorf("folder of a node (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff(map[string]bool{"client.crt": true, "client.key": true, "api-ca.crt": true}, names(contents(t, f.file("ci")))); diff != "" {
		t.Errorf("folder of a client (-want +got):\n%s", diff)
	}
	for _, tt := range []struct {
		cert, ca string
		name     string
		usage    x509.ExtKeyUsage
		ok       bool
	}{
		{"n1/node.crt", "nodes-ca.crt", "server.shop", x509.ExtKeyUsageServerAuth, true},
		{"n1/node.crt", "nodes-ca.crt", "server.shop", x509.ExtKeyUsageClientAuth, true},
		{"n1/node.crt", "nodes-ca.crt", "server.other", x509.ExtKeyUsageServerAuth, false},
		{"n1/node.crt", "api-ca.crt", "server.shop", x509.ExtKeyUsageServerAuth, false},
		{"n1/api.crt", "api-ca.crt", "n1.example.com", x509.ExtKeyUsageServerAuth, true},
		{"n1/api.crt", "api-ca.crt", "10.0.0.1", x509.ExtKeyUsageServerAuth, true},
		{"n1/api.crt", "api-ca.crt", "localhost", x509.ExtKeyUsageServerAuth, true},
		{"n1/api.crt", "api-ca.crt", "n2.example.com", x509.ExtKeyUsageServerAuth, false},
		{"n1/api.crt", "api-ca.crt", "localhost", x509.ExtKeyUsageClientAuth, false},
		{"ci/client.crt", "clients-ca.crt", "", x509.ExtKeyUsageClientAuth, true},
		{"ci/client.crt", "clients-ca.crt", "", x509.ExtKeyUsageServerAuth, false},
		{"ci/client.crt", "nodes-ca.crt", "", x509.ExtKeyUsageClientAuth, false},
	} {
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(read(t, f.Path, tt.ca))
		_, err := readCert(t, f.Path, tt.cert).Verify(x509.VerifyOptions{Roots: roots, DNSName: tt.name, KeyUsages: []x509.ExtKeyUsage{tt.usage}})
		if (err == nil) != tt.ok {
			t.Errorf("%s as %q by %s for usage %v: got %v, want ok %t", tt.cert, tt.name, tt.ca, tt.usage, err, tt.ok)
		}
	}
}

// Whatever is repeated, no key changes.
func TestKeysStay(t *testing.T) {
	t.Parallel()
	f := newFolder(t, time.Now())
	if err := f.CreateNode("n1", nil, CertificateLifetime); err != nil {
		t.Fatal(err)
	}
	before := contents(t, f.Path)
	for name, tt := range map[string]struct {
		do   func() error
		says string
	}{
		"init again":       {func() error { made, err := f.Init("shop"); return errorIf(len(made) > 0, err) }, ""},
		"another cluster":  {func() error { _, err := f.Init("other"); return err }, `belongs to the cluster "shop", not to "other"`},
		"issue again":      {func() error { return f.CreateNode("n1", nil, CertificateLifetime) }, "tls renew"},
		"a path as a name": {func() error { return f.CreateNode("../n1", nil, CertificateLifetime) }, "must be 1 to 63"},
		"no host":          {func() error { return f.CreateNode("n2", []string{"https://n2"}, CertificateLifetime) }, "is not the name or the address of a host"},
	} {
		err := tt.do()
		if tt.says == "" && err != nil || tt.says != "" && (err == nil || !strings.Contains(err.Error(), tt.says)) {
			t.Errorf("%s: got %v, want %q", name, err, tt.says)
		}
		if diff := cmp.Diff(before, contents(t, f.Path)); diff != "" {
			t.Errorf("%s changed (-before +after):\n%s", name, diff)
		}
	}
	// A key without its certificate is not replaced either.
	if err := os.Remove(f.file("api-ca.crt")); err != nil {
		t.Fatal(err)
	}
	if _, err := f.Init("shop"); err == nil || !strings.Contains(err.Error(), "exists; put the other one back") {
		t.Errorf("init beside a key alone: %v", err)
	}
	if got := string(read(t, f.Path, "api-ca.key")); got != before["api-ca.key"] {
		t.Error("the key alone was replaced")
	}
}

func errorIf(failed bool, err error) error {
	if failed {
		return os.ErrExist
	}
	return err
}

func TestRenew(t *testing.T) {
	t.Parallel()
	begun := time.Now().Add(-300 * 24 * time.Hour)
	f := newFolder(t, begun)
	if err := f.CreateNode("n1", []string{"old.example.com"}, CertificateLifetime); err != nil {
		t.Fatal(err)
	}
	before := contents(t, f.file("n1"))
	f.Now = time.Now
	renewed, err := f.Renew(f.file("n1"), []string{"new.example.com"}, CertificateLifetime)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]string{f.file("n1/api.crt"), f.file("n1/node.crt")}, renewed); diff != "" {
		t.Errorf("renewed (-want +got):\n%s", diff)
	}
	for _, name := range []string{"node", "api"} {
		if got := string(read(t, f.Path, "n1", name+".key")); got != before[name+".key"] {
			t.Errorf("%s.key changed", name)
		}
		if _, err := LoadAuthority(Pair{read(t, f.Path, "n1", name+".crt"), read(t, f.Path, "n1", name+".key")}); err == nil || !strings.Contains(err.Error(), "not an authority's") {
			t.Errorf("%s: the key does not fit the new certificate: %v", name, err)
		}
		if left := time.Until(readCert(t, f.Path, "n1", name+".crt").NotAfter); left < 364*24*time.Hour {
			t.Errorf("%s.crt ends in %v", name, left)
		}
	}
	if err := readCert(t, f.Path, "n1", "node.crt").VerifyHostname("server.shop"); err != nil {
		t.Error(err)
	}
	api := readCert(t, f.Path, "n1", "api.crt")
	if api.VerifyHostname("new.example.com") != nil || api.VerifyHostname("localhost") != nil || api.VerifyHostname("old.example.com") == nil {
		t.Errorf("the API's certificate is for %q", api.DNSNames)
	}

	// A renewed authority goes on vouching for what it signed, and its copies follow.
	authority := f.file("nodes-ca.crt")
	earlier := read(t, authority)
	if _, err := f.Renew(authority, nil, CertificateLifetime); err != nil {
		t.Fatal(err)
	}
	if bytes.Equal(earlier, read(t, authority)) {
		t.Error("the authority was not renewed")
	}
	if renewed, err = f.Renew(f.file("n1/nodes-ca.crt"), nil, CertificateLifetime); err != nil || len(renewed) != 1 {
		t.Errorf("copy: %q, %v", renewed, err)
	}
	if !bytes.Equal(read(t, f.Path, "n1", "nodes-ca.crt"), read(t, authority)) {
		t.Error("the copy is not the new one")
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(read(t, authority))
	if _, err := readCert(t, f.Path, "n1", "node.crt").Verify(x509.VerifyOptions{Roots: roots}); err != nil {
		t.Error(err)
	}

	// Strangers' certificates are not ours to renew.
	stranger := newFolder(t, time.Now())
	if err := stranger.CreateClient("ci", CertificateLifetime); err != nil {
		t.Fatal(err)
	}
	if _, err := f.Renew(stranger.file("ci/client.crt"), nil, CertificateLifetime); err == nil || !strings.Contains(err.Error(), "none of the authorities") {
		t.Errorf("a stranger's certificate: %v", err)
	}
}

func TestGossipKeys(t *testing.T) {
	t.Parallel()
	first, second := NewGossipKey(), NewGossipKey()
	for text, want := range map[string]int{
		first: 1, first + "\n" + second + "\n": 2, "# new\r\n\r\n " + first + " \r\n": 1, "MDEyMzQ1Njc4OWFiY2RlZg==": 1,
	} {
		if keys, err := ParseGossipKeys(text); err != nil || len(keys) != want {
			t.Errorf("%q: %d keys, %v, want %d", text, len(keys), err, want)
		}
	}
	for text, want := range map[string]string{
		"": "holds no key", "# none\n": "holds no key", first + "\ncanary secret": "line 2 is not a key", "c2hvcnQ=": "line 1 is not a key",
	} {
		if _, err := ParseGossipKeys(text); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "canary") {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
	one, err := ParseGossipKeys(first + "\n" + second)
	if err != nil {
		t.Fatal(err)
	}
	if print := Fingerprint(one[0]); print == Fingerprint(one[1]) || len(print) != 12 || strings.Contains(first, print) {
		t.Errorf("fingerprints %s and %s", print, Fingerprint(one[1]))
	}
}

func TestDue(t *testing.T) {
	t.Parallel()
	now := time.Now()
	const day = 24 * time.Hour
	for _, tt := range []struct {
		life, left time.Duration
		want       bool
	}{
		{365 * day, 31 * day, false}, {365 * day, 29 * day, true}, {365 * day, -day, true},
		{90 * day, 31 * day, false}, {90 * day, 29 * day, true}, {3 * day, 2 * day, false}, {3 * day, day / 2, true},
	} {
		cert := &x509.Certificate{NotBefore: now.Add(tt.left - tt.life), NotAfter: now.Add(tt.left)}
		if got := NeedsRenewal(cert, now); got != tt.want {
			t.Errorf("%v of %v left: due is %t", tt.left, tt.life, got)
		}
	}
}

// The end of a certificate is a metric and a warning, also when it is the authority's.
func TestWatched(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		begun, node time.Duration // how long ago the authority and the node's certificate were made
		warning     string
	}{
		"all is well":             {0, 0, ""},
		"the certificate is due":  {350 * 24 * time.Hour, 350 * 24 * time.Hour, `the certificate of "n1" for nodes ends on `},
		"the certificate ended":   {400 * 24 * time.Hour, 400 * 24 * time.Hour, `the certificate of "n1" for nodes ended on `},
		"the authority ends soon": {AuthorityLifetime - 24*time.Hour, 0, "ends on "},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFolder(t, time.Now().Add(-tt.begun))
			f.Now = at(time.Now().Add(-tt.node))
			if err := f.CreateNode("n1", nil, CertificateLifetime); err != nil {
				t.Fatal(err)
			}
			var log strings.Builder
			logger := slog.New(slog.NewTextHandler(&log, nil))
			w := &ExpiryMonitor{Use: UseNodes, Logger: logger, Files: secretfile.NewTLS(secretfile.TLSConfig{
				CAFile: f.file("n1", "nodes-ca.crt"), CertFile: f.file("n1", "node.crt"), KeyFile: f.file("n1", "node.key"),
			}, logger)}
			ctx, cancel := context.WithCancel(t.Context())
			cancel()
			set := metrics.NewSet()
			w.Run(ctx, set)
			if got := w.Warning(); !strings.HasPrefix(got, tt.warning) && !strings.Contains(got, tt.warning) || (got == "") != (tt.warning == "") {
				t.Errorf("warning %q, want %q", got, tt.warning)
			}
			if warned := strings.Contains(log.String(), "certificate is due"); warned != (tt.warning != "") {
				t.Errorf("log: %s", log.String())
			}
			var out strings.Builder
			set.WritePrometheus(&out)
			if !strings.HasPrefix(out.String(), `oprc_tls_expiry_seconds{use="nodes"} `) {
				t.Errorf("metrics: %s", out.String())
			}
		})
	}
}

// Fault: a site's clock is months behind when a certificate is renewed.
// Expected: the former start stays, within a span that macOS accepts and that leaves no certificate due.
func TestRenewKeepsTheStart(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	now := time.Now().Truncate(time.Second)
	pair, err := NewAuthority(UseAPI, "c", now)
	a, loadErr := LoadAuthority(pair)
	if err != nil || loadErr != nil {
		t.Fatal(err, loadErr)
	}
	for _, c := range []struct{ age, life, want time.Duration }{
		{340 * day, 365 * day, 340 * day}, {700 * day, 365 * day, 365*day + skew}, {700 * day, 800 * day, 20 * day}, {90 * day, day, day + skew}, {-day, day, skew},
	} {
		text, err := a.Renew(&x509.Certificate{NotBefore: now.Add(-c.age), PublicKey: a.Cert.PublicKey}, nil, now, c.life)
		if err != nil {
			t.Fatal(err)
		}
		block, _ := pem.Decode(text)
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			t.Fatal(err)
		}
		if got := now.Sub(cert.NotBefore); got != c.want || NeedsRenewal(cert, now) {
			t.Errorf("%+v: it starts %v ago; due: %v", c, got, NeedsRenewal(cert, now))
		}
	}
}
