package ownaddr

import (
	"net/netip"
	"testing"
)

// Fault: A machine has only a public or an IPv6 address, or has the bridge of Docker.
// Expected: It announces neither loopback nor the bridge.
func TestBest(t *testing.T) {
	t.Parallel()
	on := func(device, addr string) candidate { return candidate{device, netip.MustParseAddr(addr)} }
	docker, public := on("docker0", "172.17.0.1"), on("eth0", "203.0.113.1")
	for want, all := range map[string][]candidate{
		"127.0.0.1":   nil,
		"203.0.113.1": {docker, on("eth0", "2001:db8::1"), public},
		"2001:db8::1": {docker, on("eth0", "2001:db8::1")},
		"10.0.0.1":    {public, on("eth1", "10.0.0.1"), on("eth2", "10.0.1.1")},
	} {
		if got := best(all); got != want {
			t.Errorf("%v: got %s, want %s", all, got, want)
		}
	}
}

// A seed that is one of the machine's own addresses leads to that address, and a seed on loopback is passed over.
func TestToward(t *testing.T) {
	t.Parallel()
	if got, want := Toward(t.Context(), []string{"127.0.1.1:7946"}), best(candidates()); got != want {
		t.Errorf("toward loopback: got %s, want %s", got, want)
	}
	for _, own := range candidates() {
		seed := netip.AddrPortFrom(own.addr, 7946).String()
		if got := Toward(t.Context(), []string{"127.0.1.1", seed}); got != own.addr.String() {
			t.Errorf("toward %s: got %s", seed, got)
		}
	}
}
