package testcluster

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/oprc/oprc-pm/cluster/datadir"
)

// StoppedNodeDir returns the directory of a single node that was shut down cleanly, with a snapshot
// and log entries after it.
func StoppedNodeDir(t testing.TB, c *Cluster) string {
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

// MustCheck runs datadir.Check on a stopped node's directory, and fails the test if that returns an error.
func MustCheck(t testing.TB, dir string) datadir.CheckReport {
	t.Helper()
	report, err := datadir.Check(dir)
	if err != nil {
		t.Fatal(err)
	}
	return report
}

// CopyDir returns a copy of a directory, for a test to damage.
func CopyDir(t testing.TB, dir string) string {
	t.Helper()
	to := filepath.Join(t.TempDir(), "node")
	if err := os.CopyFS(to, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	return to
}
