package guarded

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"hash"
	"io"
	"sync"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

// mostMissing unreadable objects end an export, so that a site can't name them for ever.
const mostMissing = 1000

// Export is the node's side of one export. All fields but Prefix, Base and Spool are required.
type Export struct {
	// Shards are in the order of the file. The lines of the collection Unnamed do not name it.
	Shards          []Shard
	Unnamed, Prefix string
	Base            objects.Base
	// Spool is that of objects.Output.
	Spool func(line io.Reader) (io.ReadCloser, error)
	// Line adds the line that write writes. Lacks is told of an object that can't be read.
	Line  func(write func(io.Writer) error) error
	Lacks func(collection string, partition uint32, id, why string)
	// Admit is asked before a line that takes so many bytes is held in memory.
	Admit func(ctx context.Context, bytes int) error

	// Each step reads the base at its own pace.
	summing, hashing, copying *baseCursor
	position                  objects.Position
}

func (e *Export) named(shard Shard) string {
	if shard.Collection == e.Unnamed {
		return ""
	}
	return shard.Collection
}

func (e *Export) openBase() *baseCursor {
	c := &baseCursor{order: map[string]int{}}
	for i, shard := range e.Shards {
		c.order[placeOf(e.named(shard), shard.Partition)] = i
	}
	if e.Base != nil {
		c.texts = e.Base()
	}
	return c
}

// Export adds the lines of one of an export's shards, which must come in their order.
func (c *Client) Export(ctx context.Context, e *Export, shard int) error {
	if e.summing == nil {
		e.summing, e.hashing, e.copying = e.openBase(), e.openBase(), e.openBase()
	}
	r := &receiver{e: e, wire: c.wire, at: shard, sum: sha256.New(), request: request{
		Op: opExport, Shard: e.Shards[shard], Span: Span{Prefix: e.Prefix}, Named: e.named(e.Shards[shard]), Ranges: e.summing.ranges(shard), Salt: rand.Text(),
	}}
	r.place = placeOf(r.Named, r.Shard.Partition)
	var hashing sync.WaitGroup
	defer hashing.Wait() // a failure ends the stream, and so the sending
	return c.do(ctx, func() error {
		differs, err := r.compare()
		if err != nil {
			return err
		}
		hashing.Go(func() { r.sendHashes(differs) })
		for i := range r.Ranges {
			if err := r.receiveRange(ctx, i, differs[i]); err != nil {
				return err
			}
		}
		hashing.Wait()
		var at reached
		if err := cmp.Or(r.tell(kindVanished, r.vanished.ids), r.expectJSON(kindAnswer, &at)); err != nil {
			return err
		}
		e.reach(r.Shard, at)
		return nil
	})
}

func (e *Export) reach(shard Shard, at reached) {
	if e.position.Shards == nil {
		e.position.Epoch = printable(at.Epoch)
	}
	if at.Epoch == e.position.Epoch {
		e.position.Shards = with(e.position.Shards, objects.ShardKey(shard.Collection, shard.Partition), at.Next)
	}
}

// Position returns that of a whole export. Its epoch is empty unless all shards were in the same one.
func (e *Export) Position() objects.Position {
	if len(e.position.Shards) != len(e.Shards) {
		return objects.Position{}
	}
	return e.position
}

// receiver builds the lines of one shard from the base and from what the guard sends.
type receiver struct {
	*wire
	request
	e *Export
	// at is the shard's place in the export, and place has the members that name it.
	at    int
	place string
	// last is the id of the last line.
	last     string
	vanished sample
	missing  int
	// sum hashes the lines of the present range. passed counts those of the base that are behind it.
	sum    hash.Hash
	passed int
}

// compare returns which ranges differ.
func (r *receiver) compare() (differs []bool, _ error) {
	if err := r.tell(kindRequest, r.request); err != nil {
		return nil, err
	}
	for range r.Ranges {
		m, err := r.next(kindSame, kindDiffers)
		if err != nil {
			return nil, err
		}
		differs = append(differs, m.kind == kindDiffers)
	}
	return differs, nil
}

// sendHashes drops its errors, because the receiving meets their cause too.
func (r *receiver) sendHashes(differs []bool) {
	take, skipped := func(w io.Writer) error { return r.e.hashing.take(r.at, w) }, 0
	for i, own := range r.Ranges {
		if !differs[i] || own.Count == 0 {
			skipped += own.Count
			continue
		}
		for ; skipped > 0; skipped-- {
			_ = take(io.Discard)
		}
		var hashes []byte
		for range own.Count {
			short, _ := shortHash(r.Salt, take)
			hashes = append(hashes, short[:]...)
		}
		if cmp.Or(r.send(kindHashes, hashes), r.flush()) != nil {
			return
		}
	}
}

