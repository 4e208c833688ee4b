package testproc

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
)

// The link to a far site: 300 ms for a round trip, 2 Mbit/s, and a queue of 256 KiB for each connection.
const (
	uplinkDelay, uplinkByte = 150 * time.Millisecond, 4 * time.Microsecond
	packetBytes, queued     = 4 << 10, 64
)

// uplink is a proxy whose connections share one queue in each direction.
type uplink struct {
	addr     string
	up, down direction

	mu    sync.Mutex // guards conns
	conns []net.Conn
}

type direction struct {
	carried atomic.Int64

	mu   sync.Mutex // guards free
	free time.Time
}

func newUplink(t *testing.T, target string) *uplink {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	noError(t, err)
	u := &uplink{addr: l.Addr().String()}
	var running sync.WaitGroup
	t.Cleanup(func() { _ = l.Close(); running.Wait() })
	running.Go(func() {
		defer u.cut()
		for site, err := l.Accept(); err == nil; site, err = l.Accept() {
			node, err := net.Dial("tcp", target)
			if err != nil {
				_ = site.Close()
				continue
			}
			u.mu.Lock()
			u.conns = append(u.conns, site, node)
			u.mu.Unlock()
			running.Go(func() { u.up.carry(t.Context(), node, site) })
			running.Go(func() { u.down.carry(t.Context(), site, node) })
		}
	})
	return u
}

func (u *uplink) cut() {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, conn := range u.conns {
		_ = conn.Close()
	}
}

// arrival queues a packet, and returns when it arrives.
func (d *direction) arrival(size int) time.Time {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.free = time.Now().Add(max(0, time.Until(d.free)) + time.Duration(size)*uplinkByte)
	return d.free.Add(uplinkDelay)
}

func (d *direction) carry(ctx context.Context, to, from net.Conn) {
	type packet struct {
		data []byte
		due  time.Time
	}
	packets := make(chan packet, queued)
	go func() { // the loop below waits for its end
		defer close(packets)
		for {
			data := make([]byte, packetBytes)
			n, err := from.Read(data)
			if err != nil {
				return
			}
			packets <- packet{data[:n], d.arrival(n)}
		}
	}()
	for p := range packets {
		wait.For(ctx, time.Until(p.due))
		n, _ := to.Write(p.data) // after a cut, the reads fail too
		d.carried.Add(int64(n))
	}
	_ = to.Close()
}

// Fault: a site has a guard that serves no objects, and a slow link, which breaks in the middle of a module.
// Expected: the download resumes, one export passes at a time, and the site is never Unhealthy.
func TestASlowSite(t *testing.T) {
	t.Parallel()
	moduleBytes, objects := 1_500_000, 100
	if os.Getenv("OPRC_TEST_FULL_SCALE") != "" {
		moduleBytes, objects = 11_000_000, 2000
	}
	s := newSites(t, 1, "")
	noError(t, s.edge.SetFaults(`{"guard_image": "oprc-pm:outdated"}`))
	link := newUplink(t, s.Nodes[0].Addrs.HTTP)
	agent := startAgent(t, s.edge, s.join(t, "edge"), "127.0.0.1:0", "http://"+link.addr)
	s.awaitAgent(t, time.Time{})
	apply, began := s.begin(t, "apply", "-f", siteClass(t, "img:1", moduleBytes), "--wait=5m"), time.Now()
	waitFor(t, sitePatience, "half of the module", func() error {
		if got := link.down.carried.Load(); got < int64(moduleBytes/2) {
			return fmt.Errorf("%d bytes", got)
		}
		return nil
	})
	link.cut()
	awaitLog(t, agent, "fetched a module")
	if got := link.down.carried.Load(); got > int64(moduleBytes*5/4) {
		t.Errorf("the link has carried %d bytes for a module of %d", got, moduleBytes)
	}
	if code := apply.Wait(t, 5*time.Minute); code != 0 {
		t.Fatalf("exit code %d: %s", code, apply.Log())
	}
	t.Logf("a module of %d bytes runs after %v and %d bytes:\n%s", moduleBytes, time.Since(began), link.down.carried.Load(), apply.Log())

	s.run(t, "", "objects", "import", "D", "-f", writeExport(t, objects))
	began = time.Now()
	s.HTTP.Timeout = 5 * time.Minute
	exports := make(chan string, 2)
	for range 2 { // the link makes an export last for seconds
		go func() {
			_, body, err := s.Do(t.Context(), s.Nodes[0], http.MethodPost, "/api/v1/deployments/D/export", nil, "")
			exports <- fmt.Sprint(string(body), err)
		}()
	}
	if refused, whole := <-exports, <-exports; !strings.Contains(refused, "carries another export") || !strings.Contains(whole, fmt.Sprintf(`{"count":%d}`, objects)) {
		t.Errorf("two exports at once: got %.200s and %.200s", refused, whole)
	}
	t.Logf("%d objects are exported after %v", objects, time.Since(began))
	if events := s.events(t); strings.Contains(events, "ClusterUnhealthy") {
		t.Errorf("got the events %s", events)
	}
}
