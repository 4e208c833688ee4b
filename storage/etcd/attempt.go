package etcd

import (
	"context"
	"errors"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// request is an entry in the form of an etcd transaction.
type request struct {
	conditions      []clientv3.Cmp
	then, otherwise []clientv3.Op
}

// transact makes one attempt at a transaction. The client retries only if the request was never
// sent.
func (s *Store) transact(ctx context.Context, r request) (*clientv3.TxnResponse, error) {
	ctx, cancel := s.attempt(ctx)
	defer cancel()
	return s.client.Txn(ctx).If(r.conditions...).Then(r.then...).Else(r.otherwise...).Commit()
}

// commitOnce builds one entry from ops and tries to commit it.
func (s *Store) commitOnce(ctx context.Context, ops []*op) (outcome, error) {
	if lost := s.lost.Load(); lost != nil {
		giveUp(ops, *lost, notProposed(*lost, "nothing is written: %v", *lost))
		return answered, nil
	}
	if v := s.current.Load(); v.head.Staged != "" {
		if out, err := s.settle(ctx, ops, v); out != committed {
			return out, err
		}
	}
	e, r, out := s.propose(ops)
	if out == behind {
		return s.awaitWatch(ctx)
	}
	if e == nil {
		return out, nil
	}
	if keys := s.overwritesLegacy(e, ops); len(keys) > 0 {
		s.abandon(e)
		if err := s.adoptDocuments(ctx, 0, s.commitNow, keys...); err != nil {
			return uncertain, err
		}
		return answered, nil
	}
	started := time.Now()
	err := s.putParts(ctx, e)
	var resp *clientv3.TxnResponse
	if err == nil {
		resp, err = s.transact(ctx, r)
	}
	if s.answer != nil {
		err = s.answer(err)
	}
	if err != nil {
		s.abandon(e)
		return s.failed(ctx, ops, e, err)
	}
	s.heard()
	if !resp.Succeeded {
		s.abandon(e)
		s.dropParts(ctx, e)
		return s.catchUp(ctx, ops, e.base, resp)
	}
	s.metrics.commitSeconds.UpdateDuration(started)
	s.metrics.entryOps.Update(float64(len(r.then)))
	return s.succeed(ctx, ops, e, resp.Header.Revision)
}

// succeed publishes a committed entry and answers its ops.
func (s *Store) succeed(ctx context.Context, ops []*op, e *entry, revision int64) (outcome, error) {
	s.endTurn()
	e.next.revision = revision
	if !s.publishOwn(e, ops) {
		// The watch was faster, or the copy was reloaded, perhaps without this entry. A caller that
		// gets a response must be able to read its write here.
		if err := s.waitRevision(ctx, revision); err != nil {
			for i, o := range ops {
				o.try(e.results, i)
				o.sent = true
			}
			return uncertain, err
		}
	}
	for i, o := range ops {
		if o.proposal.Command == nil {
			o.finish(storage.Result{Index: e.next.head.Index}, nil)
			continue
		}
		o.finish(e.results[i], nil)
	}
	return committed, nil
}

// propose runs the commands of ops on the copy. If it returns no entry, out gives the reason: some
// ops were answered, or the batch is too large.
func (s *Store) propose(ops []*op) (e *entry, r request, out outcome) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.current.Load().head.Staged != "" {
		// A staged entry has arrived since the last check. An entry on top of it would leave it
		// unsettled forever.
		return nil, request{}, answered
	}
	if s.holdBack(ops) {
		return nil, request{}, answered
	}
	e, err := s.build(ops)
	if err != nil {
		err = fmt.Errorf("apply commands: %w", errors.Join(err, s.machine.Load(s.current.Load().tree)))
		for _, o := range ops {
			o.finish(storage.Result{}, err)
		}
		return nil, request{}, answered
	}
	if ops[0].alone() && ops[0].proposal.Command != nil && e.results[0].Code != "" {
		// The command was rejected, so what it would replace must stay, and so must the leader.
		s.machine.Undo()
		ops[0].finish(e.results[0], nil)
		return nil, request{}, answered
	}
	if e.needless {
		s.machine.Undo()
		if value, known := s.seen([]byte(ops[0].repairs[0])); known && same(value, ops[0].found) {
			s.forgetOthers(ops[0].repairs[0])
		}
		ops[0].finish(storage.Result{Index: e.base.head.Index}, nil)
		return nil, request{}, answered
	}
	if answerRepeats(ops, e) {
		s.machine.Undo()
		return nil, request{}, answered
	}
	if e.rewritten && len(ops) > 1 {
		// A resource version is an entry's index, and must identify a single content.
		s.machine.Undo()
		return nil, request{}, overfull
	}
	if nops, bytes := e.size(s.keys); nops+len(ops[0].extra)+len(e.puttingBack) > s.cfg.MaxOps || bytes > s.cfg.MaxBytes {
		if len(ops) > 1 {
			s.machine.Undo()
			return nil, request{}, overfull
		}
		followed := s.followed.Load()
		if followed < e.base.revision {
			// This node may not yet have seen what other writers wrote before the newest entry.
			s.machine.Undo()
			return nil, request{}, behind
		}
		if err := e.stage(s.partBytes(), followed); err != nil {
			s.machine.Undo()
			return nil, request{}, s.tooMuch(ops, err)
		}
	}
	if e.parts == nil {
		e.next.head.Gone = s.gone(e.changes)
	}
	s.speculative = e
	more := append(ops[0].extra[:len(ops[0].extra):len(ops[0].extra)], e.puttingBack...)
	s.turn.large = e.parts != nil
	if s.turn.taken {
		more = append(more[:len(more):len(more)], clientv3.OpDelete(s.turnKey()))
	}
	r = e.request(s.keys, s.seen, more)
	r.conditions = append(r.conditions, ops[0].conditions...)
	return e, r, committed
}

