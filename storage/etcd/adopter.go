package etcd

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/storage"
)

// adoptable counts the documents that must be adopted before this node is ready. The caller holds
// mu.
func (s *Store) adoptable() int {
	n := 0
	now := time.Now()
	for key, doc := range s.legacy {
		if s.pending(key) && !doc.writtenWithin(tolerated, now) {
			n++
		}
	}
	return n
}

// pending reports whether a legacy document is still waiting for adoption. The caller holds mu.
func (s *Store) pending(key string) bool {
	doc, there := s.legacy[key]
	return there && doc.revision > s.current.Load().head.Reviewed && !same(s.refused[key], doc.value)
}

// adopterPause is the interval at which failed adoptions are retried.
const adopterPause = 5 * time.Second

// runAdopter adopts and repairs outside writes as they occur during a leader run.
func (s *Store) runAdopter(ctx context.Context, term uint64) {
	defer s.taken.sum(s.logger)
	for ctx.Err() == nil {
		var again, quiet <-chan time.Time
		if err := s.adopt(ctx, term); err != nil && ctx.Err() == nil {
			s.logger.Debug("the takeover is not complete yet", "err", err)
			again = time.After(adopterPause)
		}
		if s.taken.some() {
			quiet = time.After(summaryPause)
		}
		select {
		case <-s.work:
		case <-again:
		case <-quiet:
			s.taken.sum(s.logger)
		case <-ctx.Done():
		}
	}
}

// adopt adopts everything that other writers have left so far.
func (s *Store) adopt(ctx context.Context, term uint64) error {
	errs := []error{s.adoptRemovals(ctx, term)}
	s.mu.Lock()
	foreign := maps.Clone(s.foreign)
	maps.DeleteFunc(foreign, func(key string, _ []byte) bool { return s.removals[key].revision > 0 })
	s.mu.Unlock()
	for _, key := range slices.Sorted(maps.Keys(foreign)) {
		err := s.repair(ctx, s.submitBounded, key, foreign[key])
		if err == nil {
			s.logger.Info("a key in etcd was put back", "key", key)
		}
		errs = append(errs, err)
	}
	errs = append(errs, s.adoptDocuments(ctx, term, s.submitBounded), s.review(ctx, term),
		s.adoptUnits(ctx, term), s.keepMappings(ctx))
	return errors.Join(errs...)
}

// review records for the other nodes up to which revision documents have been adopted or refused.
func (s *Store) review(ctx context.Context, term uint64) error {
	s.mu.Lock()
	o := newOp(storage.Request{LeaderTerm: term})
	for key, doc := range s.legacy {
		if s.pending(key) {
			// It arrived in the meantime, or could not be adopted yet.
			s.mu.Unlock()
			return nil
		}
		o.reviewed = max(o.reviewed, doc.revision)
	}
	known := s.current.Load().head.Reviewed
	s.mu.Unlock()
	if o.reviewed <= known {
		return nil
	}
	_, err := s.submitBounded(ctx, o)
	return err
}

// committing commits an op, either through the queue or directly from the committer. A rejection is
// also returned as an error.
type committing func(ctx context.Context, o *op) (storage.Result, error)

func (s *Store) submitBounded(ctx context.Context, o *op) (storage.Result, error) {
	ctx, cancel := s.bounded(ctx)
	defer cancel()
	result, err := s.submit(ctx, o)
	if err == nil {
		err = result.Err()
	}
	return result, err
}

// commitNow commits an op ahead of the committer's current batch.
func (s *Store) commitNow(ctx context.Context, o *op) (storage.Result, error) {
	for failures := 0; ; {
		out, err := s.commitOnce(ctx, []*op{o})
		if out == uncertain {
			failures++
		}
		switch {
		case o.finished && o.err != nil:
			return o.result, o.err
		case o.finished:
			return o.result, o.result.Err()
		case failures == 3 || !wait.For(ctx, time.Duration(failures)*retryMin):
			return storage.Result{}, errors.Join(err, context.Cause(ctx))
		}
	}
}
