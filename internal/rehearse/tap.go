package rehearse

import (
	"context"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/memory"
)

// tap wraps the store of a rehearsal (a trial of a change on a simulated fleet), and records the events that are stored
// and the time of the last change. On each call it also checks the caller's context, outside, and cancels the rehearsal
// if that is done. The rehearsal runs in synthetic time, where no goroutine may wait on a context from outside.
type tap struct {
	*memory.Store
	outside context.Context
	cancel  context.CancelCauseFunc

	// mu guards what follows.
	mu sync.Mutex
	// events holds the events since forget was called, and last is the time of the last change.
	events []model.Event
	last   time.Time
}

// Apply implements storage.Store.
func (s *tap) Apply(ctx context.Context, req storage.Request) (storage.Result, error) {
	s.checkCanceled()
	result, err := s.Store.Apply(ctx, req)
	if err == nil && result.Outcome != storage.Unchanged {
		s.note(req.Command)
	}
	return result, err
}

// View implements storage.Store.
func (s *tap) View(ctx context.Context, opts storage.ReadOptions, fn func(storage.Reader) error) (storage.ReadInfo, error) {
	s.checkCanceled()
	return s.Store.View(ctx, opts, fn)
}

func (s *tap) checkCanceled() {
	if s.outside.Err() != nil {
		s.cancel(context.Cause(s.outside))
	}
}

// note records the events of a command. A change of cluster health counts as a change only if it
// causes an event.
func (s *tap) note(command storage.Command) {
	var events []model.Event
	switch c := command.(type) {
	case storage.RecordUnitStatus:
		events = c.Events
	case storage.RecordGroup:
		for _, member := range c.Members {
			events = append(events, member.Events...)
		}
	case storage.RecordEvents:
		events = c.Events
	case storage.RecordClusterHealth:
		if events = c.Events; len(events) == 0 {
			return
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.events, s.last = append(s.events, events...), time.Now()
}

// forget resets the tap at the start of a step.
func (s *tap) forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.events, s.last = nil, time.Now()
}

// recorded returns the events since forget was called, and the time of the last change.
func (s *tap) recorded() ([]model.Event, time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.events, s.last
}
