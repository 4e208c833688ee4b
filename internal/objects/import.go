package objects

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

const (
	// MaxEntryBytes is the size of the largest entry, key and value together, that an import can write.
	// A request to a data grid may have 4 MiB, and also names the collection and the object.
	MaxEntryBytes = 4<<20 - 1024
	// entryFraming is an upper bound for the bytes that a request adds around the key and the value of an entry.
	entryFraming = 24
	// deletesPerCall is how many keys one delete request carries. That many keys of the maximum length fit into a
	// request.
	deletesPerCall = 10_000
)

// readBackPauses are the pauses before re-reading objects that did not read back as written. The delay is needed
// because a Raft follower of the data grid forwards a write to its leader, but answers reads from its own copy.
var readBackPauses = []time.Duration{50 * time.Millisecond, 450 * time.Millisecond, 1500 * time.Millisecond}

// Import stores a batch of objects in a shard, and reads each object back. If the shard has only a part of an object,
// Import writes the rest, so an interrupted import can be repeated. It replaces differing contents only if overwrite is
// true. It never deletes an object, because the data grid hides a deleted id forever.
//
// The result lists the objects that failed, in the order of the batch. An error means that the data grid is gone or ctx
// has ended; any of the objects may have been written then.
func Import(ctx context.Context, shard Shard, batch []model.Object, overwrite bool) (model.ImportResult, error) {
	return (&importer{shard: shard, overwrite: overwrite}).run(ctx, batch)
}

// SplitUnwritable splits a batch into the objects that Import can write, and a failure for each object whose id the
// data grid's API cannot write (see model.Object.IsMarked).
func SplitUnwritable(batch []model.Object) (rest []model.Object, skipped []model.ImportFailure) {
	for _, o := range batch {
		f := model.ImportFailure{ID: o.ID, Collection: o.Collection, Partition: o.Partition}
		switch {
		case o.ExactID:
			f.Reason, f.Message = model.ImportRefused, "an import can write only ids of 1 to 160 characters of a-z0-9._:-; objects restore brings this object back"
		case o.Hidden:
			f.Reason, f.Message = model.ImportHidden, `the id was deleted and then written again; use objects restore, or remove "hidden" from the line to import it as an ordinary object`
		default:
			rest = append(rest, o)
			continue
		}
		skipped = append(skipped, f)
	}
	return rest, skipped
}

// ImportUnverified is a faster Import for restores. It writes a small object with a single call, and reads the object
// neither before nor afterwards. The shard must contain nothing but these objects or parts of them, and the caller must
// verify the shard afterwards.
func ImportUnverified(ctx context.Context, shard Shard, batch []model.Object) (model.ImportResult, error) {
	return (&importer{shard: shard, overwrite: true, isBlind: true}).run(ctx, batch)
}

// MergeEntries is like Import with overwrite, but keeps each stored object's triggers, and the entries that the batch
// does not mention.
func MergeEntries(ctx context.Context, shard Shard, batch []model.Object) (model.ImportResult, error) {
	return (&importer{shard: shard, overwrite: true, keepsRest: true}).run(ctx, batch)
}

// AddMissingEntries is like Import, but writes only the entries that a stored object lacks. It never changes an
// existing entry.
func AddMissingEntries(ctx context.Context, shard Shard, batch []model.Object) (model.ImportResult, error) {
	return (&importer{shard: shard, keepsRest: true}).run(ctx, batch)
}

func (im *importer) run(ctx context.Context, batch []model.Object) (model.ImportResult, error) {
	all, seen := make([]*importing, len(batch)), make(map[string]bool, len(batch))
	for i, o := range batch {
		all[i] = &importing{Object: o}
		if seen[o.ID] {
			all[i].fail(model.ImportRefused, "the request has this id twice; only the first object counts")
		}
		seen[o.ID] = true
	}
	err := inParallel(ctx, slices.DeleteFunc(slices.Clone(all), func(o *importing) bool { return o.reason != "" }), im.store)
	for _, pause := range readBackPauses {
		unconfirmed := slices.DeleteFunc(slices.Clone(all), func(o *importing) bool { return !o.unconfirmed })
		if err != nil || len(unconfirmed) == 0 {
			break
		}
		wait.For(ctx, pause)
		err = inParallel(ctx, unconfirmed, im.readBack)
	}
	if err != nil {
		return model.ImportResult{}, err
	}
	result := model.ImportResult{Failed: []model.ImportFailure{}}
	for _, o := range all {
		switch {
		case o.reason != "":
			result.Failed = append(result.Failed, model.ImportFailure{ID: o.ID, Collection: o.Collection, Partition: o.Partition, Reason: o.reason, Message: o.message})
		case o.written:
			result.Written++
		default:
			result.Unchanged++
		}
	}
	return result, nil
}

// importing is an object that is being imported, together with its outcome so far.
type importing struct {
	model.Object
	// size caches the result of Object.Size.
	size int
	// written is true once a write of the object was attempted. unconfirmed is true while reads do not show that write
	// yet.
	written, unconfirmed bool
	// reason is empty unless the import of this object has failed.
	reason  model.ImportReason
	message string
}

func (o *importing) fail(reason model.ImportReason, format string, args ...any) {
	o.reason, o.message = reason, fmt.Sprintf(format, args...)
}

