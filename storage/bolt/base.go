package bolt

import (
	"bytes"
	"fmt"
	"sync/atomic"

	"go.etcd.io/bbolt"
)

// base is a read transaction of the file that all views share until the next flush. Beginning one
// for each view would cost as much as looking up a document. Many goroutines may use a bbolt read
// transaction as long as none ends it, so users are counted and the last one ends it.
type base struct {
	file   *file
	tx     *bbolt.Tx
	bucket *bbolt.Bucket
	// meta is the file's metadata. Its Configuration outlives the transaction.
	meta  FileMeta
	users atomic.Int64
}

// newBase begins a base, with the caller as its first user.
func newBase(f *file) (*base, error) {
	f.views.Add(1)
	tx, err := f.Begin(false)
	if err != nil {
		f.views.Done()
		return nil, fmt.Errorf("begin view: %w", err)
	}
	b := &base{file: f, tx: tx, bucket: tx.Bucket(dataBucket)}
	b.users.Store(1)
	if b.meta, err = readMeta(tx); err != nil {
		b.release()
		return nil, err
	}
	b.meta.Configuration = bytes.Clone(b.meta.Configuration)
	return b, nil
}

// retain adds a user. It reports false if the last user has already released the base.
func (b *base) retain() bool {
	for {
		n := b.users.Load()
		if n == 0 {
			return false
		}
		if b.users.CompareAndSwap(n, n+1) {
			return true
		}
	}
}

// release removes a user, and ends the transaction after the last one.
func (b *base) release() {
	if b.users.Add(-1) == 0 {
		_ = b.tx.Rollback() // A read transaction has nothing to lose.
		b.file.views.Done()
	}
}
