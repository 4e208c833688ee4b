package httpapi

import (
	"fmt"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/internal/observe/telemetry"
)

// statusClasses are the values of the label code: 1xx to 5xx.
const statusClasses = 5

// routeMetrics are the metrics of one route. They are created with the server, so a request needs
// no lookup.
type routeMetrics struct {
	requests [statusClasses]*metrics.Counter
	duration *metrics.PrometheusHistogram
}

func newRouteMetrics(set *metrics.Set, route string) *routeMetrics {
	m := &routeMetrics{
		duration: telemetry.Calls.Histogram(set, fmt.Sprintf(`oprc_http_request_duration_seconds{route=%q}`, route)),
	}
	for i := range m.requests {
		m.requests[i] = set.GetOrCreateCounter(fmt.Sprintf(`oprc_http_requests_total{route=%q,code="%dxx"}`, route, i+1))
	}
	return m
}

func (m *routeMetrics) observe(status int, took time.Duration) {
	class := status/100 - 1
	if class < 0 || class >= statusClasses {
		class = statusClasses - 1
	}
	m.requests[class].Inc()
	m.duration.Update(took.Seconds())
}

// serverMetrics are the metrics of the whole server.
type serverMetrics struct {
	panics        *metrics.Counter
	overloads     *metrics.Counter
	throttled     *metrics.Counter
	exposed       *metrics.Counter
	malformed     *metrics.Counter
	watchEvents   *metrics.Counter
	watchCuts     *metrics.Counter
	watchRefusals *metrics.Counter
	// refusals is keyed by refusal.why.
	refusals map[string]*metrics.Counter
}

func newServerMetrics(set *metrics.Set, s *Server) *serverMetrics {
	set.GetOrCreateGauge(`oprc_http_requests_in_flight`, func() float64 { return float64(s.inFlight.Load()) })
	set.GetOrCreateGauge(`oprc_http_connections_open`, func() float64 { return float64(s.http.GetOpenConnectionsCount()) })
	set.GetOrCreateGauge(`oprc_http_waiters`, func() float64 { return float64(s.waiting.Load()) })
	set.GetOrCreateGauge(`oprc_http_watchers`, func() float64 { return float64(s.watches.count()) })
	refused := map[string]*metrics.Counter{}
	for _, why := range refusals {
		refused[why] = set.GetOrCreateCounter(fmt.Sprintf(`oprc_http_auth_refusals_total{why=%q}`, why))
	}
	return &serverMetrics{
		refusals:      refused,
		panics:        set.GetOrCreateCounter(`oprc_http_panics_total`),
		exposed:       set.GetOrCreateCounter(`oprc_http_plain_requests_total`),
		overloads:     set.GetOrCreateCounter(`oprc_http_overloads_total`),
		throttled:     set.GetOrCreateCounter(`oprc_http_throttled_requests_total`),
		malformed:     set.GetOrCreateCounter(`oprc_http_malformed_requests_total`),
		watchEvents:   set.GetOrCreateCounter(`oprc_http_watch_events_total`),
		watchCuts:     set.GetOrCreateCounter(`oprc_http_watch_cuts_total`),
		watchRefusals: set.GetOrCreateCounter(`oprc_http_watch_refusals_total`),
	}
}
