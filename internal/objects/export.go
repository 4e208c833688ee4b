package objects

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/oprc/oprc-pm/model"
)

// namedMissing is the maximum number of unreadable objects that an export's error lists by id.
const namedMissing = 5

// Exporter reads all objects of the partitions that it is given, one partition after the other. It
// goes on after an object that cannot be read, so the export is whole only if Err returns nil.
type Exporter struct {
	// Prefix limits the export to the objects whose ids begin with this string.
	Prefix string

	emit    func(model.Object) error
	missing int
	named   []string
	// mayPass is true if at least one failure to read an object may be temporary, so that a later attempt could get the
	// object.
	mayPass bool
}

// UnreadableObjectsError is returned by Exporter.Err if the missing objects can never be read, because of their ids or
// their sizes. A retry would lack the same objects.
type UnreadableObjectsError struct {
	error
	Count int
	// Names lists the first few of these objects, each with the reason why it cannot be read.
	Names string
}

func (e *UnreadableObjectsError) Unwrap() error { return e.error }

// NewExporter returns an Exporter that calls emit for each object, on the goroutine that calls ExportPartition.
func NewExporter(emit func(model.Object) error) *Exporter { return &Exporter{emit: emit} }

// RecordUnreadable records an object that could not be read, so that Err reports it.
func (e *Exporter) RecordUnreadable(collection string, partition uint32, id, why string) {
	if e.missing++; e.missing <= namedMissing {
		e.named = append(e.named, fmt.Sprintf("%.200q in partition %d of %s (%s)", id, partition, collection, why))
	}
}

// Err returns an error that lists the objects that could not be read, or nil if the export is complete.
func (e *Exporter) Err() error {
	if e.missing == 0 {
		return nil
	}
	list := strings.Join(e.named, "; ")
	if more := e.missing - len(e.named); more > 0 {
		list += fmt.Sprintf("; and %d more", more)
	}
	err := model.Errorf(model.CodeClusterFailed, "the export lacks %s that cannot be read: %s", model.Counted(e.missing, "object"), list)
	if e.mayPass {
		return err
	}
	return &UnreadableObjectsError{err, e.missing, list}
}

// ExportPartition emits the objects of a partition in id order, with the given collection and partition filled in.
// holders are the replicas of the partition. Replicas may lag, so it exports every id that any replica lists, and reads
// each object from the first replica with the newest copy. After an error, the caller must end the export.
func (e *Exporter) ExportPartition(ctx context.Context, collection string, partition uint32, holders []Shard) error {
	if len(holders) == 0 {
		return model.Errorf(model.CodeConflict, "no data grid holds partition %d of %s", partition, collection)
	}
	ctx, cancel := context.WithCancel(ctx)
	group, ctx := errgroup.WithContext(ctx)
	defer func() { cancel(); _ = group.Wait() }()
	// The queue keeps the objects in id order. Its capacity limits both the concurrent calls to the data grid and the
	// objects that wait in memory.
	queue := make(chan *reading, inFlight-2)
	group.Go(func() error {
		defer close(queue)
		return startReadings(ctx, group, holders, e.Prefix, queue)
	})
	for r := range queue {
		<-r.done
		why, err := r.finish(ctx)
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case err != nil:
			return err
		case r.found:
			r.object.Collection, r.object.Partition = collection, partition
			if err := e.emit(r.object); err != nil {
				return err
			}
		case why != "":
			e.RecordUnreadable(collection, partition, r.id, why)
			e.mayPass = e.mayPass || IsAddressable(r.id) && !r.isTooLarge
		}
	}
	return group.Wait()
}

// idPage is one page of the ids that one replica of a partition lists.
type idPage struct {
	shard Shard
	// cursor is the listing cursor with which this page was requested.
	cursor []byte
	// rest holds the objects of the page that have not been consumed yet.
	rest []model.ObjectSummary
	last bool
}

