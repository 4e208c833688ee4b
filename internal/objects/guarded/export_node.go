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

// maxUnreadableObjects is how many unreadable objects a guard (a sidecar in the data grid's pod) may report for one
// shard before the export fails, so that a site can't keep reporting them forever.
const maxUnreadableObjects = 1000

// Export is the node's side of one export. All fields but Prefix, Base and Spool are required.
type Export struct {
	// Shards lists the shards in the order of the export file. DefaultCollection is the collection whose name is
	// omitted from the lines. Prefix limits the export to ids with that prefix.
	Shards                    []Shard
	DefaultCollection, Prefix string
	Base                      objects.BaseExports
	// Spool copies a large line to a temporary file while it arrives; see objects.Output.Spool.
	Spool func(line io.Reader) (io.ReadCloser, error)
	// WriteLine adds one line to the export; the callback write produces the line. OnUnreadable is called for each
	// object that can't be read.
	WriteLine    func(write func(io.Writer) error) error
	OnUnreadable func(collection string, partition uint32, id, why string)
	// ReserveMemory is called before a line that needs this many bytes is held in memory. It may block, or fail the
	// export.
	ReserveMemory func(ctx context.Context, bytes int) error

	// An export transfers only the lines that differ from the earlier exports in Base. Its three stages (checksums of
	// ranges of lines, hashes of single lines, and copying of unchanged lines) each read the earlier exports at their
	// own pace, so each has its own cursor.
	summing, hashing, copying *baseCursor
	position                  objects.Position
}

func (e *Export) named(shard Shard) string {
	if shard.Collection == e.DefaultCollection {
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

// Export writes the lines of the shard e.Shards[shard] to the export e. The shards must be exported in order.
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
		if err := cmp.Or(r.sendJSONAndFlush(kindVanished, r.vanished.ids), r.expectJSON(kindAnswer, &at)); err != nil {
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

// Position returns the position in the volume's write history that the finished export has reached. Its Epoch, the id
// of that history, is empty unless all shards reported the same one.
func (e *Export) Position() objects.Position {
	if len(e.position.Shards) != len(e.Shards) {
		return objects.Position{}
	}
	return e.position
}

// receiver rebuilds the export lines of one shard from the node's earlier export (the base) and the differences that
// the guard sends.
type receiver struct {
	*wire
	request
	e *Export
	// at is the shard's index in the export. place holds the raw JSON members with which a line gives the shard's
	// collection and partition.
	at    int
	place string
	// last is the id of the last line.
	last     string
	vanished sample
	missing  int
	// sum hashes the output lines of the current range. passed counts the lines of that range in the earlier export
	// that have been copied or skipped.
	sum    hash.Hash
	passed int
}

// compare sends the guard the request, with the checksums of the id ranges of the earlier export, and returns which
// ranges differ from the shard.
func (r *receiver) compare() (differs []bool, _ error) {
	if err := r.sendJSONAndFlush(kindRequest, r.request); err != nil {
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

// sendHashes sends the short hash of each line that the node has in the differing ranges. It ignores errors, because
// the receiving goroutine runs into the same failure.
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

// receiveChanges receives and applies the differences in range i, and returns the guard's checksum of that range.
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
				r.e.OnUnreadable(r.Shard.Collection, r.Shard.Partition, o.ID, printable(o.Why))
			}
			if r.missing++; r.missing > maxUnreadableObjects {
				err = model.Errorf(model.CodeClusterFailed, "more than %d objects cannot be read, such as %.200q (%s)", maxUnreadableObjects, o.ID, printable(o.Why))
			}
		}
		if err != nil {
			return nil, err
		}
	}
}

// drop skips the earlier export's lines in the current range whose index is less than before. If id, the id of a new
// line, is not empty, drop skips no line with a greater id. A skipped id other than id belongs to an object that has
// vanished, and is offered to the sample r.vanished, which the guard later verifies.
func (r *receiver) drop(before int, id string) {
	for base := r.e.copying; r.passed < before && base.peek(r.at) && (id == "" || base.id <= id); r.passed++ {
		if base.id != id && objects.IsAddressable(base.id) {
			r.vanished.add(base.id)
		}
		_ = base.copyLine(io.Discard) // half a line is dropped as well
	}
}

// keep copies a stretch of unchanged lines in range i from the earlier export to the output.
func (r *receiver) keep(i int, kept stretch) error {
	if kept.First < r.passed || kept.Count < 1 || kept.Count > r.Ranges[i].Count-kept.First {
		return errBaseEnds
	}
	copyLine := func(w io.Writer) error { return r.e.copying.take(r.at, io.MultiWriter(w, r.sum)) }
	for r.drop(kept.First, ""); r.passed < kept.First+kept.Count; r.passed++ {
		if err := r.e.WriteLine(copyLine); err != nil {
			return err
		}
	}
	r.last = r.e.copying.id
	return nil
}

// receiveLine validates a new line from the guard, and writes it to the output. inBase is the number of lines that the
// current range has in the earlier export.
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
	return r.e.WriteLine(writing(line))
}

// readLine reads the line in message m. If Spool is set, a large line is first written to disk, so that memory is
// reserved only after the whole line has arrived.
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
	if err := e.ReserveMemory(ctx, int(size)); err != nil {
		return nil, err
	}
	line, err := m.read(size)
	if err != nil {
		return nil, err
	}
	return line, e.ReserveMemory(ctx, model.EstimateObjectSize(line))
}
