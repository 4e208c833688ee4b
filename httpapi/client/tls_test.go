package client_test

import (
	"crypto/tls"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/httpapi/client"
	"github.com/oprc/oprc-pm/internal/dev/testtls"
)

// Files say whom to trust and what to show; those that are replaced are read again.
func TestTLSFiles(t *testing.T) {
	t.Parallel()
	one, two, dir := testtls.NewCA(t), testtls.NewCA(t), t.TempDir()
	certificate := one.Server(t, "127.0.0.1")
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Connection", "close")
		answer(w, 200, `{"principal":"`+r.TLS.PeerCertificates[0].Subject.CommonName+`"}`)
	}))
	s.TLS = &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		return &tls.Config{ClientAuth: tls.RequireAnyClientCert, Certificates: []tls.Certificate{certificate}}, nil
	}}
	s.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	s.StartTLS()
	defer s.Close()
	ca := one.WriteCA(t, dir, "ca.pem")
	cert, key := testtls.WritePair(t, dir, "program", one.Client(t, "program"))
	c := made(t, client.Config{Servers: []string{s.URL}, CAFile: ca, CertFile: cert, KeyFile: key, Timeout: time.Minute})
	if session, err := c.Session(t.Context()); err != nil || session.Principal != "program" {
		t.Fatalf("got %+v, %v", session, err)
	}

	certificate = two.Server(t, "127.0.0.1")
	short := made(t, client.Config{Servers: []string{s.URL}, CAFile: ca, CertFile: cert, KeyFile: key, Timeout: 2 * time.Second})
	if _, err := short.Session(t.Context()); err == nil || !strings.Contains(err.Error(), "Config.CAFile") {
		t.Errorf("a server of another authority: %v", err)
	}
	if err := os.Rename(two.WriteCA(t, dir, "new.pem"), ca); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Session(t.Context()); err != nil {
		t.Errorf("after the authority's file was replaced: %v", err)
	}
	if _, err := client.New(client.Config{CAFile: dir + "/none.pem"}); err == nil {
		t.Error("a file that is missing was not missed")
	}
}
