// Package tests3 runs an S3 server on loopback, which records its requests and can be made to fail.
package tests3

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/dev/testtls"
)

// Server speaks S3 over TLS, and has one empty bucket at first.
type Server struct {
	// Config holds the settings with which a client reaches the bucket.
	Config config.S3
	addr   string

	// mu guards the fields below.
	mu sync.Mutex
	// parts counts the uploaded parts. asked holds all requests, without their bodies.
	parts int
	asked []*http.Request
	// answer, if set, may respond to a request in place of the fake S3 store.
	answer func(http.ResponseWriter, *http.Request) bool
}

// s3Hosts are the host names that the server responds to: its own, and those of real S3 providers. They are never
// resolved; see DialContext.
var s3Hosts = []string{"s3.test", "storage.googleapis.com"}

// Start runs a server until the test ends.
func Start(t testing.TB) *Server {
	t.Helper()
	backend := s3mem.New()
	if err := backend.CreateBucket("backups"); err != nil {
		t.Fatal(err)
	}
	fake := gofakes3.New(backend, gofakes3.WithHostBucketBase(s3Hosts...)).Server()
	s := &Server{}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.mu.Lock()
		if r.Method == http.MethodPut && r.URL.Query().Has("partNumber") {
			s.parts++
		}
		s.asked = append(s.asked, r.Clone(context.Background()))
		answer := s.answer
		s.mu.Unlock()
		if answer == nil || !answer(w, r) {
			fake.ServeHTTP(w, r)
		}
	}))
	ca := testtls.NewCA(t)
	names := []string{"127.0.0.1"}
	for _, host := range s3Hosts {
		names = append(names, host, "*."+host)
	}
	server.TLS = &tls.Config{Certificates: []tls.Certificate{ca.Server(t, names...)}}
	server.StartTLS()
	t.Cleanup(server.Close)
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte("secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	s.addr = server.Listener.Addr().String()
	s.Config = config.S3{
		Endpoint: server.URL, Bucket: "backups", Prefix: "/oprc/east/", Region: "us-east-1", AccessKey: "key",
		SecretKeyFile: secret, PathStyle: true,
		TLS: config.S3TLS{CACertPath: ca.WriteCA(t, t.TempDir(), "ca.pem")},
	}
	return s
}

// DialContext connects to this server whatever address is given, so that a test never leaves the machine.
func (s *Server) DialContext(ctx context.Context, _, _ string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", s.addr)
}

// Intercept installs a function that sees each request first. If the function returns true, it has responded, and the
// fake S3 store does not get the request.
func (s *Server) Intercept(answer func(http.ResponseWriter, *http.Request) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answer = answer
}

// Refuse makes the server respond with 403 to the requests for which fail returns true, as if the client lacked the
// permission.
func (s *Server) Refuse(fail func(*http.Request) bool) {
	s.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if !fail(r) {
			return false
		}
		http.Error(w, "no", http.StatusForbidden)
		return true
	})
}

// Requests returns the requests with the given HTTP method that have arrived so far.
func (s *Server) Requests(method string) (list []*http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.asked {
		if r.Method == method {
			list = append(list, r)
		}
	}
	return list
}

// Parts returns how many parts of multipart uploads have arrived.
func (s *Server) Parts() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.parts
}
