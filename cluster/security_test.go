package cluster

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/auth/pki"
	"github.com/oprc/oprc-pm/internal/config"
)

var steps = []config.Security{config.SecurityOff, config.SecurityAccept, config.SecuritySend, config.SecurityRequire}

// newPKI is a folder with the authorities of a cluster and one node.
func newPKI(t *testing.T, cluster string) pki.Folder {
	t.Helper()
	f := pki.Folder{Path: filepath.Join(t.TempDir(), "pki"), Now: time.Now}
	if _, err := f.Init(cluster); err != nil {
		t.Fatal(err)
	}
	if err := f.CreateNode("n", nil, pki.CertificateLifetime); err != nil {
		t.Fatal(err)
	}
	return f
}

// secured are the settings of a node with the files of a folder.
func secured(f pki.Folder, cluster string, step config.Security) config.Node {
	file := func(name string) string { return filepath.Join(f.Path, "n", name) }
	return config.Node{Name: cluster, Security: step, GossipKeysFile: file(pki.GossipFile), TLS: config.NodeTLS{
		CertFile: file(pki.NodeCert), KeyFile: file(pki.NodeKey), CAFile: file(pki.AuthorityCertFile(pki.UseNodes)),
	}}
}

func mustSecure(t *testing.T, node config.Node) *security {
	t.Helper()
	s, err := openSecurity(Config{Node: node}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// wire is what goes over the connections that a node begins.
type wire struct {
	Network
	mu          sync.Mutex // guards the fields below
	sent, heard bytes.Buffer
}

func (w *wire) note(in *bytes.Buffer, b []byte) {
	w.mu.Lock()
	in.Write(b)
	w.mu.Unlock()
}

func (w *wire) sends(text string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return bytes.Contains(w.sent.Bytes(), []byte(text))
}

func (w *wire) hears(text string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return bytes.Contains(w.heard.Bytes(), []byte(text))
}

func (w *wire) Dial(ctx context.Context, addr string) (net.Conn, error) {
	c, err := w.Network.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	return &wireConn{c, w}, nil
}

type wireConn struct {
	net.Conn
	wire *wire
}

func (c *wireConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.wire.note(&c.wire.heard, b[:n])
	return n, err
}

func (c *wireConn) Write(b []byte) (int, error) {
	c.wire.note(&c.wire.sent, b)
	return c.Conn.Write(b)
}

// Each step works with the adjacent steps. Traffic that must be encrypted is either encrypted or
// not sent.
func TestSecuritySteps(t *testing.T) {
	t.Parallel()
	f := newPKI(t, "shop")
	for i, from := range steps {
		for j, to := range steps {
			t.Run(fmt.Sprintf("%s to %s", from, to), func(t *testing.T) {
				t.Parallel()
				w := &wire{Network: newTCPNetwork()}
				a := newEndpoint(t, clusterA, func(m *mux) { m.network, m.security = w, mustSecure(t, secured(f, "shop", from)) })
				b := newEndpoint(t, clusterA, func(m *mux) { m.security = mustSecure(t, secured(f, "shop", to)) })
				sends := i >= 2
				understood := sends && j >= 1 || !sends && j <= 2
				if i-j <= 1 && j-i <= 1 && !understood {
					t.Fatal("the test expects neighbours not to understand each other")
				}
				c, err := a.dial(context.Background(), protocolRPC, b.id.serverID, b.addr)
				if err == nil {
					defer c.Close()
					wantEcho(t, c)
				}
				if (err == nil) != understood {
					t.Errorf("got %v, want understood %t", err, understood)
				}
				if err != nil && !strings.Contains(err.Error(), "cluster.security") {
					t.Errorf("%q does not name the setting", err)
				}
				for _, text := range []string{a.id.serverID, b.id.serverID, clusterA, preambleMagic, "hello"} {
					// A node without encryption answers in plain text, and sends only its identity.
					if plain := w.sends(text); sends && (plain || understood && w.hears(text)) {
						t.Errorf("%q went over the wire", text)
					} else if !plain && !sends && understood {
						t.Errorf("%q did not go over the wire, which was to be plain", text)
					}
				}
			})
		}
	}
}

// A refused node learns the reason, unless that would reveal something about this cluster.
func TestPlainIsRefusedWithoutAWord(t *testing.T) {
	t.Parallel()
	f := newPKI(t, "shop")
	var log lockedLog
	b := newEndpoint(t, clusterA, func(m *mux) {
		m.logger, m.security = log.logger(), mustSecure(t, secured(f, "shop", config.SecurityRequire))
	})
	w := &wire{Network: newTCPNetwork()}
	a := newEndpoint(t, clusterA, func(m *mux) { m.network, m.security = w, mustSecure(t, secured(f, "shop", config.SecurityAccept)) })
	_, err := a.dial(context.Background(), protocolRPC, b.id.serverID, b.addr)
	if err == nil || !strings.Contains(err.Error(), "encrypted connections only") {
		t.Errorf("got %v", err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if got := w.heard.Bytes(); !bytes.Equal(got, plainRefused) {
		t.Errorf("the answer was %q, want an alert", got)
	}
	log.want(t, "connection refused", a.id.serverID, "cluster.security is require here")
}

// lockedLog is a log that is read while it is written.
type lockedLog struct {
	mu  sync.Mutex
	out bytes.Buffer
}

func (l *lockedLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.out.Write(p)
}

func (l *lockedLog) logger() *slog.Logger { return slog.New(slog.NewTextHandler(l, nil)) }

func (l *lockedLog) text() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.out.String()
}

// want waits for a line with all parts.
func (l *lockedLog) want(t *testing.T, parts ...string) {
	t.Helper()
	tick, deadline := time.NewTicker(5*time.Millisecond), time.After(time.Minute)
	defer tick.Stop()
	for {
		for line := range strings.Lines(l.text()) {
			found := 0
			for _, part := range parts {
				if strings.Contains(line, part) {
					found++
				}
			}
			if found == len(parts) {
				return
			}
		}
		select {
		case <-tick.C:
		case <-deadline:
			t.Fatalf("no line has all of %q:\n%s", parts, l.text())
		}
	}
}

// TestCVE202137219AndCVE202137218CertificatesOfOthers: the port refuses certificates that the
// authority issued to anything but this cluster's nodes, and certificates of other authorities.
// Both sides check this and report it.
func TestCVE202137219AndCVE202137218CertificatesOfOthers(t *testing.T) {
	t.Parallel()
	ours, strangers := newPKI(t, "shop"), newPKI(t, "shop")
	authority, err := pki.LoadAuthority(pki.Pair{Cert: mustRead(t, ours.Path, "nodes-ca.crt"), Key: mustRead(t, ours.Path, "nodes-ca.key")})
	if err != nil {
		t.Fatal(err)
	}
	for name, tt := range map[string]struct {
		subject pki.Subject
		foreign bool
		// What is reported about it as a client, and as a server.
		caller, called string
	}{
		"another authority": {foreign: true, caller: "unknown authority", called: "unknown authority"},
		"another cluster":   {subject: pki.Subject{Name: "x", Use: pki.UseNodes, Cluster: "other"}, caller: "server.shop", called: "server.shop"},
		"a longer name":     {subject: pki.Subject{Name: "x", Use: pki.UseNodes, Cluster: "shop.example"}, caller: "server.shop", called: "server.shop"},
		"a pattern":         {subject: pki.Subject{Name: "x", Use: pki.UseNodes, Cluster: "*"}, caller: "server.shop", called: "server.shop"},
		"an API":            {subject: pki.Subject{Name: "x", Use: pki.UseAPI, Hosts: []string{"pm.example.com"}}, caller: "incompatible key usage", called: "server.shop"},
		"a client":          {subject: pki.Subject{Name: "server.shop", Use: pki.UseClients}, caller: "server.shop", called: "x509"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			shown := pki.Pair{Cert: mustRead(t, strangers.Path, "n", pki.NodeCert), Key: mustRead(t, strangers.Path, "n", pki.NodeKey)}
			if !tt.foreign {
				issued, err := authority.Issue(tt.subject, time.Now(), time.Hour)
				if err != nil {
					t.Fatal(err)
				}
				shown = issued
			}
			cert, err := tls.X509KeyPair(shown.Cert, shown.Key)
			if err != nil {
				t.Fatal(err)
			}
			var log lockedLog
			node := newEndpoint(t, clusterA, func(m *mux) {
				m.logger, m.security = log.logger(), mustSecure(t, secured(ours, "shop", config.SecurityRequire))
			})
			// As a client: it trusts the server, and is refused.
			c, err := tls.Dial("tcp", node.addr, &tls.Config{Certificates: []tls.Certificate{cert}, InsecureSkipVerify: true, MinVersion: tls.VersionTLS13})
			if err == nil {
				_ = c.SetDeadline(time.Now().Add(time.Minute))
				_, err = c.Read(make([]byte, 1))
				c.Close()
			}
			if err == nil || !strings.Contains(err.Error(), "remote error: tls") {
				t.Errorf("as a caller: got %v, want an alert", err)
			}
			log.want(t, "connection refused", "127.0.0.1", tt.caller)

			// As a server: nothing is sent to it.
			listener, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{cert}, MinVersion: tls.VersionTLS13})
			if err != nil {
				t.Fatal(err)
			}
			defer listener.Close()
			heard := make(chan int, 1)
			go func() {
				c, err := listener.Accept()
				if err != nil {
					heard <- 0
					return
				}
				defer c.Close()
				n, _ := c.Read(make([]byte, 1))
				heard <- n
			}()
			if _, err := node.dial(context.Background(), protocolRPC, "", listener.Addr().String()); err == nil || !strings.Contains(err.Error(), tt.called) {
				t.Errorf("as the one that is called: got %v, want %q", err, tt.called)
			}
			log.want(t, "connection was refused", listener.Addr().String(), tt.called)
			if n := <-heard; n != 0 {
				t.Errorf("%d bytes were said to it", n)
			}
		})
	}
}

