package etcd

import (
	"context"
	"errors"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/storage"
)

// failed decides what a transaction's error means for its ops.
func (s *Store) failed(ctx context.Context, ops []*op, e *entry, err error) (outcome, error) {
	if ctx.Err() == nil {
		s.trouble(err)
	}
	switch classifyError(err) {
	case tooLarge:
		return s.tooMuch(ops, err), err
	case refused:
		// etcd may return such an error for a transaction that it did apply: for example, it
		// reports no space for the transaction that used up the space. Check the head.
		if at, known := s.headRevision(ctx); known {
			if at == e.base.revision {
				giveUp(ops, err, refusedError(err))
				return answered, err
			}
			// The head is from this entry or from another. The copy will show which.
			for i, o := range ops {
				o.try(e.results, i)
			}
			return s.catchUpTo(ctx, e.base, at)
		}
	case unsent:
		// Fail the ops that have waited long now, while it is still certain that nothing was
		// written.
		now := time.Now()
		for _, o := range ops {
			if !o.sent && !o.patience.IsZero() && now.After(o.patience) {
				o.finish(storage.Result{}, notProposed(err, "etcd cannot be reached, nothing was written: %v", err))
			}
		}
		return uncertain, err
	}
	for i, o := range ops {
		o.try(e.results, i)
		o.sent = true
	}
	return uncertain, err
}

// headRevision reads the head's revision from etcd. It is 0 if there is no head.
func (s *Store) headRevision(ctx context.Context) (revision int64, known bool) {
	ctx, cancel := s.attempt(ctx)
	defer cancel()
	resp, err := s.client.Get(ctx, s.keys.of(headKey))
	if err != nil {
		return 0, false
	}
	if len(resp.Kvs) > 0 {
		revision = resp.Kvs[0].ModRevision
	}
	return revision, true
}

var errForeign = errors.New("another writer changed a document, or the condition of a repair no longer holds")

// catchUp waits until the copy shows the head that conflicted with the ops built on base.
func (s *Store) catchUp(ctx context.Context, ops []*op, base *version, resp *clientv3.TxnResponse) (outcome, error) {
	at := int64(0)
	if kvs := resp.Responses[0].GetResponseRange().Kvs; len(kvs) > 0 {
		at = kvs[0].ModRevision
	}
	switch {
	case at != base.revision:
		return s.catchUpTo(ctx, base, at)
	case ops[0].repairing():
		ops[0].finish(storage.Result{}, errForeign)
		return answered, errForeign
	}
	return uncertain, errForeign
}

// catchUpTo waits until the copy shows the head of the given revision, which differs from base's.
func (s *Store) catchUpTo(ctx context.Context, base *version, revision int64) (outcome, error) {
	if revision < base.revision {
		s.demandReload(fmt.Errorf("the head in etcd is at revision %d, but was at %d", revision, base.revision))
		return uncertain, errors.New("etcd went back in time")
	}
	return overtaken, s.waitRevision(ctx, revision)
}

// awaitWatch waits until the watch has delivered the newest entry that the copy shows.
func (s *Store) awaitWatch(ctx context.Context) (outcome, error) {
	ctx, cancel := s.attempt(ctx)
	defer cancel()
	for s.followed.Load() < s.current.Load().revision {
		if !wait.For(ctx, retryMin/4) {
			return uncertain, fmt.Errorf("wait for the watch on etcd: %w", context.Cause(ctx))
		}
	}
	return answered, nil
}
