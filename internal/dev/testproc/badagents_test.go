package testproc

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
)

// dialAs opens a tunnel as an agent would.
func dialAs(t *testing.T, n *Node, cluster, token string) (net.Conn, error) {
	hello := fmt.Sprintf(`{"cluster":%[1]q,"version":"1","process":"p","namespace":%[1]q,"namespace_uid":"u"}`, cluster)
	return tunnel.Dial(t.Context(), &http.Transport{DialContext: new(net.Dialer).DialContext}, n.URL(""), tunnel.AgentProtocol,
		http.Header{"Authorization": {"Bearer " + token}, tunnel.HelloHeader: {hello}})
}

// Frames of HTTP/2.
const (
	settingsFrame = "\x00\x00\x00\x04\x00\x00\x00\x00\x00"
	pingFrame     = "\x00\x00\x08\x06\x00\x00\x00\x00\x00pingping"
	unknownFrame  = "\x00\x00\x00\x7f\x00\x00\x00\x00\x00"
	// pushFrame is the only way in which a server can open a stream.
	pushFrame = "\x00\x00\x04\x05\x04\x00\x00\x00\x01\x00\x00\x00\x02"
)

func flood(w io.Writer, with string) {
	for block := bytes.Repeat([]byte(with), 1000); ; {
		if _, err := w.Write(block); err != nil {
			return
		}
	}
}

// checkBadAgents connects agents that flood, stall or send garbage to the node that holds the tunnel of edge.
// Calls to edge share the connection between the two nodes with the probes of those agents.
func (s *sites) checkBadAgents(t *testing.T, holder, leader *Node) {
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	connect := func(cluster string) net.Conn {
		conn, err := dialAs(t, holder, cluster, s.join(t, cluster))
		noError(t, err)
		context.AfterFunc(ctx, func() { _ = conn.Close() })
		return conn
	}
	for _, garbage := range []string{rand.Text(), settingsFrame + unknownFrame, settingsFrame + pushFrame} {
		conn := connect("garbage")
		_, _ = io.WriteString(conn, garbage)
		limit := time.Now().Add(20 * time.Second) // a missed ping would end the tunnel later
		noError(t, conn.SetReadDeadline(limit))
		if _, _ = io.Copy(io.Discard, conn); !time.Now().Before(limit) {
			t.Errorf("the tunnel outlasts %q", garbage)
		}
	}

	connect("silent")
	deaf, pinging, stalling, endless := connect("deaf"), connect("pinging"), connect("stalling"), connect("endless")
	began, answered := time.Now(), &byteCount{}
	for _, conn := range []net.Conn{deaf, pinging} {
		_, _ = io.WriteString(conn, settingsFrame)
		running.Go(func() { flood(conn, pingFrame) })
	}
	running.Go(func() { _, _ = io.Copy(answered, pinging) })
	var stalled, flooded atomic.Bool
	running.Go(func() {
		tunnel.Serve(ctx, stalling, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			stalled.CompareAndSwap(false, r.URL.Path == tunnel.CRMStreamPath)
			<-r.Context().Done()
		}))
	})
	running.Go(func() {
		tunnel.Serve(ctx, endless, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			flooded.CompareAndSwap(false, r.URL.Path == tunnel.CRMStreamPath)
			flood(w, settingsFrame)
		}))
	})
	calls := 0
	waitFor(t, sitePatience, "calls beside bad agents", func() error {
		noError(t, s.invoke(t, leader))
		if calls++; calls < 20 || !stalled.Load() || !flooded.Load() {
			return fmt.Errorf("%d calls; the leader has probed the stalling agent: %v, the endless one: %v", calls, stalled.Load(), flooded.Load())
		}
		return nil
	})
	// A slow machine only lowers the rate.
	if pings, most := answered.Load()/int64(len(pingFrame)), int64(5000+9000*time.Since(began).Seconds()); pings == 0 || pings > most {
		t.Errorf("the node has answered %d pings, want 1 to %d", pings, most)
	}
	for _, n := range []*Node{holder, leader} {
		if peak := peakSoFar(n.Process); peak > 256<<20 {
			t.Errorf("%s has used %d MiB", n.Name, peak>>20)
		}
	}
}

type byteCount struct{ atomic.Int64 }

func (c *byteCount) Write(p []byte) (int, error) {
	c.Add(int64(len(p)))
	return len(p), nil
}

// Fault: a control plane that was taken over names another address of the site, in each place that takes one.
// Expected: the agent never dials it.
func TestAnAgentIsNoProxy(t *testing.T) {
	t.Parallel()
	other := httptest.NewUnstartedServer(http.NotFoundHandler())
	other.Config.ConnState = func(net.Conn, http.ConnState) { t.Error("the agent has dialed the other address") }
	other.Start()
	defer other.Close()
	addr, sockets := other.Listener.Addr().String(), make(chan net.Conn, 100)
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != tunnel.Path { // the download of a module
			http.Redirect(w, r, other.URL, http.StatusFound)
		} else if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
			socket, _ := tunnel.Accept(conn, tunnel.AgentProtocol, r.Header.Get("Sec-WebSocket-Key"))
			sockets <- socket
		}
	}))
	defer node.Close()
	agent := startAgent(t, newSite(t, "edge"), "token", "127.0.0.1:0", node.URL)
	awaitLog(t, agent, "connected to")
	client, err := tunnel.NewTransport(func(context.Context, string) (net.Conn, error) { return <-sockets, nil }).NewClientConn(t.Context(), "http", addr)
	noError(t, err)
	defer client.Close()
	upgrades := &http.Transport{DialContext: tunnel.Site{Cluster: addr, Transport: client}.DialUpgrade, DisableKeepAlives: true}
	for _, through := range []http.RoundTripper{client, upgrades} {
		for _, line := range []string{
			"CONNECT ", "GET /", "POST /streams/" + addr, "POST /streams/crm", "GET /kubernetes/api/v1/namespaces/edge", "GET /kubernetes//" + addr,
			"GET /kubernetes@" + addr, "PUT /modules/" + url.PathEscape(other.URL), "PUT /modules/" + strings.Repeat("a", 64),
		} {
			method, path, _ := strings.Cut(line, " ")
			request, err := http.NewRequestWithContext(t.Context(), method, other.URL+path, http.NoBody)
			noError(t, err)
			response, err := through.RoundTrip(request)
			noError(t, err)
			if _ = response.Body.Close(); strings.HasSuffix(path, "/edge") && response.StatusCode != http.StatusOK {
				t.Errorf("%s: got status %d from Kubernetes", line, response.StatusCode)
			}
		}
	}
	awaitLog(t, agent, "status 302")
}
