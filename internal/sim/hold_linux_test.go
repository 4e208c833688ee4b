package sim

import (
	"errors"
	"net"
	"syscall"
	"testing"
)

// TestRefusingPortIsNobodyElses: the port stays reserved, because another listener on it would
// receive the cluster's calls.
func TestRefusingPortIsNobodyElses(t *testing.T) {
	t.Parallel()
	v, other := StartForTest(t, Config{Name: "edge"}), StartForTest(t, Config{Name: "other"})
	port, err := net.ResolveTCPAddr("tcp", v.addrs.HTTP)
	if err != nil {
		t.Fatal(err)
	}
	v.SetFaults(Faults{Refuse: true})
	conn, err := (&net.Dialer{LocalAddr: port}).DialContext(t.Context(), "tcp", other.addrs.HTTP)
	if err == nil {
		_ = conn.Close()
	}
	if !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("got %v, want the port in use", err)
	}
	v.SetFaults(Faults{})
	if code, err := get(t, v.URL()+"/api/v1/health"); code != 200 || err != nil {
		t.Errorf("afterwards: got %d, %v, want 200", code, err)
	}
}