// TestCVE20231782CallsWithoutACertificate: a node trusts forwarded requests, so a caller without a
// certificate must not be able to send any.
func TestCVE20231782CallsWithoutACertificate(t *testing.T) {
	t.Parallel()
	node := newEndpoint(t, clusterA, func(m *mux) {
		m.security = mustSecure(t, secured(newPKI(t, "shop"), "shop", config.SecurityRequire))
		m.serve[protocolRPC] = func(c net.Conn, _ string) {
			t.Error("a call without a certificate was served")
			_ = c.Close()
		}
	})
	c, err := tls.Dial("tcp", node.addr, &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS13})
	if err != nil {
		t.Fatal(err) // the caller's side is done before the node has judged
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(time.Minute))
	_, _ = c.Write(preamble{protocol: protocolRPC, serverID: randomID()}.encode())
	if a, err := readAnswer(c); err == nil || !strings.Contains(err.Error(), "remote error: tls") {
		t.Errorf("answer %+v, %v, want an alert", a, err)
	}
}

func mustRead(t *testing.T, parts ...string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(parts...))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// A node does not start with a certificate that the other nodes would refuse, and it reports why.
func TestOwnCertificateIsChecked(t *testing.T) {
	t.Parallel()
	f := newPKI(t, "shop")
	for name, tt := range map[string]struct {
		change func(*config.Node)
		says   string
	}{
		"another cluster": {func(n *config.Node) { n.Name = "other" }, "not for server.other"},
		"no such file":    {func(n *config.Node) { n.TLS.CertFile += ".gone" }, "node.crt.gone"},
		"not its key":     {func(n *config.Node) { n.TLS.KeyFile = filepath.Join(f.Path, "n", pki.APIKey) }, "private key"},
	} {
		node := secured(f, "shop", config.SecurityAccept)
		tt.change(&node)
		if _, err := openSecurity(Config{Node: node}, slog.New(slog.DiscardHandler)); err == nil || !strings.Contains(err.Error(), tt.says) || !strings.Contains(err.Error(), "cluster.tls") {
			t.Errorf("%s: got %v, want %q", name, err, tt.says)
		}
	}
}

