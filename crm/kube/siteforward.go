package kube

import (
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"net/http"
	"time"

	streaming "k8s.io/streaming/pkg/httpstream"
	"k8s.io/streaming/pkg/httpstream/spdy"

	"github.com/oprc/oprc-pm/crm/tunnel"
)

// The SPDY library trusts its peer: it inflates any headers, accepts any number of streams, and panics if a ping
// is answered twice. So a site gets no pings, and may send only what a kubelet sends.

// The parts of SPDY 3.1 that a port-forward needs.
const (
	spdyHeaderBytes                                        = 8
	spdyReply, spdyReset, spdyPing, spdyGoAway, spdyWindow = 2, 3, 6, 7, 9
	maxSPDYData, maxSPDYReply                              = 256 << 10, 256
)

func spdyPayloadBytes(header []byte) int { return int(binary.BigEndian.Uint32(header[4:]) & 0xffffff) }

// upgradeAtSite is upgrade through an agent. That runs beside the API server, and so needs no WebSocket.
func (n *Namespace) upgradeAtSite(ctx context.Context, site tunnel.Site, url string) (streaming.Connection, error) {
	through := &http.Transport{MaxResponseHeaderBytes: 16 << 10, DisableCompression: true}
	through.DialContext = func(_ context.Context, network, addr string) (net.Conn, error) {
		return site.DialUpgrade(ctx, network, addr) // the transport's own context has no deadline
	}
	defer through.CloseIdleConnections()
	raw, err := n.openSPDY(ctx, url, through)
	if err != nil {
		return nil, err
	}
	conn, err := spdy.NewClientConnection(&wholeFrames{Conn: checkSPDY(raw)})
	return siteForward{conn, raw}, err
}

func checkSPDY(conn net.Conn) net.Conn {
	replies := 0
	return tunnel.CheckFrames(conn, spdyHeaderBytes, func(header []byte) (int, error) {
		kind, size, allowed := binary.BigEndian.Uint16(header[2:]), spdyPayloadBytes(header), false
		switch {
		case header[0]&0x80 == 0:
			allowed = size <= maxSPDYData
		case kind == spdyReply:
			replies++
			allowed = size > 4 && size <= maxSPDYReply && replies <= 2 // openPort opens two streams
		case kind == spdyPing:
			allowed = size == 4
		case kind == spdyReset, kind == spdyGoAway, kind == spdyWindow:
			allowed = size == 8
		}
		if !allowed {
			return 0, fmt.Errorf("the site has sent a frame that no port-forward has: %x", header)
		}
		return size, nil
	})
}

// siteForward frees its stream of the tunnel even if the site never confirms the end.
type siteForward struct {
	streaming.Connection
	raw net.Conn
}

func (f siteForward) Close() error {
	raw := f.raw // the timer must not keep the connection's compressor, which has a megabyte
	time.AfterFunc(goodbyeTimeout, func() { _ = raw.Close() })
	return f.Connection.Close()
}
