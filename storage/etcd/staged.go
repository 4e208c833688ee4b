package etcd

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/storage"
)

// An entry that needs more operations or bytes than one etcd transaction allows is staged. Its
// changes are first written in parts, under a unique name, where they have no effect. A small
// transaction then commits the entry: it writes the name to the head, on the condition that the
// parts exist. From then on every copy shows the entry, and a node that loads the state applies the
// parts on top of the keys. Any node that wants to commit the next entry must settle this one
// first; see settle.go.

// partOverhead is room for the key of a part and its request.
const partOverhead = 16 << 10

func (s *Store) partBytes() int { return s.cfg.MaxBytes - partOverhead }

// maxParts limits the size of an entry. The limit is far above etcd's capacity.
const maxParts = 4096

// stage encodes the changes into parts of at most size bytes. All outside writes up to the revision
// since must be known.
func (e *entry) stage(size int, since int64) error {
	var parts []string
	var part []byte
	for _, c := range e.changes {
		encoded := appendChange(nil, c)
		if len(encoded) > size {
			return fmt.Errorf("it needs a value of %d bytes", len(c.Value))
		}
		if len(part)+len(encoded) > size {
			parts = append(parts, string(part))
			part = nil
		}
		part = append(part, encoded...)
	}
	parts = append(parts, string(part))
	if len(parts) > maxParts {
		return fmt.Errorf("it needs %d parts of %d bytes", len(parts), size)
	}
	e.parts = parts
	e.next.head.Staged, e.next.head.Parts, e.next.head.Since = rand.Text(), len(parts), since
	e.next.unsettled = e.changes
	return nil
}

// appendChange encodes a change: the key and its length, the value and its length
// plus one, or zero for a removal.
func appendChange(b []byte, c storage.Change) []byte {
	b = binary.AppendUvarint(b, uint64(len(c.Key)))
	b = append(b, c.Key...)
	if c.Value == nil {
		return append(b, 0)
	}
	b = binary.AppendUvarint(b, uint64(len(c.Value))+1)
	return append(b, c.Value...)
}

var errBadPart = errors.New("a part of a staged entry is malformed")

// decodeChanges decodes what appendChange encoded. The result shares memory with b.
func decodeChanges(b []byte) ([]storage.Change, error) {
	take := func() ([]byte, bool) {
		n, used := binary.Uvarint(b)
		if used <= 0 || n > uint64(len(b)-used) {
			return nil, false
		}
		field := b[used : used+int(n) : used+int(n)]
		b = b[used+int(n):]
		return field, true
	}
	var changes []storage.Change
	for len(b) > 0 {
		key, ok := take()
		if !ok || len(key) == 0 || len(b) == 0 {
			return nil, errBadPart
		}
		c := storage.Change{Key: key}
		if n, used := binary.Uvarint(b); n == 0 && used > 0 {
			b = b[used:]
		} else if used <= 0 || n-1 > uint64(len(b)-used) {
			return nil, errBadPart
		} else {
			c.Value = b[used : used+int(n-1) : used+int(n-1)]
			b = b[used+int(n-1):]
		}
		changes = append(changes, c)
	}
	return changes, nil
}

func partName(entry string, part int) string {
	return fmt.Sprintf("%s%s/%06d", stagedPrefix, entry, part)
}

func (e *entry) partKey(keys keySpace, part int) string {
	return keys.of(partName(e.next.head.Staged, part))
}

// putParts writes the parts of a staged entry.
func (s *Store) putParts(ctx context.Context, e *entry) error {
	for i, part := range e.parts {
		request, cancel := s.attempt(ctx)
		_, err := s.client.Put(request, e.partKey(s.keys, i), part)
		cancel()
		if err != nil {
			return fmt.Errorf("stage a large entry: %w", err)
		}
	}
	if e.parts != nil && s.stagedParts != nil {
		s.stagedParts()
	}
	return nil
}

