package bench

import (
	"bytes"
	"encoding/xml"
	"errors"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// pageReport has one of everything that a page shows.
func pageReport() *Report {
	r := reportOf(map[string][]float64{"linearizable": {30000, 40000}, "plain": {50000, 60000}, "stale": {35000, 36000}})
	others := 0.4
	r.Seconds, r.Command, r.Smoke, r.OthersShare = 61, "oprc-pm bench suite", true, &others
	for i := range 2000 {
		r.Runs[0].Subjects[0].Histogram.Record(time.Duration(i*i) * time.Microsecond)
	}
	r.Runs[0].Subjects[0].Series = []Series{{Name: "throughput", Unit: "/s", Points: [][2]float64{{0, 30000}, {0.1, 31000}}}}
	most, least := 1.0, 60.0
	r.Runs = append(r.Runs, Run{
		Name: "failover <of> 3 & more", Kind: KindExperiment,
		Figures: []Figure{
			{Name: "gap", Value: 0.7, Unit: "s", Most: &most, Spread: &Spread{0.5, 0.7, 2}, Note: "one & two"},
			{Name: "calls", Value: 59, Unit: "/s", Least: &least},
		},
		Series: []Series{
			{Name: "acknowledged", Unit: "/s", Points: [][2]float64{{0, 0}, {1, 500}, {2, 0}}},
			{Name: "resident", Unit: "MiB", Points: [][2]float64{{0, 40}, {2, 41}}},
			{Name: "nothing", Unit: "MiB"},
		},
	}, Run{Name: "empty", Kind: KindExperiment})
	r.Failures = []Failure{{Step: "watch", Error: "went <wrong>"}}
	two, half, zero, wanted, none := 2.0, 0.5, 0.0, 1.0, 0.0
	r.Goals = []Goal{
		{Work: "put", Must: "1 × etcd", Part: "64 clients", AtLeast: &wanted, Unit: "×", Value: &two, Spread: &Spread{1.5, 2, 9}, Met: true},
		{Work: "put", Must: "1 × etcd", Part: "256 clients", AtLeast: &wanted, Unit: "×", Value: &half, Note: "bounded by <this>"},
		{Work: "failed", Must: "none", AtMost: &none, Value: &zero, Met: true},
		{Work: "idle", Must: "1 %", AtMost: &wanted, Unit: "%", Value: &zero, Spread: &Spread{}, Met: true},
		{Work: "watch", Must: "all", AtLeast: &wanted},
	}
	return r
}

func TestHTML(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "results", "latest.json")
	if got, want := filepath.Base(HTMLPath(path)), "latest.html"; got != want {
		t.Errorf("path: got %s, want %s", got, want)
	}
	if err := pageReport().WriteHTMLFile(HTMLPath(path)); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(HTMLPath(path))
	if err != nil {
		t.Fatal(err)
	}
	page := string(text)
	for _, want := range []string{
		"oprc-pm bench suite", "took 1m1s", smokeText, "other work took 40 % of the processors", "3 met", "1 missed", "1 not measured", `rowspan="2"`, "bounded by &lt;this&gt;",
		"went &lt;wrong&gt;", "failover &lt;of&gt; 3 &amp; more", "≤ 1 s", "0.50 ×", "99.9 %", "operations per second",
		"prefers-color-scheme: dark", "acknowledged", ">MiB</text>", "linearizable is 0.63 × plain",
	} {
		if !strings.Contains(page, want) {
			t.Errorf("page without %q", want)
		}
	}
	for _, no := range []string{"<script", "src=", "http://", "https://", "@import", "url(", "NaN", "Inf", "<wrong>", "ZgotmplZ", ">nothing<"} {
		if strings.Contains(page, no) {
			t.Errorf("page with %q", no)
		}
	}
	checkNesting(t, text)
}

// checkNesting fails unless every element is closed where it was opened.
func checkNesting(t *testing.T, page []byte) {
	t.Helper()
	d := xml.NewDecoder(bytes.NewReader(page))
	d.Entity = xml.HTMLEntity
	plots := 0
	for {
		token, err := d.Token()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatalf("page is not well-formed: %v", err)
		}
		if start, ok := token.(xml.StartElement); ok && start.Name.Local == "figure" {
			plots++
		}
	}
	// Throughput, latency, throughput over time, and two units of the experiment.
	if plots != 5 {
		t.Errorf("got %d plots, want 5", plots)
	}
}

// TestHTMLOfOld: an old report that lacks the newer fields still renders.
func TestHTMLOfOld(t *testing.T) {
	t.Parallel()
	r := &Report{Schema: reportSchema, Runs: []Run{{Name: "get", Subjects: []SubjectReport{{Name: "stale"}}}}}
	var out bytes.Buffer
	if err := r.WriteHTML(&out); err != nil {
		t.Fatal(err)
	}
	if strings.Contains(out.String(), "Promises") || strings.Contains(out.String(), "<figure") {
		t.Errorf("got promises or plots of nothing:\n%s", out.String())
	}
}

