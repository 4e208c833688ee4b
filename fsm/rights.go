package fsm

import "sync/atomic"

// settledRights caches the state's access index (see storage.AccessIndex). It is 0 from before a
// change becomes visible until the change is complete. So a caller that opens a view and then reads
// an index here knows that the view holds no later change.
type settledRights struct{ index atomic.Uint64 }

func (s *settledRights) unsettle()           { s.index.Store(0) }
func (s *settledRights) settle(index uint64) { s.index.Store(index) }

// changeTo announces a change that is about to become visible.
func (s *settledRights) changeTo(index uint64) {
	if s.index.Load() != index {
		s.unsettle()
	}
}

// SettledRights returns the index at which anyone's rights last changed. A view that the caller
// already has open shows no later change. 0 means that the index is unknown right now, and must be
// read from the view.
func (f *FSM) SettledRights() uint64 { return f.rights.index.Load() }
