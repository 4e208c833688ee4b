//go:build !quick

package kube

import (
	"bytes"
	"crypto/rand"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/gorilla/websocket"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/tools/portforward"
	"k8s.io/streaming/pkg/httpstream"
	"k8s.io/streaming/pkg/httpstream/spdy"
)

// TestForwardThroughAWebSocket: a server made of Kubernetes' own tunnel and constants sends back
// what it gets. The bytes span many messages, and all of them arrive.
func TestForwardThroughAWebSocket(t *testing.T) {
	t.Parallel()
	done := make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer close(done)
		upgrader := websocket.Upgrader{Subprotocols: []string{"SPDY/3.1+" + portforward.PortForwardProtocolV1Name}}
		socket, err := upgrader.Upgrade(w, r, nil)
		if err != nil {
			t.Error(err)
			return
		}
		ports := make(chan httpstream.Stream, 1)
		conn, err := spdy.NewServerConnection(portforward.NewTunnelingConnection("server", socket), func(s httpstream.Stream, _ <-chan struct{}) error {
			if h := s.Headers(); h.Get(corev1.StreamType) == corev1.StreamTypeData && h.Get(corev1.PortHeader) == "80" && h.Get(corev1.PortForwardRequestIDHeader) != "" {
				ports <- s
			}
			return nil
		})
		if err != nil {
			t.Error(err)
			return
		}
		defer conn.Close()
		select {
		case port := <-ports:
			_, _ = io.Copy(port, port)
		case <-conn.CloseChan():
		}
	}))
	defer server.Close()
	n, err := Open(Config{Kubeconfig: kubeconfig(t, server.URL)})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	conn, err := n.dialPod(t.Context(), "pod", 80)
	if err != nil {
		t.Fatal(err)
	}
	want, got := make([]byte, 1<<20), make([]byte, 1<<20)
	_, _ = rand.Read(want)
	written := make(chan error, 1)
	go func() {
		_, err := conn.Write(want)
		written <- err
	}()
	if _, err := io.ReadFull(conn, got); err != nil || !bytes.Equal(got, want) {
		t.Errorf("other bytes came back; error: %v", err)
	}
	if err := <-written; err != nil {
		t.Error(err)
	}
	_ = conn.Close()
	<-done
}
