package kube

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"strings"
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

// cloggable is a connection whose end can block, like that of one to a peer that has stopped reading.
type cloggable struct {
	net.Conn
	clogged atomic.Bool
	over    <-chan struct{}
}

func (c *cloggable) Close() error {
	err := c.Conn.Close()
	if c.clogged.Load() {
		<-c.over // as the goodbye of TLS does
	}
	return err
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
	conn := newPodConn(wire)
	if err := conn.open(80); err != nil {
		t.Fatal(err)
	}
	wire.clogged.Store(true)
	_ = conn.Close()
	if _, err := conn.Read(make([]byte, 1)); err == nil {
		t.Error("a read succeeded after Close")
	}
}

// The library of Kubernetes is the server here, as it is in a kubelet.
func TestAForwardCarriesDataAndPings(t *testing.T) {
	t.Parallel()
	near, far := socketPair(t)
	heard := make(chan string, 2)
	server, err := spdy.NewServerConnectionWithPings(far, func(s httpstream.Stream, replied <-chan struct{}) error {
		heard <- s.Headers().Get("streamType") + " " + s.Headers().Get("port") + " " + s.Headers().Get("requestID")
		go func() {
			<-replied
			_, _ = io.Copy(s, s)
		}()
		return nil
	}, time.Millisecond)
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	conn := newPodConn(near)
	defer conn.Close()
	if err := conn.open(8080); err != nil {
		t.Fatal(err)
	}
	if got := <-heard + ", " + <-heard; got != "error 8080 0, data 8080 0" {
		t.Errorf("the server has the streams %s", got)
	}
	conn.keepAlive(time.Millisecond, 1)
	sent := bytes.Repeat([]byte("0123456"), 1<<20)
	go func() { _, _ = conn.Write(sent) }() // a failure shows in the echo
	echo := make([]byte, len(sent))
	if _, err := io.ReadFull(conn, echo); err != nil || !bytes.Equal(echo, sent) {
		t.Errorf("the echo differs: %v", err)
	}
}

// cutConn gives what a kubelet has sent before the connection ended, and drops everything that is written to it.
type cutConn struct{ io.ReadCloser }

func (cutConn) Write(p []byte) (int, error) { return len(p), nil }

// An uplink can end at any byte. The reader then gets the data that has arrived, and nothing else.
func TestAForwardIsCutAtEveryByte(t *testing.T) {
	t.Parallel()
	const data = "an answer"
	frame := func(head, size uint32, payload string) string {
		return string(binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, head), size)) + payload
	}
	replies := frame(spdyControl|spdyReply, 5, "\x00\x00\x00\x01h") + frame(spdyControl|spdyReply, 5, "\x00\x00\x00\x03h")
	sent := replies + frame(spdyControl|spdyPing, 4, "\x00\x00\x00\x02") + frame(dataStream, uint32(len(data)), data)
	dataAt := len(sent) - len(data)
	sent += frame(dataStream, spdyLast<<24, "") + frame(errorStream, spdyLast<<24, "")
	for cut := range len(sent) + 1 {
		conn := newPodConn(cutConn{io.NopCloser(strings.NewReader(sent[:cut]))})
		if err := conn.open(8080); (err != nil) != (cut < len(replies)) {
			t.Errorf("after %d bytes: got %v, want an error only before both replies", cut, err)
		}
		want := data[:min(max(cut-dataAt, 0), len(data))]
		if got, err := io.ReadAll(conn); string(got) != want || want != "" && want != data && !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("after %d bytes: got %q, %v, want %q, and an error if that is a part", cut, got, err, want)
		}
	}
}

// socketPair returns the two ends of a connection. Unlike a pipe, it lets both ends write at once.
func socketPair(t *testing.T) (near, far net.Conn) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	if near, err = net.Dial("tcp", listener.Addr().String()); err == nil {
		far, err = listener.Accept()
	}
	if err != nil {
		t.Fatal(err)
	}
	return near, far
}
