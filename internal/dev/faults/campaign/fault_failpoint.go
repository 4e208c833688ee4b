//go:build linux

package campaign

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"syscall"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
)

var pointKinds = []kind{
	{"die-at-point", "a server dies at one of the failpoints", func(ctx context.Context, r *round) (func() error, error) {
		s, point := anyone(ctx, r), r.point()
		// The server sleeps at the failpoint, and the loop below kills it there. The loop misses the server if another
		// fault had paused the server when the failpoint was set, or if the server reaches the failpoint just as this
		// fault ends. The server then sleeps for the whole time, so the sleep must be shorter than readyLimit, the time
		// that a server gets to become ready again.
		if point == "" || !s.setPoint(ctx, point, fmt.Sprintf("%d*off->1*sleep(5000)", r.random.IntN(20))) {
			return nil, nil
		}
		return meanwhile(ctx, func(ctx context.Context) {
			for wait.For(ctx, 20*time.Millisecond) {
				if s.atPoint(ctx, point) {
					if p := s.running(); p != nil {
						p.signal(syscall.SIGKILL)
					}
					return
				}
			}
			s.clearPoint(point)
		}), nil
	}},
	{"slow-at-point", "a server is slow at one of the failpoints", func(ctx context.Context, r *round) (func() error, error) {
		s, point := anyone(ctx, r), r.point()
		if point == "" || !s.setPoint(ctx, point, fmt.Sprintf("sleep(%d)", 1+r.random.IntN(300))) {
			return nil, nil
		}
		return func() error { s.clearPoint(point); return nil }, nil
	}},
	{"panic-at-point", "a server panics at one of the failpoints", func(ctx context.Context, r *round) (func() error, error) {
		s, point := anyone(ctx, r), r.point()
		if point == "" || !s.setPoint(ctx, point, fmt.Sprintf("%d*off->1*panic", r.random.IntN(20))) {
			return nil, nil
		}
		return func() error { s.clearPoint(point); return nil }, nil
	}},
}

// point picks a failpoint, or returns "" if the program has none.
func (r *round) point() string {
	if len(r.Failpoints) == 0 {
		return ""
	}
	return r.Failpoints[r.random.IntN(len(r.Failpoints))]
}

// askPoint calls a server's failpoint API from inside the server's own host, so that network faults do not affect the
// call.
func (s *server) askPoint(ctx context.Context, method, path, body string) (string, bool) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
		return s.host.Dial(ctx, network, address)
	}}
	request, err := http.NewRequestWithContext(ctx, method, "http://"+failpointAddress+"/"+path, strings.NewReader(body))
	if err != nil {
		return "", false
	}
	response, err := (&http.Client{Transport: transport}).Do(request)
	if err != nil {
		return "", false // It is down, or hangs.
	}
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(response.Body)
	return strings.TrimSpace(string(text)), err == nil && response.StatusCode < 300
}

func (s *server) setPoint(ctx context.Context, point, terms string) bool {
	s.points = append(s.points, point)
	_, ok := s.askPoint(ctx, http.MethodPut, point, terms)
	return ok
}

func (s *server) clearPoint(point string) {
	s.askPoint(context.Background(), http.MethodDelete, point, "")
}

// clearPoints clears every failpoint that was requested. That includes requests that timed out, because a paused server
// still carries them out when it resumes.
func (s *server) clearPoints() {
	for _, point := range s.points {
		s.clearPoint(point)
	}
	s.points = nil
}

// atPoint reports whether the server has reached a failpoint that blocks it.
func (s *server) atPoint(ctx context.Context, point string) bool {
	count, ok := s.askPoint(ctx, http.MethodGet, point+"/count", "")
	return ok && count != "0"
}
