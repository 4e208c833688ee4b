package instrument

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// PlantedBug is a bug that is introduced on purpose, to check that the fault tests find it.
type PlantedBug struct {
	// Name selects the bug on the command line, and Description says what goes wrong.
	Name, Description string
	// The bug is introduced by replacing the source text Old with New in File of Package.
	Package, File, Old, New string
}

// PlantedBugs returns all bugs that can be introduced on purpose.
func PlantedBugs() []PlantedBug { return planted }

const (
	raftLibrary = "github.com/hashicorp/raft"
	walSegments = "github.com/hashicorp/raft-wal/segment"
	fsmPackage  = "github.com/oprc/oprc-pm/fsm"
)

var planted = []PlantedBug{
	{
		"sync-left-out", "the log is not synced",
		walSegments, "writer.go", "if err := w.wf.Sync(); err != nil {", "if err := error(nil); err != nil {",
	},
	{
		"vote-forgotten", "a server votes for everybody who asks in one term",
		raftLibrary, "raft.go", "if lastVoteTerm == req.Term && lastVoteCandBytes != nil {", "if lastVoteTerm > req.Term && lastVoteCandBytes != nil {",
	},
	{
		"committed-early", "an entry counts as committed when one server has it",
		raftLibrary, "commitment.go", "matched[(len(matched)-1)/2]", "matched[len(matched)-1]",
	},
	{
		"stale-read", "a read does not wait for the writes before it",
		"github.com/oprc/oprc-pm/cluster", "view.go", "if n.fsm.AppliedIndex() < index {", "if false {",
	},
	{
		"request-forgotten", "a write that is sent again is made again",
		fsmPackage, "requests.go", "index, known := t.index[id]\n", "index, known := t.index[id]\n\tknown = false\n",
	},
	{
		"entry-left-out", "a server does not apply the first of many entries",
		fsmPackage, "apply.go", "if entry.Index <= m.Index {", "if entry.Index <= m.Index || i == 0 && len(entries) > 2 {",
	},
	{
		"pages-trusted", "the state file is used after a loss of power",
		fsmPackage, "boot.go", "return m.previous == cleanMark ||", "return m.previous != \"\" ||",
	},
	{
		"event-left-out", "watchers are not told of one change in fifty",
		fsmPackage, "apply.go", "f.history.Append(c.index, c.events)", "if c.index%50 != 0 {\n\t\t\tf.history.Append(c.index, c.events)\n\t\t}",
	},
	{
		"unit-forgotten", "a unit counts as deleted when its cluster did not answer",
		"github.com/oprc/oprc-pm/crm/dispatch", "perform.go", "o = makeCall(ctx, cluster, c)\n",
		"o = makeCall(ctx, cluster, c)\n\tif c.call == decision.CallDelete {\n\t\to.Err = nil\n\t}\n",
	},
	{
		"problems-unsaid", "the health has no problem of the control plane as a whole",
		"github.com/oprc/oprc-pm/storage", "clusterhealth.go", `if problem != "" {`, "if false {",
	},
	{
		"term-left-out", "clusters are not told which leader calls",
		"github.com/oprc/oprc-pm/crm/dispatch", "caller.go", "Term: fence, Generation: d.Generation,", "Generation: d.Generation,",
	},
}

// plant introduces the named bug into the build.
func (o *overlay) plant(name string, packages []goPackage) error {
	for _, fault := range planted {
		if fault.Name != name {
			continue
		}
		for _, p := range packages {
			switch {
			case p.ImportPath != fault.Package:
			case p.Module.Main:
				return o.change(filepath.Join(p.Dir, fault.File), fault.Old, fault.New)
			default:
				return o.plantInLibrary(fault, p)
			}
		}
		return fmt.Errorf("the program has no package %s", fault.Package)
	}
	return fmt.Errorf("there is no planted fault %q", name)
}

// plantInLibrary builds the program with a modified copy of a library, because the go command does
// not apply overlays to its module cache.
func (o *overlay) plantInLibrary(fault PlantedBug, p goPackage) error {
	copied := filepath.Join(o.dir, "library")
	if err := os.CopyFS(copied, os.DirFS(p.Module.Dir)); err != nil {
		return err
	}
	below, err := filepath.Rel(p.Module.Dir, p.Dir)
	if err != nil {
		return err
	}
	path := filepath.Join(copied, below, fault.File)
	if err := os.Chmod(path, 0o600); err != nil {
		return err
	}
	if err := replaceOnce(path, path, fault.Old, fault.New); err != nil {
		return err
	}
	return o.useLibrary(p.Module.Path, copied)
}

// useLibrary writes a go.mod, and its go.sum, that replace a module with another directory.
func (o *overlay) useLibrary(module, dir string) error {
	root, err := moduleRoot()
	if err != nil {
		return err
	}
	mod, err := os.ReadFile(filepath.Join(root, "go.mod"))
	if err != nil {
		return err
	}
	sums, err := os.ReadFile(filepath.Join(root, "go.sum"))
	if err != nil {
		return err
	}
	o.modFile = filepath.Join(o.dir, "planted.mod")
	return errors.Join(
		os.WriteFile(o.modFile, fmt.Appendf(mod, "\nreplace %s => %s\n", module, dir), 0o600),
		os.WriteFile(filepath.Join(o.dir, "planted.sum"), sums, 0o600))
}
