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

// namedMissing is how many of the objects that an export lacks its error names.
const namedMissing = 5

// Exporter reads all objects of the partitions that it is given, one partition after the other. It
// goes on after an object that cannot be read, so the export is whole only if Err returns nil.
type Exporter struct {
	// Prefix leaves out the objects whose ids do not begin with it.
	Prefix string

	emit    func(model.Object) error
	missing int
	named   []string
	// mayPass means that the data grid has failed to return some object, which a later attempt may get.
	mayPass bool
}

// LeftOutError is the result of Exporter.Err if each attempt would lack the same objects, for their ids or their sizes.
type LeftOutError struct {
	error
	Count int
	// Names has the first ones, with their reasons.
	Names string
}

func (e *LeftOutError) Unwrap() error { return e.error }

// NewExporter returns an Exporter that calls emit for each object, on the goroutine that calls
// Partition.
func NewExporter(emit func(model.Object) error) *Exporter { return &Exporter{emit: emit} }

// Lacks notes an object that could not be read.
func (e *Exporter) Lacks(collection string, partition uint32, id, why string) {
	if e.missing++; e.missing <= namedMissing {
		e.named = append(e.named, fmt.Sprintf("%.200q in partition %d of %s (%s)", id, partition, collection, why))
	}
}

// Err names the objects that could not be read.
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
	return &LeftOutError{err, e.missing, list}
}

// Partition emits the objects of a partition in the order of their ids, with the collection and the
// partition that are given. Its holders copy objects to each other and may lag, so it takes each id
// that any of them lists, from the first that has its newest copy. After an error the export must end.
func (e *Exporter) Partition(ctx context.Context, collection string, partition uint32, holders []Shard) error {
	if len(holders) == 0 {
		return model.Errorf(model.CodeConflict, "no data grid holds partition %d of %s", partition, collection)
	}
	ctx, cancel := context.WithCancel(ctx)
	group, ctx := errgroup.WithContext(ctx)
	defer func() { cancel(); _ = group.Wait() }()
	// The queue keeps the order, and bounds both the calls and the objects that wait in memory.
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
			e.Lacks(collection, partition, r.id, why)
			e.mayPass = e.mayPass || Addressable(r.id) && !r.isTooLarge
		}
	}
	return group.Wait()
}

// idPage is a page of one holder's ids.
type idPage struct {
	shard Shard
	// cursor leads to this page.
	cursor []byte
	// rest are the objects that have not been taken from it yet.
	rest []model.ObjectSummary
	last bool
}

// advance moves past the id of the previous reading, if there is one, and on to further pages. rest
// is then empty only at the end. A data grid repeats an id if another continues it with a zero byte.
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

// startReadings merges the ids of all holders, and starts and queues one reading for each.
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

// newestFirst orders the pages that begin with one id. A data grid copies an object entry by entry, so
// a copy with the same version may still lack some.
func newestFirst(a, b idPage) int {
	return cmp.Or(cmp.Compare(b.rest[0].Version, a.rest[0].Version), cmp.Compare(b.rest[0].Entries, a.rest[0].Entries))
}

// reading is the read of one listed object.
type reading struct {
	id string
	// listed are the pages that have the id, that with the newest copy first.
	listed []idPage

	// done is closed when start has set the members below.
	done   chan struct{}
	object model.Object
	found  bool
	err    error
	// isTooLarge is set by finish.
	isTooLarge bool
}

// start reads the object in the usual case: it is small, and the first holder has it.
func (r *reading) start(ctx context.Context) {
	defer close(r.done)
	if Addressable(r.id) {
		r.object, r.found, r.err = r.listed[0].shard.Get(ctx, r.id, smallObject)
	}
}

// finish handles all other cases, for one object at a time. If the object is not found after that, it
// returns why, or nothing for an object that has been deleted since it was listed.
func (r *reading) finish(ctx context.Context) (why string, err error) {
	if _, refused := refusal(r.err); r.found || r.err != nil && !refused {
		return "", r.err
	}
	if !Addressable(r.id) {
		return Unaddressable, nil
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
		// The cursor and the full page spare the data grid most of the search.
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
