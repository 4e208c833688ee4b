package etcd

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/storage"
)

// Leadership is decided by an election: each candidate has a key on its lease, and the oldest key
// leads. A lease proves nothing to other nodes, so the head fences a deposed leader: a leader run
// starts with an entry that writes its term to the head, and from then on commands from older terms
// are rejected. The term is the time in milliseconds, or the last term plus one if that is larger.
// A plain counter would go backwards when an older copy of etcd is restored, and CRMs refuse terms
// older than those they have seen.

// runLeadership campaigns for leadership until the store closes.
func (s *Store) runLeadership(ctx context.Context) {
	for failures := 0; ctx.Err() == nil; failures++ {
		err := s.leadOnce(ctx)
		if err == nil {
			failures = -1 // the next failure counts as the first
			continue
		}
		s.logger.Log(ctx, repeated(failures), "left the election", "err", err)
		wait.For(ctx, backOff(failures))
	}
}

var (
	errResigned = errors.New("leadership was handed over")
	errDeposed  = errors.New("another candidate is first")
	// errRestored ends a leader run, because the state that it started with is gone.
	errRestored = errors.New("the state was restored from a backup")
)

// leadOnce campaigns once, and then leads until leadership ends.
func (s *Store) leadOnce(ctx context.Context) error {
	session, err := s.awaitSession(ctx)
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	expired := context.AfterFunc(session.Ctx(), func() { stop(errSessionExpired) })
	defer expired()
	// A node that has lost its state must not lead.
	if err := s.setDeposer(ctx, stop); err != nil {
		return err
	}
	defer s.forgetDeposer()

	key := fmt.Sprintf("%s%x", electionPrefix, session.Lease())
	revision, err := s.stand(ctx, session, key)
	if err != nil {
		// The key may exist, or may still be created: etcd may process this request after any
		// request that deletes the key.
		s.endCandidacy(session)
		return fmt.Errorf("stand for leadership: %w", err)
	}
	defer s.withdraw(session, key)
	if err := s.awaitElection(ctx, key, revision); err != nil {
		return fmt.Errorf("wait for the election: %w", err)
	}
	term, err := s.establish(ctx, revision)
	if err != nil {
		return err
	}
	s.leading.Store(term)
	s.logger.Info("leader run begins", "term", term)
	s.leadRun(ctx, stop, key, term)
	s.leading.Store(0)
	s.logger.Info("leader run ended", "term", term, "cause", context.Cause(ctx))
	return nil
}

