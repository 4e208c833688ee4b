package httpapi

import (
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/internal/config"
)

// clientAddr returns the client's address: the peer of the connection or, if the peer is a trusted
// proxy, the client that it forwards for. Each proxy appends its own peer to X-Forwarded-For, so
// the client is the last entry that is not a trusted proxy. Earlier entries are only that client's
// claims. The zero address means a caller on a Unix socket.
func (s *Server) clientAddr(ctx *fasthttp.RequestCtx) netip.Addr {
	from := peerAddr(ctx)
	trusted := *s.proxies.Load()
	if !isTrusted(trusted, from) {
		return from
	}
	entries := strings.Split(forwardedFor(ctx), ",")
	for _, entry := range slices.Backward(entries) {
		addr, ok := parseForwarded(entry)
		if !ok {
			break // the proxy gave no valid address, so it is the last known hop
		}
		if from = addr; !isTrusted(trusted, addr) {
			break
		}
	}
	return from
}

// forwardedFor joins the header's lines, in the order received, into one list.
func forwardedFor(ctx *fasthttp.RequestCtx) string {
	lines := ctx.Request.Header.PeekAll(string(headerForwardedFor))
	if len(lines) == 1 {
		return string(lines[0])
	}
	texts := make([]string, len(lines))
	for i, line := range lines {
		texts[i] = string(line)
	}
	return strings.Join(texts, ",")
}

// parseForwarded parses one entry: an address, with a port if the proxy adds one.
func parseForwarded(entry string) (netip.Addr, bool) {
	entry = strings.TrimSpace(entry)
	if addr, err := netip.ParseAddr(strings.Trim(entry, "[]")); err == nil {
		return addr.Unmap().WithZone(""), true
	}
	both, err := netip.ParseAddrPort(entry)
	return both.Addr().Unmap().WithZone(""), err == nil
}

func peerAddr(ctx *fasthttp.RequestCtx) netip.Addr {
	if addr, ok := ctx.RemoteAddr().(*net.TCPAddr); ok {
		return addr.AddrPort().Addr().Unmap().WithZone("")
	}
	return netip.Addr{}
}

func isTrusted(proxies []netip.Prefix, addr netip.Addr) bool {
	return slices.ContainsFunc(proxies, func(p netip.Prefix) bool { return p.Contains(addr) })
}

// networkOf returns the range of addresses that one client controls. For IPv6 that is a whole /64.
func networkOf(addr netip.Addr) netip.Addr {
	if !addr.Is6() {
		return addr
	}
	network, err := addr.Prefix(64)
	if err != nil {
		return addr
	}
	return network.Addr()
}

// trustProxies sets the proxies whose forwarding headers are trusted.
func (s *Server) trustProxies(networks []string) {
	var trusted []netip.Prefix
	for _, text := range networks {
		if network, err := config.ParseNetwork(text); err == nil { // validated before
			trusted = append(trusted, network)
		}
	}
	s.proxies.Store(&trusted)
}
