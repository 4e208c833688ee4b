package sim

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
)

// ObjectHeld is in the journal and in Counts for each call that an ObjectFault begins to hold.
const ObjectHeld = "object-held"

// ObjectFault is a fault of the calls about objects that reach a platform's data grids through a
// port-forward. It strikes before a call takes effect. No other fault concerns these calls.
type ObjectFault struct {
	// Method is Get, Set, Delete, GetValue, BatchSetValues or ListObjects; empty means all of them.
	Method string `json:"method,omitempty"`
	// After is how many such calls pass unharmed, counted from when the faults were set.
	After int `json:"after,omitempty"`
	// Latency is added to each call, as to the listing of a large shard.
	Latency Duration `json:"latency,omitempty"`
	// Hold blocks each call until the faults no longer say so. See ObjectHeld.
	Hold bool `json:"hold,omitempty"`
	// Cut ends the port-forward of each call, including those that were held until now.
	Cut bool `json:"cut,omitempty"`
}

func (f ObjectFault) validate() error {
	if f.Method != "" && objectCalls[f.Method] == nil {
		return fmt.Errorf("objects: %q is not one of %v", f.Method, slices.Sorted(maps.Keys(objectCalls)))
	}
	if f.After < 0 || f.Latency < 0 {
		return errors.New("objects: after and latency must not be negative")
	}
	return nil
}

// of returns the fault if it concerns a method, and otherwise none.
func (f ObjectFault) of(method string) ObjectFault {
	if f.Method != "" && f.Method != method {
		return ObjectFault{}
	}
	return f
}

// spares counts a call under a version of the faults, and reports whether it is among the first n.
func (s *Sim) spares(version uint64, n int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if version > s.countedFaults {
		s.countedFaults, s.objectCalls = version, 0
	}
	s.objectCalls++
	return s.objectCalls <= n
}

// beforeObjects applies the ObjectFault to a call. errCut means that the port-forward must end.
func (s *Sim) beforeObjects(ctx context.Context, unit, method string) error {
	m := s.faults.watch()
	f := m.Objects.of(method)
	if f == (ObjectFault{}) || s.spares(m.version, f.After) {
		return nil
	}
	if !wait.For(ctx, time.Duration(f.Latency)) {
		return ctx.Err()
	}
	if f.Hold {
		s.journal.add(Call{At: s.cfg.Now().UTC(), Name: ObjectHeld, Protocol: protocolKube, Unit: unit})
	}
	for ; f.Hold && !f.Cut && !m.Refuse; f = m.Objects.of(method) {
		if err := m.wait(ctx); err != nil {
			return err
		}
		m = s.faults.watch()
	}
	if f.Cut || m.Refuse {
		return errCut
	}
	return nil
}
