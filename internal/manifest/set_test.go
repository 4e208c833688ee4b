package manifest_test

import (
	"testing"

	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
)

// TestTwiceListsTheFirstRepeats keeps the error short.
//
// Fault: A set describes one package a thousand times.
// Expected: Only 100 repeats are listed.
func TestTwiceListsTheFirstRepeats(t *testing.T) {
	t.Parallel()
	set := manifest.Set{Packages: make([]model.Package, 1_000)}
	if got := len(set.Duplicates()); got != 100 {
		t.Errorf("got %d problems, want 100", got)
	}
}
