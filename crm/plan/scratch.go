package plan

import "sync"

// scratch holds the buffers whose size depends on the number of clusters. They never become part of
// a plan, so the next plan reuses them. This matters because allocation dominates a dry run over a
// thousand clusters.
type scratch struct {
	states []state
	ints   []int
	// availabilities and text are single buffers, so each use overwrites the previous one.
	availabilities []float64
	text           []byte
}

var scratches = sync.Pool{New: func() any { return new(scratch) }}

// newStates returns n zeroed per-cluster states, reusing the buffer if it is large enough.
func (s *scratch) newStates(n int) []state {
	if cap(s.states) < n {
		s.states = make([]state, n)
	}
	s.states = s.states[:n]
	clear(s.states)
	return s.states
}

// newInts returns an empty slice with capacity n, cut from the shared array s.ints. If that array has too little room
// left, a new one replaces it; slices that were cut from the old one stay valid.
func (s *scratch) newInts(n int) []int {
	start := len(s.ints)
	if cap(s.ints)-start < n {
		s.ints, start = make([]int, 0, max(2*cap(s.ints), 4*n)), 0
	}
	s.ints = s.ints[:start+n]
	return s.ints[start : start : start+n]
}

// release returns the buffers to the pool, for the next plan.
func (s *scratch) release() {
	s.ints = s.ints[:0]
	scratches.Put(s)
}
