package cluster

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/cluster/internal/liblog"
)

// heardPipe returns a connection from a peer on which the first byte of a message has arrived.
func heardPipe(t *testing.T, l *listeners, stuck time.Duration) (from, at net.Conn) {
	t.Helper()
	from, to := net.Pipe()
	at = l.listen(to, "peer", stuck)
	t.Cleanup(func() { from.Close(); at.Close() })
	sendByte(t, from, at)
	return from, at
}

func sendByte(t *testing.T, from, at net.Conn) {
	t.Helper()
	sent := make(chan error, 1)
	go func() {
		_, err := from.Write([]byte{1})
		sent <- err
	}()
	if _, err := io.ReadFull(at, make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	if err := <-sent; err != nil {
		t.Fatal(err)
	}
}

// A peer that falls silent in the middle of a message is not waited for.
func TestSilencePartwayEndsAConnection(t *testing.T) {
	t.Parallel()
	l := newListeners()
	l.silence = 10 * time.Millisecond
	_, at := heardPipe(t, l, time.Hour)
	for range 2 { // the library reads on after an error
		if _, err := at.Read(make([]byte, 1)); !errors.Is(err, errSilent) {
			t.Fatalf("read ended with %v, want %v", err, errSilent)
		}
	}
}

// A peer that is still heard from on other connections counts as merely slow, until its message
// stalls.
func TestSlowMessageIsWaitedFor(t *testing.T) {
	t.Parallel()
	l := newListeners()
	l.silence = 0
	_, at := heardPipe(t, l, time.Millisecond)
	if _, err := at.Read(make([]byte, 1)); errors.Is(err, errSilent) || err == nil {
		t.Errorf("read ended with %v, want that it was stuck", err)
	}

	l = newListeners()
	l.silence = time.Hour
	from, at := heardPipe(t, l, time.Hour)
	done := time.After(3 * lookAgain)
	read := make(chan error, 1)
	go func() {
		_, err := at.Read(make([]byte, 1))
		read <- err
	}()
	select {
	case err := <-read:
		t.Fatalf("read ended with %v while the peer was heard", err)
	case <-done:
	}
	if _, err := from.Write([]byte{1}); err != nil {
		t.Fatal(err)
	}
	if err := <-read; err != nil {
		t.Error(err)
	}
}

// For the next message a connection waits as long as it takes.
func TestIdleConnectionStays(t *testing.T) {
	t.Parallel()
	l := newListeners()
	l.silence = 0
	from, at := heardPipe(t, l, time.Nanosecond)
	go func() { _, _ = io.ReadFull(from, make([]byte, 1)) }()
	if _, err := at.Write([]byte{1}); err != nil { // the answer
		t.Fatal(err)
	}
	sendByte(t, from, at)
}

// A server hangs while it is sent a snapshot, and comes back elsewhere: the transfer to
// where it was ends, however long it might have taken.
//
// Fault: A node hangs while it receives a snapshot, and comes back at another address.
// Expected: All transfers to the old address end, and start again at the new one.
func TestTransferEndsWhenTheServerMoves(t *testing.T) {
	t.Parallel()
	const size = 1 << 20
	all := make(chan struct{})
	to := newEndpoint(t, "", func(m *mux) {
		m.serve[protocolRaft] = func(c net.Conn, _ string) {
			go func() { // ends with the connection
				_, _ = io.CopyN(io.Discard, c, size)
				close(all)
				_, _ = io.Copy(io.Discard, c)
			}()
		}
	})
	from := newEndpoint(t, "", nil)
	peer := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Logger: liblog.New(slog.New(slog.DiscardHandler), "raft"), Stream: newRaftStream(from.mux), MaxPool: pooled, Timeout: time.Hour,
	})
	defer func() {
		if err := peer.Close(); err != nil {
			t.Error(err)
		}
	}()
	id := to.mux.id.serverID
	from.mux.book.learn(id, to.addr)
	ended := make(chan error, 1)
	go func() {
		ended <- peer.InstallSnapshot("", raft.ServerAddress(joinPeer(id, to.addr)), &raft.InstallSnapshotRequest{Size: size},
			&raft.InstallSnapshotResponse{}, bytes.NewReader(make([]byte, size)))
	}()
	select {
	case <-all:
	case err := <-ended:
		t.Fatalf("the snapshot was not sent: %v", err)
	}
	from.mux.book.learn(id, "127.0.0.1:1")
	select {
	case err := <-ended:
		if !brokenConn(err) {
			t.Errorf("the transfer ended with %v", err)
		}
	case <-time.After(time.Minute):
		t.Error("the transfer goes on to where nobody is")
	}
}
