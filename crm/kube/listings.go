package kube

import (
	"context"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// A data grid loads the rest of a shard for each step of a listing, on a thread that also serves calls. Two listings
// at once can take all its threads, and it works on after its caller has given up.

// listingRest is how long a data grid gets no listing after one has timed out. A call that ended before
// slowListing only had a caller with little time left.
const listingRest, slowListing = 5 * time.Minute, time.Minute

var errListingRests = model.Errorf(model.CodeClusterTimeout,
	"the data grid did not finish its last listing in time, and another one would hold up its calls; try again in five minutes")

// listings lets each data grid work on one listing at a time. The zero value is ready for use.
type listings struct {
	// mu guards last, which is keyed by model.RunningGrid.Process.
	mu   sync.Mutex
	last map[string]*listing
}

// listing is a call that runs, or that has timed out at timedOut. done is closed when it has returned.
type listing struct {
	done     chan struct{}
	timedOut time.Time
}

// inTurn makes a call once no other one runs in the process.
func (s *listings) inTurn(ctx context.Context, process string, call func() error) error {
	own := &listing{done: make(chan struct{})}
	for other := s.take(process, own); other != own; other = s.take(process, own) {
		select {
		case <-other.done:
		case <-ctx.Done():
			return &model.Error{Code: model.CodeClusterTimeout, Message: "the data grid is busy with another listing", Err: ctx.Err()}
		}
		if !other.timedOut.IsZero() {
			return errListingRests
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

// take gives a free process to own, and returns the listing that has the process.
func (s *listings) take(process string, own *listing) *listing {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, l := range s.last {
		if !l.timedOut.IsZero() && time.Since(l.timedOut) >= listingRest {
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
