package config

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"syscall"
	"testing"
)

// TestListenErrorsNameTheSetting: whatever keeps an address from being opened, the message
// says which setting it comes from.
func TestListenErrorsNameTheSetting(t *testing.T) {
	t.Parallel()
	for want, err := range map[string]error{
		"stop the process that uses it": syscall.EADDRINUSE,
		"no such address":               fmt.Errorf("listen: %w", syscall.EADDRNOTAVAIL),
		"use 1024 or higher":            errors.New("listen tcp :80: bind: permission denied"),
		"no such host":                  &net.DNSError{Err: "no such host", Name: "localhst"},
	} {
		got := ListenError("server.http_addr", err)
		for _, part := range []string{want, "--http-addr", "server.http_addr", "OPRC_HTTP_ADDR"} {
			if !strings.Contains(got.Error(), part) {
				t.Errorf("got %q, want %q in it", got, part)
			}
		}
		if !errors.Is(got, err) {
			t.Errorf("%q is no longer %v", got, err)
		}
	}
	if err := ListenError("server.http_addr", nil); err != nil {
		t.Errorf("got %v of no error", err)
	}
}
