package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// TestFirstPackage applies the package of the tutorial as the tutorial does: it runs, and nothing
// in it is warned of.
func TestFirstPackage(t *testing.T) {
	t.Parallel()
	tutorial, err := os.ReadFile("../../docs/tutorial.md")
	if err != nil {
		t.Fatal(err)
	}
	block := regexp.MustCompile("(?s)```yaml\n(name: hello.*?)```").FindSubmatch(tutorial)
	if block == nil {
		t.Fatal("docs/tutorial.md has no package hello")
	}
	ready := filepath.Join(t.TempDir(), "ready.json")
	dev := inBackground(t, nil, "dev", "--as", "platform", "--data-dir", t.TempDir(), "--http-addr", "127.0.0.1:0", "--ready-file", ready)
	waitForText(t, &dev.out, "The node is up")
	r := oprc(t, "http://"+awaitReadyFile(t, ready).HTTPAddr, string(block[1]), "apply", "-f", "-", "--strict", "--wait=1m").want(t, cli.ExitOK)
	contains(t, r.out, "package/hello created", "deployment/hello created")
	if strings.Contains(r.err, "warning") {
		t.Errorf("a newcomer's first package is warned of: %s", r.err)
	}
}
