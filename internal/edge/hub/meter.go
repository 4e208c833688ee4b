package hub

import (
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
)

// A site's machine may be stolen, so its agent is not trusted. These limits keep an agent from using much of a node's
// resources.
const (
	bytesPerSecond, burstBytes = 8 << 20, 2 << 20
	// stepCost is the number of bytes that each read, write and frame is charged in addition to its data, so that tiny
	// ones are not free.
	stepCost = 512
	// maxSiteHeaderBytes limits the response headers from a site. It is far below the header limit of connections
	// between nodes. A node may relay the response to another node, over a connection that all sites share, and an
	// oversized header there would end the streams of all sites.
	maxSiteHeaderBytes = 16 << 10
	// writeTimeout ends the tunnel of a site that still sends, but has stopped reading.
	writeTimeout = 30 * time.Second
)

// A link counts as busy while at least busyBytes arrive within each busyTime. Health probes and pings send far less.
const busyBytes, busyTime = 32 << 10, 5 * time.Second

// meter rate-limits a site's connection, and tracks whether its link is busy.
type meter struct {
	net.Conn
	ctx     context.Context
	limiter *rate.Limiter
	// arrived counts the bytes that were read after the time in the field since. busyAt is when arrived last reached
	// busyBytes within busyTime.
	arrived int
	since   time.Time
	busyAt  atomic.Pointer[time.Time]
}

func newMeter(ctx context.Context, conn net.Conn) *meter {
	return &meter{Conn: conn, ctx: ctx, limiter: rate.NewLimiter(bytesPerSecond, burstBytes)}
}

func (m *meter) charge(bytes int) {
	_ = m.limiter.WaitN(m.ctx, min(bytes, burstBytes)) // when ctx ends, the connection is closed
}

func (m *meter) Read(p []byte) (int, error) {
	n, err := m.Conn.Read(p)
	m.charge(stepCost + n)
	if time.Since(m.since) > busyTime {
		m.arrived, m.since = 0, time.Now()
	}
	if m.arrived += n; m.arrived >= busyBytes {
		m.arrived, m.since = 0, time.Now()
		m.busyAt.Store(new(m.since))
	}
	return n, err
}

func (m *meter) isBusy() bool {
	at := m.busyAt.Load()
	return at != nil && time.Since(*at) <= busyTime
}

// Write is charged against the rate limit too, because the site can provoke writes with pings.
func (m *meter) Write(p []byte) (int, error) {
	m.charge(stepCost)
	return m.Conn.Write(p)
}

// The parts of RFC 9113 that checkFrame needs.
const (
	frameHeaderBytes              = 9
	framePriority, frameLastKnown = 0x2, 0x9
)

// checkFrame charges an HTTP/2 frame against the rate limit, and returns the length of its payload. It refuses the
// frame types that no agent sends, because net/http would write a log line for each.
func (m *meter) checkFrame(header []byte) (payload int, _ error) {
	if kind := header[3]; kind == framePriority || kind > frameLastKnown {
		return 0, fmt.Errorf("the agent sent a frame of type %d", kind)
	}
	m.charge(stepCost)
	return int(binary.BigEndian.Uint32(header) >> 8), nil
}
