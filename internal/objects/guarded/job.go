package guarded

import (
	"context"
	"errors"
	"fmt"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

// job is the guard's work on one request.
type job struct {
	*wire
	request
	source     Source
	deliveries *deliveries
	grid       objects.Shard
	files      Snapshot
	// drawn has some of the ids that were read.
	drawn sample
}

var errEnough = errors.New("the scan has passed its last id")

// scan visits the ids of a span. visit may end it with errEnough.
func scan(ctx context.Context, files Snapshot, span Span, visit func(Stored) error) error {
	err := files.Scan(max(span.First, span.Prefix), func(o Stored) error {
		if !span.has(o.ID) || ctx.Err() != nil {
			return errEnough
		}
		return visit(o)
	})
	if errors.Is(err, errEnough) {
		return ctx.Err()
	}
	return err
}

func (j *job) list(ctx context.Context) error {
	var page []model.ObjectSummary
	if err := scan(ctx, j.files, j.Span, func(o Stored) error {
		if o.Exists {
			page = append(page, model.ObjectSummary{ID: o.ID, Version: o.Version, Entries: o.EntryCount})
		}
		if len(page) >= j.Count {
			return errEnough
		}
		return nil
	}); err != nil {
		return err
	}
	return j.tell(kindAnswer, page)
}

// each visits the objects of a span. For one that can't be read, it passes only the id, and says why.
func (j *job) each(ctx context.Context, span Span, visit func(o model.Object, why string) error) error {
	return scan(ctx, j.files, span, func(o Stored) (err error) {
		switch {
		case !o.Exists && !(o.IsSalvaged && objects.Addressable(o.ID)):
		case !objects.Addressable(o.ID):
			return visit(o.Object, objects.Unaddressable)
		case o.IsTooLarge:
			return visit(o.Object, fmt.Sprintf("the object has more than %d bytes", model.MaxObjectBytes))
		case o.InDoubt:
			o.Object, o.Exists, err = j.grid.Get(ctx, o.ID, model.MaxObjectBytes)
		case j.drawn.add(o.ID) == 1:
			// Another encoding shows here, before the node has taken any line.
			err = j.verify(ctx, []string{o.ID})
		}
		if err != nil || !o.Exists {
			return err
		}
		o.Collection, o.Partition = j.Named, j.Shard.Partition
		return visit(o.Object, "")
	})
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
	return j.tell(kindAnswer, digest)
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
		result, err = objects.Load(ctx, j.grid, batch)
	case opMerge:
		result, err = j.merge(ctx, batch)
	default:
		result, err = objects.Import(ctx, j.grid, batch, j.Overwrite)
	}
	if err != nil {
		return err
	}
	return j.tell(kindAnswer, result)
}
