package datadir

import (
	"io/fs"
	"log/slog"
	"os"

	"github.com/hashicorp/raft"
)

// unfinished matches the files that a process leaves when it is killed while writing. They are
// never used again: the next write starts over, and each snapshot gets a new name.
var unfinished = []string{"*.json.tmp", "recover.tmp", "raft/*.compact", SnapsDir + "/*.tmp"}

// removeUnfinished deletes those files to free their space. A file that cannot be removed does no
// harm.
func (d *Dir) removeUnfinished(logger *slog.Logger) {
	for _, pattern := range unfinished {
		names, _ := fs.Glob(os.DirFS(d.Path), pattern) // the patterns are valid
		for _, name := range names {
			if err := os.RemoveAll(d.File(name)); err != nil {
				logger.Warn("what a killed process left was not removed", "path", d.File(name), "err", err)
				continue
			}
			logger.Info("removed what a killed process left", "path", d.File(name))
		}
	}
}

// tidySnapshots removes the partial files of a canceled snapshot. The library's store leaves them
// when the disk is full, which keeps it full.
type tidySnapshots struct {
	raft.SnapshotStore
	dir *Dir
}

// Create implements raft.SnapshotStore.
func (s *tidySnapshots) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration,
	configurationIndex uint64, trans raft.Transport,
) (raft.SnapshotSink, error) {
	sink, err := s.SnapshotStore.Create(version, index, term, configuration, configurationIndex, trans)
	if err != nil {
		return nil, err
	}
	return &tidySink{sink, s.dir.File(SnapsDir, sink.ID()+".tmp")}, nil
}

type tidySink struct {
	raft.SnapshotSink
	path string
}

// Cancel implements raft.SnapshotSink.
func (s *tidySink) Cancel() error {
	if err := s.SnapshotSink.Cancel(); err == nil {
		return nil
	}
	return os.RemoveAll(s.path) // the reason for canceling is already known
}
