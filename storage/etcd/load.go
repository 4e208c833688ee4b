package etcd

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// The first request of a load asks for firstPage keys. Later ones ask for as many as are likely to
// fill pageBytes.
const (
	firstPage = 100
	maxPage   = 5000
	pageBytes = 4 << 20
)

// loaded is everything under the prefix at one revision.
type loaded struct {
	// version is the state: the values of its keys, with any staged entry applied.
	version *version
	// content is the values of the state's keys, without documents from other writers.
	content  *version
	revision int64
	// legacy holds the documents of a legacy package manager. before holds our documents that it
	// overwrote, as far as etcd still had them.
	legacy map[string]legacyDoc
	before map[string][]byte
	// removed marks the documents in before that no longer exist.
	removed map[string]removal
	// The mappings, and whether they are maintained.
	mappings map[string]mapping
	trial    string
	// staged are the parts of staged entries, by key.
	staged   map[string][]byte
	register map[string]*mvccpb.KeyValue
	// written holds the revisions that created and last wrote each key of the state. empty lists
	// the keys without a value.
	written map[string]keyRevisions
	empty   []string
}

type keyRevisions struct{ made, last int64 }

// load reads everything at one revision, in pages. With ErrChanged, the result is complete, but is
// not a valid state.
func (s *Store) load(ctx context.Context) (*loaded, error) {
	l := &loaded{
		content: emptyVersion(), legacy: map[string]legacyDoc{}, mappings: map[string]mapping{},
		staged: map[string][]byte{}, register: map[string]*mvccpb.KeyValue{}, written: map[string]keyRevisions{},
	}
	if err := s.loadAll(ctx, l); err != nil {
		return nil, fmt.Errorf("load the state: %w", err)
	}
	err := l.fit()
	if !errors.Is(err, ErrChanged) || len(l.legacy) == 0 && l.trial != trialOn {
		return l, err
	}
	if findErr := s.findBefore(ctx, l); findErr != nil {
		return nil, fmt.Errorf("load the state: %w", findErr)
	}
	err = l.fit()
	if !errors.Is(err, ErrChanged) {
		return l, err
	}
	if findErr := s.findRemoved(ctx, l); findErr != nil && !errors.Is(findErr, rpctypes.ErrCompacted) {
		return nil, fmt.Errorf("load the state: %w", findErr)
	}
	if len(l.removed) == 0 {
		return l, err
	}
	if fits := l.fit(); !errors.Is(fits, ErrChanged) {
		return l, fits
	}
	// That does not explain all differences, so treat the removed documents as removed.
	maps.DeleteFunc(l.before, func(key string, _ []byte) bool { return l.removed[key].revision > 0 })
	l.removed = nil
	return l, l.fit()
}

func (s *Store) loadAll(ctx context.Context, l *loaded) error {
	from, end := s.keys.prefix, clientv3.GetPrefixRangeEnd(s.keys.prefix)
	for limit := firstPage; ; {
		page, err := s.loadPage(ctx, from, end, l.revision, limit)
		if err != nil {
			return err
		}
		if l.revision == 0 {
			// Read the remaining pages at the revision of the first.
			l.revision = page.Header.Revision
		}
		size := 0
		for _, kv := range page.Kvs {
			size += len(kv.Key) + len(kv.Value)
			if err := l.take(s.keys, kv); err != nil {
				return err
			}
		}
		if !page.More {
			return nil
		}
		from = string(page.Kvs[len(page.Kvs)-1].Key) + "\x00"
		limit = min(maxPage, max(1, limit*pageBytes/max(1, size)))
	}
}

func (s *Store) loadPage(ctx context.Context, from, end string, revision int64, limit int, opts ...clientv3.OpOption) (*clientv3.GetResponse, error) {
	ctx, cancel := context.WithTimeout(requireLeader(ctx), s.cfg.RequestTimeout)
	defer cancel()
	opts = append(opts, clientv3.WithRange(end), clientv3.WithLimit(int64(limit)))
	if revision > 0 {
		opts = append(opts, clientv3.WithRev(revision))
	}
	resp, err := s.client.Get(ctx, from, opts...)
	if err != nil {
		return nil, err
	}
	s.heard()
	return resp, nil
}

// take files one pair according to its room.
func (l *loaded) take(keys keySpace, kv *mvccpb.KeyValue) error {
	key := keys.strip(kv.Key)
	switch rangeOfKey(key) {
	case rangeHead:
		h, err := decodeHead(kv.Value)
		if err != nil {
			return err
		}
		l.content.head, l.content.revision = h, kv.ModRevision
	case rangeRegister:
		l.register[string(key)] = kv
	case rangeStaged:
		l.staged[string(key)] = kv.Value
	case rangeMapping:
		l.mappings[string(key)] = mapping{id: string(kv.Value), revision: kv.ModRevision}
	case rangeTrial:
		l.trial = string(kv.Value)
	case rangeState:
		l.written[string(key)] = keyRevisions{made: kv.CreateRevision, last: kv.ModRevision}
		if legacyDocument(key, kv.Value) {
			l.legacy[string(key)] = newLegacyDoc(kv.Value, kv.ModRevision, kv.CreateRevision)
			return nil
		}
		if len(kv.Value) == 0 {
			l.empty = append(l.empty, string(key))
			return nil
		}
		l.content.add(key, kv.Value)
		return l.content.tree.Put(key, kv.Value)
	}
	return nil
}

// fit builds the state from the loaded keys, and checks it against the head.
func (l *loaded) fit() error {
	v := *l.content
	v.tree = v.tree.Copy()
	for key, value := range l.before {
		v.add([]byte(key), value)
		if err := v.tree.Put([]byte(key), value); err != nil {
			return err
		}
	}
	l.version = &v
	if err := l.unstage(); err != nil {
		return err
	}
	switch {
	case v.revision == 0 && v.tree.Len()+len(l.empty) > 0:
		return fmt.Errorf("%w: there are %d keys, but no %s", ErrChanged, v.tree.Len()+len(l.empty), headKey)
	case v.revision > 0 && (v.digest.String() != v.head.Digest || len(l.empty) > 0):
		return fmt.Errorf("%w: the digest of the keys is %s, but was %s at index %d", ErrChanged, v.digest, v.head.Digest, v.head.Index)
	}
	return nil
}
