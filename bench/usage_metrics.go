package bench

import (
	"bytes"
	"context"
	"strconv"
	"sync"
	"time"

	"github.com/valyala/fasthttp"
)

// metricsTimeout is the timeout of one metrics request.
const metricsTimeout = 5 * time.Second

// The metrics that servers report about themselves. The names are standard for Prometheus clients,
// but only our servers report anonymous memory.
const (
	metricMallocs   = "go_memstats_mallocs_total"
	metricCPU       = "process_cpu_seconds_total"
	metricResident  = "process_resident_memory_bytes"
	metricAnonymous = "process_resident_memory_anon_bytes"
)

// sampleServers is sampleUsage plus the metrics of the processes. Missing metrics are skipped,
// because they are not the point of a run.
func sampleServers(ctx context.Context, processes []Process) usageSample {
	sample := sampleUsage(processes)
	var group sync.WaitGroup
	for i, p := range processes {
		if p.MetricsAddr != "" {
			group.Go(func() { sample.processes[i].ask(ctx, p) })
		}
	}
	group.Wait()
	return sample
}

// ask adds the metrics of a process to the sample.
func (s *processSample) ask(ctx context.Context, p Process) {
	text, err := Send(ctx, p.MetricsAddr, metricsTimeout, fasthttp.MethodGet, "/metrics", nil)
	if err != nil {
		return
	}
	s.asked = time.Now()
	if mallocs, ok := MetricValue(text, metricMallocs); ok {
		s.mallocs = uint64(mallocs)
	}
	if p.PID != 0 {
		return
	}
	cpu, knowsCPU := MetricValue(text, metricCPU)
	resident, knowsMemory := MetricValue(text, metricResident)
	anonymous, _ := MetricValue(text, metricAnonymous)
	s.cpu, s.rss, s.anon = time.Duration(cpu*float64(time.Second)), uint64(resident), uint64(anonymous)
	s.known = knowsCPU && knowsMemory
}

// MetricValue finds a metric without labels in the text format.
func MetricValue(text []byte, name string) (float64, bool) {
	for line := range bytes.Lines(text) {
		if value, ok := bytes.CutPrefix(line, []byte(name+" ")); ok {
			v, err := strconv.ParseFloat(string(bytes.TrimSpace(value)), 64)
			return v, err == nil
		}
	}
	return 0, false
}

// allocsSince returns how many objects all processes together allocated during the elapsed time of
// a turn, or 0 if one of them does not report it. The metrics are fetched slightly after the turn's
// start and end, and slowly under load, so the difference is scaled to elapsed.
func (s usageSample) allocsSince(before usageSample, elapsed time.Duration) uint64 {
	var allocs float64
	for i, now := range s.processes {
		if i >= len(before.processes) || now.mallocs == 0 || before.processes[i].mallocs == 0 {
			return 0
		}
		then := before.processes[i]
		if between := now.asked.Sub(then.asked); between > 0 && now.mallocs >= then.mallocs {
			allocs += float64(now.mallocs-then.mallocs) * float64(elapsed) / float64(between)
		}
	}
	return uint64(allocs)
}
