package kube

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
)

// answering opens a namespace whose server gives one answer to all requests, and counts its connections.
func answering(t *testing.T, body string) (*Namespace, *atomic.Int32) {
	t.Helper()
	connections := new(atomic.Int32)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, body) // the caller may have disconnected
	}))
	server.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			connections.Add(1)
		}
	}
	server.Start()
	t.Cleanup(server.Close)
	n, err := Open(Config{Kubeconfig: kubeconfig(t, server.URL)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(n.Close)
	return n, connections
}

// Fault: A read gets status 200 with an answer that is not the object.
// Expected: It fails. An empty result would say that a unit has lost its parts.
func TestStrangeAnswerIsNoEmptyObject(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]error{
		``: ErrTemporary, `{}`: ErrTemporary, `{"kind":<<<`: ErrTemporary, `<html>`: ErrTemporary,
		`{"kind":"DeploymentList","spec":1,"items":[{"spec":1}]}`:                 ErrInvalid,
		`{"kind":"Status","status":"Failure","reason":"Unauthorized","code":401}`: ErrForbidden,
	} {
		n, _ := answering(t, body)
		if _, err := get[deployment](t.Context(), n, deployments, "name"); !errors.Is(err, want) {
			t.Errorf("get, answer %q: got %v, want %v", body, err, want)
		}
		if _, err := n.Notes(t.Context(), ""); !errors.Is(err, want) {
			t.Errorf("list, answer %q: got %v, want %v", body, err, want)
		}
	}
}

// Fault: Two clusters are reached without TLS, and the client of one is closed.
// Expected: The other one keeps its connection.
func TestClustersShareNoConnections(t *testing.T) {
	t.Parallel()
	const empty = `{"kind":"DeploymentList","items":[]}`
	kept, connections := answering(t, empty)
	closed, _ := answering(t, empty)
	for range 2 {
		if _, err := kept.Notes(t.Context(), ""); err != nil {
			t.Fatal(err)
		}
		closed.Close()
	}
	if got := connections.Load(); got != 1 {
		t.Errorf("got %d connections, want 1", got)
	}
}

// Fault: The server breaks the connection of the first request, as a load balancer does when it loses a backend.
// Expected: A read is repeated. A write is not, because it may have taken effect.
func TestOnlyAReadIsRepeated(t *testing.T) {
	t.Parallel()
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if requests.Add(1) == 1 {
			panic(http.ErrAbortHandler)
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"kind":"PersistentVolumeClaim","metadata":{"name":"data"}}`) // the client shows a failure
	}))
	t.Cleanup(server.Close)
	n, err := Open(Config{Kubeconfig: kubeconfig(t, server.URL)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(n.Close)
	if _, err := create[claim](t.Context(), n, claims, map[string]any{}); err == nil || requests.Load() != 1 {
		t.Errorf("a write: got %v after %d requests, want a failure after one", err, requests.Load())
	}
	requests.Store(0)
	if c, err := get[claim](t.Context(), n, claims, "data"); err != nil || c.Metadata.Name != "data" {
		t.Errorf("a read: got %q and %v, want the claim", c.Metadata.Name, err)
	}
}
