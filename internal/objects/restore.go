package objects

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"

	"github.com/oprc/oprc-pm/model"
)

// fillBytes is the size of the objects that a Batcher holds at a time. A larger object goes alone.
const fillBytes = 1 << 20

// ErrNotWritten is the cause of Fill's error if the data grid did not take some object.
var ErrNotWritten = errors.New("an object was not written")

// NeedsSpool reports whether no call can write an object, so that a restore must add it to the data grid's files.
func NeedsSpool(o model.Object) bool { return o.IsMarked() || (&importing{Object: o}).measure() != nil }

// Digest identifies a set of objects with their places and contents, whatever their order.
type Digest struct {
	Count int                     `json:"count"`
	Sum   [sha256.Size / 8]uint64 `json:"sum"`
}

// Add adds an object, which must name its collection.
func (d *Digest) Add(o model.Object) {
	hash := sha256.Sum256(o.AppendJSON(nil))
	for i := range d.Sum {
		d.Sum[i] += binary.BigEndian.Uint64(hash[8*i:])
	}
	d.Count++
}

// Join adds the objects of another digest.
func (d *Digest) Join(other Digest) {
	for i := range d.Sum {
		d.Sum[i] += other.Sum[i]
	}
	d.Count += other.Count
}

// Batcher passes objects that name their collections to Write, in batches that each belong to one shard.
type Batcher struct {
	Write func(batch []model.Object) error
	batch []model.Object
	size  int
}

// Add writes the present batch first, if the object does not fit in.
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

// Fill passes the objects of an export to write, in the batches of a Batcher, and returns their digest.
func Fill(export io.Reader, write func(batch []model.Object, digest Digest) (model.ImportResult, error)) (all Digest, _ error) {
	batches := Batcher{Write: func(batch []model.Object) error {
		var digest Digest
		for _, o := range batch {
			digest.Add(o)
		}
		result, err := write(batch, digest)
		if err := cmp.Or(err, notWritten(result)); err != nil {
			return err
		}
		all.Join(digest)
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
	// The message names no object, because viewers read it.
	first := result.Failed[0]
	return &model.Error{
		Code: model.CodeConflict, Message: "the data grid does not take an object of the backup (" + string(first.Reason) + "); the leader's log names it",
		Err: errors.Join(ErrNotWritten, errors.New(first.ID+": "+first.Message)),
	}
}
