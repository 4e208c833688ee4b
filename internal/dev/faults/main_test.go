//go:build linux

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Fault: A round fails, and the terminal's output is lost.
// Expected: The folder that is kept says what was found.
func TestVerdictIsKept(t *testing.T) {
	t.Parallel()
	const verdict = "FOUND in round 2\n"
	dir := t.TempDir()
	var out strings.Builder
	if err := report(&out, dir, verdict); err != nil {
		t.Fatal(err)
	}
	kept, err := os.ReadFile(filepath.Join(dir, "verdict.txt"))
	if err != nil || string(kept) != verdict || !strings.Contains(out.String(), verdict) {
		t.Errorf("kept %q (%v) and printed %q, want %q in both", kept, err, out.String(), verdict)
	}
}
