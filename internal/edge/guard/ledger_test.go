package guard

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Fault: A journal can't be synced at the end of a delivery.
// Expected: The ledger stays as it was.
func TestALedgerFollowsTheJournals(t *testing.T) {
	t.Parallel()
	s := source{dir: t.TempDir()}
	if err := s.SetLedger("first"); err != nil {
		t.Fatal(err)
	}
	// Not even root can read a folder whose path is too long.
	root, err := os.OpenRoot(s.dir)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = root.Close() }()
	if err := root.MkdirAll(filepath.Join(slices.Repeat([]string{strings.Repeat("x", 200)}, 25)...), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := s.SetLedger("second"); err == nil || s.Ledger() != "first" {
		t.Errorf("got %v, and the ledger %q", err, s.Ledger())
	}
}
