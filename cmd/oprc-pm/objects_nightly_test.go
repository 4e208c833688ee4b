package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/wait"
)

// Fault: A job exports each day's sales into one directory. On Sunday one shop is closed, and another one is offline.
// Expected: No shop's file has Saturday's sales. A whole export still outranks an empty one.
func TestADirectoryHasTheSalesOfOneDay(t *testing.T) { inBubble(t, testADirectoryHasTheSalesOfOneDay) }

func testADirectoryHasTheSalesOfOneDay(t *testing.T) {
	s, dir := startShops(t), t.TempDir()
	export := "objects export till --all-clusters -f " + dir
	s.run(cli.ExitOK, "invoke till sell --object r-saturday-1 --all-clusters")
	s.run(cli.ExitOK, export+" --prefix r-saturday")
	s.run(cli.ExitOK, "invoke till sell --object r-sunday-1 --cluster a")
	s.cutOff("c")
	contains(t, s.run(cli.ExitUnavailable, export+" --prefix r-Saturday"), "c.jsonl is from an earlier export")
	contains(t, s.run(cli.ExitUnavailable, export+" --prefix r-sunday"), "done in 2 of 3", `with the prefix "r-saturday", so it is now`)
	for name, want := range map[string]string{"a.jsonl": "r-sunday-1", "b.jsonl": `{"count":0}`, "c.jsonl.old": "r-saturday-1"} {
		if got, err := os.ReadFile(filepath.Join(dir, name)); err != nil || !strings.Contains(string(got), want) {
			t.Errorf("%s: got %s (%v), want %s", name, got, err, want)
		}
	}
	if _, err := os.Stat(filepath.Join(dir, "c.jsonl")); err == nil {
		t.Error("the offline shop still has a file")
	}

	s.run(cli.ExitUnavailable, export)
	contains(t, s.run(cli.ExitFailure, export+" --prefix r-monday"), "has some, so the file is unchanged", "failed: a,b")
}

func TestAnExportNamesItsBackup(t *testing.T) { inBubble(t, testAnExportNamesItsBackup) }

func testAnExportNamesItsBackup(t *testing.T) {
	s := startShops(t)
	s.await("objects backups till --cluster a", "scheduled")
	s.run(cli.ExitOK, "invoke till sell --object r-1 --cluster a")
	id := strings.Fields(strings.SplitAfter(s.run(cli.ExitOK, "objects backups till --cluster a --now"), "backup ")[1])[0]
	wait.For(t.Context(), 2*time.Minute)
	for _, verb := range []string{"export", "import"} {
		contains(t, s.run(cli.ExitOK, "objects "+verb+" till --cluster a --from-backup latest"), "from backup "+id+", made 2m ago")
	}
}
