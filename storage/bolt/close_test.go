package bolt_test

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/storage/bolt"
)

// If Close times out while it writes the file, it stops writing. The file is then as a killed
// process would leave it.
func TestCloseWithin(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "state.db")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var asked []string
	db, err := bolt.Open(bolt.Config{Path: path, Fault: func(op, _ string) error {
		if op == "writeout" {
			cancel()
		}
		if op == "writeout" || op == "sync" {
			asked = append(asked, op)
		}
		return nil
	}})
	if err != nil {
		t.Fatal(err)
	}
	// More than two parts of it.
	set(t, db, "k", strings.Repeat("x", 20<<20), bolt.Meta{Index: 7})
	synced, err := db.CloseWithin(ctx)
	if synced || err != nil {
		t.Errorf("close: synced %v, error %v, want neither", synced, err)
	}
	if want := []string{"writeout"}; !slices.Equal(asked, want) {
		t.Errorf("asked of the disk: %v, want %v", asked, want)
	}
	db = open(t, path)
	want(t, db, "k", strings.Repeat("x", 20<<20), 7)
	if synced, err := db.CloseWithin(t.Context()); !synced || err != nil {
		t.Errorf("close with time: synced %v, error %v", synced, err)
	}
}