// dropParts deletes the parts of an entry that etcd refused to commit. (The parts of an entry with
// an unknown outcome must stay; see sweep.)
func (s *Store) dropParts(ctx context.Context, e *entry) {
	if e.parts == nil {
		return
	}
	request, cancel := s.attempt(ctx)
	defer cancel()
	if _, err := s.client.Delete(request, s.keys.of(stagedPrefix+e.next.head.Staged+"/"), clientv3.WithPrefix()); err != nil {
		s.logger.Debug("the parts of a large entry were not removed", "err", err)
	}
}

// unstage decodes the changes of the staged entry that h names.
func (h head) unstage(parts map[string][]byte) ([]storage.Change, error) {
	var changes []storage.Change
	for i := range h.Parts {
		part, there := parts[partName(h.Staged, i)]
		if !there {
			return nil, fmt.Errorf("%w: part %d of %d of the staged entry %s is missing", ErrChanged, i+1, h.Parts, h.Staged)
		}
		decoded, err := decodeChanges(part)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrChanged, err)
		}
		changes = append(changes, decoded...)
	}
	return changes, nil
}

// unstage applies a staged entry to the loaded keys. All, some or none of its changes may already
// have been written.
func (l *loaded) unstage() error {
	if l.version.head.Staged == "" {
		return nil
	}
	changes, err := l.version.head.unstage(l.staged)
	if err != nil {
		return err
	}
	r := newRecorder(l.version)
	for _, c := range changes {
		if err := r.write(c); err != nil {
			return err
		}
		if doc, there := l.legacy[string(c.Key)]; there && doc.revision <= l.version.since() {
			// Settling will overwrite it.
			delete(l.legacy, string(c.Key))
		}
	}
	l.version.tree, l.version.sums, l.version.unsettled = r.Tree, r.sums, changes
	return nil
}

// republish makes an updated head of the same entry current. The caller holds mu.
func (s *Store) republish(v *version, h head, revision int64) {
	next := *v
	next.head, next.revision = h, revision
	if h.Staged == "" {
		next.unsettled = nil
	}
	s.current.Store(&next)
	s.announce()
}

// sweep deletes parts that no head refers to and that predate the current leader run: their node
// gave up or died before committing them. A node that is still working on them finds them missing
// and stages them again.
func (s *Store) sweep(ctx context.Context) error {
	request, cancel := s.attempt(ctx)
	defer cancel()
	resp, err := s.client.Get(request, s.keys.of(stagedPrefix), clientv3.WithPrefix(), clientv3.WithKeysOnly())
	if err != nil {
		return fmt.Errorf("list staged parts: %w", err)
	}
	entries := map[string]bool{}
	for _, kv := range resp.Kvs {
		name, _, _ := strings.Cut(strings.TrimPrefix(string(s.keys.strip(kv.Key)), stagedPrefix), "/")
		entries[name] = true
	}
	for _, name := range slices.Sorted(maps.Keys(entries)) {
		if err := s.sweepEntry(ctx, name); err != nil {
			return fmt.Errorf("remove staged parts: %w", err)
		}
	}
	return nil
}

// sweepEntry deletes the parts of one entry, unless the head refers to it by then.
func (s *Store) sweepEntry(ctx context.Context, name string) error {
	for ctx.Err() == nil {
		v := s.current.Load()
		if v.head.Staged == name {
			return nil
		}
		resp, err := s.transact(ctx, request{
			conditions: []clientv3.Cmp{clientv3.Compare(clientv3.ModRevision(s.keys.of(headKey)), "=", v.revision)},
			then:       []clientv3.Op{clientv3.OpDelete(s.keys.of(stagedPrefix+name+"/"), clientv3.WithPrefix())},
		})
		if err != nil || resp.Succeeded {
			return err
		}
		if !wait.For(ctx, wait.Jitter(retryMin, 0.5)) {
			break
		}
	}
	return context.Cause(ctx)
}
