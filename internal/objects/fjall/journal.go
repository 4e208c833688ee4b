package fjall

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/oprc/oprc-pm/internal/wait"
)

// A journal is a sequence of batches, which ends at the end of the file or where only zeros follow. A batch is:
//
//	start    tag, number of items, sequence number
//	items    each: tag, kind, compression, keyspace, three lengths, key, value
//	end      tag, checksum of the items, "FJL\x03"
const (
	tagStart, tagItem, tagEnd = 1, 2, 3
	formatMark                = "FJL\x03"
	// startBytes is the size of a batch's start, itemHeadBytes the size of an item's header before the key, and
	// sumBytes the size of a batch's end before formatMark.
	startBytes, itemHeadBytes, sumBytes = 13, 21, 9
	// ownKeyspace is the first keyspace that an application creates.
	ownKeyspace = 1

	// readAhead is the size of one read from a journal. That many consecutive zero bytes count as the end of the
	// journal.
	readAhead = 1 << 20
	// batchWriteTimeout is how long we wait for the writing process to finish an incomplete batch. rereadPause is the
	// minimum pause before we read that batch again.
	batchWriteTimeout, rereadPause = 3 * time.Second, 20 * time.Millisecond
)

// item is one write in a journal. whole has all its bytes, which begin at the offset at.
type item struct {
	kind, compression, keyspace, size uint64
	key, stored, whole                []byte
	at                                int64
}

// take parses the item at the start of b. If there is no valid item, isShort reports whether more bytes could complete
// one.
func (it *item) take(b []byte) (ok, isShort bool) {
	if ok, isShort = beginsWith(b, tagItem, itemHeadBytes); !ok {
		return false, isShort
	}
	le := binary.LittleEndian
	it.kind, it.compression, it.keyspace, it.size = uint64(b[1]), uint64(b[2]), le.Uint64(b[3:]), uint64(le.Uint32(b[13:]))
	keyEnd, storedSize := itemHeadBytes+uint64(le.Uint16(b[11:])), uint64(le.Uint32(b[17:]))
	// Check the two lengths against each other, so that a corrupted length rarely causes a huge read.
	if it.size > maxPiece || storedSize > it.size+it.size/128+32 {
		return false, false
	}
	end := keyEnd + storedSize
	if end > uint64(len(b)) {
		return false, true
	}
	it.key, it.stored, it.whole = b[itemHeadBytes:keyEnd:keyEnd], b[keyEnd:end:end], b[:end]
	return true, false
}

// beginsWith reports whether b begins with a tag, and has at least size bytes. isShort means that more bytes may make that true.
func beginsWith(b []byte, tag byte, size int) (ok, isShort bool) {
	if len(b) > 0 && b[0] != tag {
		return false, false
	}
	return len(b) >= size, len(b) < size
}

// journalReader reads the batches of a journal that may grow meanwhile.
type journalReader struct {
	file io.ReaderAt
	// salvage makes the reader skip any damage, and not only torn (partly written) batches. isTorn is true once it has
	// skipped something.
	salvage, isTorn bool
	// unread is the part of buffer that has not been parsed yet. It starts at the file offset at.
	at             int64
	buffer, unread []byte
	// sequence, began and items describe the batch that was read last. began is its file offset, and the items point
	// into buffer.
	sequence uint64
	began    int64
	items    []item
	// hasSum is true if the last parse found items with a matching checksum, even if the rest of the batch was missing
	// or wrong.
	hasSum bool
}

// next reads a batch, and returns false at the end.
func (j *journalReader) next(ctx context.Context) (bool, error) {
	if found, err := j.take(); found || err != nil {
		return found, err
	}
	if !j.isTorn || !j.salvage && bytes.HasPrefix(j.unread, []byte{0}) { // many tears must not each cost the wait
		if hasEnded, err := j.awaitEnd(ctx); hasEnded || err != nil {
			return false, err
		}
	}
	j.isTorn = true
	return j.passTear(ctx)
}

