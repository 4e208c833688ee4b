package cluster

import (
	"context"
	"errors"
	"io"
	"net"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// A caller that waits for a silent leader continues as soon as there is a new leader, without
// waiting for the connection or the request to time out.
func TestForwardLeavesSilentLeader(t *testing.T) {
	t.Parallel()
	cfg := DefaultConfig()
	cfg.NodeName, cfg.DataDir = "n", filepath.Join(t.TempDir(), "n")
	cfg.ClusterAddr, cfg.GossipAddr, cfg.FastGossip = "127.0.0.1:0", "127.0.0.1:0", true
	cfg.BootstrapExpect = 2 // so it never leads itself
	cfg.IOTimeout = 20 * time.Second
	n := New(cfg, Deps{})
	if err := n.Open(context.Background()); err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	asked := make(chan struct{})
	silent := newEndpoint(t, "", func(m *mux) {
		m.serve = map[protocol]func(net.Conn, string){protocolRPC: func(c net.Conn, _ string) {
			if _, err := c.Read(make([]byte, 1)); err == nil { // it was sent
				close(asked)
			}
		}}
	})
	n.book.learn(silent.id.serverID, silent.addr)
	data := encoded(t, storage.Barrier{}, "1")
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	next := newEndpoint(t, "", nil)
	sender := raft.NewNetworkTransport(newRaftStream(next.mux), 1, time.Minute, io.Discard)
	defer sender.Close()
	target := raft.ServerAddress(joinPeer(n.id.serverID, n.id.advertise))
	var another sync.WaitGroup
	another.Go(func() {
		<-asked
		other := []byte(next.id.serverID)
		if err := sender.AppendEntries("", target, &raft.AppendEntriesRequest{
			RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: other, Addr: other}, Term: 7,
		}, &raft.AppendEntriesResponse{}); err != nil {
			t.Error(err)
		}
	})
	_, err := n.tryForward(ctx, silent.id.serverID, framePropose, data)
	another.Wait()
	var attempt *attemptError
	if !errors.Is(err, errLeaderMoved) || !errors.As(err, &attempt) || !attempt.proposed {
		t.Errorf("error = %v, want a command that may have been proposed, and %v", err, errLeaderMoved)
	}
}

// Even if a leader refuses a command permanently, an earlier leader may already have proposed it.
func TestRefusalAfterProposalIsUnknown(t *testing.T) {
	t.Parallel()
	n := New(DefaultConfig(), Deps{})
	refusal := model.Errorf(model.CodeTooLarge, "too large for this leader")
	for proposed, want := range map[bool]model.Code{false: model.CodeTooLarge, true: model.CodeUnknownOutcome} {
		if got := model.CodeOf(n.refused(proposed, refusal)); got != want {
			t.Errorf("refused after proposed = %v: code %q, want %q", proposed, got, want)
		}
	}
}
