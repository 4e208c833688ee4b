package backups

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

// partBytes is the size of the parts in which the library uploads.
const partBytes = 16 << 20

// s3 is a server that speaks S3, over TLS, and what it was asked.
type s3 struct {
	cfg  config.S3
	addr string

	// mu guards the fields below.
	mu sync.Mutex
	// parts counts uploaded parts, asked are all requests without their bodies.
	parts int
	asked []*http.Request
	// answer, if set, may answer a request in place of the store.
	answer func(http.ResponseWriter, *http.Request) bool
}

// s3Hosts are names under which the store is reached: its own, and those of other makers.
// Nobody looks them up, see connect.
var s3Hosts = []string{"s3.test", "storage.googleapis.com"}

func startS3(t testing.TB) *s3 {
	t.Helper()
	backend := s3mem.New()
	if err := backend.CreateBucket("backups"); err != nil {
		t.Fatal(err)
	}
	fake := gofakes3.New(backend, gofakes3.WithHostBucketBase(s3Hosts...)).Server()
	s := &s3{}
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
	s.addr = server.Listener.Addr().String()
	s.cfg = config.S3{
		Endpoint: server.URL, Bucket: "backups", Prefix: "/oprc/east/", Region: "us-east-1", AccessKey: "key",
		SecretKeyFile: writeFile(t, "secret", "secret\n"), PathStyle: true,
		TLS: config.S3TLS{CACertPath: ca.WriteCA(t, t.TempDir(), "ca.pem")},
	}
	return s
}

func writeFile(t testing.TB, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// connect reaches this server whatever address is asked for, so that a test never
// leaves the machine.
func (s *s3) connect(ctx context.Context, _, _ string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", s.addr)
}

func (s *s3) answering(answer func(http.ResponseWriter, *http.Request) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answer = answer
}

// failing refuses requests, as a store does that gives no right to them.
func (s *s3) failing(fail func(*http.Request) bool) {
	s.answering(func(w http.ResponseWriter, r *http.Request) bool {
		if !fail(r) {
			return false
		}
		http.Error(w, "no", http.StatusForbidden)
		return true
	})
}

// requests are those of a method, up to now.
func (s *s3) requests(method string) (list []*http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.asked {
		if r.Method == method {
			list = append(list, r)
		}
	}
	return list
}

func (s *s3) destination(t testing.TB) Destination {
	t.Helper()
	d, err := newS3(s.cfg, s.connect)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(d.Close)
	return d
}
