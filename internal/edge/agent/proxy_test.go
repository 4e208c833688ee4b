package agent

import (
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/dev/testtls"
	"github.com/oprc/oprc-pm/internal/edge/tunnel"
)

// scripted is a connection whose other end sends fixed bytes, whatever it gets.
type scripted struct {
	net.Conn
	from io.Reader
}

func (s scripted) Read(p []byte) (int, error)     { return s.from.Read(p) }
func (scripted) Write(p []byte) (int, error)      { return len(p), nil }
func (scripted) Close() error                     { return nil }
func (scripted) SetDeadline(time.Time) error      { return nil }
func (scripted) SetWriteDeadline(time.Time) error { return nil }

// dialThrough opens a tunnel through a proxy that gives one answer to CONNECT, and another to the request behind it.
func dialThrough(ctx context.Context, toConnect, toUpgrade []byte) error {
	transport := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
		return scripted{from: io.MultiReader(bytes.NewReader(toConnect), bytes.NewReader(toUpgrade))}, nil
	}}
	useProxy(transport, "http://pm.example", http.ProxyURL(&url.URL{Scheme: "http", Host: "gate.example", User: url.UserPassword("shop", "hidden")}))
	_, err := tunnel.Dial(ctx, transport, "http://pm.example", tunnel.AgentProtocol, nil)
	return err
}

var proxyAnswers = map[string]string{
	"HTTP/1.1 503\r\n\r\n":             `it answers "503"`,
	"HTTP/1.1 407 Who are you\r\n\r\n": `it answers "407 Who are you"`,
	"SSH-2.0-OpenSSH\r\n":              "its answer can't be read",
	"":                                 "its answer can't be read",
	"HTTP/1.1 200 OK\r\nX: " + strings.Repeat("x", maxProxyAnswer) + "\r\n\r\n": "its answer can't be read",
}

func TestTheRefusalOfAProxyNamesIt(t *testing.T) {
	t.Parallel()
	for answer, want := range proxyAnswers {
		want = "the proxy gate.example:80 does not connect to pm.example:80: " + want
		if err := dialThrough(t.Context(), []byte(answer), nil); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%.40q: got %v, want %s", answer, err, want)
		}
	}
}

// No answer can be right, because the handshake of a WebSocket depends on a random key.
func FuzzTheAnswersOfAProxy(f *testing.F) {
	for answer := range proxyAnswers {
		f.Add([]byte(answer), []byte(nil))
		f.Add([]byte("HTTP/1.1 200\r\n\r\n"), []byte(answer))
	}
	f.Add([]byte("HTTP/1.0 200 OK\r\n\r\n"), []byte("HTTP/1.1 401 No\r\nContent-Length: 40\r\n\r\n{\"error\":\"no\",\"code\":\"unauthenticated\"} "))
	f.Fuzz(func(t *testing.T, toConnect, toUpgrade []byte) {
		if err := dialThrough(t.Context(), toConnect, toUpgrade); err == nil {
			t.Error("the tunnel is open")
		}
	})
}

func TestARequestPassesAProxy(t *testing.T) {
	t.Parallel()
	ca := testtls.NewCA(t)
	server := serveTLS(t, ca, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) })
	connect := func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodConnect || r.Host != "127.0.0.1:1" || r.Header.Get("Proxy-Authorization") != "Basic c2hvcDpoaWRkZW4=" {
			t.Errorf("the proxy got %s %s with %v", r.Method, r.Host, r.Header)
			return
		}
		far, err := net.Dial("tcp", strings.TrimPrefix(server, "https://"))
		near, _, unhijacked := http.NewResponseController(w).Hijack()
		if err != nil || unhijacked != nil {
			t.Error(err, unhijacked)
			return
		}
		defer near.Close()
		_, _ = io.WriteString(near, "HTTP/1.1 200\r\n\r\n")
		go func() { _, _ = io.Copy(far, near); _ = far.Close() }()
		_, _ = io.Copy(near, far)
	}
	plain := httptest.NewServer(http.HandlerFunc(connect))
	defer plain.Close()
	for _, address := range []string{plain.URL, serveTLS(t, ca, connect)} {
		proxy, err := url.Parse(strings.Replace(address, "//", "//shop:hidden@", 1))
		noError(t, err)
		roots := (&trust{given: []byte(ca.PEM())}).transport(server).TLSClientConfig.RootCAs
		transport := &http.Transport{DialContext: new(net.Dialer).DialContext, DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: roots}}
		useProxy(transport, server, http.ProxyURL(proxy))
		response, err := (&http.Client{Transport: transport}).Get("https://127.0.0.1:1")
		noError(t, err)
		if _ = response.Body.Close(); response.StatusCode != http.StatusTeapot {
			t.Errorf("through %s: got %s", address, response.Status)
		}
	}
}
