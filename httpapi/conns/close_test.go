package conns

import (
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// Fault: a refused request never ends, and its sender pauses for the round trip of a satellite link.
// Expected: the drain outlasts the pauses, and ends at its limit.
func TestDrainOutlastsPauses(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const pause = 600 * time.Millisecond
		client, server := net.Pipe()
		began, took := time.Now(), make(chan time.Duration, 1)
		go func() {
			defer server.Close()
			Drain(server)
			took <- time.Since(began)
		}()
		for range time.Tick(pause) {
			if _, err := client.Write([]byte("more")); err != nil {
				break
			}
		}
		if got := <-took; got < drainTotal || got > drainTotal+pause {
			t.Errorf("the drain ended after %s, want about %s", got, drainTotal)
		}
	})
}
