package objects

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"

	"github.com/oprc/oprc-pm/model"
)

// fillBytes is the maximum total size of the objects in one batch of a Batcher. A larger object forms a batch of its
// own.
const fillBytes = 1 << 20

// ErrNotWritten is the cause of the error of WriteInBatches if the data grid did not accept an object.
var ErrNotWritten = errors.New("an object was not written")

// IsUnwritableViaAPI reports whether the data grid's API cannot write an object, because of its id or its size. A
// restore must put such an object in a temporary area of the data grid's volume, and later add it directly to the data
// grid's files.
func IsUnwritableViaAPI(o model.Object) bool {
	return o.IsMarked() || (&importing{Object: o}).measure() != nil
}

// Digest is an order-independent hash of a set of objects. It covers their collections, partitions, ids and contents.
type Digest struct {
	Count int                     `json:"count"`
	Sum   [sha256.Size / 8]uint64 `json:"sum"`
}

// Add adds an object to the digest. The object's Collection must be set.
func (d *Digest) Add(o model.Object) {
	hash := sha256.Sum256(o.AppendJSON(nil))
	for i := range d.Sum {
		d.Sum[i] += binary.BigEndian.Uint64(hash[8*i:])
	}
	d.Count++
}

// Combine adds the objects of another digest.
func (d *Digest) Combine(other Digest) {
	for i := range d.Sum {
		d.Sum[i] += other.Sum[i]
	}
	d.Count += other.Count
}

// Batcher groups objects into batches and passes each batch to Write. All objects of a batch belong to one shard. Each
// object's Collection must be set.
type Batcher struct {
	Write func(batch []model.Object) error
	batch []model.Object
	size  int
}

// Add appends an object to the current batch. It writes that batch first if the batch is full, or if the object belongs
// to another shard.
func (b *Batcher) Add(o model.Object) error {
	isFull := b.size+o.Size() > fillBytes || len(b.batch) == fullPage
	if len(b.batch) > 0 && (isFull || !inOneShard(b.batch[0], o)) {
		if err := b.Flush(); err != nil {
			return err
		}
	}
	b.batch, b.size = append(b.batch, o), b.size+o.Size()
	return nil
}

// Flush writes the present batch, unless that is empty.
func (b *Batcher) Flush() error {
	batch := b.batch
	b.batch, b.size = nil, 0
	if len(batch) == 0 {
		return nil
	}
	return b.Write(batch)
}

// WriteInBatches reads the objects of an export, and calls write with each batch (see Batcher) and that batch's digest.
// It returns the digest of all objects.
func WriteInBatches(export io.Reader, write func(batch []model.Object, digest Digest) (model.ImportResult, error)) (all Digest, _ error) {
	batches := Batcher{Write: func(batch []model.Object) error {
		var digest Digest
		for _, o := range batch {
			digest.Add(o)
		}
		result, err := write(batch, digest)
		if err := cmp.Or(err, notWritten(result)); err != nil {
			return err
		}
		all.Combine(digest)
		return nil
	}}
	for file := NewReader(export); ; {
		o, err := file.Next()
		if errors.Is(err, io.EOF) {
			err = batches.Flush()
			return all, err
		}
		if file.header != nil && len(file.header.Collections) > 0 {
			o.Collection = cmp.Or(o.Collection, file.header.Collections[0])
		}
		if err == nil {
			err = batches.Add(o)
		}
		if err != nil {
			return all, err
		}
	}
}

func inOneShard(a, b model.Object) bool {
	return a.Collection == b.Collection && a.Partition == b.Partition
}

// notWritten returns an error if some object has failed.
func notWritten(result model.ImportResult) error {
	if len(result.Failed) == 0 {
		return nil
	}
	// The message must not contain object ids, because users with the viewer role can read it.
	first := result.Failed[0]
	return &model.Error{
		Code: model.CodeConflict, Message: "the data grid does not take an object of the backup (" + string(first.Reason) + "); the leader's log names it",
		Err: errors.Join(ErrNotWritten, errors.New(first.ID+": "+first.Message)),
	}
}
