package web

import (
	"fmt"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/internal/observe/telemetry"
)

// statusClasses is the number of values of the metric label "code": 1xx to 5xx.
const statusClasses = 5

// RouteMetrics are the metrics of one route. They are created with the server, so a request needs
// no lookup.
type RouteMetrics struct {
	requests [statusClasses]*metrics.Counter
	duration *metrics.PrometheusHistogram
}

// NewRouteMetrics registers the metrics of a route.
func NewRouteMetrics(set *metrics.Set, route string) *RouteMetrics {
	m := &RouteMetrics{
		duration: telemetry.CallBuckets.Histogram(set, fmt.Sprintf(`oprc_http_request_duration_seconds{route=%q}`, route)),
	}
	for i := range m.requests {
		m.requests[i] = set.GetOrCreateCounter(fmt.Sprintf(`oprc_http_requests_total{route=%q,code="%dxx"}`, route, i+1))
	}
	return m
}

// Observe records the status and the duration of one response.
func (m *RouteMetrics) Observe(status int, took time.Duration) {
	class := status/100 - 1
	if class < 0 || class >= statusClasses {
		class = statusClasses - 1
	}
	m.requests[class].Inc()
	m.duration.Update(took.Seconds())
}

// Counters are the metrics of the whole server.
type Counters struct {
	Panics               *metrics.Counter
	Overloads            *metrics.Counter
	Throttled            *metrics.Counter
	PlainHTTPRequests    *metrics.Counter
	Malformed            *metrics.Counter
	WatchEvents          *metrics.Counter
	SlowWatchDisconnects *metrics.Counter
	WatchRefusals        *metrics.Counter
	// Refusals counts the requests that failed authentication or authorization, by reason (RefusalNoCredentials and so
	// on).
	Refusals map[string]*metrics.Counter
}

func newCounters(set *metrics.Set) *Counters {
	refused := map[string]*metrics.Counter{}
	for _, why := range []string{RefusalNoCredentials, RefusalBadCredentials, RefusalPlainHTTP, RefusalNoPermission} {
		refused[why] = set.GetOrCreateCounter(fmt.Sprintf(`oprc_http_auth_refusals_total{why=%q}`, why))
	}
	return &Counters{
		Refusals:             refused,
		Panics:               set.GetOrCreateCounter(`oprc_http_panics_total`),
		PlainHTTPRequests:    set.GetOrCreateCounter(`oprc_http_plain_requests_total`),
		Overloads:            set.GetOrCreateCounter(`oprc_http_overloads_total`),
		Throttled:            set.GetOrCreateCounter(`oprc_http_throttled_requests_total`),
		Malformed:            set.GetOrCreateCounter(`oprc_http_malformed_requests_total`),
		WatchEvents:          set.GetOrCreateCounter(`oprc_http_watch_events_total`),
		SlowWatchDisconnects: set.GetOrCreateCounter(`oprc_http_watch_cuts_total`),
		WatchRefusals:        set.GetOrCreateCounter(`oprc_http_watch_refusals_total`),
	}
}