func TestAxes(t *testing.T) {
	t.Parallel()
	texts := func(a axis) string {
		var all []string
		for _, tick := range a.ticks {
			all = append(all, tick.text)
		}
		return strings.Join(all, " ")
	}
	for name, c := range map[string]struct {
		axis   axis
		lo, hi float64
		ticks  string
	}{
		"linear":       {linearAxis("", 0, 43000, 5, roundText), 0, 50000, "0 10,000 20,000 30,000 40,000 50,000"},
		"linear_small": {linearAxis("", 0, 0.35, 5, roundText), 0, 0.4, "0 0.1 0.2 0.3 0.4"},
		"linear_none":  {linearAxis("", 0, 0, 5, roundText), 0, 1, "0 0.2 0.4 0.6 0.8 1"},
		"log":          {logAxis("", 300, 9000, shortTime), 200, 1e4, "200 µs 500 µs 1 ms 2 ms 5 ms 10 ms"},
		"log_exact":    {logAxis("", 100, 200, shortTime), 100, 200, "100 µs 200 µs"},
		"log_one":      {logAxis("", 100, 100, shortTime), 100, 200, "100 µs 200 µs"},
		"log_none":     {logAxis("", 0, 0, shortTime), 1, 10, "1 µs 2 µs 5 µs 10 µs"},
		"log_wide":     {logAxis("", 1, 1e6, shortTime), 1, 1e6, "1 µs   10 µs   100 µs   1 ms   10 ms   100 ms   1 s"},
		"percentiles":  {percentileAxis(3), 0, 3, "0 50 % 90 % 99 % 99.9 %"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			near := func(a, b float64) bool { return math.Abs(a-b) <= 1e-9*math.Max(1, math.Abs(b)) }
			if !near(c.axis.lo, c.lo) || !near(c.axis.hi, c.hi) || texts(c.axis) != c.ticks {
				t.Errorf("got %g to %g: %q, want %g to %g: %q", c.axis.lo, c.axis.hi, texts(c.axis), c.lo, c.hi, c.ticks)
			}
			if lo, hi := c.axis.at(c.axis.lo), c.axis.at(c.axis.hi); lo != 0 || !near(hi, 1) {
				t.Errorf("ends lie at %g and %g", lo, hi)
			}
			if beyond := c.axis.at(c.axis.hi * 10); beyond != 1 {
				t.Errorf("beyond the end lies at %g", beyond)
			}
		})
	}
}

func TestValueText(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		value float64
		unit  string
		want  string
	}{
		{0.0123, "s", "12.3 ms"}, {1.5, "s", "1.50 s"}, {0, "ms", "0"}, {250, "ms", "250 ms"}, {3 << 20, "bytes", "3.00 MiB"},
		{0.4263, "×", "0.43 ×"}, {0.0043, "×", "0.0043 ×"}, {12345.6, "/s", "12,346/s"}, {0.71, "%", "0.71 %"}, {1234567, "", "1,234,567"},
		{-1234, "", "-1,234"}, {33.2, "MB", "33.2 MB"}, {2, "writes", "2 writes"}, {12.5, "%", "12.5 %"}, {1, UnitYesNo, "yes"}, {0, UnitYesNo, "no"},
	} {
		if got := ValueText(c.value, c.unit); got != c.want {
			t.Errorf("%g %s: got %q, want %q", c.value, c.unit, got, c.want)
		}
	}
	for want, c := range map[string]struct {
		spread *Spread
		unit   string
	}{
		"": {nil, "s"}, "(0.50–2.00)": {&Spread{0.5, 1, 2}, "×"}, "(500 ms–2.00 s)": {&Spread{0.5, 1, 2}, "s"},
		"(500 ms–1.50 s)": {&Spread{500, 600, 1500}, "ms"}, "(1–3)": {&Spread{1, 2, 3}, "entries"},
		"(999–12,000)": {&Spread{999, 1000, 12000}, "/s"},
	} {
		if got := spreadText(c.spread, c.unit); got != want {
			t.Errorf("spread: got %q, want %q", got, want)
		}
	}
}

// TestColours: each baseline has the same color in all plots, and none of our servers uses that
// color.
func TestColours(t *testing.T) {
	t.Parallel()
	got := strings.Join(coloursOf([]string{"via leader", "etcd", "via follower", "plain", "fsync", "a", "b", "c", "d"}), " ")
	if want := "c0 c1 c2 c7 c6 c3 c4 c5 c0"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
