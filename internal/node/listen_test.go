package node

import (
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/internal/config"
)

func TestNameThatMeansNothingIsElsewhere(t *testing.T) {
	t.Parallel()
	if err := fmt.Errorf("listen on oprc-pm:8080: %w", &net.DNSError{Err: "no such host", IsNotFound: true}); !isElsewhere(err) {
		t.Errorf("%v: got that it is about something else", err)
	}
}

func TestServerHostThatIsElsewhere(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		server config.Server
		want   string // the host that is listened on; "" when that fails
		warns  bool
	}{
		"a local address":              {config.Server{HTTPAddr: "127.0.0.1:0", EnvHost: "127.0.0.1"}, "127.0.0.1", false},
		"another machine's":            {config.Server{HTTPAddr: "192.0.2.1:0", EnvHost: "192.0.2.1"}, "::", true},
		"another machine's, by a flag": {config.Server{HTTPAddr: "192.0.2.1:0", EnvHost: "192.0.2.2"}, "", false},
		"and without the variable":     {config.Server{HTTPAddr: "192.0.2.1:0"}, "", false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var log strings.Builder
			listener, err := listenAPI(t.Context(), nil, c.server, slog.New(slog.NewTextHandler(&log, nil)))
			if got := strings.Contains(log.String(), "SERVER_HOST"); got != c.warns {
				t.Errorf("got a warning: %v, want %v", got, c.warns)
			}
			if err != nil {
				if c.want != "" {
					t.Errorf("got %v, want %s", err, c.want)
				}
				return
			}
			defer listener.Close()
			if host, _, _ := net.SplitHostPort(listener.Addr().String()); host != c.want {
				t.Errorf("got %s, want %q", host, c.want)
			}
		})
	}
}
