package httpapi_test

import (
	"bytes"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/dev/testtls"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// recorder keeps what goes over the connections of a listener, as the system sends it.
type recorder struct {
	net.Listener
	mu   sync.Mutex // guards sent
	sent bytes.Buffer
}

func (r *recorder) Accept() (net.Conn, error) {
	c, err := r.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &recordedConn{c, r}, nil
}

func (r *recorder) has(text string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return bytes.Contains(r.sent.Bytes(), []byte(text))
}

type recordedConn struct {
	net.Conn
	recorder *recorder
}

func (c *recordedConn) Write(b []byte) (int, error) {
	c.recorder.mu.Lock()
	c.recorder.sent.Write(b)
	c.recorder.mu.Unlock()
	return c.Conn.Write(b)
}

// serveTLS serves a over TLS, too, and returns the address, a client, and what is sent there.
func serveTLS(t *testing.T, a *api) (string, *http.Client, *recorder) {
	t.Helper()
	return serveTLSWith(t, a, func(*tls.Config) {})
}

func serveTLSWith(t *testing.T, a *api, with func(*tls.Config)) (string, *http.Client, *recorder) {
	t.Helper()
	ca := testtls.NewCA(t)
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	r := &recorder{Listener: tcp}
	served := make(chan error, 1)
	settings := &tls.Config{Certificates: []tls.Certificate{ca.Server(t, "127.0.0.1")}, MinVersion: tls.VersionTLS12}
	with(settings)
	go func() { served <- a.server.Serve(tls.NewListener(r, settings)) }()
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: ca.Pool()}}
	t.Cleanup(func() {
		transport.CloseIdleConnections()
		a.stop()
		if err := <-served; err != nil {
			t.Errorf("serve over TLS: %v", err)
		}
	})
	return tcp.Addr().String(), &http.Client{Transport: transport}, r
}

// TestWatchOverTLSIsEncrypted: a stream collects what it writes and hands it to the connection
// below all wrappers. That one must be above the encryption.
func TestWatchOverTLSIsEncrypted(t *testing.T) {
	t.Parallel()
	a := start(t, options{})
	addr, client, wire := serveTLS(t, a)
	response, err := client.Get("https://" + addr + "/api/v1/watch?since=0")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		t.Fatalf("status %d", response.StatusCode)
	}
	const canary = "canary-package"
	made, err := client.Post("https://"+addr+"/api/v1/packages", "application/json", strings.NewReader(`{"name":"`+canary+`","version":"1"}`))
	if err != nil {
		t.Fatal(err)
	}
	_ = made.Body.Close()
	if made.StatusCode != http.StatusCreated {
		t.Fatalf("status %d", made.StatusCode)
	}
	var got bytes.Buffer
	for buf := make([]byte, 4096); !strings.Contains(got.String(), canary); {
		n, err := response.Body.Read(buf)
		got.Write(buf[:n])
		if err != nil {
			t.Fatalf("the stream ended: %v\n%s", err, got.String())
		}
	}
	for _, text := range []string{canary, "data:", "HTTP/1.1"} {
		if wire.has(text) {
			t.Errorf("%q went over the wire", text)
		}
	}
}

// A client that uses http instead of https is told so.
func TestPlainHTTPOnThePortOfHTTPS(t *testing.T) {
	t.Parallel()
	a := start(t, options{})
	addr, _, _ := serveTLS(t, a)
	for _, method := range []string{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodDelete} {
		request, err := http.NewRequestWithContext(t.Context(), method, "http://"+addr+"/api/v1/packages/x", http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		response, err := a.client.Do(request)
		if err != nil {
			t.Errorf("%s: %v", method, err)
			continue
		}
		body, err := io.ReadAll(response.Body)
		if err = errors.Join(err, response.Body.Close()); err != nil || response.StatusCode != http.StatusBadRequest || !strings.Contains(string(body), "https://") {
			t.Errorf("%s: status %d, %v: %s", method, response.StatusCode, err, body)
		}
	}
}

// The bounds on connections hold for both ports together.
func TestConnectionsOverTLSAreBounded(t *testing.T) {
	t.Parallel()
	a := start(t, options{config: func(c *httpapi.Config) { c.MaxConns = 1 }})
	addr, client, _ := serveTLS(t, a)
	first, err := a.client.Get("http://" + a.addr + "/api/v1/packages")
	if err != nil {
		t.Fatal(err)
	}
	_, _ = io.Copy(io.Discard, first.Body)
	_ = first.Body.Close() // the connection stays open
	for path, want := range map[string]int{"/api/v1/packages": http.StatusServiceUnavailable, "/livez": http.StatusOK} {
		response, err := client.Get("https://" + addr + path)
		if err != nil {
			t.Fatal(err)
		}
		_ = response.Body.Close()
		if response.StatusCode != want {
			t.Errorf("%s beyond the bound: status %d, want %d", path, response.StatusCode, want)
		}
	}
}

func basic(user, password string) string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+password))
}

// TestClientCertificateSaysWhoSomebodyIs: a certificate of the client authority identifies the
// caller by its name. A token takes precedence, and certificates of other authorities count for
// nothing.
func TestClientCertificateSaysWhoSomebodyIs(t *testing.T) {
	t.Parallel()
	a := start(t, options{config: func(c *httpapi.Config) { c.Auth = config.AuthEnforce }})
	clients := testtls.NewCA(t)
	addr, plain, _ := serveTLSWith(t, a, func(c *tls.Config) { c.ClientCAs, c.ClientAuth = clients.Pool(), tls.VerifyClientCertIfGiven })
	grant, err := storage.NewGrantRecord(model.Grant{Principal: "cert:ci", Role: model.RoleViewer, Project: model.AllProjects})
	if err == nil {
		_, err = a.store.Apply(t.Context(), storage.Request{Command: storage.PutAccess{Records: []storage.AccessRecord{grant}}})
	}
	if err != nil {
		t.Fatal(err)
	}
	as := func(name string) *http.Client {
		transport := plain.Transport.(*http.Transport).Clone()
		transport.TLSClientConfig.Certificates = []tls.Certificate{clients.Client(t, name)}
		t.Cleanup(transport.CloseIdleConnections)
		return &http.Client{Transport: transport}
	}
	for _, test := range []struct {
		who           string
		client        *http.Client
		authorization string
		want          int
	}{
		{"nobody", plain, "", 401},
		{"ci", as("ci"), "", 200},
		{"somebody without a role", as("other"), "", 403},
		{"ci with a bad token", as("ci"), "Bearer nonsense", 401},
		{"ci with the password of a proxy", as("ci"), basic("ann", "secret"), 200},
		{"ci with a bad token as password", as("ci"), basic("ann", "oprc_nonsense"), 401},
	} {
		for range 2 { // the second time, the caller is already known
			request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://"+addr+"/api/v1/packages", http.NoBody)
			if err != nil {
				t.Fatal(err)
			}
			if test.authorization != "" {
				request.Header.Set("Authorization", test.authorization)
			}
			response, err := test.client.Do(request)
			if err != nil {
				t.Fatalf("%s: %v", test.who, err)
			}
			_, _ = io.Copy(io.Discard, response.Body)
			_ = response.Body.Close()
			if response.StatusCode != test.want {
				t.Errorf("%s: status %d, want %d", test.who, response.StatusCode, test.want)
			}
		}
	}
}