// answerRepeats answers the ops that, according to the copy, were already committed. It reports
// whether there were any.
func answerRepeats(ops []*op, e *entry) bool {
	found := false
	at := 0
	for _, o := range ops {
		if o.proposal.Command == nil {
			continue
		}
		result := e.results[at]
		at++
		if result.Duplicate && result.Index < e.next.head.Index && o.candidacy == 0 {
			o.finish(result, nil)
			found = true
		}
	}
	return found
}

// tooMuch splits the batch. If a single op is too large, it fails that op.
func (s *Store) tooMuch(ops []*op, err error) outcome {
	if len(ops) > 1 {
		return overfull
	}
	ops[0].finish(storage.Result{}, model.Errorf(model.CodeTooLarge,
		"the write is too large for etcd: %v; the limits are %d operations and %d bytes (storage.etcd.max_txn_ops and storage.etcd.max_request_bytes, which must be those of etcd)",
		err, s.cfg.MaxOps, s.cfg.MaxBytes))
	return answered
}

// build runs the commands on a private version of the state.
func (s *Store) build(ops []*op) (*entry, error) {
	base := s.current.Load()
	h := head{Index: base.head.Index + 1, Prev: base.head.Index, Term: base.head.Term, Node: s.cfg.Node.ID, Reviewed: base.head.Reviewed, Removed: s.oldestRemoval()}
	proposals := make([]storage.Proposal, 0, len(ops))
	for _, o := range ops {
		if o.candidacy > 0 {
			// Each attempt uses a term larger than any before, so no other node can have started
			// it.
			h.Term = max(h.Term+1, o.candidacy)
			o.term = h.Term
		}
		if o.restoring() {
			// Start a new term, so that proposals from earlier leader runs are rejected.
			h.Term++
		}
		h.Reviewed = max(h.Reviewed, o.reviewed)
		if o.proposal.Command != nil {
			proposals = append(proposals, o.proposal)
		}
	}
	// A restore skips the indexes that the backup has used.
	h.Index = max(h.Index, storage.MinIndex(proposals))
	r := newRecorder(base)
	results, _, err := s.machine.Apply(r, h.Index, h.Term, proposals)
	if err != nil {
		return nil, err
	}
	if h.Format, err = storage.Format(r); err != nil {
		return nil, err
	}
	r.tell(&h)
	e := &entry{base: base, next: &version{head: h, tree: r.Tree, sums: r.sums}, changes: r.effective(), rewritten: r.rewritten, results: results}
	if !ops[0].repairing() {
		e.changes = append(e.changes, s.putAgain(r, proposals, results)...)
	}
	for _, c := range e.changes {
		if rangeOfKey(c.Key) != rangeState {
			return nil, fmt.Errorf("the key %q has no place in etcd", c.Key)
		}
	}
	if e.remapped, err = s.remap(e, ops[0].remap); err != nil {
		return nil, err
	}
	e.puttingBack, e.needless, err = ops[0].puttingBack(s.keys, base)
	return e, err
}

// abandon undoes what the machine learned from an entry, unless the follower already has.
func (s *Store) abandon(e *entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.speculative == e {
		s.speculative = nil
		s.machine.Undo()
	}
}

// publishOwn makes a committed entry the current version, unless the follower has changed the copy
// since the entry was built. It reports whether it published the entry.
func (s *Store) publishOwn(e *entry, ops []*op) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.speculative != e {
		return false
	}
	s.speculative = nil
	if e.parts == nil {
		if ops[0].putBack {
			s.forgetOthers(ops[0].repairs[0])
		}
		s.remapped(e)
	}
	if ops[0].begins {
		s.trial = trialOn
	}
	s.writtenOver(e.next.head, e.changes)
	s.publish(e.next, e.changes)
	return true
}
