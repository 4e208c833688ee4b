package etcd

import (
	"context"
	"fmt"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/oprc/oprc-pm/storage"
)

// Settling a staged entry means writing its changes to their keys, in several transactions, each on
// the condition that the head is still that entry. The last transaction rewrites the head without
// the entry's name. Every step may be repeated, run by several nodes at once, or abandoned at any
// point.
//
// The transaction that commits a staged entry is too small to compare every key that is shared with
// legacy package managers. So the entry records the revision up to which its node knew their
// writes, and newer values are not overwritten: they have not been seen yet, and must be adopted.
// Each copy keeps its records of outside changes until the watch shows that the keys were settled.

// settle writes the changes of v's staged entry to their keys. This must happen before ops can be
// committed.
func (s *Store) settle(ctx context.Context, ops []*op, v *version) (outcome, error) {
	settled := *v
	settled.head.Staged, settled.head.Parts, settled.head.Since, settled.unsettled = "", 0, 0, nil
	for maxOps := s.cfg.MaxOps; ; maxOps /= 2 {
		out, err := s.settleIn(ctx, ops, v, &settled, maxOps)
		if err != nil && classifyError(err) == tooLarge && maxOps > 1 {
			// etcd's limits are lower than the configured ones. The entry is already committed, and
			// must not block all writes because of that.
			s.logger.Warn("etcd accepts fewer operations or bytes than configured", "err", err, "max_txn_ops", maxOps)
			continue
		}
		if out != committed {
			return out, err
		}
		s.mu.Lock()
		if s.current.Load() == v {
			s.republish(v, settled.head, settled.revision)
		}
		s.mu.Unlock()
		return committed, nil
	}
}

// settleIn settles v in transactions of at most maxOps operations. The last one makes
// settled.head the head.
func (s *Store) settleIn(ctx context.Context, ops []*op, v, settled *version, maxOps int) (outcome, error) {
	mappings, err := s.settleMappings(v)
	if err != nil {
		return uncertain, err
	}
	batches := append(s.settleBatches(v, mappings, maxOps), []clientv3.Op{
		clientv3.OpPut(s.keys.of(headKey), settled.head.encode()),
		clientv3.OpDelete(s.keys.of(stagedPrefix+v.head.Staged+"/"), clientv3.WithPrefix()),
	})
	for _, then := range batches {
		resp, err := s.transact(ctx, request{
			conditions: []clientv3.Cmp{clientv3.Compare(clientv3.ModRevision(s.keys.of(headKey)), "=", v.revision)},
			then:       then, otherwise: []clientv3.Op{clientv3.OpGet(s.keys.of(headKey))},
		})
		if err != nil {
			s.trouble(err)
			if classifyError(err) == refused {
				giveUp(ops, err, refusedError(err))
				return answered, err
			}
			return uncertain, fmt.Errorf("settle a large entry: %w", err)
		}
		s.heard()
		if !resp.Succeeded {
			// Another node was faster.
			return s.catchUp(ctx, ops, v, resp)
		}
		settled.revision = resp.Header.Revision
		if s.settling != nil {
			s.settling()
		}
	}
	return committed, nil
}

// settleBatches returns the operations for the changes of v, in batches that each fit in a
// transaction. A conditional write is a nested transaction, for which etcd requires room for one
// extra operation. Mappings come last.
func (s *Store) settleBatches(v *version, mappings []clientv3.Op, maxOps int) [][]clientv3.Op {
	var batches [][]clientv3.Op
	var batch []clientv3.Op
	size, maxBytes := 0, s.partBytes()*maxOps/s.cfg.MaxOps
	for _, c := range v.unsettled {
		n := len(s.keys.prefix) + len(c.Key) + len(c.Value) + 2*bytesPerOp
		if len(batch) >= max(1, maxOps-1) || len(batch) > 0 && size+n > maxBytes {
			batches = append(batches, batch)
			batch, size = nil, 0
		}
		batch = append(batch, s.settleOne(v, c))
		size += n
	}
	if len(batch) > 0 {
		batches = append(batches, batch)
	}
	return slices.AppendSeq(batches, slices.Chunk(mappings, max(1, maxOps/2)))
}

// settleOne writes one change to its key. If a shared key was written after the entry was built, it
// has either been settled already or holds an unseen write of a legacy package manager. That value
// is kept and later adopted.
func (s *Store) settleOne(v *version, c storage.Change) clientv3.Op {
	full := s.keys.of(string(c.Key))
	op := write(full, c.Value)
	if !shared(c.Key) {
		return op
	}
	return clientv3.OpTxn([]clientv3.Cmp{clientv3.Compare(clientv3.ModRevision(full), "<", v.since()+1)}, []clientv3.Op{op}, nil)
}

// since returns the revision up to which all outside writes were known when the staged entry was
// built.
func (v *version) since() int64 {
	if v.head.Since == 0 {
		// The entry is from a release that did not record this.
		return v.revision
	}
	return v.head.Since
}
