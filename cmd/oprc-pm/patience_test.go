package main

import (
	"context"
	"errors"
	"net"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/wait"
)

// uplink carries the tunnels of one agent. While it is cut, its connections end, or with isMute they hang.
type uplink struct {
	isMute bool
	// mu guards the rest. mended is nil unless the link is cut.
	mu     sync.Mutex
	mended chan struct{}
	conns  []net.Conn
}

func (u *uplink) cut() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.mended = make(chan struct{})
	for i := 0; i < len(u.conns) && !u.isMute; i++ {
		_ = u.conns[i].Close()
	}
}

func (u *uplink) mend() {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.mended != nil {
		close(u.mended)
	}
	u.mended = nil
}

func (u *uplink) outage() <-chan struct{} {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.mended
}

type uplinkConn struct {
	net.Conn
	of *uplink
}

func (c uplinkConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if mended := c.of.outage(); mended != nil && err == nil {
		<-mended
	}
	return n, err
}

// startBehindUplinks has sites with the default probes, which run the till.
func startBehindUplinks(t *testing.T, count int, isMute bool) (*shops, []*uplink) {
	s, sites := startAgentSites(t, count, func(c *config.Config) { c.CRM.HealthCheckInterval = config.DefaultConfig().CRM.HealthCheckInterval })
	var links []*uplink
	for _, a := range sites {
		u, dial := &uplink{isMute: isMute}, a.cfg.Dial
		a.stop()
		a.cfg.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
			if "http://"+addr != s.server {
				return dial(ctx, network, addr)
			}
			if u.outage() != nil {
				return nil, errors.New("the uplink is cut")
			}
			conn, err := dial(ctx, network, addr)
			if err != nil {
				return nil, err
			}
			u.mu.Lock()
			defer u.mu.Unlock()
			u.conns = append(u.conns, conn)
			return uplinkConn{conn, u}, nil
		}
		a.start()
		t.Cleanup(u.mend)
		links = append(links, u)
	}
	s.feed(cli.ExitOK, "apply --wait", collectedTill)
	wait.For(t.Context(), 5*time.Minute)
	return s, links
}

func withBothOutages(t *testing.T, count int, test func(*shops, []*uplink)) {
	t.Parallel()
	for name, isMute := range map[string]bool{"closed": false, "mute": true} {
		t.Run(name, func(t *testing.T) { inBubble(t, func(t *testing.T) { test(startBehindUplinks(t, count, isMute)) }) })
	}
}

func (s *shops) interrupt(length time.Duration, links ...*uplink) {
	for _, u := range links {
		u.cut()
	}
	wait.For(s.Context(), length)
	for _, u := range links {
		u.mend()
	}
}

func (s *shops) beginRelease(tag, rollout string) {
	s.feed(cli.ExitOK, "apply", strings.Replace(collectedTill, "till:1", "till:"+tag, 1)+"    rollout: {"+rollout+"}\n")
}

func (s *shops) warnings() []string {
	return regexp.MustCompile(`Warning .*`).FindAllString(s.run(cli.ExitOK, "get events"), -1)
}

// Fault: One site is away for 30 s, and then all are, at each stage of a release.
// Expected: There is no Warning, and each release ends without help.
func TestAShortOutageBlamesNoSite(t *testing.T) {
	withBothOutages(t, 3, func(s *shops, links []*uplink) {
		before := len(s.warnings())
		s.interrupt(30*time.Second, links[0])
		for tag, after := range map[string]time.Duration{"2": 0, "3": time.Second, "4": 5 * time.Second, "5": 15 * time.Second, "6": 40 * time.Second} {
			wait.For(s.Context(), 5*time.Minute)
			s.beginRelease(tag, "wave: 2, soak: 20s, check: {method: total}, on_failure: rollback")
			wait.For(s.Context(), after)
			s.interrupt(30*time.Second, links...)
			contains(s.T, s.run(cli.ExitOK, "rollout status till --wait=4m"), "3 of 3")
		}
		if got := s.warnings(); len(got) > before {
			s.Errorf("got the Warnings %s", strings.Join(got[before:], "\n"))
		}
	})
}

// Fault: A site is away for up to 30 s, just when a release backs it up before the change.
// Expected: The release waits for it, and does not complete without it.
func TestAShortOutageFailsNoBackup(t *testing.T) {
	withBothOutages(t, 2, func(s *shops, links []*uplink) {
		for i := range 4 {
			wait.For(s.Context(), 5*time.Minute+time.Duration(i)*time.Second) // the probes fall differently each time
			links[1].cut()
			s.beginRelease(strconv.Itoa(i+2), "wave: 2")
			wait.For(s.Context(), time.Duration(12+6*i)*time.Second)
			links[1].mend()
			contains(s.T, s.run(cli.ExitOK, "rollout status till --wait=4m"), "2 of 2")
		}
	})
}

// Fault: One site dies, and another drops for 25 s every two minutes.
// Expected: The first is Unhealthy within 75 s, and the second is found flapping.
func TestThePatienceEnds(t *testing.T) {
	withBothOutages(t, 2, func(s *shops, links []*uplink) {
		links[0].cut()
		wait.For(s.Context(), 40*time.Second)
		contains(s.T, s.run(cli.ExitOK, "get clusters s000"), "Degraded")
		wait.For(s.Context(), 35*time.Second)
		contains(s.T, s.run(cli.ExitOK, "get events --cluster s000"), "Unhealthy, was Healthy")
		for range 4 {
			s.interrupt(25*time.Second, links[1])
			wait.For(s.Context(), 95*time.Second)
		}
		contains(s.T, s.run(cli.ExitOK, "get events --cluster s001"), "Flapping")
	})
}

// Fault: A release cuts the uplink of both sites of its wave, a second before a short soak ends.
// Expected: No other site gets it.
func TestAReleaseThatCutsTheUplink(t *testing.T) {
	withBothOutages(t, 5, func(s *shops, links []*uplink) {
		s.beginRelease("2", "wave: 2, soak: 3s")
		changed := regexp.MustCompile(`RUNNING .*\(revision 2\)`)
		for began := time.Now(); len(changed.FindAllString(s.run(cli.ExitOK, "get units"), -1)) < 2; wait.For(s.Context(), time.Second/5) {
			if time.Since(began) > 5*time.Minute {
				s.Fatal("the first wave does not run")
			}
		}
		wait.For(s.Context(), 2*time.Second)
		links[0].cut()
		links[1].cut()
		wait.For(s.Context(), 5*time.Minute)
		contains(s.T, s.run(cli.ExitOK, "get events"), "s000, s001 went offline after they began to change")
		if units := s.run(cli.ExitOK, "get units"); strings.Count(units, "(revision 2)") != 2 {
			s.Errorf("got\n%s\nwant revision 2 only at two sites", units)
		}
	})
}
