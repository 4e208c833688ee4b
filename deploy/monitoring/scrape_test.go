package main

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"math"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/promql"
)

var page = flag.String("page", "", "write the dashboards to `FILE`, a page with what the nodes of the test measured")

// What Prometheus asks for, and what simpler programs do.
var accepted = []string{"application/openmetrics-text;version=1.0.0;q=0.8,text/plain;version=0.0.4;q=0.5,*/*;q=0.1", "text/plain"}

// control plane and node over etcd, as a configuration of Prometheus would name them.
const job, etcdJob = "oprc-pm", "oprc-pm-etcd"

var histogramRow = regexp.MustCompile("(?m)^\\| `(oprc_[a-z0-9_]+)` \\| histogram ")

// TestNodes scrapes real nodes under load: each histogram has quantiles, each panel has data, and
// no alert is about to fire.
func TestNodes(t *testing.T) {
	in := install(t)
	stop := in.load(t.Context(), t)
	defer stop()
	in.run(t, in.env, in.binary, "apply", "-f", top+"/deploy/examples/echo.yml", "--wait", "--server", in.url(0))
	for port := range 3 { // each node of make cluster has access to the simulated Kubernetes
		in.run(t, in.env, in.binary, "logs", "Record", "--server", in.url(port))
	}

	data, types, begin := newRecorded(), map[string]string{}, time.Now()
	scrapes := 0
	scrape := func() {
		scrapes++
		// The files are two scrapes of a real collector with collector.yaml, behind the platform's gateway.
		calls, err := os.ReadFile(fmt.Sprintf("testdata/collector-%d.txt", min(scrapes, 2)))
		if err == nil {
			_, err = data.scrape(calls, "text/plain", time.Now(), map[string]string{"cluster": "shop-1"})
		}
		if err != nil {
			t.Fatal(err)
		}
		for i, port := range nodePorts {
			target := map[string]string{"job": job, "instance": fmt.Sprintf("node-%d", i+1)}
			if port == etcdNodePort {
				target["job"] = etcdJob
			}
			at := time.Now()
			body, kind, err := in.get(port, "/metrics", accepted[i%len(accepted)])
			if err != nil {
				t.Fatal(err)
			}
			found, err := data.scrape(body, kind, at, target)
			if err != nil {
				t.Fatalf("Prometheus cannot read the metrics of port %d: %v", port, err)
			}
			maps.Copy(types, found)
		}
	}
	scrape()
	in.run(t, in.env, in.binary, "apply", "-f", top+"/deploy/examples/shop.yml", "--wait", "--server", in.url(1))
	// Backups are rare: without this one there would be no time of any.
	in.run(t, in.env, in.binary, "cluster", "snapshot", "run", "--server", in.url(0))

	least := 4 // scrapes; a picture wants more
	if *page != "" {
		least = 120
	}
	eventually(t, 2*time.Minute, "histograms and panels have data", func() error {
		scrape()
		if scrapes < least || scrapes%4 != 0 {
			return errors.New("scraped too little")
		}
		return errors.Join(histogramsHaveValues(t, data, types), panelsHaveData(t, data, begin))
	})
	noAlertIsNear(t, data)
	if *page != "" {
		if err := os.WriteFile(*page, drawn(t, data, begin), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// histogramsHaveValues asks for the median of every histogram that docs/metrics.md has.
func histogramsHaveValues(t *testing.T, data *recorded, types map[string]string) error {
	text, err := os.ReadFile(top + "/docs/metrics.md")
	if err != nil {
		t.Fatal(err)
	}
	rows := histogramRow.FindAllStringSubmatch(string(text), -1)
	if len(rows) < 10 {
		t.Fatalf("found %d histograms in docs/metrics.md", len(rows))
	}
	var missing []error
	for _, row := range rows {
		if types[row[1]] != "histogram" {
			missing = append(missing, fmt.Errorf("%s: no node has it as a histogram", row[1]))
			continue
		}
		now := time.Now()
		got, err := data.ask(t.Context(), "histogram_quantile(0.5, sum by (le) (rate("+row[1]+"_bucket[5m])))", now, now, time.Second)
		if err != nil {
			t.Fatal(err)
		}
		if !hasValue(got) {
			missing = append(missing, fmt.Errorf("%s: histogram_quantile gives %v", row[1], got))
		}
	}
	return errors.Join(missing...)
}

func hasValue(matrix promql.Matrix) bool {
	return slices.ContainsFunc(matrix, func(s promql.Series) bool {
		return slices.ContainsFunc(s.Floats, func(p promql.FPoint) bool { return !math.IsNaN(p.F) })
	})
}

// filled is a panel's query as Grafana sends it once everything is chosen: on the dashboard for
// etcd, the control plane that has one.
func (b board) filled(q query) string {
	job := job
	if b.file == sharedEtcd.file {
		job = etcdJob
	}
	return strings.NewReplacer("$namespace", ".*", "$job", job, "$__rate_interval", "10s").Replace(q.text())
}

func panelsHaveData(t *testing.T, data *recorded, begin time.Time) error {
	var missing []error
	for _, b := range boards {
		for _, r := range b.rows {
			for _, p := range r.panels {
				for _, q := range p.queries {
					got, err := data.ask(t.Context(), b.filled(q), begin, time.Now(), time.Second)
					if err != nil {
						t.Fatalf("%s, %s: %v", b.title, p.title, err)
					}
					if !hasValue(got) {
						missing = append(missing, fmt.Errorf("%s, %s: no data for %s", b.title, p.title, b.filled(q)))
					}
				}
			}
		}
	}
	return errors.Join(missing...)
}

// noAlertIsNear checks that no alert's condition holds, even briefly.
func noAlertIsNear(t *testing.T, data *recorded) {
	t.Helper()
	now := time.Now()
	for _, rule := range alerts(t) {
		if rule.Alert == "OprcSlowWrites" {
			continue // This alert would only show how busy this machine is. TestFaults covers it.
		}
		if got, err := data.ask(t.Context(), rule.Expr, now, now, time.Second); err != nil || len(got) > 0 {
			t.Errorf("%s would fire on nodes that are well: %v, %v", rule.Alert, got, err)
		}
	}
}
