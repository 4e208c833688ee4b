package objects

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"

	"github.com/oprc/oprc-pm/model"
)

// fillBytes is the size of the objects that Fill holds at a time. A larger object goes alone.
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

// Fill passes the objects of an export to write, in batches that each belong to one shard, and returns their digest.
func Fill(export io.Reader, write func(batch []model.Object, digest Digest) (model.ImportResult, error)) (all Digest, _ error) {
	var digest Digest
	var batch []model.Object
	file, size := NewReader(export), 0
	for {
		o, err := file.Next()
		isEnd := errors.Is(err, io.EOF)
		if err != nil && !isEnd {
			return all, err
		}
		if file.header != nil && len(file.header.Collections) > 0 {
			o.Collection = cmp.Or(o.Collection, file.header.Collections[0])
		}
		isFull := size+o.Size() > fillBytes || len(batch) == fullPage
		if len(batch) > 0 && (isEnd || isFull || !inOneShard(batch[0], o)) {
			result, err := write(batch, digest)
			if err := cmp.Or(err, notWritten(result)); err != nil {
				return all, err
			}
			all.Join(digest)
			batch, size, digest = nil, 0, Digest{}
		}
		if isEnd {
			return all, nil
		}
		digest.Add(o)
		batch, size = append(batch, o), size+o.Size()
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
