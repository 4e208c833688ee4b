package bolt

import (
	"bytes"
	"sync/atomic"
	"unsafe"

	"github.com/oprc/oprc-pm/storage"
)

// The file stores the digest of its content. The layers' effect on the digest is computed only on
// request, and when they are flushed. So a write pays nothing for the digest, and a document that
// is written a hundred times in between is hashed once.

// tally is shared by all versions of a layer. The data under a layer is the same for all of them,
// because a flush only moves it into the file.
type tally struct{ last atomic.Pointer[counted] }

// counted is a version of a layer, and its effect on the digest of the data under it. It keeps
// values that were replaced since then alive, until the layer is flushed.
type counted struct {
	layer *layer
	made  storage.Digest
}

// made returns the layer's effect on the digest of the data under it. It is computed from the
// version that was requested last, which may be a newer one.
func (l *layer) made(under storage.Reader) (storage.Digest, error) {
	last := l.tally.last.Load()
	older, newer := last.layer, l
	if older.written > newer.written {
		older, newer = newer, older
	}
	between, err := newer.since(older, under)
	if err != nil {
		return storage.Digest{}, err
	}
	if newer != l {
		return last.made.Without(between), nil
	}
	made := last.made.With(between)
	l.tally.last.Store(&counted{layer: l, made: made})
	return made, nil
}

// since returns the change of the digest since an older version of the layer. Every key of older is
// also in l.
func (l *layer) since(older *layer, under storage.Reader) (change storage.Digest, err error) {
	if l.written == older.written {
		return change, nil
	}
	was := older.cursor()
	was.seek(nil)
	l.pairs.Scan(func(name string, value []byte) bool {
		key := bytesOf(name)
		var before []byte
		if was.valid && bytes.Equal(was.key(), key) {
			before = was.value()
			was.next()
		} else {
			before, err = under.Get(key)
		}
		if len(before) == len(value) && unsafe.SliceData(before) == unsafe.SliceData(value) {
			return err == nil // Values are never modified, so this is the same value.
		}
		if before != nil {
			change.Remove(key, before)
		}
		if value != nil {
			change.Add(key, value)
		}
		return err == nil
	})
	return change, err
}

// digest returns the digest of everything that a view of s sees.
func (s *state) digest() (digest storage.Digest, err error) {
	defer guard(&err)()
	digest = s.base.meta.Digest
	for i := len(s.layers) - 1; i >= 0; i-- {
		made, err := s.layers[i].made(&view{layers: s.layers[i+1:], bucket: s.base.bucket})
		if err != nil {
			return digest, err
		}
		digest = digest.With(made)
	}
	return digest, nil
}

// toFile returns the file's metadata as it will be once all of s is flushed.
func (s *state) toFile() (FileMeta, error) {
	digest, err := s.digest()
	return FileMeta{Meta: s.meta, Digest: digest}, err
}

// Digest returns the digest of all keys, and the index of that state. It may be called from any
// goroutine, and blocks no other.
func (db *DB) Digest() (digest storage.Digest, index uint64, err error) {
	s := db.acquire()
	if s == nil {
		return digest, 0, storage.ErrClosed
	}
	defer s.base.release()
	digest, err = s.digest()
	return digest, s.meta.Index, err
}
