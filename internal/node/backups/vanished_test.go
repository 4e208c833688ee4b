package backups

import (
	"io"
	"net/http"
	"os"
	"slices"
	"testing"
)

// Fault: the directory is unmounted between two backups, and the node restarts before each.
// Expected: the second one is made, with one Warning.
func TestAVanishedBackupIsReported(t *testing.T) {
	t.Parallel()
	dir, s, memory := t.TempDir(), newStore(t, 1), t.TempDir()+"/last"
	for i, want := range [][]string{nil, nil, {ReasonVanished}, {ReasonVanished}} {
		m := newManager(t, s, func(c *Config) { c.Count, c.LastBackupsFile = 1, memory }, NewDirectory(dir))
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

func TestAFileInGlacierIsKnownAsSuch(t *testing.T) {
	t.Parallel()
	server := startS3(t)
	for code, want := range map[string]bool{"InvalidObjectState": true, "AccessDenied": false} {
		server.answering(func(w http.ResponseWriter, _ *http.Request) bool {
			http.Error(w, "<Error><Code>"+code+"</Code></Error>", http.StatusForbidden)
			return true
		})
		file, err := server.destination(t).Open(t.Context(), "name")
		if err == nil {
			_, err = io.ReadAll(file)
			_ = file.Close()
		}
		if err == nil || IsArchived(err) != want {
			t.Errorf("%s: got %v", code, err)
		}
	}
}
