package cluster_test

import (
	"errors"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/dev/testcluster"
)

// A single replica has the same settings as several, so its seeds lead only to itself. It
// bootstraps a cluster. A node whose seeds lead elsewhere waits, and so does a later replica.
func TestOneNodeWithItselfAsSeed(t *testing.T) {
	t.Parallel()
	free := func() string {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		return l.Addr().String()
	}
	for _, test := range []struct {
		name     string
		seeds    func(own string) []string
		follower bool
		founds   bool
	}{
		{"itself", func(own string) []string { return []string{own} }, false, true},
		{"itself by name", func(own string) []string { return []string{"localhost:" + own[len("127.0.0.1:"):]} }, false, true},
		{"itself and another", func(own string) []string { return []string{own, "127.0.0.1:1"} }, false, false},
		{"a name that is not known yet", func(string) []string { return []string{"later.invalid"} }, false, false},
		{"a later replica", func(own string) []string { return []string{own} }, true, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := testcluster.New(t, 1, testcluster.NotStarted())
			cfg, own := c.Config(0), free() // only now: other processes take ports, too
			cfg.GossipAddr, cfg.Join, cfg.Follower = own, test.seeds(own), test.follower
			if test.name == "itself by name" { // which may have addresses of both families
				cfg.GossipAddr = "0.0.0.0:" + own[len("127.0.0.1:"):]
			}
			c.StartAlone(0)
			if test.founds {
				c.WaitReady()
				return
			}
			holdsFor(t, 500*time.Millisecond, func() error {
				if id := c.Node(0).Status().ClusterID; id != "" {
					return fmt.Errorf("it founded %s", id)
				}
				return nil
			})
		})
	}
}

// Nodes that start together find each other a moment later, also when the seed of the
// first was not there yet.
func TestSeedsAreAskedAgainSoon(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 2, testcluster.NotStarted())
	seed, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = seed.Close() })
	cfg := c.Config(0)
	cfg.Join, cfg.FastGossip = []string{seed.Addr().String()}, false
	c.StartAlone(0)
	// The pauses are 100, 200 and 300 ms. Each begins when the seed hangs up, so a node that asks
	// every 5 s makes all of them long. A busy machine may stretch one.
	const asked, longPause = 4, 5 * time.Second
	var hungUp time.Time
	long := 0
	for i := range asked {
		conn, err := seed.Accept()
		if err != nil {
			t.Fatal(err)
		}
		if i > 0 && time.Since(hungUp) >= longPause {
			long++
		}
		hungUp = time.Now()
		if err := conn.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
			t.Error(err)
		}
	}
	if long > 1 {
		t.Errorf("%d of the first %d pauses lasted %v or more", long, asked-1, longPause)
	}
}
