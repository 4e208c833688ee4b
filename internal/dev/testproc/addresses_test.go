package testproc

import (
	"fmt"
	"net/http"
	"testing"
	"time"
)

// TestAllAddressesChange is a whole cluster that is stopped and comes back with
// the same names and disks at other addresses, as pods do.
//
// Fault: All nodes come back at other addresses.
// Expected: Ids stay; addresses are learnt from gossip and at each dial.
func TestAllAddressesChange(t *testing.T) {
	t.Parallel()
	for _, stop := range []struct {
		name string
		stop func(*testing.T, *Node)
	}{
		{"stopped", func(t *testing.T, n *Node) { n.Stop(t, 15*time.Second) }},
		{"killed", func(_ *testing.T, n *Node) { n.Kill() }},
	} {
		t.Run(stop.name, func(t *testing.T) {
			t.Parallel()
			c := NewCluster(t, 3)
			for i := range 50 {
				mustPut(t, c, c.Nodes[i%3], fmt.Sprintf("p-%d", i))
			}
			for _, n := range c.Nodes {
				stop.stop(t, n)
			}
			for _, n := range c.Nodes {
				n.Addrs = NewAddrs(t)
			}
			begin := time.Now()
			for i := range c.Nodes {
				c.Start(t, i)
			}
			for i := range c.Nodes {
				c.WaitReady(t, i, 10*time.Second)
			}
			c.Leader(t, 10*time.Second)
			// On a busy machine the start of six processes takes some of these seconds.
			if took := time.Since(begin); took > 20*time.Second {
				t.Errorf("there was a leader %s after the start", took)
			} else {
				t.Logf("a leader %s after the start", took.Round(time.Millisecond))
			}
			for _, n := range c.Nodes {
				packages := listPackages(t, c, n)
				if len(packages) != 50 {
					t.Errorf("%s holds %d packages, want 50", n.Name, len(packages))
				}
			}
			mustPut(t, c, c.Nodes[0], "after")
			c.CheckConverged(t, 10*time.Second)
		})
	}
}

// mustPut stores a package, with retries: a leader that gets no CPU for half a second loses
// leadership, and the outcome of its pending writes is unknown.
func mustPut(t *testing.T, c *Cluster, n *Node, name string) {
	t.Helper()
	mustSend(t, c, n, http.MethodPut, "/api/v1/packages/"+name, packageBody(name, "1"))
}
