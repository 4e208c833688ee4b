package datadir

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
)

// checkEntries reads the log after the newest snapshot. The library does the same at startup, but
// panics on a damaged entry.
func (s *Stores) checkEntries() error {
	last, lerr := s.Log.LastIndex()
	snapshot, serr := s.NewestSnapshot()
	if err := errors.Join(lerr, serr); err != nil {
		return fmt.Errorf("read the log's bounds: %w", err)
	}
	term := uint64(0)
	for index := snapshot + 1; index <= last; index++ {
		var entry raft.Log
		if err := s.Log.GetLog(index, &entry); err != nil {
			return fmt.Errorf("read log entry %d: %w", index, err)
		}
		if entry.Term < term {
			return fmt.Errorf("log entry %d is of term %d, and the one before of term %d", index, entry.Term, term)
		}
		term = entry.Term
	}
	return nil
}
