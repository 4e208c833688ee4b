package agent

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/classes/modules"
	"github.com/oprc/oprc-pm/internal/edge/tunnel"
)

const (
	// partVariable makes the test binary run an agent that panics where it logs this text.
	partVariable = "OPRC_TEST_PANIC_AT"
	// Two parts log nothing. A listener and a connection make them panic.
	atAccept, atRead = "accept", "read"
	planted, goesOn  = "the planted panic", "the agent still answers"
)

// Fault: each part of the agent panics in turn.
// Expected: the process ends with the panic, or only one request does. It never hangs.
func TestAPanicLeavesNoAgentHanging(t *testing.T) {
	t.Parallel()
	if at := os.Getenv(partVariable); at != "" {
		runUntilPanic(t, at)
		return
	}
	for at, ends := range map[string]bool{
		"cannot connect": true, "connected to the control plane": true, "cannot fetch a module": true, atAccept: true,
		"cannot store": false, "cannot reach the CRM": false, atRead: false,
	} {
		t.Run(at, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			child := exec.CommandContext(ctx, os.Args[0], "-test.run=^TestAPanicLeavesNoAgentHanging$")
			child.Env = []string{partVariable + "=" + at, "TMPDIR=" + t.TempDir()}
			out, err := child.CombinedOutput()
			if ctx.Err() != nil || (err != nil) != ends || !strings.Contains(string(out), planted) || !ends && !strings.Contains(string(out), goesOn) {
				t.Errorf("got %v, want an end by the panic: %v\n%s", err, ends, out)
			}
		})
	}
}

// runUntilPanic runs an agent beside a node that refuses its first connection, and then sets each part to work.
func runUntilPanic(t *testing.T, at string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	noError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	first := make(chan bool, 1)
	first <- true
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != tunnel.Path || len(first) > 0 && <-first {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		site, err := acceptAgent(ctx, w, r)
		if err != nil {
			t.Error(err)
			return
		}
		// These fail, and the agent logs why.
		_ = site.DoJSON(ctx, http.MethodPut, tunnel.TrustPath, "no object", nil)
		_ = site.DoJSON(ctx, http.MethodPost, tunnel.CRMStreamPath, nil, nil)
		if response, err := http.Head("http://" + listener.Addr().String()); err == nil {
			_ = response.Body.Close()
		}
		if site.DoJSON(ctx, http.MethodPut, tunnel.ModulesPath+modules.IDOf(nil), nil, nil) == nil && at != "cannot fetch a module" {
			fmt.Println(goesOn)
			stop()
		}
		<-ctx.Done()
	}))
	// Only Run is left on this goroutine: a deferred wait of the test would hide a panic too.
	err = Run(ctx, Config{
		Cluster: "edge", Servers: []string{node.URL}, CRMAddr: "127.0.0.1:0", Dir: t.TempDir(), ModuleListener: panicking{listener, at},
		Kubernetes: namespace(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			_, _ = fmt.Fprint(w, `{"kind":"DeploymentList","items":[]}`)
		}),
		Logger: slog.New(slog.NewTextHandler(os.Stdout, &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
			if a.Key == slog.MessageKey && strings.HasPrefix(a.Value.String(), at) {
				panic(planted)
			}
			return a
		}})),
	})
	node.Close()
	noError(t, err)
}

func acceptAgent(ctx context.Context, w http.ResponseWriter, r *http.Request) (tunnel.Site, error) {
	conn, _, err := http.NewResponseController(w).Hijack()
	if err == nil {
		conn, err = tunnel.Accept(conn, tunnel.AgentProtocol, r.Header.Get("Sec-WebSocket-Key"))
	}
	if err != nil {
		return tunnel.Site{}, err
	}
	client, err := tunnel.NewTransport(func(context.Context, string) (net.Conn, error) { return conn, nil }).NewClientConn(ctx, "http", "agent:80")
	return tunnel.Site{Cluster: "edge", Transport: client}, err
}

// panicking is a listener that panics at atAccept, or whose connections do at atRead.
type panicking struct {
	net.Listener
	at string
}

func (l panicking) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	switch {
	case err == nil && l.at == atAccept:
		panic(planted)
	case err == nil && l.at == atRead:
		return unreadable{conn}, nil
	}
	return conn, err
}

type unreadable struct{ net.Conn }

func (unreadable) Read([]byte) (int, error) { panic(planted) }