// advance skips the id of previous, the object whose read was started last (nil at first), and fetches further pages as
// needed. Afterwards, rest is empty only at the end of the listing. The id may occur several times, because a data grid
// lists an id again if another id consists of that id, a zero byte, and more.
func (p *idPage) advance(ctx context.Context, pages <-chan idPage, previous *reading) error {
	for {
		for previous != nil && len(p.rest) > 0 && p.rest[0].ID == previous.id {
			p.rest = p.rest[1:]
		}
		if len(p.rest) > 0 || p.last {
			return nil
		}
		select {
		case *p = <-pages:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// listAll sends all pages of a shard. It lists the next page while the receiver works on one.
func listAll(ctx context.Context, shard Shard, prefix string, pages chan<- idPage) error {
	for cursor := []byte(nil); ; {
		page, next, err := shard.List(ctx, prefix, cursor, fullPage)
		if err != nil {
			return err
		}
		if next != nil && bytes.Equal(next, cursor) {
			return model.Errorf(model.CodeClusterFailed, "the data grid lists the same page again and again")
		}
		select {
		case pages <- idPage{shard: shard, cursor: cursor, rest: page, last: next == nil}:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		if cursor = next; next == nil {
			return nil
		}
	}
}

// startReadings merges the ids that all replicas list, and starts and queues one read for each id.
func startReadings(ctx context.Context, group *errgroup.Group, holders []Shard, prefix string, queue chan<- *reading) error {
	pages, heads := make([]chan idPage, len(holders)), make([]idPage, len(holders))
	for i, shard := range holders {
		pages[i] = make(chan idPage)
		group.Go(func() error { return listAll(ctx, shard, prefix, pages[i]) })
	}
	for previous := (*reading)(nil); ; {
		r := &reading{done: make(chan struct{})}
		for i := range heads {
			head := &heads[i]
			switch err := head.advance(ctx, pages[i], previous); {
			case err != nil:
				return err
			case len(head.rest) == 0:
			case r.listed == nil || head.rest[0].ID < r.id:
				r.id, r.listed = head.rest[0].ID, []idPage{*head}
			case head.rest[0].ID == r.id:
				r.listed = append(r.listed, *head)
			}
		}
		if r.listed == nil {
			return nil
		}
		if previous != nil && r.id < previous.id {
			return model.Errorf(model.CodeClusterFailed, "the data grid lists %q after %q, which is out of order", r.id, previous.id)
		}
		slices.SortStableFunc(r.listed, newestFirst)
		previous = r
		group.Go(func() error { r.start(ctx); return nil })
		select {
		case queue <- r:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// newestFirst orders pages that begin with the same id, so that the replica with the newest copy comes first. Ties are
// broken by the number of entries: a data grid replicates an object entry by entry, so a copy with the same version may
// still lack some entries.
func newestFirst(a, b idPage) int {
	return cmp.Or(cmp.Compare(b.rest[0].Version, a.rest[0].Version), cmp.Compare(b.rest[0].Entries, a.rest[0].Entries))
}

// reading is the read of one listed object.
type reading struct {
	id string
	// listed holds the pages that list the id, one per replica. The replica with the newest copy comes first.
	listed []idPage

	// done is closed when start has set the members below.
	done   chan struct{}
	object model.Object
	found  bool
	err    error
	// isTooLarge is set by finish if the object could not be read because of its size.
	isTooLarge bool
}

// start reads the object in the usual case: the object is small, and the first replica has it.
func (r *reading) start(ctx context.Context) {
	defer close(r.done)
	if IsAddressable(r.id) {
		r.object, r.found, r.err = r.listed[0].shard.Get(ctx, r.id, smallObject)
	}
}

// finish handles the cases that start could not, such as large objects, for one object at a time. If the object still
// cannot be read, why gives the reason. why is empty if the object has been deleted since it was listed.
func (r *reading) finish(ctx context.Context) (why string, err error) {
	if _, refused := refusal(r.err); r.found || r.err != nil && !refused {
		return "", r.err
	}
	if !IsAddressable(r.id) {
		return UnaddressableMessage, nil
	}
	for _, at := range r.listed {
		r.object, r.found, err = at.shard.Get(ctx, r.id, model.MaxObjectBytes)
		if message, refused := refusal(err); refused {
			why, r.isTooLarge = message, model.CodeOf(err) == model.CodeTooLarge
			continue
		}
		if r.found || err != nil {
			return "", err
		}
		// Check whether the object is still listed. Passing the page's cursor and the full page size saves the data
		// grid most of the search.
		page, _, err := at.shard.List(ctx, r.id, at.cursor, fullPage)
		if err != nil {
			return "", err
		}
		if slices.ContainsFunc(page, func(o model.ObjectSummary) bool { return o.ID == r.id }) {
			why = "the data grid lists it, but does not return it"
		}
	}
	return why, nil
}
