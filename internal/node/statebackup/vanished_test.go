package statebackup

import (
	"os"
	"slices"
	"testing"

	"github.com/oprc/oprc-pm/internal/destination"
)

// Fault: the directory is unmounted between two backups, and the node restarts before each.
// Expected: the second one is made, with one Warning.
func TestAVanishedBackupIsReported(t *testing.T) {
	t.Parallel()
	dir, s, memory := t.TempDir(), newStore(t, 1), t.TempDir()+"/last"
	for i, want := range [][]string{nil, nil, {ReasonBackupVanished}, {ReasonBackupVanished}} {
		m := newManager(t, s, func(c *Config) { c.Count, c.LastBackupsFile = 1, memory }, destination.NewDirectory(dir))
		if _, err := m.Run(t.Context()); err != nil || !slices.Equal(reasons(t, s), want) {
			t.Errorf("backup %d: got %v and the events %q, want %q", i+1, err, reasons(t, s), want)
		}
		if i == 1 {
			if err := os.RemoveAll(dir); err != nil {
				t.Fatal(err)
			}
		}
	}
}