// Certificates are replaced under a running node, one that is broken changes nothing.
func TestCertificatesAreReadAgain(t *testing.T) {
	t.Parallel()
	f, next := newPKI(t, "shop"), newPKI(t, "shop")
	dir := t.TempDir()
	node := secured(f, "shop", config.SecurityRequire)
	for _, file := range []*string{&node.TLS.CertFile, &node.TLS.KeyFile, &node.TLS.CAFile} {
		data := mustRead(t, *file)
		*file = filepath.Join(dir, filepath.Base(*file))
		mustWrite(t, *file, data)
	}
	a := newEndpoint(t, clusterA, func(m *mux) { m.security = mustSecure(t, node) })
	b := newEndpoint(t, clusterA, func(m *mux) { m.security = mustSecure(t, secured(f, "shop", config.SecurityRequire)) })
	c := newEndpoint(t, clusterA, func(m *mux) { m.security = mustSecure(t, secured(next, "shop", config.SecurityRequire)) })
	reaches := func(to endpoint) bool {
		conn, err := a.dial(context.Background(), protocolRPC, to.id.serverID, to.addr)
		if err != nil {
			return false
		}
		defer conn.Close()
		wantEcho(t, conn)
		return true
	}
	if !reaches(b) || reaches(c) {
		t.Fatal("at first only its own cluster is to be reached")
	}
	mustWrite(t, node.TLS.CertFile, []byte("broken"))
	if !reaches(b) {
		t.Error("a broken file was taken")
	}
	for name, file := range map[string]string{pki.NodeKey: node.TLS.KeyFile, pki.NodeCert: node.TLS.CertFile, "nodes-ca.crt": node.TLS.CAFile} {
		mustWrite(t, file, mustRead(t, next.Path, "n", name))
	}
	if reaches(b) || !reaches(c) {
		t.Error("the new files do not count")
	}
}

// mustWrite replaces a file, as issuers do.
func mustWrite(t *testing.T, path string, data []byte) {
	t.Helper()
	if err := os.WriteFile(path+".new", data, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(path+".new", path); err != nil {
		t.Fatal(err)
	}
}
