package guard

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/model"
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

// Fault: The folder of a data grid is emptied, and the guard's own files stay.
// Expected: After the next start, nothing counts as delivered.
func TestALedgerEndsWithTheObjects(t *testing.T) {
	t.Parallel()
	s := source{dir: t.TempDir()}
	cfg := Config{Dir: s.dir, Sync: model.SyncPeriodic, Logger: slog.New(slog.DiscardHandler)}
	shard := filepath.Join(s.dir, "shard")
	if err := errors.Join(s.SetLedger("delivered"), os.Mkdir(shard, 0o700), os.WriteFile(filepath.Join(shard, "0"+journalSuffix), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	Prepare(t.Context(), cfg, "")
	if got := s.Ledger(); got != "delivered" {
		t.Errorf("with objects, the ledger is %q", got)
	}
	if err := os.RemoveAll(shard); err != nil {
		t.Fatal(err)
	}
	Prepare(t.Context(), cfg, "")
	if got := s.Ledger(); got != "" {
		t.Errorf("without objects, the ledger is %q", got)
	}
}
