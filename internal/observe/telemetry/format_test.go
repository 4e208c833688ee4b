package telemetry

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	library "github.com/VictoriaMetrics/metrics"
	"github.com/google/go-cmp/cmp"
)

var update = flag.Bool("update", false, "write docs/metrics.md")

const documentPath = "../../../docs/metrics.md"

// TestDocument: docs/metrics.md is the table.
func TestDocument(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile(documentPath)
	if err != nil {
		t.Fatal(err)
	}
	const head = "| metric | type | labels | meaning |\n|---|---|---|---|\n"
	intro, _, found := strings.Cut(string(text), head)
	if !found {
		t.Fatal("docs/metrics.md has no table")
	}
	var want strings.Builder
	want.WriteString(intro + head)
	for _, m := range table {
		labels := ""
		if m.Labels != "" {
			labels = m.Labels + " "
		}
		fmt.Fprintf(&want, "| `%s` | %s | %s| %s |\n", m.Name, m.Kind, labels, m.Help)
	}
	if *update {
		if err := os.WriteFile(documentPath, []byte(want.String()), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if diff := cmp.Diff(want.String(), string(text)); diff != "" {
		t.Errorf("docs/metrics.md isn't the table (write it with -update): got +, want -\n%s", diff)
	}
}

// TestTable: a metric is found by its name, so they are in order, each once.
func TestTable(t *testing.T) {
	t.Parallel()
	for i, m := range table {
		if i > 0 && table[i-1].Name >= m.Name {
			t.Errorf("%s stands after %s", m.Name, table[i-1].Name)
		}
		if m.Help == "" || strings.HasSuffix(m.Name, "_total") != (m.Kind == Counter) {
			t.Errorf("%+v: a counter's name ends with _total, and no other's; each has a description", m)
		}
	}
	for name, b := range map[string]Buckets{"Calls": CallBuckets, "Jobs": JobBuckets, "Sizes": SizeBuckets, "Counts": CountBuckets} {
		if !slices.IsSorted(b) {
			t.Errorf("%s: bounds are not in order: %v", name, b)
		}
	}
}

func TestDescribe(t *testing.T) {
	t.Parallel()
	set := library.NewSet()
	set.GetOrCreateCounter(`oprc_http_requests_total{route="a",code="2xx"}`).Add(3)
	set.GetOrCreateCounter(`oprc_http_requests_total{route="b",code="2xx"}`).Inc()
	set.GetOrCreateGauge(`oprc_http_watchers`, func() float64 { return 2 })
	seconds := Buckets{0.1, 1}.Histogram(set, `oprc_http_request_duration_seconds{route="a"}`)
	for _, v := range []float64{0.05, 0.5, 5} {
		seconds.Update(v)
	}
	var samples strings.Builder
	set.WritePrometheus(&samples)
	samples.WriteString("go_goroutines 7\ngo_info_ext{compiler=\"gc\", GOROOT=\"a, \\\", b\"} 1\n")
	const want = `# HELP oprc_http_request_duration_seconds Time from the first byte of a request to its answer.
# TYPE oprc_http_request_duration_seconds histogram
oprc_http_request_duration_seconds_bucket{route="a",le="0.1"} 1
oprc_http_request_duration_seconds_bucket{route="a",le="1"} 2
oprc_http_request_duration_seconds_bucket{route="a",le="+Inf"} 3
oprc_http_request_duration_seconds_sum{route="a"} 5.55
oprc_http_request_duration_seconds_count{route="a"} 3
# HELP oprc_http_requests_total Requests by operation and status class (` + "`2xx`, `4xx` …). `route=\"none\"`" + `: no route matched.
# TYPE oprc_http_requests_total counter
oprc_http_requests_total{route="a",code="2xx"} 3
oprc_http_requests_total{route="b",code="2xx"} 1
# HELP oprc_http_watchers Open watch streams.
# TYPE oprc_http_watchers gauge
oprc_http_watchers 2
go_goroutines 7
go_info_ext{compiler="gc", GOROOT="a, \", b"} 1
`
	if diff := cmp.Diff(want, string(Describe([]byte(samples.String()), false))); diff != "" {
		t.Errorf("got +, want -\n%s", diff)
	}
	open := strings.NewReplacer(`route="none"`, `route=\"none\"`, `"gc", `, `"gc",`, "HELP oprc_http_requests_total", "HELP oprc_http_requests", "TYPE oprc_http_requests_total", "TYPE oprc_http_requests").Replace(want) + "# EOF\n"
	if diff := cmp.Diff(open, string(Describe([]byte(samples.String()), true))); diff != "" {
		t.Errorf("OpenMetrics: got +, want -\n%s", diff)
	}
}
