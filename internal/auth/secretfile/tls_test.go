package secretfile

import (
	"bytes"
	"crypto/tls"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/internal/dev/testtls"
)

// TestTLSFollowsFiles renews certificates one file at a time, as issuers do. Settings that
// can be used are in force at every moment, and the new ones as soon as they are whole.
func TestTLSFollowsFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	ca, next := testtls.NewCA(t), testtls.NewCA(t)
	caFile := ca.WriteCA(t, dir, "ca.pem")
	first, second := ca.Client(t, "pm"), next.Client(t, "pm")
	certFile, keyFile := testtls.WritePair(t, dir, "client", first)
	files := NewTLS(TLSConfig{CAFile: caFile, RequireCA: true, CertFile: certFile, KeyFile: keyFile}, slog.New(slog.DiscardHandler))
	newCert, newKey := testtls.WritePair(t, dir, "next", second)
	for _, step := range []struct {
		name        string
		change      func()
		trusted     *testtls.CA
		certificate tls.Certificate
	}{
		{"as they were", func() {}, ca, first},
		{"the certificate without its key", func() { rename(t, newCert, certFile) }, ca, first},
		{"and its key", func() { rename(t, newKey, keyFile) }, ca, second},
		{"the authority is being written", func() { truncate(t, caFile) }, ca, second},
		{"the authority", func() { next.WriteCA(t, dir, "ca.pem") }, next, second},
		{"the authority is away", func() { rename(t, caFile, caFile+".old") }, next, second},
	} {
		step.change()
		state, err := files.State()
		if err != nil {
			t.Fatalf("%s: %v", step.name, err)
		}
		if !state.Config.RootCAs.Equal(step.trusted.Pool()) {
			t.Errorf("%s: another authority is trusted", step.name)
		}
		if got := state.Config.Certificates[0]; !bytes.Equal(got.Certificate[0], step.certificate.Certificate[0]) {
			t.Errorf("%s: another certificate is shown", step.name)
		}
		if again, err := files.State(); again != state || err != nil {
			t.Errorf("%s: without a change there are other settings: %v", step.name, err)
		}
	}
}

func rename(t *testing.T, from, to string) {
	t.Helper()
	if err := os.Rename(from, to); err != nil {
		t.Fatal(err)
	}
}

func truncate(t *testing.T, path string) {
	t.Helper()
	if err := os.Truncate(path, 0); err != nil {
		t.Fatal(err)
	}
}

// TestPairErrorsNameTheFiles uses pairs that cannot be used, as people mix files up.
func TestPairErrorsNameTheFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	ca := testtls.NewCA(t)
	cert, key := testtls.WritePair(t, dir, "one", ca.Client(t, "one"))
	_, other := testtls.WritePair(t, dir, "other", ca.Client(t, "other"))
	encrypted := filepath.Join(dir, "locked.key")
	if err := os.WriteFile(encrypted, []byte("-----BEGIN ENCRYPTED PRIVATE KEY-----\nMAo=\n-----END ENCRYPTED PRIVATE KEY-----\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		cert, key string
		want      []string
	}{
		"another's key": {cert, other, []string{cert, other, "does not match"}},
		"switched":      {key, cert, []string{key, cert, "switched"}},
		"passphrase":    {cert, encrypted, []string{encrypted, "without a passphrase"}},
		"no key in it":  {cert, "", []string{cert, "its key"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, err := NewTLS(TLSConfig{CertFile: test.cert, KeyFile: test.key}, slog.New(slog.DiscardHandler)).State()
			if err == nil {
				t.Fatal("was accepted")
			}
			for _, want := range test.want {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("got %q, want %q in it", err, want)
				}
			}
		})
	}
}

// TestCertificateVanishesAgain: the log tells of each time, once.
func TestCertificateVanishesAgain(t *testing.T) {
	t.Parallel()
	var log bytes.Buffer
	file := testtls.NewCA(t).WriteCA(t, t.TempDir(), "ca.pem")
	files := NewTLS(TLSConfig{CAFile: file}, slog.New(slog.NewTextHandler(&log, nil)))
	for from, to, moves := file, file+".away", 0; moves < 4; from, to, moves = to, from, moves+1 {
		for range 2 {
			if _, err := files.State(); err != nil {
				t.Fatal(err)
			}
		}
		rename(t, from, to)
	}
	if got := strings.Count(log.String(), "cannot be used"); got != 2 {
		t.Errorf("got %d warnings, want 2:\n%s", got, &log)
	}
}