// inParallel runs a step for each object. If the data grid refuses a call, only that object fails.
func inParallel(ctx context.Context, all []*importing, step func(context.Context, *importing) error) error {
	group, running := errgroup.WithContext(ctx)
	group.SetLimit(inFlight)
	for _, o := range all {
		if running.Err() != nil {
			break
		}
		group.Go(func() error {
			err := step(running, o)
			message, refused := refusal(err)
			if !refused {
				return err
			}
			o.fail(model.ImportRefused, "%s", message)
			if model.CodeOf(err) == model.CodeTooLarge {
				o.reason = model.ImportTooLarge
			}
			return nil
		})
	}
	if err := group.Wait(); ctx.Err() == nil {
		return err
	}
	return context.Cause(ctx)
}

type importer struct {
	shard                         Shard
	overwrite, isBlind, keepsRest bool
	// large is held during the read of a large object, which bounds the memory.
	large sync.Mutex
}

func (im *importer) store(ctx context.Context, o *importing) error {
	if err := o.measure(); err != nil {
		return err
	}
	if im.isBlind && o.size <= smallObject && o.Triggers == nil {
		o.written = true
		return im.shard.Set(ctx, o.Object)
	}
	d, err := im.compare(ctx, o)
	switch {
	case err != nil:
		return err
	case d.conflict != "" && !im.overwrite:
		o.fail(model.ImportDiffers, "the deployment has this object with %s; --overwrite replaces it", d.conflict)
		return nil
	case d.settled():
		o.recordOutcome(d)
		return nil
	}
	o.written = true
	if err := im.write(ctx, o, d); err != nil {
		return err
	}
	return im.readBack(ctx, o)
}

// measure sets o.size. It returns an error if the object, one of its entries, or its triggers are too large, because
// such an object could be written only in part.
func (o *importing) measure() error {
	for key, value := range o.Entries {
		if size := len(key) + len(value.Data); size > MaxEntryBytes {
			return model.Errorf(model.CodeTooLarge, "the entry %.200q has %d bytes, and a data grid accepts at most %d in one call", key, size, MaxEntryBytes)
		}
	}
	if o.size = o.Size(); o.size > model.MaxObjectBytes {
		return model.Errorf(model.CodeTooLarge, "the object has %d bytes, and the limit is %d", o.size, model.MaxObjectBytes)
	}
	if size := len(triggerText(o.Triggers)); size > MaxEntryBytes {
		return model.Errorf(model.CodeTooLarge, "the triggers have %d bytes, and a data grid accepts at most %d in one call", size, MaxEntryBytes)
	}
	return nil
}

func (im *importer) write(ctx context.Context, o *importing, d difference) error {
	// An object without entries also needs one call, which creates it.
	for rest, create := d.write, d.absent; len(rest) > 0 || create; create = false {
		part := model.Object{ID: o.ID, Entries: map[string]model.ObjectValue{}}
		for size := 0; len(rest) > 0; rest = rest[1:] {
			value := o.Entries[rest[0]]
			if size += len(rest[0]) + len(value.Data) + entryFraming; size > MaxEntryBytes && len(part.Entries) > 0 {
				break
			}
			part.Entries[rest[0]] = value
		}
		if err := im.shard.Set(ctx, part); err != nil {
			return err
		}
	}
	for keys := range slices.Chunk(d.remove, deletesPerCall) {
		if err := im.shard.DeleteEntries(ctx, o.ID, keys); err != nil {
			return err
		}
	}
	if !d.triggers {
		return nil
	}
	// The triggers come last, so that the entries above do not fire them.
	return im.shard.Set(ctx, model.Object{ID: o.ID, Triggers: cmp.Or(o.Triggers, &model.ObjectTriggers{})})
}

func (im *importer) readBack(ctx context.Context, o *importing) error {
	d, err := im.compare(ctx, o)
	if err == nil {
		o.recordOutcome(d)
	}
	return err
}

// recordOutcome records the outcome of an object for which nothing more will be written.
func (o *importing) recordOutcome(d difference) {
	o.unconfirmed, o.reason = !d.settled(), ""
	switch {
	case d.absent:
		o.fail(model.ImportHidden, "the data grid accepts the object but does not return it, as it does for good once an id has been deleted; use another id")
	case o.unconfirmed:
		o.fail(model.ImportDiffers, "the object was written, but reads back with other contents; something else may write to it")
	case len(d.stuck) > 0:
		o.fail(model.ImportDiffers, "the deployment's object keeps the extra entry %.200q, because the data grid deletes only keys of a-z0-9._:-", d.stuck[0])
	}
}

// compare reads the stored object, and returns how it differs from o. The stored object is not kept in memory.
func (im *importer) compare(ctx context.Context, o *importing) (difference, error) {
	stored, found, err := im.shard.Get(ctx, o.ID, max(smallObject, o.size))
	if model.CodeOf(err) == model.CodeTooLarge {
		im.large.Lock()
		defer im.large.Unlock()
		stored, found, err = im.shard.Get(ctx, o.ID, model.MaxObjectBytes)
	}
	if model.CodeOf(err) == model.CodeTooLarge {
		err = model.Errorf(model.CodeTooLarge, "the deployment has this object with more than %d bytes, which is too large to compare", model.MaxObjectBytes)
	}
	if err != nil {
		return difference{}, err
	}
	d := differenceOf(o.Object, stored)
	if im.keepsRest {
		d = difference{write: slices.DeleteFunc(d.write, func(key string) bool {
			_, has := stored.Entries[key]
			return has && !im.overwrite
		})}
	}
	d.absent = !found
	return d, nil
}
