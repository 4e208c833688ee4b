package httpapi

import (
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
)

// BenchmarkGreedyCallerInTurns has eight callers read at half their rate limit, alternately alone
// and next to a caller that sends ten times its limit. It reports the factor by which their 99th
// percentile grows; less than 2 is promised.
func BenchmarkGreedyCallerInTurns(b *testing.B) {
	const share, callers, turn = 200, 8, 2 * time.Second
	g := newGuarded(b, config.AuthEnforce)
	cfg := g.node.Config
	cfg.Rates.Reads = share
	g.Reconfigure(cfg)
	url := g.listen() + "/api/v1/packages"
	client := &fasthttp.Client{MaxConnsPerHost: 64, Dial: func(addr string) (net.Conn, error) { return net.Dial("tcp", addr) }}
	defer client.CloseIdleConnections()

	// ask sends perSecond requests a second for a turn, whenever the answers come, and returns
	// how long each took from when it was due, and how many were refused.
	ask := func(token string, perSecond int) (took []time.Duration, refused int) {
		request, response := fasthttp.AcquireRequest(), fasthttp.AcquireResponse()
		request.SetRequestURI(url)
		request.Header.Set(fasthttp.HeaderAuthorization, "Bearer "+token)
		begun := time.Now()
		for i := range int(turn.Seconds()) * perSecond {
			due := begun.Add(time.Duration(i) * time.Second / time.Duration(perSecond))
			<-time.After(time.Until(due))
			if err := client.Do(request, response); err != nil {
				b.Error(err)
				return took, refused
			}
			took = append(took, time.Since(due))
			if response.StatusCode() == fasthttp.StatusTooManyRequests {
				refused++
			}
		}
		return took, refused
	}
	tokens := make([]string, callers)
	for i := range tokens {
		_, tokens[i] = g.issue(model.RoleViewer, time.Hour)
	}
	_, greedy := g.issue(model.RoleViewer, time.Hour)

	var ratios []float64
	var kept int
	for b.Loop() {
		var p99 [2]time.Duration
		for beside := range p99 {
			var mu sync.Mutex // guards all
			var all []time.Duration
			var running sync.WaitGroup
			for _, token := range tokens {
				running.Go(func() {
					took, refused := ask(token, share/2)
					mu.Lock()
					defer mu.Unlock()
					all = append(all, took...)
					if refused > 0 {
						b.Errorf("%d requests of a modest caller were refused", refused)
					}
				})
			}
			if beside == 1 {
				running.Go(func() { _, kept = ask(greedy, 10*share) })
			}
			running.Wait()
			slices.Sort(all)
			p99[beside] = all[len(all)*99/100]
		}
		ratios = append(ratios, float64(p99[1])/float64(p99[0]))
	}
	slices.Sort(ratios)
	b.ReportMetric(ratios[len(ratios)/2], "p99-ratio")
	b.ReportMetric(float64(kept), "refused")
}
