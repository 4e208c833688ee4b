package objects

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// fillBytes is the size of the objects that Fill holds at a time. A larger object goes alone.
const fillBytes = 1 << 20

// ErrNotWritten is the cause of Fill's error if the data grid did not take some object.
var ErrNotWritten = errors.New("an object was not written")

// Grid is a whole data grid that nothing else writes to, as in a restore.
type Grid struct {
	Collections []model.GridCollection
	// Open connects to one of the shards that the data grid holds.
	Open func(ctx context.Context, collection string, partition uint32) (Shard, error)
}

// Digest identifies a set of objects with their places and contents, whatever their order.
type Digest struct {
	Count int
	sum   [sha256.Size / 8]uint64
}

// Add adds an object, which must name its collection.
func (d *Digest) Add(o model.Object) {
	hash := sha256.Sum256(o.AppendJSON(nil))
	for i := range d.sum {
		d.sum[i] += binary.BigEndian.Uint64(hash[8*i:])
	}
	d.Count++
}

// Fill writes the objects of an export, and returns their digest. It tells written of each batch, and may be
// repeated. The code invalid means that the export does not fit the data grid.
func (g Grid) Fill(ctx context.Context, export io.Reader, written func(count int)) (digest Digest, _ error) {
	var batch []model.Object
	file, size := NewReader(export), 0
	for {
		o, err := file.Next()
		isEnd := errors.Is(err, io.EOF)
		if err != nil && !isEnd {
			return digest, err
		}
		if file.header != nil && len(file.header.Collections) > 0 {
			o.Collection = cmp.Or(o.Collection, file.header.Collections[0])
		}
		isFull := size+o.Size() > fillBytes || len(batch) == fullPage
		if len(batch) > 0 && (isEnd || isFull || !inOneShard(batch[0], o)) {
			if err := g.write(ctx, batch); err != nil {
				return digest, err
			}
			written(len(batch))
			batch, size = nil, 0
		}
		if isEnd {
			return digest, nil
		}
		digest.Add(o)
		batch, size = append(batch, o), size+o.Size()
	}
}

func inOneShard(a, b model.Object) bool {
	return a.Collection == b.Collection && a.Partition == b.Partition
}

// write stores objects of one shard.
func (g Grid) write(ctx context.Context, batch []model.Object) error {
	collection, partition := batch[0].Collection, batch[0].Partition
	holds := func(c model.GridCollection) bool { return c.Name == collection && slices.Contains(c.Held, partition) }
	if !slices.ContainsFunc(g.Collections, holds) {
		return model.Errorf(model.CodeInvalid, "the backup has objects in partition %d of collection %.200s, which the data grid lacks", partition, collection)
	}
	shard, err := g.Open(ctx, collection, partition)
	if err != nil {
		return err
	}
	defer shard.Close()
	result, err := Import(ctx, shard, batch, true)
	if err != nil || len(result.Failed) == 0 {
		return err
	}
	// The message names no object, because viewers read it.
	first := result.Failed[0]
	return &model.Error{
		Code: model.CodeConflict, Message: "the data grid does not take an object of the backup (" + string(first.Reason) + "); the leader's log names it",
		Err: errors.Join(ErrNotWritten, errors.New(first.ID+": "+first.Message)),
	}
}

// Export calls emit for each object. It returns nil only if it has read them all.
func (g Grid) Export(ctx context.Context, emit func(model.Object) error) error {
	exporter := NewExporter(emit)
	for _, c := range g.Collections {
		for _, partition := range c.Held {
			shard, err := g.Open(ctx, c.Name, partition)
			if err != nil {
				return err
			}
			err = exporter.Partition(ctx, c.Name, partition, []Shard{shard})
			if shard.Close(); err != nil {
				return err
			}
		}
	}
	return exporter.Err()
}
