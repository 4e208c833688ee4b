package datadir

import "fmt"

// CheckAhead refuses a state file that is ahead of both the log and the snapshots. Entries are
// applied only after they are in the log, so either the state came from a different log, or the end
// of this log was lost. If the node continued, it would vote, and perhaps lead, without entries
// that it acknowledged.
func (s *Stores) CheckAhead(applied uint64) error {
	last, err := s.Log.LastIndex()
	if err != nil {
		return fmt.Errorf("read the log's last index: %w", err)
	}
	snapshot, err := s.NewestSnapshot()
	if err != nil {
		return fmt.Errorf("list snapshots: %w", err)
	}
	if end := max(last, snapshot); applied > end {
		return fmt.Errorf("the state file has applied index %d, but log and snapshots end at index %d: the end of the log was lost; "+
			"if you have a copy of the matching raft directory, restore it", applied, end)
	}
	return nil
}
