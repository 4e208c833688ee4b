package etcd

import (
	"bytes"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/memory"
)

// entry is what one etcd transaction commits: the commands of one index.
type entry struct {
	base    *version
	next    *version
	changes []storage.Change
	results []storage.Result
	// rewritten is true if a document was written more than once.
	rewritten bool
	// parts are the encoded changes of an entry that is too large for one
	// transaction.
	parts []string
	// remapped are the mappings that change with the entry, unless it has parts.
	remapped []remapping
	// puttingBack restores a key that another writer changed. needless is true if the key no longer
	// needs it.
	puttingBack []clientv3.Op
	needless    bool
}

// recorder is the transaction that commands run on. It writes to an unpublished version of the
// tree, updates the digest and records the changes.
type recorder struct {
	*memory.Tree
	sums
	changes []storage.Change
	// rewritten is true if a document was written again with different content.
	rewritten bool
	// at maps a key to the position of its change.
	at map[string]int
}

func newRecorder(base *version) *recorder {
	return &recorder{Tree: base.tree.Copy(), sums: base.sums, at: map[string]int{}}
}

// Put implements storage.Tx.
func (r *recorder) Put(key, value []byte) error {
	if err := r.note(key, value); err != nil {
		return err
	}
	return r.Tree.Put(key, value)
}

// Delete implements storage.Tx.
func (r *recorder) Delete(key []byte) error {
	if err := r.note(key, nil); err != nil {
		return err
	}
	return r.Tree.Delete(key)
}

// write applies c.
func (r *recorder) write(c storage.Change) error {
	if c.Value == nil {
		return r.Delete(c.Key)
	}
	return r.Put(c.Key, c.Value)
}

func (r *recorder) note(key, value []byte) error {
	old, err := r.Get(key)
	if err != nil {
		return err
	}
	if old != nil {
		r.remove(key, old)
	}
	if value != nil {
		r.add(key, value)
	}
	if i, known := r.at[string(key)]; known {
		if _, document := storage.EventOf(1, storage.Change{Key: key, Value: storage.IndexValue}); document && !bytes.Equal(old, value) {
			r.rewritten = true
		}
		r.changes[i].Value = value
		return nil
	}
	r.at[string(key)] = len(r.changes)
	r.changes = append(r.changes, storage.Change{Key: key, Old: old, Value: value})
	return nil
}

// effective returns the changes that had an effect, ordered by first write. The order is the same
// on every node.
func (r *recorder) effective() []storage.Change {
	kept := r.changes[:0]
	for _, c := range r.changes {
		if !bytes.Equal(c.Old, c.Value) {
			kept = append(kept, c)
		}
	}
	return kept
}

// apply builds the version after base from another node's changes.
func apply(base *version, h head, revision int64, changes []storage.Change) (*version, []storage.Change, error) {
	r := newRecorder(base)
	for _, c := range changes {
		if err := r.write(c); err != nil {
			return nil, nil, err
		}
	}
	if got := r.digest.String(); got != h.Digest {
		return nil, nil, fmt.Errorf("digest at index %d is %s here and %s in etcd", h.Index, got, h.Digest)
	}
	return &version{head: h, revision: revision, tree: r.Tree, sums: r.sums}, r.effective(), nil
}

// bytesPerOp is an upper bound for the size of a key's comparison and operation in a request, not
// counting the key and the values.
const bytesPerOp = 64

// reservedOps is the number of operations reserved for the head and the node's turn.
const reservedOps = 2

// size returns the number of operations that the entry needs, and an upper bound for its bytes.
func (e *entry) size(keys keySpace) (ops, bytes int) {
	ops, bytes = reservedOps+len(e.changes)+len(e.remapped), 1024
	for _, m := range e.remapped {
		bytes += 2*(len(keys.prefix)+len(m.key)+bytesPerOp) + len(m.id) + len(m.before)
	}
	for _, c := range e.changes {
		bytes += len(keys.prefix) + len(c.Key) + len(c.Value) + bytesPerOp
		if shared(c.Key) {
			bytes += len(keys.prefix) + len(c.Key) + len(c.Old) + bytesPerOp
		}
	}
	return ops, bytes
}

// request builds the etcd transaction for the entry, with additional operations. seen returns the
// value that another writer gave a shared key.
func (e *entry) request(keys keySpace, seen func(key []byte) (value []byte, known bool), more []clientv3.Op) request {
	headKey := keys.of(headKey)
	r := request{
		conditions: []clientv3.Cmp{clientv3.Compare(clientv3.ModRevision(headKey), "=", e.base.revision)},
		then:       []clientv3.Op{clientv3.OpPut(headKey, e.next.head.encode())},
		otherwise:  []clientv3.Op{clientv3.OpGet(headKey)},
	}
	if e.parts != nil {
		// An entry's parts are always removed all at once, and the first part was written first.
		r.conditions = append(r.conditions, clientv3.Compare(clientv3.CreateRevision(e.partKey(keys, 0)), ">", 0))
	}
	changes, remapped := e.changes, e.remapped
	if e.parts != nil {
		changes, remapped = nil, nil // see settle.go
	}
	for _, m := range remapped {
		r.conditions = append(r.conditions, holds(keys.of(m.key), m.before))
		r.then = append(r.then, write(keys.of(m.key), m.value()))
	}
	for _, c := range changes {
		key := keys.of(string(c.Key))
		if shared(c.Key) {
			old := c.Old
			if value, known := seen(c.Key); known {
				old = value
			}
			r.conditions = append(r.conditions, holds(key, old))
		}
		r.then = append(r.then, write(key, c.Value))
	}
	r.then = append(r.then, more...)
	return r
}

// write returns the operation that sets key to value, or deletes it if value is nil.
func write(key string, value []byte) clientv3.Op {
	if value == nil {
		return clientv3.OpDelete(key)
	}
	return clientv3.OpPut(key, string(value))
}

// holds returns the condition that key has the value, or is absent if value is nil.
func holds(key string, value []byte) clientv3.Cmp {
	if value == nil {
		return clientv3.Compare(clientv3.CreateRevision(key), "=", 0)
	}
	return clientv3.Compare(clientv3.Value(key), "=", string(value))
}
