package agent

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/dev/testnet"
	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/internal/wait"
)

// uplink is the node's end of a line with an endless queue. After it has been idle, the first bytes take a round trip.
type uplink struct {
	net.Conn
	rate    int64
	trip    time.Duration
	carried atomic.Int64
	isBusy  bool
}

func (u *uplink) Read(p []byte) (int, error) {
	n, err := u.Conn.Read(p)
	if !u.isBusy {
		wait.For(context.Background(), u.trip)
	}
	u.isBusy = n == len(p)
	wait.For(context.Background(), time.Duration(n)*time.Second/time.Duration(u.rate))
	u.carried.Add(int64(n))
	return n, err
}

// endlessLog is an API server with an empty namespace and one log.
func endlessLog(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path != "/log" {
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"kind": "List"}`)
		return
	}
	w.Header().Set("Content-Length", strconv.Itoa(1<<30)) // without it, the proxy waits for a mutex, which stops the time
	block := make([]byte, 256<<10)
	for wait.For(r.Context(), time.Second/4) {
		_, _ = w.Write(block)
	}
}

// connect runs an agent behind the line until the test ends.
func (u *uplink) connect(t *testing.T, running *sync.WaitGroup) tunnel.Site {
	var network testnet.Network
	file, sockets := t.TempDir()+"/kubeconfig", make(chan net.Conn, 1)
	noError(t, sim.WriteKubeconfig(file, sim.KubeAccess{Name: "oaas", Server: network.Serve(t, http.HandlerFunc(endlessLog))}))
	kubernetes, err := kube.Open(kube.Config{Kubeconfig: file, NoProxy: true, Dial: network.DialContext})
	noError(t, err)
	modules, err := network.Listen(t.Context(), "tcp", "127.0.0.1:0")
	noError(t, err)
	node := network.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		u.Conn, _, _ = http.NewResponseController(w).Hijack()
		socket, _ := tunnel.Accept(u, tunnel.AgentProtocol, r.Header.Get("Sec-WebSocket-Key"))
		sockets <- socket
	}))
	cfg := Config{Servers: []string{node}, Kubernetes: kubernetes, Dir: t.TempDir(), ModuleListener: modules, Logger: quiet, Dial: network.DialContext}
	running.Go(func() { _ = Run(t.Context(), cfg) })
	t.Cleanup(func() {
		running.Wait()
		wait.For(context.Background(), time.Minute) // the line empties
	})
	return tunnel.Site{Cluster: "shop", Transport: tunnel.NewTransport(func(context.Context, string) (net.Conn, error) { return <-sockets, nil })}
}

// Fault: admins read three long logs.
// Expected: other requests wait less than a second, and the logs still get half of the line.
func TestLongLogsLeaveRoom(t *testing.T) {
	t.Parallel()
	for _, rate := range []int64{32_000, 500_000} {
		synctest.Test(t, func(t *testing.T) {
			var running sync.WaitGroup
			line := &uplink{rate: rate, trip: 30 * time.Millisecond}
			site, began := line.connect(t, &running), time.Now()
			for range 3 {
				request := httptest.NewRequestWithContext(t.Context(), http.MethodGet, tunnel.KubernetesPath+"/log", nil)
				request.Header.Set(tunnel.KubectlHeader, "tunnel")
				answer, err := site.RoundTrip(request)
				noError(t, err)
				t.Cleanup(func() { _ = answer.Body.Close() })
				running.Go(func() { _, _ = io.Copy(io.Discard, answer.Body) })
			}
			for range 10 {
				asked := time.Now()
				noError(t, site.DoJSON(t.Context(), http.MethodGet, tunnel.PingPath, nil, nil))
				if took := time.Since(asked); took > time.Second {
					t.Fatalf("at %d bytes a second, a ping took %s", rate, took)
				}
				wait.For(t.Context(), time.Second/2)
			}
			if got := line.carried.Load() * 1000 / time.Since(began).Milliseconds(); got < rate/2 {
				t.Errorf("the line carried %d of %d bytes a second", got, rate)
			}
		})
	}
}
