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

// BlockedObjectCall is the Call.Name of each call that an ObjectFault blocks, as it appears in Sim.Calls and
// Sim.Counts.
const BlockedObjectCall = "object-held"

// ObjectFault is a fault of the calls that read and write objects in a data grid, through a port-forward. It applies
// before a call takes effect. No other fault affects these calls.
type ObjectFault struct {
	// Method is Get, Set, Delete, GetValue, BatchSetValues or ListObjects; empty means all of them.
	Method string `json:"method,omitempty"`
	// AfterCalls is how many matching calls succeed before the fault applies, counted from when the faults were set.
	AfterCalls int `json:"after,omitempty"`
	// Latency is added to each call. It can simulate the listing of a large shard.
	Latency Duration `json:"latency,omitempty"`
	// Block blocks each call until the fault is lifted. Sim.Calls lists such a call under the name BlockedObjectCall.
	Block bool `json:"hold,omitempty"`
	// Disconnect closes the port-forward of each call, including the calls that were blocked until now.
	Disconnect bool `json:"cut,omitempty"`
}

func (f ObjectFault) validate() error {
	if f.Method != "" && objectCalls[f.Method] == nil {
		return fmt.Errorf("objects: %q is not one of %v", f.Method, slices.Sorted(maps.Keys(objectCalls)))
	}
	if f.AfterCalls < 0 || f.Latency < 0 {
		return errors.New("objects: after and latency must not be negative")
	}
	return nil
}

// of returns f if it applies to a method, and otherwise the zero value.
func (f ObjectFault) of(method string) ObjectFault {
	if f.Method != "" && f.Method != method {
		return ObjectFault{}
	}
	return f
}

// spares counts a call, and reports whether it is one of the first n calls since the faults were last set. The fault
// does not apply to those calls. version is a number that grows each time the faults are set.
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
	if f == (ObjectFault{}) || s.spares(m.version, f.AfterCalls) {
		return nil
	}
	if !wait.For(ctx, time.Duration(f.Latency)) {
		return ctx.Err()
	}
	if f.Block {
		s.journal.add(Call{At: s.cfg.Now().UTC(), Name: BlockedObjectCall, Protocol: protocolKube, Unit: unit})
	}
	for ; f.Block && !f.Disconnect && !m.Refuse; f = m.Objects.of(method) {
		if err := m.wait(ctx); err != nil {
			return err
		}
		m = s.faults.watch()
	}
	if f.Disconnect || m.Refuse {
		return errCut
	}
	return nil
}
