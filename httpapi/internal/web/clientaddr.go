package web

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/conns"
	"github.com/oprc/oprc-pm/internal/config"
)

// ClientAddr returns the client's address: the peer of the connection or, if the peer is a trusted proxy, the client
// that the proxy forwards for. Each proxy appends its own peer to X-Forwarded-For, so the client is the last entry that
// is not a trusted proxy. Earlier entries are ignored, because the client could have forged them. The zero address
// means a caller on a Unix socket.
func (n *Node) ClientAddr(ctx *fasthttp.RequestCtx) netip.Addr {
	from := conns.IP(ctx.RemoteAddr())
	trusted := *n.TrustedProxies.Load()
	if !IsTrustedProxy(trusted, from) {
		return from
	}
	entries := strings.Split(forwardedFor(ctx), ",")
	for _, entry := range slices.Backward(entries) {
		addr, ok := parseForwarded(entry)
		if !ok {
			break // the proxy gave no valid address, so it is the last known hop
		}
		if from = addr; !IsTrustedProxy(trusted, addr) {
			break
		}
	}
	return from
}

// forwardedFor joins all X-Forwarded-For headers, in the order received, into one comma-separated list.
func forwardedFor(ctx *fasthttp.RequestCtx) string {
	lines := ctx.Request.Header.PeekAll(string(HeaderForwardedFor))
	if len(lines) == 1 {
		return string(lines[0])
	}
	texts := make([]string, len(lines))
	for i, line := range lines {
		texts[i] = string(line)
	}
	return strings.Join(texts, ",")
}

// parseForwarded parses one entry of X-Forwarded-For: an address, with a port if the proxy adds one.
func parseForwarded(entry string) (netip.Addr, bool) {
	entry = strings.TrimSpace(entry)
	if addr, err := netip.ParseAddr(strings.Trim(entry, "[]")); err == nil {
		return addr.Unmap().WithZone(""), true
	}
	both, err := netip.ParseAddrPort(entry)
	return both.Addr().Unmap().WithZone(""), err == nil
}

// IsTrustedProxy reports whether an address is that of a trusted proxy.
func IsTrustedProxy(proxies []netip.Prefix, addr netip.Addr) bool {
	return slices.ContainsFunc(proxies, func(p netip.Prefix) bool { return p.Contains(addr) })
}

// TrustProxies sets the proxies whose forwarding headers are trusted.
func (n *Node) TrustProxies(networks []string) {
	var trusted []netip.Prefix
	for _, text := range networks {
		if network, err := config.ParseNetwork(text); err == nil { // validated before
			trusted = append(trusted, network)
		}
	}
	n.TrustedProxies.Store(&trusted)
}
