package backup

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/internal/destination"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// Equal settings don't prove that nodes share a destination, because each machine may have its own directory with that
// path. Backups would then be scattered over the disks of successive leaders. So each node writes a file with its id to
// the destination, and checks for the files of the other nodes. This needs no call between nodes, and keeps working
// while a node is down.

const (
	// nodesFolder holds the file that each node writes. The path is relative to the folder of the object backups.
	nodesFolder = "../nodes"
	// sharingCheckInterval is how often a node checks for new nodes and their files. While a file is missing, the
	// interval doubles up to maxSharingCheckInterval.
	sharingCheckInterval, maxSharingCheckInterval = 2 * time.Second, 30 * time.Second
	// missesBeforeWarning is how many checks may miss a node's file before a warning is logged. This gives a starting
	// node about half a minute to write its file.
	missesBeforeWarning = 4
)

// SharedDestinationCheck finds out whether all nodes see the same destination. It is safe for concurrent use.
type SharedDestinationCheck struct {
	Archive *Archive
	// Nodes returns the id of this node, and those of the others. It must not block.
	Nodes func() (own string, others []string)
	// OnShared is called when all nodes have been seen at the destination, after some were missing.
	OnShared func(context.Context)

	// mu guards seen, which lists the ids of the nodes whose files are at the destination. The slice is replaced, never
	// modified.
	mu   sync.Mutex
	seen []string
}

// ProblemReason returns the reason why the default backups (those of deployments that configure none) cannot begin:
// there is no destination, or not all nodes were seen there. Otherwise it returns "". The dispatcher calls it.
func (s *SharedDestinationCheck) ProblemReason() string {
	switch {
	case s.Archive.CheckConfigured() != nil:
		return model.ReasonNoBackupDestination
	case len(s.missing()) > 0:
		return model.ReasonDestinationNotShared
	}
	return ""
}

// missing returns the other nodes that were not seen at the destination.
func (s *SharedDestinationCheck) missing() []string {
	_, others := s.Nodes()
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(others), func(id string) bool { return slices.Contains(s.seen, id) })
}

// Run keeps the result of ProblemReason up to date, until ctx ends. In a single-node control plane, it writes nothing.
func (s *SharedDestinationCheck) Run(ctx context.Context) {
	for misses := 0; s.Archive.CheckConfigured() == nil && ctx.Err() == nil; wait.For(ctx, wait.Backoff(misses, sharingCheckInterval, maxSharingCheckInterval)) {
		var err error
		wasMissing := len(s.missing()) > 0
		if wasMissing {
			err = s.writeAndListNodeFiles(ctx)
		}
		switch missing := s.missing(); {
		case len(missing) > 0:
			if misses++; misses == missesBeforeWarning {
				s.Archive.Logger.Warn("no default backups of objects begin, because some nodes were not seen at the destination", "node_ids", missing, "err", err)
			}
		case wasMissing, misses > 0: // the missing node may also have left
			misses = 0
			s.OnShared(ctx)
		}
	}
}

// writeAndListNodeFiles writes this node's file if it is missing, and records which nodes have files. It checks only
// the last destination, because that destination also receives the changed objects that are collected between backups,
// and is enough for a restore.
func (s *SharedDestinationCheck) writeAndListNodeFiles(ctx context.Context) error {
	const text = "The node with this id sees this destination.\n"
	place := feedPlace{s.Archive, s.Archive.Destinations[len(s.Archive.Destinations)-1], nodesFolder}
	files, err := place.List(ctx)
	if err != nil {
		return err
	}
	if own, _ := s.Nodes(); !slices.ContainsFunc(files, func(f destination.File) bool { return f.Name == own }) {
		if err := place.Put(ctx, own, []byte(text)); err != nil {
			return err
		}
	}
	seen := make([]string, len(files))
	for i, f := range files {
		seen[i] = f.Name
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seen = seen
	return nil
}
