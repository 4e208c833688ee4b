package guarded

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"sync"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

// job is the work that the guard (a sidecar in the data grid's pod) does for one request of a node.
type job struct {
	*wire
	request
	source     Source
	deliveries *deliveries
	noting     *sync.Mutex
	// grid is nil if the data grid has stopped; see lastReads.
	grid  objects.Shard
	files Snapshot
	// drawn is a random sample of the ids that were read from the data grid's files. Their objects are later compared
	// with what the data grid's API returns.
	drawn sample
}

// isObject reports whether the data stored under an id counts as an object. That includes an id that was deleted and
// has entries again.
func (j *job) isObject(o Stored) bool { return o.Exists || o.EntryCount > 0 }

func (j *job) list(ctx context.Context) error {
	var page []model.ObjectSummary
	if err := scan(ctx, j.files, j.Span, func(o Stored) error {
		if j.isObject(o) && model.CheckExactID(o.ID) == nil {
			page = append(page, model.ObjectSummary{ID: o.ID, Version: o.Version, Entries: o.EntryCount})
		}
		if len(page) >= j.Count {
			return errEnough
		}
		return nil
	}); err != nil {
		return err
	}
	return j.sendJSONAndFlush(kindAnswer, page)
}

// get answers with the JSON line of the one object that the request's span selects, or with an empty line if there is
// no such object.
func (j *job) get(ctx context.Context) error {
	var line []byte
	if err := j.each(ctx, j.Span, func(o model.Object, why string) error {
		if why != "" {
			return errors.New(why)
		}
		line = encodeInto(nil, o)
		return errEnough
	}); err != nil {
		return err
	}
	return cmp.Or(j.send(kindLine, line), j.flush())
}

// each visits the objects in a span of ids. For an object that can't be read, it passes only the id, and the reason in
// why.
func (j *job) each(ctx context.Context, span Span, visit func(o model.Object, why string) error) error {
	return scan(ctx, j.files, span, func(o Stored) error {
		err := j.read(ctx, o, visit)
		if err == nil && o.HasZeroByteExtension {
			return visit(model.Object{ID: o.ID}, "a longer id has a zero byte at this place")
		}
		return err
	})
}

// read passes one stored object to visit, or passes its id and the reason why it can't be read. It skips an id that
// holds no object.
func (j *job) read(ctx context.Context, o Stored, visit func(o model.Object, why string) error) error {
	isAddressable, isObject := objects.IsAddressable(o.ID), j.isObject(o)
	o.ExactID, o.Hidden = !isAddressable, isObject && !o.Exists
	switch badID := model.CheckExactID(o.ID); {
	case !isObject && !(o.IsExistenceUncertain && isAddressable):
		return nil
	case badID != nil && o.EntryCount == 0: // nothing can delete such an id, but a module can delete its entries
		return nil
	case badID != nil:
		return visit(o.Object, badID.Error())
	case o.IsTooLarge:
		return visit(o.Object, fmt.Sprintf("the object has more than %d bytes", model.MaxObjectBytes))
	case o.ExactID: // the data grid would answer for another id
	case j.grid == nil && o.IsExistenceUncertain:
		return model.Errorf(model.CodeClusterFailed, "the volume has been full, so only the data grid could tell which writes it has taken")
	case j.grid == nil: // its next start serves these entries too, even those of a write that it has not finished
	case o.IsContentUncertain:
		served, isServed, err := j.grid.Get(ctx, o.ID, model.MaxObjectBytes)
		if err != nil || !isServed && !o.Hidden {
			return err
		}
		if isServed {
			o.Object = served
		}
	case o.Size() > maxVerifiedBytes: // reading it again for a sample would double its memory
	case j.drawn.add(o.ID) == 1:
		// Verify the first object at once, so that a change in the platform's file encoding is detected before the node
		// has received any line.
		if err := j.verify(ctx, []string{o.ID}); err != nil {
			return err
		}
	}
	o.Collection, o.Partition = j.Named, j.Shard.Partition
	return visit(o.Object, "")
}

// encodeInto returns an object's line, in buffer if that is large enough. Otherwise it makes room for all values in
// base64 at once: a buffer that grows step by step would hold a large object several times, and a guard has little memory.
func encodeInto(buffer []byte, o model.Object) []byte {
	const members = 1 << 10
	if size := base64.StdEncoding.EncodedLen(o.Size()) + members; size > cap(buffer) {
		buffer = make([]byte, 0, size)
	}
	return o.AppendJSON(buffer[:0])
}

func (j *job) digest(ctx context.Context) error {
	var digest objects.Digest
	err := j.each(ctx, j.Span, func(o model.Object, _ string) error {
		if digest.Add(o); digest.Count%rangeLines == 0 {
			return j.send(kindCounted, nil)
		}
		return nil
	})
	if err == nil {
		err = j.verify(ctx, j.drawn.ids)
	}
	if err != nil {
		return err
	}
	return j.sendJSONAndFlush(kindAnswer, digest)
}

func (j *job) write(ctx context.Context) (err error) {
	var batch []model.Object
	for range j.Count {
		var o model.Object
		line, err := j.expect(kindLine, model.MaxObjectLineBytes)
		if err == nil {
			err = o.UnmarshalJSON(line)
		}
		if err != nil {
			return err
		}
		batch = append(batch, o)
	}
	var result model.ImportResult
	switch j.Op {
	case opLoad:
		result, err = j.load(ctx, batch)
	case opMerge:
		result, err = j.merge(ctx, batch)
	default:
		result, err = j.importBatch(ctx, batch)
	}
	if err != nil {
		return err
	}
	return j.sendJSONAndFlush(kindAnswer, result)
}

// load writes a batch of a restore. Objects that the data grid's API cannot write are put in a temporary area of the
// volume instead (see Source.Spool).
func (j *job) load(ctx context.Context, batch []model.Object) (model.ImportResult, error) {
	var called, spooled []model.Object
	for _, o := range batch {
		if objects.IsUnwritableViaAPI(o) {
			spooled = append(spooled, o)
		} else {
			called = append(called, o)
		}
	}
	result, err := objects.ImportUnverified(ctx, j.grid, called)
	if err == nil && len(spooled) > 0 {
		result.Written, err = result.Written+len(spooled), j.source.Spool(j.Shard, spooled)
	}
	return result, err
}
