package main

import (
	"path/filepath"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// Fault: a development node starts in a directory of the other kind, or in one that is in use.
// Expected: it refuses, and the directory still works for its own kind.
func TestDevKeepsTheKindOfItsDirectory(t *testing.T) {
	t.Parallel()
	for _, kind := range []struct{ own, other, advice string }{
		{"--as=", "--as=platform", "was made without --as platform"},
		{"--as=platform", "--as=", "was made with --as platform"},
	} {
		args := []string{"dev", "--data-dir", filepath.Join(t.TempDir(), "data"), "--http-addr", "127.0.0.1:0"}
		for range 2 {
			dev := inBackground(t, nil, append(args, kind.own)...)
			waitForText(t, &dev.out, "The node is up")
			if kind.own == "--as=platform" {
				contains(t, oprc(t, "", "", append(args, kind.own)...).want(t, cli.ExitFailure).err, "in use by another process")
			}
			dev.end(t)
			contains(t, oprc(t, "", "", append(args, kind.other)...).want(t, cli.ExitUsage).err, kind.advice)
		}
	}
	contains(t, oprc(t, "", "", "dev", "--as", "real").want(t, cli.ExitUsage).err, "--as must be platform")
}
