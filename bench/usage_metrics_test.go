package bench

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/valyala/fasthttp"
)

func TestMetricValue(t *testing.T) {
	t.Parallel()
	text := []byte("# HELP a\ngo_memstats_mallocs_total_more 1\ngo_memstats_mallocs_total 1.5e+06\r\nb{x=\"y\"} 3\nbad z\n")
	if got, ok := MetricValue(text, metricMallocs); !ok || got != 1.5e6 {
		t.Errorf("got %v, %v", got, ok)
	}
	for _, name := range []string{"absent", "bad", "b"} {
		if got, ok := MetricValue(text, name); ok {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

// TestSampleServers: what a process elsewhere uses is known from its metrics.
func TestSampleServers(t *testing.T) {
	t.Parallel()
	var asked atomic.Int64
	addr := serve(t, func(ctx *fasthttp.RequestCtx) {
		n := asked.Add(1)
		fmt.Fprintf(ctx, "process_cpu_seconds_total %d\nprocess_resident_memory_bytes 2048\n"+
			"process_resident_memory_anon_bytes 1024\ngo_memstats_mallocs_total %d\n", n, 1000*n)
	})
	processes := []Process{{Name: "far", MetricsAddr: addr}}
	before := sampleServers(t.Context(), processes)
	after := sampleServers(t.Context(), processes)
	usage := after.since(before)
	want := ProcessUsage{Name: "far", CPUSeconds: 1, ResidentBytes: 2048, AnonymousBytes: 1024}
	if len(usage) != 1 || usage[0] != want {
		t.Errorf("got %+v, want %+v", usage, want)
	}
	between := after.processes[0].asked.Sub(before.processes[0].asked)
	if got := after.allocsSince(before, between); got < 999 || got > 1000 {
		t.Errorf("got %d allocations, want 1000", got)
	}
	// The samples span twice the measured time, so half of the allocations count.
	if got := after.allocsSince(before, between/2); got < 499 || got > 500 {
		t.Errorf("got %d allocations, want 500", got)
	}
}

// TestSampleServersUnknown: if a process reports no metrics, it has no figures, and no total is
// computed from the others.
func TestSampleServersUnknown(t *testing.T) {
	t.Parallel()
	mute := serve(t, func(ctx *fasthttp.RequestCtx) { ctx.SetStatusCode(fasthttp.StatusNotFound) })
	processes := []Process{{Name: "mute", MetricsAddr: mute}}
	sample := sampleServers(t.Context(), processes)
	if usage := sample.since(sample); usage != nil {
		t.Errorf("got %+v, want none", usage)
	}
	known := usageSample{processes: []processSample{{mallocs: 5, asked: time.Now()}, sample.processes[0]}}
	if got := known.allocsSince(known, time.Second); got != 0 {
		t.Errorf("got %d allocations of one process that tells and one that does not, want none", got)
	}
}