func (r *receiver) receiveRange(ctx context.Context, i int, differs bool) (err error) {
	r.sum.Reset()
	r.passed = 0
	want := r.Ranges[i].Sum
	if differs {
		want, err = r.receiveChanges(ctx, i)
		r.drop(r.Ranges[i].Count, "")
	} else {
		err = r.keep(i, stretch{Count: r.Ranges[i].Count})
	}
	if err == nil && !bytes.Equal(r.sum.Sum(nil), want) {
		return model.Errorf(model.CodeClusterFailed, "some objects do not match the guard's checksum; the next attempt compares them again")
	}
	return err
}

// receiveChanges returns the guard's sum of a range.
func (r *receiver) receiveChanges(ctx context.Context, i int) ([]byte, error) {
	for span := r.span(i); ; {
		m, err := r.next(kindLine, kindKeep, kindMissing, kindSum)
		switch {
		case err != nil:
		case m.kind == kindSum:
			return m.read(sha256.Size)
		case m.kind == kindLine:
			err = r.receiveLine(ctx, m, span, r.Ranges[i].Count)
		case m.kind == kindKeep:
			var kept stretch
			if err = m.decode(&kept); err == nil {
				err = r.keep(i, kept)
			}
		default:
			var o missing
			if err = m.decode(&o); err == nil {
				r.e.Lacks(r.Shard.Collection, r.Shard.Partition, o.ID, printable(o.Why))
			}
			if r.missing++; r.missing > mostMissing {
				err = model.Errorf(model.CodeClusterFailed, "more than %d objects cannot be read, such as %.200q (%s)", mostMissing, o.ID, printable(o.Why))
			}
		}
		if err != nil {
			return nil, err
		}
	}
}

// drop passes over the lines of the base before a place in the range. With the id of a new line, it stops after that id.
func (r *receiver) drop(before int, id string) {
	for base := r.e.copying; r.passed < before && base.peek(r.at) && (id == "" || base.id <= id); r.passed++ {
		if base.id != id && objects.Addressable(base.id) {
			r.vanished.add(base.id)
		}
		_ = base.copyLine(io.Discard) // half a line is dropped as well
	}
}

// keep copies lines of the base.
func (r *receiver) keep(i int, kept stretch) error {
	if kept.First < r.passed || kept.Count < 1 || kept.Count > r.Ranges[i].Count-kept.First {
		return errBaseEnds
	}
	copyLine := func(w io.Writer) error { return r.e.copying.take(r.at, io.MultiWriter(w, r.sum)) }
	for r.drop(kept.First, ""); r.passed < kept.First+kept.Count; r.passed++ {
		if err := r.e.Line(copyLine); err != nil {
			return err
		}
	}
	r.last = r.e.copying.id
	return nil
}

// receiveLine takes a new line of a range that has so many in the base.
func (r *receiver) receiveLine(ctx context.Context, m message, span Span, inBase int) error {
	line, err := r.e.readLine(ctx, m)
	if err != nil {
		return err
	}
	var o model.Object
	switch id, place, ok := splitHead(line); {
	case !ok, bytes.IndexByte(line, '\n') != len(line)-1, o.UnmarshalJSON(line) != nil, o.ID != id:
		return violation("a line that is no object")
	case string(place) != r.place, o.Collection != r.Named, o.Partition != r.Shard.Partition:
		return violation("an object of another shard")
	case o.ID <= r.last, !span.has(o.ID):
		return violation("an object out of order")
	}
	r.drop(inBase, o.ID)
	r.last = o.ID
	r.sum.Write(line)
	return r.e.Line(writing(line))
}

// readLine asks for the memory of a large line only once all of it has arrived, if it can.
func (e *Export) readLine(ctx context.Context, m message) ([]byte, error) {
	size := min(m.size, model.MaxObjectLineBytes)
	if size > maxMessage && e.Spool != nil {
		arrived, err := e.Spool(io.LimitReader(m.in, int64(size)))
		if err != nil {
			return nil, err
		}
		defer arrived.Close()
		m.in = arrived
	}
	if err := e.Admit(ctx, int(size)); err != nil {
		return nil, err
	}
	line, err := m.read(size)
	if err != nil {
		return nil, err
	}
	return line, e.Admit(ctx, model.EstimateObjectSize(line))
}
