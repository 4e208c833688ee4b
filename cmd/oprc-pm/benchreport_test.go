package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/bench"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

func TestBenchReport(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	path, page := filepath.Join(dir, "a.json"), filepath.Join(dir, "pages", "a.html")
	report := bench.NewReport("1.2.3", time.Now())
	report.Runs = []bench.Run{{Name: "failover, 3 nodes", Figures: []bench.Figure{{Name: "gap", Value: 0.5, Unit: "s"}}}}
	if err := report.WriteFile(path); err != nil {
		t.Fatal(err)
	}
	if code, out, errOut := runBench(t, "report", path); code != cli.ExitOK || !strings.Contains(out, "gap: 0.5 s") {
		t.Errorf("table: got exit code %d, %q, %q", code, out, errOut)
	}
	if code, out, errOut := runBench(t, "report", path, "--html", page); code != cli.ExitOK || out != "" {
		t.Errorf("page: got exit code %d, %q, %q", code, out, errOut)
	}
	if text, err := os.ReadFile(page); err != nil || !strings.Contains(string(text), "500 ms") {
		t.Errorf("page: got %d bytes and error %v", len(text), err)
	}
	if code, _, errOut := runBench(t, "report", path+".absent"); code != cli.ExitFailure || errOut == "" {
		t.Errorf("absent: got exit code %d and %q", code, errOut)
	}
}

// TestBenchSuite: the smallest step of the suite, from the command to the files.
func TestBenchSuite(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	path := filepath.Join(dir, "latest.json")
	code, out, errOut := runBench(t, "suite", "--smoke", "--only", "binary", "--out", path, "--dir", dir)
	if code != cli.ExitOK || !strings.Contains(out, "SMOKE: ") || !strings.Contains(errOut, "step 1 of 1: binary") {
		t.Fatalf("got exit code %d, %q, %q", code, out, errOut)
	}
	report, err := bench.ReadReport(path)
	if err != nil {
		t.Fatal(err)
	}
	if want := "oprc-pm bench suite --smoke --only binary"; report.Command != want {
		t.Errorf("command: got %q, want %q", report.Command, want)
	}
	if len(report.Runs) != 1 || len(report.Failures) != 0 || len(report.Goals) != 1 { // only the targets of that step
		t.Errorf("got %d runs, failures %v, %d promises", len(report.Runs), report.Failures, len(report.Goals))
	}
	if _, err := os.Stat(filepath.Join(dir, "latest.html")); err != nil {
		t.Errorf("page: %v", err)
	}
	// A step that does not work: what was measured is there all the same.
	code, _, errOut = runBench(t, "suite", "--smoke", "--only", "put,binary", "--out", path, "--dir", dir, "--etcd-binary", filepath.Join(dir, "absent"))
	if code != cli.ExitFailure || !strings.Contains(errOut, "step put") {
		t.Errorf("without etcd: got exit code %d and %q", code, errOut)
	}
	if report, err = bench.ReadReport(path); err != nil || len(report.Runs) != 1 || len(report.Failures) != 1 {
		t.Errorf("without etcd: got %+v and error %v", report, err)
	}
	if code, _, _ := runBench(t, "suite", "--only", "dance"); code != cli.ExitUsage {
		t.Errorf("unknown step: got exit code %d, want %d", code, cli.ExitUsage)
	}
}
