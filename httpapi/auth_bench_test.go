package httpapi

import (
	"context"
	"log/slog"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// BenchmarkTokenInTurns reads one document over plain HTTP with 64 clients, of a server that
// asks for no token and of one that does, in turns, so that both have the same machine. It
// reports how much of the speed without a token is left: at least 0.95 is promised.
func BenchmarkTokenInTurns(b *testing.B) {
	const clients, turn = 64, 3_200
	type side struct {
		url, authorization string
		speeds             []float64
	}
	var sides []*side
	for _, mode := range []config.AuthMode{config.AuthOff, config.AuthEnforce} {
		g := newGuarded(b, mode)
		_, token := g.issue(model.RoleViewer, time.Hour)
		pkg := model.Package{Name: "shop"}
		pkg.SetDefaults()
		command, err := storage.NewPutPackage(pkg, storage.Create, 0)
		if err == nil {
			_, err = g.store.Apply(b.Context(), storage.Request{Command: command})
		}
		if err != nil {
			b.Fatal(err)
		}
		s := &side{url: g.listen() + "/api/v1/packages/shop"}
		if mode == config.AuthEnforce {
			s.authorization = "Bearer " + token
		}
		sides = append(sides, s)
	}
	// The library's own dialer leaves a goroutine behind.
	client := &fasthttp.Client{MaxConnsPerHost: clients, Dial: func(addr string) (net.Conn, error) { return net.Dial("tcp", addr) }}
	defer client.CloseIdleConnections()
	read := func(s *side) {
		var all sync.WaitGroup
		begun := time.Now()
		for range clients {
			all.Go(func() {
				request, response := fasthttp.AcquireRequest(), fasthttp.AcquireResponse()
				request.SetRequestURI(s.url)
				if s.authorization != "" {
					request.Header.Set(fasthttp.HeaderAuthorization, s.authorization)
				}
				for range turn / clients {
					if err := client.Do(request, response); err != nil || response.StatusCode() != 200 {
						b.Errorf("status %d, %v", response.StatusCode(), err)
						return
					}
				}
			})
		}
		all.Wait()
		s.speeds = append(s.speeds, turn/time.Since(begun).Seconds())
	}
	for b.Loop() {
		read(sides[0])
		read(sides[1])
	}
	medians := [2]float64{}
	for i, s := range sides {
		slices.Sort(s.speeds)
		medians[i] = s.speeds[len(s.speeds)/2]
	}
	b.ReportMetric(medians[0], "open/s")
	b.ReportMetric(medians[1], "token/s")
	b.ReportMetric(medians[1]/medians[0], "left")
}

// listen serves on a port of its own until the benchmark ends, and returns the address.
func (g *guardedServer) listen() string {
	g.Helper()
	g.node.Logger = slog.New(slog.DiscardHandler)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		g.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- g.Serve(l) }()
	g.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		if err := g.Shutdown(ctx); err != nil {
			g.Error(err)
		}
		if err := <-served; err != nil {
			g.Error(err)
		}
	})
	return "http://" + l.Addr().String()
}
