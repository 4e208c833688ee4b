package benchcmd

import (
	"slices"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// TestBenchEnv: what configures a node must not reach the nodes that are
// measured.
func TestBenchEnv(t *testing.T) {
	t.Parallel()
	p := commands{&cli.Env{Environ: []string{"PATH=/bin", "OPRC_JOIN=n1", "GOGC=200", "SERVER_PORT=1", "STORAGE_TYPE=memory", "GODEBUG=x=1"}}}
	if got, want := p.benchEnv(), []string{"PATH=/bin", "GOGC=200", "GODEBUG=x=1"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestBenchCommandLine(t *testing.T) {
	t.Parallel()
	got := benchCommandLine([]string{"bench", "--out", "/x/a.json", "--local", "3", "-o", "json", "--dir=/x", "--workload=put", "--out=b"})
	if want := "oprc-pm bench --local 3 --workload=put"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestReportHasNoPassword(t *testing.T) {
	t.Parallel()
	if line := benchCommandLine([]string{"bench", "--server", "http://me:s3cret@a"}); strings.Contains(line, "s3cret") {
		t.Errorf("a report has %q", line)
	}
}
