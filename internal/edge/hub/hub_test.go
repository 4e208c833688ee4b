package hub

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/internal/dev/testleak"
	"github.com/oprc/oprc-pm/internal/dev/testnet"
	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/memory"
)

func TestMain(m *testing.M) { os.Exit(testleak.Run(m)) }

// pair is two nodes in synthetic time. Agents connect to holder, and leader calls them.
type pair struct {
	*testing.T
	Store
	holder, leader *Hub
	stopHolder     context.CancelFunc
	// cutOff makes linearizable reads fail.
	cutOff  atomic.Bool
	network testnet.Network
	running sync.WaitGroup
}

func (p *pair) View(ctx context.Context, opts storage.ReadOptions, fn func(storage.Reader) error) (storage.ReadInfo, error) {
	if p.cutOff.Load() && opts.Consistency != storage.Stale {
		return storage.ReadInfo{}, errors.New("no leader")
	}
	return p.Store.View(ctx, opts, fn)
}

func withPair(t *testing.T, test func(p *pair)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		store := memory.New(fsm.NewMachine())
		p := &pair{T: t, Store: store}
		t.Cleanup(func() { p.running.Wait(); _ = store.Close() })
		deps := Deps{Store: p, Node: "holder", Authorities: func() string { return "" }, Logger: slog.New(slog.DiscardHandler)}
		p.holder = NewHub(deps)
		deps.Node, deps.Dial = "leader", func(context.Context, string) (net.Conn, error) { return p.pipe(p.holder.ServeRelay) }
		p.leader = NewHub(deps)
		life, stop := context.WithCancel(t.Context())
		p.stopHolder = stop
		p.running.Go(func() { p.holder.Run(life) })
		p.running.Go(func() { p.leader.Run(t.Context()) })
		test(p)
	})
}

func (p *pair) must(err error) {
	p.Helper()
	if err != nil {
		p.Fatal(err)
	}
}

func (p *pair) pipe(serve func(net.Conn)) (net.Conn, error) {
	l, err := p.network.Listen(p.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	p.running.Go(func() {
		defer l.Close()
		if conn, err := l.Accept(); err == nil {
			serve(conn)
		}
	})
	return p.network.DialContext(context.Background(), "tcp", l.Addr().String())
}

func (p *pair) apply(command storage.Command, err error) {
	p.must(err)
	_, err = p.Apply(p.Context(), storage.Request{Command: command})
	p.must(err)
}

func (p *pair) admit(cluster, process, token string) (Admission, error) {
	return p.holder.Admit(p.Context(), tunnel.Hello{Cluster: cluster, Version: "1", ProcessID: process, Namespace: "oaas", NamespaceUID: "u"}, token)
}

func (p *pair) change(cluster string, change func(*storage.Site)) {
	site, err := p.holder.record(p.Context(), cluster)
	p.must(err)
	change(&site)
	p.apply(storage.NewPutSite(cluster, site))
}

// join connects a new site whose token is "first". Without a handler, its agent is silent.
func (p *pair) join(cluster string, handler http.HandlerFunc) (tunnel.Site, net.Conn) {
	c := model.Cluster{Name: cluster}
	c.UseAgent("oaas")
	p.apply(storage.NewPutCluster(c, storage.Create, 0))
	p.change(cluster, func(s *storage.Site) { s.NextToken = "first" })
	admitted, err := p.admit(cluster, "one", "first")
	p.must(err)
	server := p.network.Serve(p.T, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
			p.holder.ServeTunnel(admitted, conn, r.Header.Get("Sec-WebSocket-Key"))
		}
	}))
	conn, err := tunnel.Dial(p.Context(), p.network.Transport(), server, tunnel.AgentProtocol, nil)
	p.must(err)
	if handler != nil {
		p.running.Go(func() { tunnel.Serve(p.Context(), conn, handler) })
	}
	wait.For(p.Context(), time.Second)
	return tunnel.Site{Cluster: cluster, Transport: p.leader}, conn
}

// after waits, and then checks what the leader makes of a failed probe.
func (p *pair) after(d time.Duration, cluster string, connected, excused bool) {
	p.Helper()
	wait.For(p.Context(), d)
	if status, got := p.leader.AgentStatus(p.Context(), cluster, false); status.Connected != connected || got != excused {
		p.Errorf("%s: got connected %v and excused %v, want %v and %v", cluster, status.Connected, got, connected, excused)
	}
}

func answering(http.ResponseWriter, *http.Request) {}

// Fault: an agent ends, goes silent or is revoked; or the node that holds its tunnel ends.
// Expected: the leader knows that the tunnel is gone. An idle tunnel stays.
func TestTheEndOfATunnel(t *testing.T) {
	withPair(t, func(p *pair) {
		_, conn := p.join("ends", answering)
		p.must(conn.Close())
		p.after(time.Second, "ends", false, false)
		p.join("silent", nil)
		p.after(30*time.Second, "silent", false, false)
		p.join("revoked", answering)
		p.change("revoked", func(s *storage.Site) { s.Tunnel = "" })
		if wait.For(p.Context(), 2*time.Second); p.holder.tunnelStateOf("revoked").Connected {
			p.Error("the revoked agent is connected")
		}
		p.join("stays", answering)
		p.after(5*time.Minute, "stays", true, false)
		p.stopHolder()
		p.after(time.Second, "stays", false, false)
	})
}

