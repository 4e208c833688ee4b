package testcluster

import (
	"context"
	"net"
	"testing"

	"github.com/oprc/oprc-pm/storage"
)

func TestOneNode(t *testing.T) {
	c := New(t, 1)
	res, err := c.Node(0).Apply(context.Background(), storage.Request{Command: Put("a", "1")})
	if err != nil {
		t.Fatal(err)
	}
	if got, want := res.Outcome, storage.Created; got != want {
		t.Errorf("outcome = %v, want %v", got, want)
	}
}

// TestRestartWithATakenGossipPort covers the port whose library returns only the text of its error.
//
// Fault: Another socket takes the port while the node is down.
// Expected: The node starts on new ports.
func TestRestartWithATakenGossipPort(t *testing.T) {
	c := New(t, 1)
	old := c.Node(0).GossipAddr()
	c.Stop(0)
	if taken, err := net.Listen("tcp", old); err == nil { // or else it is taken already
		defer taken.Close()
		if got := c.Restart(0).GossipAddr(); got == old {
			t.Errorf("the node still has %s", got)
		}
	}
}

func TestThreeNodes(t *testing.T) {
	c := New(t, 3)
	for i := range 3 {
		res, err := c.Node(i).Apply(context.Background(), storage.Request{Command: Put("a", "1")})
		if err != nil {
			t.Fatal(err)
		}
		for j := range 3 {
			value, err := Get(context.Background(), c.Node(j), "a", storage.ReadOptions{})
			if err != nil {
				t.Fatal(err)
			}
			if got, want := value, "1"; got != want {
				t.Errorf("node %d after write %d at %d: value = %q, want %q", j, res.Index, i, got, want)
			}
		}
	}
}