// setDeposer registers the function that stops leadOnce. It blocks while the state is lost.
func (s *Store) setDeposer(ctx context.Context, stop context.CancelCauseFunc) error {
	for {
		s.mu.Lock()
		lost, advanced := s.lost.Load() != nil, s.advanced
		if !lost {
			s.deposer = stop
		}
		s.mu.Unlock()
		if !lost {
			return nil
		}
		select {
		case <-advanced:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func (s *Store) forgetDeposer() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.deposer = nil
}

// depose ends the candidacy or the leader run of this node. The caller holds mu.
func (s *Store) depose(cause error) {
	if s.deposer != nil {
		s.deposer(cause)
	}
}

// stand makes this node a candidate, and returns the revision of its key.
func (s *Store) stand(ctx context.Context, session *concurrency.Session, key string) (revision int64, err error) {
	ctx, cancel := s.attempt(ctx)
	defer cancel()
	full := s.keys.of(key)
	// The key may already exist if a response was lost.
	resp, err := s.client.Txn(ctx).If(clientv3.Compare(clientv3.CreateRevision(full), "=", 0)).
		Then(clientv3.OpPut(full, encodeNode(s.cfg.Node), clientv3.WithLease(session.Lease()))).
		Else(clientv3.OpGet(full)).Commit()
	if stood := s.stood.Load(); stood != nil {
		err = (*stood)(err)
	}
	if err != nil {
		return 0, err
	}
	if resp.Succeeded {
		return resp.Header.Revision, nil
	}
	return resp.Responses[0].GetResponseRange().Kvs[0].CreateRevision, nil
}

// withdraw deletes the candidate's key, so that other nodes need not wait for the lease to expire.
// When the store closes, the key is deleted with the lease.
func (s *Store) withdraw(session *concurrency.Session, key string) {
	if s.ctx.Err() != nil || session.Ctx().Err() != nil {
		return
	}
	ctx, cancel := s.attempt(s.ctx)
	defer cancel()
	if _, err := s.client.Delete(ctx, s.keys.of(key)); err != nil {
		s.logger.Debug("the candidacy was not withdrawn", "err", err)
		s.endCandidacy(session)
	}
}

// endCandidacy gives up the lease of a candidate's key that may or may not exist. Such a key would
// keep all other nodes from leading for as long as this node lives, and this node may be unable to
// lead. A new session follows soon.
func (s *Store) endCandidacy(session *concurrency.Session) { session.Orphan() }

var errCandidacyGone = errors.New("the candidate's key was removed from etcd")

// awaitElection waits until the candidate with this key, created at revision, is first.
func (s *Store) awaitElection(ctx context.Context, key string, revision int64) error {
	for {
		oldest, changed := s.register.leading()
		if oldest.key == key {
			return nil
		}
		if s.followed.Load() >= revision && !s.register.stands(key) {
			return errCandidacyGone
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// establish writes a new term to the head.
func (s *Store) establish(ctx context.Context, revision int64) (uint64, error) {
	for failures := 0; ; failures++ {
		o := newOp(storage.Request{Command: storage.Barrier{}})
		o.candidacy = uint64(max(revision, time.Now().UnixMilli())) //nolint:gosec // neither is negative
		bounded, cancel := s.bounded(ctx)
		_, err := s.submit(bounded, o)
		cancel()
		if err == nil {
			return o.term, nil
		}
		if !wait.For(ctx, backOff(failures)) {
			return 0, fmt.Errorf("begin the term: %w", errors.Join(err, context.Cause(ctx)))
		}
	}
}

// leadRun lets calls of Lead join the run, and adopts outside writes. It returns when leadership is
// over and all those calls have returned.
func (s *Store) leadRun(ctx context.Context, stop context.CancelCauseFunc, key string, term uint64) {
	if err := s.adopt(ctx, term); err != nil {
		s.logger.Warn("the takeover is not complete yet", "err", err)
	}
	if err := s.sweep(ctx); err != nil {
		s.logger.Warn("the leftovers of unfinished entries were not removed", "err", err)
	}
	run := s.runs.begin(ctx, term)
	var adopter sync.WaitGroup
	adopter.Go(func() { s.runAdopter(ctx, term) })
	s.awaitEnd(ctx, stop, key)
	s.runs.end(run)
	adopter.Wait()
}

// awaitEnd returns when leadership is over and stop has been called.
func (s *Store) awaitEnd(ctx context.Context, stop context.CancelCauseFunc, key string) {
	for {
		oldest, changed := s.register.leading()
		if oldest.key != key {
			stop(errDeposed)
			return
		}
		select {
		case <-changed:
		case <-s.resign:
			stop(errResigned)
			return
		case <-ctx.Done():
			return
		}
	}
}

// Resign ends this node's leader run, if there is one, and returns when another node
// leads or ctx ends.
func (s *Store) Resign(ctx context.Context) error {
	if s.leading.Load() == 0 {
		return nil
	}
	if s.register.rivals() == 0 {
		return errors.New("no other node stands for leadership")
	}
	ask := s.resign
	for {
		leader, changed := s.register.leading()
		if leader.node.ID != s.cfg.Node.ID && leader.node.ID != "" {
			return nil
		}
		select {
		case ask <- struct{}{}:
			ask = nil
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("no other node took over: %w", context.Cause(ctx))
		case <-s.ctx.Done():
			return closedError()
		}
	}
}
