package main

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/classes/modules"
	"github.com/oprc/oprc-pm/internal/config"
)

// withModule writes a module, and returns a persistent class that runs it, and the node's copy to be.
func (s *edgeSites) withModule(content string) (file, stored string) {
	s.t.Helper()
	path := writeBelow(s.t, s.t.TempDir(), "m.wasm", wasmHeader+content)
	return strings.Replace(persistentShop, `container_image: "img:1"`, "wasm_module_url: "+path, 1),
		filepath.Join(s.cfg.Scripts.ArtifactDir, "wasm-modules", modules.IDOf([]byte(wasmHeader+content))+".wasm")
}

func startWithModules(t *testing.T, room int) *edgeSites {
	t.Helper()
	return startEdgeSites(t, func(c *config.Config) { c.Scripts.ArtifactDir, c.Scripts.ArtifactMaxBytes = t.TempDir(), room })
}

func (s *edgeSites) metrics() string {
	s.t.Helper()
	response, err := httpClient(s.t).Get(s.server + "/metrics")
	if err != nil {
		s.t.Fatal(err)
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body) // the caller looks for a line
	return string(text)
}

// Fault: The only copy of a module that a deployment needs is damaged.
// Expected: The backup fails but has the documents, the operator is told, and the class goes on.
func TestLostModuleIsTold(t *testing.T) { inBubble(t, testLostModuleIsTold) }

func testLostModuleIsTold(t *testing.T) {
	s := startWithModules(t, 1<<20)
	file, stored := s.withModule("one")
	s.run(cli.ExitOK, file, "apply -f - --wait=1m")
	exported, backup := filepath.Join(t.TempDir(), "all.yml"), filepath.Join(t.TempDir(), "pm.backup")
	contains(t, s.run(cli.ExitOK, "", "export -f "+exported), "names 1 module", "snapshot save")
	if got := s.run(cli.ExitOK, "", "import -f "+exported); strings.Contains(got, "snapshot save") {
		t.Errorf("the import warns of a module that is there:\n%s", got)
	}
	if err := os.Truncate(stored, 4); err != nil {
		t.Fatal(err)
	}
	contains(t, s.run(cli.ExitOK, "", "import -f "+exported), "names 1 module", "snapshot save")
	contains(t, s.run(cli.ExitFailure, "", "cluster snapshot save "+backup), "has the documents, but is not whole", "no objects")
	s.run(cli.ExitFailure, "", "cluster snapshot inspect "+backup)
	s.run(cli.ExitFailure, "", "cluster snapshot inspect -o json "+backup)
	s.run(cli.ExitOK, "", "cluster snapshot save -")
	contains(t, s.run(cli.ExitConflict, "", "rollout restart D"), "no node has module")
	s.until("get events --kind node", "ModulesMissing")
	contains(t, s.metrics(), "oprc_modules_missing 1\n")
	s.run(cli.ExitOK, "", "invoke D f --object o")

	s.run(cli.ExitOK, file, "apply -f -")
	s.until("get events --kind node", "ModulesComplete")
	s.run(cli.ExitOK, "", "cluster snapshot save "+backup)
}

// Fault: A change, and an undo, name a module of the control plane that no node has.
// Expected: The data grid that works goes on.
func TestChangeToAMissingModuleWaits(t *testing.T) { inBubble(t, testChangeToAMissingModuleWaits) }

func testChangeToAMissingModuleWaits(t *testing.T) {
	s := startWithModules(t, 1<<20)
	first, stored := s.withModule("one")
	second, _ := s.withModule("two")
	s.run(cli.ExitOK, first, "apply -f - --wait=1m")
	exported := s.run(cli.ExitOK, "", "get package shop -o yaml")
	s.run(cli.ExitOK, second, "apply -f - --wait=1m")
	if err := os.Remove(stored); err != nil {
		t.Fatal(err)
	}
	contains(t, s.run(cli.ExitConflict, "", "rollout undo D"), "revision 1 can't run")
	s.run(cli.ExitOK, exported, "apply -f - --allow stale:shop")
	contains(t, s.until("describe deployment D", "ModuleMissing"), "what runs goes on: no node has module")
	s.run(cli.ExitOK, "", "invoke D f --object o")
	s.run(cli.ExitOK, second, "apply -f - --wait=1m")
	contains(t, s.run(cli.ExitOK, "", "rollout status D"), "revision 2")
}

func TestPruneModules(t *testing.T) {
	t.Parallel()
	s := startWithModules(t, 1<<20)
	var paths []string
	for _, name := range []string{"named", "old", "new", "asked for again"} {
		file, stored := s.withModule(name + strings.Repeat("x", 220_000))
		s.run(cli.ExitOK, strings.NewReplacer("name: shop", "name: p"+name[:3], "deployments:", "#").Replace(file), "apply -f -")
		if paths = append(paths, stored); name != "named" {
			s.run(cli.ExitOK, "", "delete package p"+name[:3])
		}
		if name != "new" {
			if err := os.Chtimes(stored, time.Time{}, time.Now().Add(-25*time.Hour)); err != nil {
				t.Fatal(err)
			}
		}
		if name == "asked for again" {
			s.run(cli.ExitOK, file, "apply -f - --dry-run=server")
		}
	}
	contains(t, s.until("get events --kind node", "ModuleRoomLow"), "prune-modules")
	contains(t, s.run(cli.ExitOK, "", "cluster prune-modules --dry-run"), "would remove 1 module", "keeps 2 more")
	contains(t, s.run(cli.ExitOK, "", "cluster prune-modules"), "removed 1 module")
	for i, path := range paths {
		if _, err := os.Stat(path); errors.Is(err, os.ErrNotExist) != (i == 1) {
			t.Errorf("module %d: got %v, want that only the old one without a name is gone", i, err)
		}
	}
}
