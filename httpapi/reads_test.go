package httpapi

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestReadsPassOneFunction: handlers read through request.view, which shows callers only what they
// may read. The exceptions are listed here, with reasons.
func TestReadsPassOneFunction(t *testing.T) {
	t.Parallel()
	reasons := map[string]string{
		"request.go":         "it is request.view",
		"list.go":            "the rest of a long list, through Server.shown",
		"wait.go":            "what a waiting client is told, through Server.shown",
		"watch.go":           "it reads nothing but the index",
		"platformsummary.go": "it is for who has a role for all projects",
		"tenant.go":          "it finds out what may be said of a document",
		"collections.go":     "it looks for a name in other projects, and tells a tenant only that it is there",
	}
	files, err := filepath.Glob("*.go")
	if err != nil || len(files) < 50 {
		t.Fatalf("got sources %v (%v)", files, err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.HasSuffix(file, "_test.go") && strings.Contains(string(text), "deps.Store.View(") != (reasons[file] != "") {
			t.Errorf("%s reads past request.view, or does so no longer", file)
		}
	}
}
