package webhooks

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"syscall"

	"github.com/oprc/oprc-pm/internal/config"
)

// guard keeps webhooks away from addresses that only this machine or its site can reach, such as
// other services and cloud metadata. It checks the address that is dialed, after name resolution,
// so a name cannot be redirected later.
type guard struct {
	// webhook is the name of the webhook, for error messages.
	webhook string
	// allowed lists the networks that may be dialed in addition to public addresses.
	allowed []netip.Prefix
}

func newGuard(webhook string, networks []string) (guard, error) {
	g := guard{webhook: webhook}
	for _, text := range networks {
		network, err := config.ParseNetwork(text)
		if err != nil {
			return g, err
		}
		g.allowed = append(g.allowed, network)
	}
	return g, nil
}

// global is the range of public IPv6 addresses. special lists the non-public ranges of both IP
// versions, from IANA's registries of special-purpose addresses.
var (
	global  = netip.MustParsePrefix("2000::/3")
	special = prefixes("0.0.0.0/8", "10.0.0.0/8", "100.64.0.0/10", "127.0.0.0/8", "169.254.0.0/16", "172.16.0.0/12", "192.0.0.0/24",
		"192.0.2.0/24", "192.88.99.0/24", "192.168.0.0/16", "198.18.0.0/15", "198.51.100.0/24", "203.0.113.0/24", "224.0.0.0/3",
		"168.63.129.16/32", // where machines in Azure reach their host
		"2001::/23", "2001:db8::/32", "2002::/16", "3fff::/20")
	// translated is the prefix through which IPv6-only networks reach IPv4. The IPv4 address is in
	// the last four bytes.
	translated = netip.MustParsePrefix("64:ff9b::/96")
)

func prefixes(texts ...string) []netip.Prefix {
	list := make([]netip.Prefix, len(texts))
	for i, text := range texts {
		list[i] = netip.MustParsePrefix(text)
	}
	return list
}

// allows reports whether events may be sent to an address.
func (g guard) allows(addr netip.Addr) bool {
	addr = addr.Unmap().WithZone("")
	holds := func(network netip.Prefix) bool { return network.Contains(addr) }
	if slices.ContainsFunc(g.allowed, holds) {
		return true
	}
	if translated.Contains(addr) {
		bytes := addr.As16()
		return g.allows(netip.AddrFrom4([4]byte(bytes[12:])))
	}
	return (addr.Is4() || global.Contains(addr)) && !slices.ContainsFunc(special, holds)
}

// control is the net.Dialer hook that runs before each connection.
func (g guard) control(_ context.Context, _, address string, _ syscall.RawConn) error {
	target, err := netip.ParseAddrPort(address)
	if err != nil {
		return fmt.Errorf("read the address to connect to: %w", err)
	}
	if !g.allows(target.Addr()) {
		return fmt.Errorf("%s is not a public address, and webhooks.%s.networks does not allow it", target.Addr(), g.webhook)
	}
	return nil
}
