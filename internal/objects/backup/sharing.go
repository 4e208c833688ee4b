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

// Equal settings don't prove that nodes share a destination, because each machine may have a directory of that name.
// Backups would then be scattered over the leaders' disks. So each node leaves a file there, and looks for those of the
// others. That needs no call between nodes, and still holds while one of them is down.

const (
	// nodesFolder has those files. It is beside the folder of the objects.
	nodesFolder = "../nodes"
	// sharingLook is how often a node looks for new nodes, and for their files. The pause doubles up to
	// longestSharingPause while one is missing.
	sharingLook, longestSharingPause = 2 * time.Second, 30 * time.Second
	// missesBeforeWarning gives a node that starts about half a minute to leave its file.
	missesBeforeWarning = 4
)

// Sharing finds out whether all nodes see the same destination. It is safe for concurrent use.
type Sharing struct {
	Archive *Archive
	// Nodes returns the id of this node, and those of the others. It must not block.
	Nodes func() (own string, others []string)
	// Shared is called when Trouble has ended.
	Shared func(context.Context)

	// mu guards seen, which has the ids at the destination. It is replaced, never changed.
	mu   sync.Mutex
	seen []string
}

// Trouble implements dispatch.Deps.DestinationTrouble.
func (s *Sharing) Trouble() string {
	switch {
	case s.Archive.Configured() != nil:
		return model.ReasonNoBackupDestination
	case len(s.missing()) > 0:
		return model.ReasonDestinationNotShared
	}
	return ""
}

// missing returns the other nodes that were not seen at the destination.
func (s *Sharing) missing() []string {
	_, others := s.Nodes()
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(others), func(id string) bool { return slices.Contains(s.seen, id) })
}

// Run keeps Trouble up to date, until ctx ends. A node that is alone writes nothing.
func (s *Sharing) Run(ctx context.Context) {
	for misses := 0; s.Archive.Configured() == nil && ctx.Err() == nil; wait.For(ctx, wait.Backoff(misses, sharingLook, longestSharingPause)) {
		var err error
		wasMissing := len(s.missing()) > 0
		if wasMissing {
			err = s.look(ctx)
		}
		switch missing := s.missing(); {
		case len(missing) > 0:
			if misses++; misses == missesBeforeWarning {
				s.Archive.Logger.Warn("no default backups of objects begin, because some nodes were not seen at the destination", "node_ids", missing, "err", err)
			}
		case wasMissing, misses > 0: // the missing node may also have left
			misses = 0
			s.Shared(ctx)
		}
	}
}

// look leaves this node's file, and lists the others. It takes the last destination, which gets the changes, and is
// enough for a restore.
func (s *Sharing) look(ctx context.Context) error {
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
