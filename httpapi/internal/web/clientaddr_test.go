package web

import (
	"net"
	"testing"

	"github.com/valyala/fasthttp"
)

// Each proxy appends the address of its peer. An untrusted hop may have forged the entries before
// its own.
func TestClientBehindProxies(t *testing.T) {
	t.Parallel()
	node := &Node{}
	node.TrustProxies([]string{"10.0.0.0/8", "fd00::/8", "192.0.2.1"})
	for _, tt := range []struct {
		name, peer string
		forwarded  []string
		want       string
	}{
		{"no proxy", "203.0.113.9", nil, "203.0.113.9"},
		{"a stranger who says he is a proxy", "203.0.113.9", []string{"198.51.100.1"}, "203.0.113.9"},
		{"one proxy", "10.1.2.3", []string{"198.51.100.1"}, "198.51.100.1"},
		{"the client wrote the first one", "10.1.2.3", []string{"127.0.0.1, 198.51.100.1"}, "198.51.100.1"},
		{"two proxies", "10.1.2.3", []string{"198.51.100.1, 192.0.2.1"}, "198.51.100.1"},
		{"several lines", "10.1.2.3", []string{"127.0.0.1", "198.51.100.1", "10.9.9.9"}, "198.51.100.1"},
		{"with a port", "10.1.2.3", []string{"198.51.100.1:4711"}, "198.51.100.1"},
		{"IPv6 with a port", "fd00::1", []string{"[2001:db8::7]:4711"}, "2001:db8::7"},
		{"IPv6 in brackets", "fd00::1", []string{"[2001:db8::7]"}, "2001:db8::7"},
		{"a mapped address", "::ffff:10.1.2.3", []string{"::ffff:198.51.100.1"}, "198.51.100.1"},
		{"it does not say", "10.1.2.3", []string{"unknown"}, "10.1.2.3"},
		{"only proxies", "10.1.2.3", []string{"10.0.0.7"}, "10.0.0.7"},
		{"nothing said", "10.1.2.3", nil, "10.1.2.3"},
		{"an empty one", "10.1.2.3", []string{""}, "10.1.2.3"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var ctx fasthttp.RequestCtx
			ctx.Init(&fasthttp.Request{}, &net.TCPAddr{IP: net.ParseIP(tt.peer), Port: 1}, nil)
			for _, line := range tt.forwarded {
				ctx.Request.Header.Add("X-Forwarded-For", line)
			}
			if got := node.ClientAddr(&ctx).String(); got != tt.want {
				t.Errorf("got %s, want %s", got, tt.want)
			}
		})
	}
}
