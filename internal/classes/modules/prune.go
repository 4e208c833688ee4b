package modules

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// PruneAge is how long a module that no document refers to is kept, counted from when a client last uploaded it or
// asked for its status. A client uploads a module before it stores the document that refers to it.
const PruneAge = 24 * time.Hour

// Prune removes this node's modules that no document refers to and that are older than PruneAge. The argument names
// lists the referenced modules, and must come from a linearizable read.
func (s *Store) Prune(names References, dryRun bool) (model.PrunedModules, error) {
	pruned := model.PrunedModules{Modules: []string{}}
	sizes, err := s.cfg.Folder.Sizes()
	for _, id := range slices.Sorted(maps.Keys(sizes)) {
		info, gone := os.Stat(s.cfg.Folder.path(id))
		switch {
		case gone != nil, names.named[id]:
			continue
		case time.Since(info.ModTime()) < PruneAge:
			pruned.Spared++
			continue
		case dryRun:
		default:
			if err := os.Remove(s.cfg.Folder.path(id)); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return pruned, diskError(err)
			}
			s.deps.Logger.Info("a module that nothing names was removed", "module", id, "size", sizes[id])
		}
		pruned.Modules, pruned.Bytes = append(pruned.Modules, id), pruned.Bytes+sizes[id]
	}
	return pruned, err
}

// UsedBytes returns how many bytes of Config.MaxBytes this node's modules take.
func (s *Store) UsedBytes() (used int64) {
	sizes, _ := s.cfg.Folder.Sizes() // an upload says why the folder can't be read
	for _, size := range sizes {
		used += size
	}
	return used
}
