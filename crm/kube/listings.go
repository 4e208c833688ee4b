package kube

import (
	"context"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// Listing objects is expensive. For each page, a data grid loads the whole rest of the shard, on a thread that also
// serves calls. Two listings at once can take all its threads, and it keeps working on a listing after the caller has
// given up.

// listingCooldown is how long we send a data grid no listing after one has timed out. A timeout counts only if the call
// took at least slowListing; an earlier timeout just means that the caller had little time left.
const listingCooldown, slowListing = 5 * time.Minute, time.Minute

var errListingCooldown = model.Errorf(model.CodeClusterTimeout,
	"the data grid did not finish its last listing in time, and another one would hold up its calls; try again in five minutes")

// listings lets each data grid work on one listing at a time. The zero value is ready for use.
type listings struct {
	// mu guards last, which is keyed by model.RunningGrid.Process.
	mu   sync.Mutex
	last map[string]*listing
}

// listing is a list call that is running, or that has timed out at timedOut. done is closed when the call has returned.
type listing struct {
	done     chan struct{}
	timedOut time.Time
}

// runExclusive runs call once no other listing runs in the data grid's process. It fails if the last listing there has
// timed out within listingCooldown.
func (s *listings) runExclusive(ctx context.Context, process string, call func() error) error {
	own := &listing{done: make(chan struct{})}
	for other := s.take(process, own); other != own; other = s.take(process, own) {
		select {
		case <-other.done:
		case <-ctx.Done():
			return &model.Error{Code: model.CodeClusterTimeout, Message: "the data grid is busy with another listing", Err: ctx.Err()}
		}
		if !other.timedOut.IsZero() {
			return errListingCooldown
		}
	}
	began := time.Now()
	err := call()
	s.mu.Lock()
	defer s.mu.Unlock()
	if model.CodeOf(err) == model.CodeClusterTimeout && time.Since(began) >= slowListing {
		own.timedOut = time.Now()
	} else {
		delete(s.last, process)
	}
	close(own.done)
	return err
}

// take registers own as the listing of a process, unless the process already has one. It returns the listing that is
// registered.
func (s *listings) take(process string, own *listing) *listing {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, l := range s.last {
		if !l.timedOut.IsZero() && time.Since(l.timedOut) >= listingCooldown {
			delete(s.last, key)
		}
	}
	if s.last == nil {
		s.last = map[string]*listing{}
	}
	if s.last[process] == nil {
		s.last[process] = own
	}
	return s.last[process]
}
