package fsm

import (
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/bolt"
)

// Apply applies one log entry. Raft calls ApplyBatch instead.
func (f *FSM) Apply(entry *raft.Log) any { return f.ApplyBatch([]*raft.Log{entry})[0] }

// ApplyBatch applies log entries in one transaction, together with the index of the last entry, so
// a crash leaves all of it or nothing. Entries at or below the applied index are skipped, since a
// restarted Raft delivers them again. After a fault nothing is applied anymore.
func (f *FSM) ApplyBatch(entries []*raft.Log) []any {
	responses := make([]any, len(entries))
	err := f.faulted()
	if err == nil {
		if err = f.applyBatch(entries, responses); err != nil {
			err = f.fail(err)
		}
	}
	if err != nil {
		for i := range responses {
			responses[i] = err
		}
	}
	return responses
}

func (f *FSM) applyBatch(entries []*raft.Log, responses []any) error {
	var changes []change
	var index, rights uint64
	restored := false
	// gofail: var stateBeforeBatch struct{}
	err := f.db.Update(func(tx storage.Tx, m *bolt.Meta) (err error) {
		batch := batch{fsm: f, tx: tx, meta: m}
		for i, entry := range entries {
			if entry.Index <= m.Index {
				continue
			}
			response, err := batch.apply(entry)
			if err != nil {
				return err
			}
			responses[i] = response
		}
		changes, restored = batch.changes, batch.restored
		if m.Format, err = storage.Format(tx); err != nil {
			return err
		}
		if rights, err = storage.AccessIndex(tx); err != nil {
			return err
		}
		f.rights.changeTo(rights)
		index = m.Index
		if f.ClusterID() == "" {
			return f.learnClusterID(tx)
		}
		return nil
	})
	if err != nil {
		return err
	}
	// gofail: var stateAfterBatch struct{}
	f.rights.settle(rights)
	for _, c := range changes {
		f.history.Append(c.index, c.events)
	}
	// gofail: var stateBeforeWaiters struct{}
	if restored {
		f.cfg.Logger.Info("restored a backup", "index", index)
		f.cfg.OnRestored()
	}
	// Wake the waiters last, so that they find the events of their index in the history.
	f.applied.advance(index)
	return nil
}

// change is what one log entry changed.
type change struct {
	index  uint64
	events []storage.Event
}

// batch is one transaction over several log entries.
type batch struct {
	fsm     *FSM
	tx      storage.Tx
	meta    *bolt.Meta
	changes []change
	// restored: a backup replaced the state.
	restored bool
}

func (b *batch) apply(entry *raft.Log) (any, error) {
	b.meta.Index, b.meta.Term = entry.Index, entry.Term
	switch entry.Type {
	case raft.LogConfiguration:
		b.meta.Configuration, b.meta.ConfiguredAt = entry.Data, entry.Index
		b.changes = append(b.changes, change{index: entry.Index})
		return nil, nil
	case raft.LogCommand:
		proposals, err := UnpackEntry(entry.Data)
		if err != nil {
			return nil, fmt.Errorf("log entry %d: %w", entry.Index, err)
		}
		results, events, err := b.fsm.machine.Apply(b.tx, entry.Index, entry.Term, proposals)
		if err != nil {
			return nil, err
		}
		b.fsm.metrics.count(results)
		b.restored = b.restored || storage.RestoreCommitted(proposals, results)
		b.changes = append(b.changes, change{index: entry.Index, events: events})
		return results, nil
	default:
		return nil, fmt.Errorf("log entry %d has the unexpected type %s", entry.Index, entry.Type)
	}
}
