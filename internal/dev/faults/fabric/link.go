//go:build linux

package fabric

import (
	"math/rand/v2"
	"sync/atomic"
	"time"
)

// Link sets what happens to packets from one host to another. The zero value lets all packets pass.
type Link struct {
	// Cut drops everything.
	Cut bool
	// Loss is the fraction of packets that are dropped.
	Loss float64
	// Delay is how long each packet takes, and Jitter is the maximum extra delay. Packets keep
	// their order.
	Delay, Jitter time.Duration
	// Duplicate is the fraction of packets that arrive twice.
	Duplicate float64
}

// maxDelayed limits the packets in flight on a link. Further ones are dropped, as by a full queue.
const maxDelayed = 4096

// link is one direction between two hosts.
type link struct {
	rule atomic.Pointer[Link]
	// late holds the delayed packets. It is created on the first delay.
	late atomic.Pointer[chan delayed]
}

type delayed struct {
	due    time.Time
	packet []byte
}

// carry delivers a packet to a host according to the link's rule. The caller may reuse the packet
// after carry returns.
func (f *Fabric) carry(l *link, to *Host, packet []byte) {
	rule := l.rule.Load()
	if rule == nil {
		to.receive(packet)
		return
	}
	if rule.Cut || rule.Loss > 0 && rand.Float64() < rule.Loss {
		f.dropped.Add(1)
		return
	}
	copies := 1
	if rule.Duplicate > 0 && rand.Float64() < rule.Duplicate {
		copies = 2
	}
	for range copies {
		if rule.Delay+rule.Jitter == 0 {
			to.receive(packet)
			continue
		}
		wait := rule.Delay
		if rule.Jitter > 0 {
			wait += rand.N(rule.Jitter)
		}
		select {
		case f.queue(l, to) <- delayed{time.Now().Add(wait), append([]byte(nil), packet...)}:
		default:
			f.dropped.Add(1)
		}
	}
}

// queue returns a link's queue of delayed packets, and creates it on first use. Only the goroutine that reads the
// sending host's packets calls it.
func (f *Fabric) queue(l *link, to *Host) chan<- delayed {
	if queue := l.late.Load(); queue != nil {
		return *queue
	}
	queue := make(chan delayed, maxDelayed)
	l.late.Store(&queue)
	f.running.Go(func() {
		timer := time.NewTimer(0)
		defer timer.Stop()
		for {
			select {
			case next := <-queue:
				timer.Reset(time.Until(next.due))
				select {
				case <-timer.C:
					to.receive(next.packet)
				case <-f.closed:
					return
				}
			case <-f.closed:
				return
			}
		}
	})
	return queue
}
