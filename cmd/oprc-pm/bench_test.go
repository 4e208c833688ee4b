package main

import (
	"bytes"
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/bench"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// runBench runs the program with the arguments given.
func runBench(t *testing.T, args ...string) (code int, out, errOut string) {
	t.Helper()
	var stdout, stderr bytes.Buffer
	code = run(t.Context(), append([]string{"bench"}, args...), strings.NewReader(""), &stdout, &stderr, nil)
	return code, stdout.String(), stderr.String()
}

func TestBenchUsage(t *testing.T) {
	t.Parallel()
	for name, args := range map[string][]string{
		"vs":           {"--vs", "oracle"},
		"vs_twice":     {"--vs", "etcd,etcd"},
		"target":       {"--target", "oracle"},
		"no_server":    {"--target", "etcd"},
		"workload":     {"--workload", "dance"},
		"rate":         {"--rate", "-1"},
		"output":       {"-o", "yaml"},
		"argument":     {"more"},
		"suite_output": {"suite", "-o", "wide"},
		"one_report":   {"compare", "a.json"},
		"no_nodes":     {"orchestrate", "--nodes", "0"},
		"few_clusters": {"orchestrate", "--clusters", "1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if code, _, errOut := runBench(t, args...); code != cli.ExitUsage {
				t.Errorf("got exit code %d and %q, want %d", code, errOut, cli.ExitUsage)
			}
		})
	}
}

func TestBenchCompare(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "a.json")
	report := bench.NewReport("1.2.3", time.Now())
	report.Runs = []bench.Run{{Name: "get, 1 node", Subjects: []bench.SubjectReport{{
		Name: "stale", OpsPerSecond: bench.Spread{Min: 1, Median: 2, Max: 3}, Histogram: new(bench.Histogram),
	}}}}
	if err := report.WriteFile(path); err != nil {
		t.Fatal(err)
	}
	code, out, errOut := runBench(t, "compare", path, path)
	if code != cli.ExitOK || !strings.Contains(out, "get, 1 node: stale") {
		t.Errorf("got exit code %d, %q, %q", code, out, errOut)
	}
	code, out, _ = runBench(t, "compare", "-o", "json", path, path)
	var comparison bench.Comparison
	if err := json.Unmarshal([]byte(out), &comparison); code != cli.ExitOK || err != nil || comparison.Rows[0].Ops != 1 {
		t.Errorf("got exit code %d and %q", code, out)
	}
	if code, _, errOut := runBench(t, "compare", path, path+".absent"); code != cli.ExitFailure || errOut == "" {
		t.Errorf("absent: got exit code %d and %q", code, errOut)
	}
}

// A missing etcd is reported before anything is started or stored.
func TestBenchLooksForEtcdFirst(t *testing.T) {
	t.Parallel()
	code, _, said := runBench(t, "--local", "1", "--vs", "etcd", "--etcd-binary", filepath.Join(t.TempDir(), "absent"))
	if code != cli.ExitFailure || !strings.HasPrefix(said, "error: find etcd") {
		t.Errorf("got exit code %d and %q, want only the error", code, said)
	}
}
