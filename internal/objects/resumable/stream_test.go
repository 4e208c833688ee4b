package resumable

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// link is a thin line with an endless queue, which all its connections share.
type link struct {
	rate  int // bytes a second
	delay time.Duration

	mu sync.Mutex
	// freeAt is when each direction has sent its queue. longest is the longest wait in a queue since watchFrom.
	freeAt    [2]time.Time
	watchFrom time.Time
	longest   time.Duration
	bytes     int
}

func (l *link) forward(direction int, from, to net.Conn) {
	type packet struct {
		data []byte
		due  time.Time
	}
	queue := make(chan packet, 1<<12)
	go func() {
		defer close(queue)
		for buffer := make([]byte, 2*maxFrame); ; {
			n, err := from.Read(buffer)
			if err != nil {
				return
			}
			l.mu.Lock()
			queued := max(0, time.Until(l.freeAt[direction]))
			if l.bytes += n; time.Now().After(l.watchFrom) {
				l.longest = max(l.longest, queued)
			}
			l.freeAt[direction] = time.Now().Add(queued + time.Duration(n)*time.Second/time.Duration(l.rate))
			queue <- packet{bytes.Clone(buffer[:n]), l.freeAt[direction].Add(l.delay)}
			l.mu.Unlock()
		}
	}()
	for p := range queue {
		<-time.After(time.Until(p.due))
		_, _ = to.Write(p.data) // a reset loses it
	}
	to.Close()
}

// carry connects two ends until the stream ends. It resets each connection after a time.
func (l *link) carry(a, b *Stream, life time.Duration) {
	for a.State().Err == nil {
		nearA, farA := net.Pipe()
		nearB, farB := net.Pipe()
		reset := time.AfterFunc(life, func() { farA.Close(); farB.Close() })
		var parts sync.WaitGroup
		parts.Go(func() { l.forward(0, farA, farB) })
		parts.Go(func() { l.forward(1, farB, farA) })
		parts.Go(func() { a.RunOver(nearA) })
		b.RunOver(nearB)
		parts.Wait()
		reset.Stop()
	}
}

func (l *link) transfer(t *testing.T, size int, life time.Duration) {
	sent, got := make([]byte, size), make([]byte, size)
	rand.NewChaCha8([32]byte{}).Read(sent)
	a, b := New(), New()
	var parts sync.WaitGroup
	parts.Go(func() { l.carry(a, b, life) })
	parts.Go(func() { _, _ = a.Write(sent) })
	if _, err := io.ReadFull(b, got); err != nil || !bytes.Equal(got, sent) {
		t.Errorf("other bytes have arrived: %v", err)
	}
	b.End(io.EOF)
	if parts.Wait(); !errors.Is(a.State().Err, ErrEnded) {
		t.Errorf("the other end has %v", a.State().Err)
	}
}

// Fault: Transfers fill a thin link for a minute, which may reset its connections.
// Expected: All bytes arrive, few of them twice, at nearly the link's rate. Other traffic would wait only briefly.
func TestThinLinks(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		rate, transfers      int
		delay, life, longest time.Duration
	}{
		"256 kbit/s":    {32_000, 1, 30 * time.Millisecond, time.Hour, time.Second},
		"5 Mbit/s":      {625_000, 1, 30 * time.Millisecond, time.Hour, time.Second},
		"satellite":     {125_000, 1, 300 * time.Millisecond, time.Hour, time.Second},
		"resets":        {125_000, 1, 300 * time.Millisecond, 15 * time.Second, 1500 * time.Millisecond},
		"ten transfers": {32_000, 10, 30 * time.Millisecond, time.Hour, 2 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				l, began, size := &link{rate: c.rate, delay: c.delay, watchFrom: time.Now().Add(10 * time.Second)}, time.Now(), 60*c.rate
				var all sync.WaitGroup
				for range c.transfers {
					all.Go(func() { l.transfer(t, size/c.transfers, c.life) })
				}
				if all.Wait(); time.Since(began) > 75*time.Second || l.bytes > size*115/100 || l.longest > c.longest {
					t.Errorf("%d bytes took %v and %d bytes, and waited up to %v", size, time.Since(began), l.bytes, l.longest)
				}
			})
		})
	}
}

// Fault: A connection is idle, then goes silent, and the other end restarts.
// Expected: Only the silence ends the connection. The restart ends the stream.
func TestSilenceAndRestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		connect := func(a, b *Stream) {
			near, far := net.Pipe()
			go a.RunOver(near)
			go b.RunOver(far)
		}
		a, b := New(), New()
		connect(a, b)
		_, _ = b.Write([]byte("x"))
		_, _ = a.Read(make([]byte, 1))
		<-time.After(time.Hour)
		if got := a.State(); got.SinceLastFrame > heartbeatInterval || got.SinceProgress != time.Hour {
			t.Errorf("after an idle hour: got %+v", got)
		}
		silent, _ := net.Pipe()
		began := time.Now()
		if a.RunOver(silent); time.Since(began) != idleTimeout || a.State().Err != nil {
			t.Errorf("a silent connection has lasted %v, and left %+v", time.Since(began), a.State())
		}
		connect(a, New())
		if _, err := a.Read(make([]byte, 1)); !errors.Is(err, ErrEnded) {
			t.Errorf("after a restart: got %v", err)
		}
	})
}
