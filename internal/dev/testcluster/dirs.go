package testcluster

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/oprc/oprc-pm/cluster/datadir"
)

// StoppedNode returns the directory of a single node that was shut down cleanly, with a snapshot
// and log entries after it.
func StoppedNode(t testing.TB, c *Cluster) string {
	t.Helper()
	for i := range 40 {
		MustPut(t, c.Node(0), fmt.Sprintf("p%d", i%7), fmt.Sprint(i))
	}
	if _, err := c.Node(0).Compact(t.Context()); err != nil {
		t.Fatal(err)
	}
	for i := range 10 {
		MustPut(t, c.Node(0), fmt.Sprintf("q%d", i), fmt.Sprint(i))
	}
	c.Stop(0)
	return c.Config(0).DataDir
}

// MustCheck checks a stopped node's directory.
func MustCheck(t testing.TB, dir string) datadir.CheckReport {
	t.Helper()
	report, err := datadir.Check(dir)
	if err != nil {
		t.Fatal(err)
	}
	return report
}

// Copied returns a copy of a directory, for a test to damage.
func Copied(t testing.TB, dir string) string {
	t.Helper()
	to := filepath.Join(t.TempDir(), "node")
	if err := os.CopyFS(to, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	return to
}