// passTear skips a torn (partly written) batch, and reads the next valid batch. A failed write leaves a batch without
// its end, directly followed by the next batch. So if the skipped bytes contain the end of a batch or a long run of
// zeros, the write was complete and has been corrupted since. That is an error unless salvage is set.
func (j *journalReader) passTear(ctx context.Context) (found bool, err error) {
	const holeBytes = 256
	for start := j.at; !found && err == nil && len(j.unread) > 0; err = cmp.Or(err, ctx.Err()) {
		hasEnd, skipped := j.hasSum || bytes.HasPrefix(j.unread, []byte(formatMark)), j.unread
		if next := bytes.IndexAny(j.unread[1:], "\x01F"); next >= 0 { // tagStart, or formatMark
			skipped = j.unread[:1+next]
		}
		isHole := len(skipped)-len(bytes.TrimRight(skipped, "\x00")) >= holeBytes
		if j.skip(len(skipped)); len(j.unread) < len(formatMark) {
			if err := j.fill(readAhead); err != nil {
				return false, err
			}
		}
		if found, err = j.take(); !j.salvage && (hasEnd || found && isHole) {
			return false, damaged("the batch at offset %d fails its checksum", start)
		}
	}
	return found, err
}

// awaitEnd reports whether the journal ends at the offset where take has just found no batch. That is the case if only
// zeros follow. It is also the case if a batch appears there while we wait, because that batch was not complete when
// the reading began.
func (j *journalReader) awaitEnd(ctx context.Context) (bool, error) {
	for began := time.Now(); ; {
		if err := j.fill(readAhead); err != nil || bytes.Count(j.unread, []byte{0}) == len(j.unread) {
			return true, err
		}
		if found, err := j.take(); found || err != nil {
			return true, err
		}
		if time.Since(began) >= batchWriteTimeout || !wait.For(ctx, max(rereadPause, time.Since(began))) {
			return false, ctx.Err()
		}
	}
}

// take reads the batch at the current offset, if a complete batch is there.
func (j *journalReader) take() (bool, error) {
	for {
		had := len(j.unread)
		if ok, isShort := j.parse(); !isShort || had >= maxPiece {
			return ok, nil
		}
		if err := j.fill(max(readAhead, 2*had)); err != nil || len(j.unread) <= had {
			return false, err
		}
	}
}

// parse parses and consumes the batch at the start of the unread bytes. It is a hot path, because it runs for every
// batch each time a site's changed objects are collected. So it uses fixed offsets and copies no item.
func (j *journalReader) parse() (ok, isShort bool) {
	b, le := j.unread, binary.LittleEndian
	j.hasSum = false
	if ok, isShort = beginsWith(b, tagStart, startBytes); !ok {
		return false, isShort
	}
	j.sequence, j.began, j.items = le.Uint64(b[5:]), j.at, j.items[:0]
	at := startBytes
	for n := range int(le.Uint32(b[1:])) {
		j.items = slices.Grow(j.items, 1)[:n+1]
		it := &j.items[n]
		if ok, isShort = it.take(b[at:]); !ok {
			j.items = j.items[:n]
			return false, isShort
		}
		it.at, at = j.at+int64(at), at+len(it.whole)
	}
	if ok, isShort = beginsWith(b[at:], tagEnd, sumBytes); !ok {
		return false, isShort
	}
	end := at + sumBytes + len(formatMark)
	if j.hasSum = le.Uint64(b[at+1:]) == xxh3.Hash(b[startBytes:at]); !j.hasSum || end > len(b) {
		return false, j.hasSum
	}
	if string(b[at+sumBytes:end]) != formatMark {
		return false, false
	}
	j.skip(end)
	return true, false
}

func (j *journalReader) skip(n int) { j.at, j.unread = j.at+int64(n), j.unread[n:] }

// seek moves forward to an offset.
func (j *journalReader) seek(at int64) {
	j.at, j.unread = at, j.unread[min(at-j.at, int64(len(j.unread))):]
}

// fill reads up to size bytes from the current offset, and replaces the unread bytes with them.
func (j *journalReader) fill(size int) error {
	if len(j.buffer) < size {
		j.buffer = make([]byte, size)
	}
	n, err := j.file.ReadAt(j.buffer[:size], j.at)
	if j.unread = j.buffer[:n]; errors.Is(err, io.EOF) {
		return nil
	}
	return err
}