// Fault: a node is cut off from the others, and can't learn of a revocation.
// Expected: it drops its tunnels within 10 s, but not during an election.
func TestANodeThatIsCutOff(t *testing.T) {
	withPair(t, func(p *pair) {
		p.join("edge", answering)
		p.cutOff.Store(true)
		p.after(5*time.Second, "edge", true, false)
		p.after(5*time.Second, "edge", false, false)
	})
}

func TestWhichAgentIsAdmitted(t *testing.T) {
	withPair(t, func(p *pair) {
		try := func(what, cluster, process, token string, want model.Code) {
			if _, err := p.admit(cluster, process, token); (err == nil) != (want == "") || err != nil && model.CodeOf(err) != want {
				p.Errorf("%s: got %v, want %q", what, err, want)
			}
		}
		p.join("silent", nil)
		try("after a power cut", "silent", "two", "first", "")
		p.join("edge", answering)
		try("a clone", "edge", "two", "first", model.CodeConflict)
		try("a control character", "edge", "\x1b", "first", model.CodeInvalid)
		p.change("edge", func(s *storage.Site) { s.NextToken = "second" })
		try("the old token before the new one has connected", "edge", "one", "first", "")
		try("the new token", "edge", "two", "second", "")
		try("the old token afterwards", "edge", "one", "first", model.CodeUnauthenticated)
		for range 20 {
			_, _ = p.admit("edge", "two", "second")
		}
		try("a flood of connections", "edge", "two", "second", model.CodeThrottled)
	})
}

// Fault: a site reads none of its streams, and fills all of them in the other direction.
// Expected: its streams are limited, and no time passes in a request to another site through the same two nodes.
func TestAStalledSiteDelaysNoOther(t *testing.T) {
	withPair(t, func(p *pair) {
		block := make([]byte, 600<<10)
		var filled atomic.Int32
		bad, _ := p.join("bad", func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == tunnel.CRMStreamPath {
				if _ = tunnel.StreamResponse(w, http.NoBody); filled.Add(1) <= 8 {
					_, _ = w.Write(block)
				}
				<-r.Context().Done()
			}
		})
		good, _ := p.join("good", func(w http.ResponseWriter, r *http.Request) { _, _ = io.Copy(w, r.Body) })
		for i := range maxStreams {
			conn, err := bad.DialContext(p.Context(), "", "")
			p.must(err)
			p.Cleanup(func() { _ = conn.Close() })
			if i < 8 {
				p.running.Go(func() { _, _ = conn.Write(block) })
				wait.For(p.Context(), time.Second)
			}
		}
		if _, err := bad.DialContext(p.Context(), "", ""); !errors.Is(err, tunnel.ErrBusy) {
			p.Errorf("one stream too many: got %v", err)
		}
		ctx, cancel := context.WithTimeout(p.Context(), time.Nanosecond)
		defer cancel()
		var got string
		if err := good.DoJSON(ctx, http.MethodPut, "/echo", "hello", &got); err != nil || got != "hello" {
			p.Errorf("got %q, %v", got, err)
		}
	})
}

// Fault: over etcd, a stranger dials a node, or answers at a node's address.
// Expected: the side that expects another key ends the handshake.
func TestPeerKeys(t *testing.T) {
	withPair(t, func(p *pair) {
		node, err := NewPeerKey()
		p.must(err)
		stranger, err := NewPeerKey()
		p.must(err)
		isNode := func(public string) bool { return public == node.Public }
		for _, keys := range [][2]*PeerKey{{node, node}, {stranger, node}, {node, stranger}} {
			accepted := make(chan error, 1)
			conn, err := p.pipe(func(conn net.Conn) { accepted <- tls.Server(conn, keys[1].config(isNode)).Handshake() })
			p.must(err)
			if err := errors.Join(tls.Client(conn, keys[0].config(isNode)).Handshake(), <-accepted); (err == nil) != (keys[0] == keys[1]) {
				p.Errorf("the dialer is a node: %v, and so is the other side: %v; got %v", keys[0] == node, keys[1] == node, err)
			}
		}
	})
}

// Fault: A probe fails while a transfer arrives. At first the link has room, then it has none, and then the transfer ends.
// Expected: The probe is excused only while the transfer fills the link.
func TestATransferExcusesALateProbe(t *testing.T) {
	withPair(t, func(p *pair) {
		var delay atomic.Int64
		site, _ := p.join("a", func(w http.ResponseWriter, r *http.Request) {
			for r.URL.Path == "/transfer" && wait.For(r.Context(), time.Second) {
				_ = tunnel.StreamResponse(w, bytes.NewReader(make([]byte, 16_000)))
			}
			wait.For(r.Context(), time.Duration(delay.Load()))
		})
		request, err := http.NewRequestWithContext(p.Context(), http.MethodGet, "/transfer", nil)
		p.must(err)
		transfer, err := site.RoundTrip(request)
		p.must(err)
		p.running.Go(func() { _, _ = io.Copy(io.Discard, transfer.Body) })
		p.after(time.Minute, "a", true, false)
		delay.Store(int64(8 * time.Second))
		p.after(time.Minute, "a", true, true)
		p.must(transfer.Body.Close())
		p.after(2*busyTime, "a", true, false)
	})
}
