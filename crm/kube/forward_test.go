package kube

import (
	"context"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"
	"k8s.io/streaming/pkg/httpstream"
	"k8s.io/streaming/pkg/httpstream/spdy"

	"github.com/oprc/oprc-pm/internal/dev/testleak"
)

// TestForwardEndsWithItsCaller: nothing is left of one to a server that takes connections and
// never answers.
func TestForwardEndsWithItsCaller(t *testing.T) {
	before := goleak.IgnoreCurrent()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var server sync.WaitGroup
	server.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			defer conn.Close()
		}
	})
	n, err := Open(Config{Kubeconfig: kubeconfig(t, "http://"+listener.Addr().String())})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := n.dialPod(ctx, "pod", 80); err == nil {
		t.Error("got a connection")
	}
	n.Close()
	if err := testleak.Find(before, goleak.IgnoreAnyFunction("net.(*TCPListener).Accept"), goleak.IgnoreAnyFunction("net.(*netFD).accept")); err != nil {
		t.Error(err)
	}
	_ = listener.Close()
	server.Wait()
}

// cloggable is a connection whose writes can block, like those to a peer that has stopped reading.
type cloggable struct {
	net.Conn
	clogged atomic.Bool
	over    <-chan struct{}
}

func (c *cloggable) Write(p []byte) (int, error) {
	if c.clogged.Load() {
		<-c.over
	}
	return c.Conn.Write(p)
}

// Fault: the API server stops reading while a large object fills the buffers of a port-forward.
// Expected: Close returns, so the request of the user can end with its error.
func TestACloggedForwardCanBeClosed(t *testing.T) {
	t.Parallel()
	near, far := net.Pipe()
	defer near.Close()
	server, err := spdy.NewServerConnection(far, httpstream.NoOpNewStreamHandler)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Close() })
	wire := &cloggable{Conn: near, over: t.Context().Done()}
	client, err := spdy.NewClientConnection(wire)
	if err != nil {
		t.Fatal(err)
	}
	conn, err := openPort(client, 80)
	if err != nil {
		t.Fatal(err)
	}
	wire.clogged.Store(true)
	_ = conn.Close()
	if _, err := conn.Read(make([]byte, 1)); err == nil {
		t.Error("a read succeeded after Close")
	}
}

type notedWrites struct {
	net.Conn
	writes []string
}

func (c *notedWrites) Write(p []byte) (int, error) {
	c.writes = append(c.writes, string(p))
	return len(p), nil
}

func TestAFrameIsWrittenAtOnce(t *testing.T) {
	t.Parallel()
	const stream, threeBytes, noBytes = "\x00\x00\x00\x01", "\x00\x00\x00\x03", "\x01\x00\x00\x00"
	below := &notedWrites{}
	conn := &wholeFrames{Conn: below}
	for _, piece := range []string{stream, threeBytes, "ab", "c", stream, noBytes, ""} {
		if n, err := conn.Write([]byte(piece)); n != len(piece) || err != nil {
			t.Fatalf("got %d, %v for %q", n, err, piece)
		}
	}
	if want := []string{stream + threeBytes + "abc", stream + noBytes}; !slices.Equal(below.writes, want) {
		t.Errorf("got writes %q, want %q", below.writes, want)
	}
}
