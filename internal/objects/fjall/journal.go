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

// A journal is a row of batches, and ends with its file or in zeros. A batch is:
//
//	start    tag, number of items, sequence number
//	items    each: tag, kind, compression, keyspace, three lengths, key, value
//	end      tag, checksum of the items, "FJL\x03"
const (
	tagStart, tagItem, tagEnd = 1, 2, 3
	formatMark                = "FJL\x03"
	// These are the sizes of a start, of an item before its key, and of an end before its mark.
	startBytes, itemHeadBytes, sumBytes = 13, 21, 9
	// ownKeyspace is the first keyspace that an application creates.
	ownKeyspace = 1

	// readAhead is the size of a read, and the number of zeros that end a journal.
	readAhead = 1 << 20
	// writePatience is how long the writer may take to finish a batch. rereadPause is the time between two looks.
	writePatience, rereadPause = 3 * time.Second, 20 * time.Millisecond
)

// item is one write in a journal. whole has all its bytes, which begin at the offset at.
type item struct {
	kind, compression, keyspace, size uint64
	key, stored, whole                []byte
	at                                int64
}

// take reads the item with which b begins. Without one, isShort says whether more bytes may complete it.
func (it *item) take(b []byte) (ok, isShort bool) {
	if ok, isShort = beginsWith(b, tagItem, itemHeadBytes); !ok {
		return false, isShort
	}
	le := binary.LittleEndian
	it.kind, it.compression, it.keyspace, it.size = uint64(b[1]), uint64(b[2]), le.Uint64(b[3:]), uint64(le.Uint32(b[13:]))
	keyEnd, storedSize := itemHeadBytes+uint64(le.Uint16(b[11:])), uint64(le.Uint32(b[17:]))
	// The lengths vouch for each other, so that damage rarely makes us read far.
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
	// salvage makes it pass over any damage, and not only over tears. isTorn means that it has passed over some.
	salvage, isTorn bool
	// unread is a part of buffer, and has the bytes of the file from the offset at on.
	at             int64
	buffer, unread []byte
	// sequence, began and items are those of the last batch. began is its offset, and the items point into buffer.
	sequence uint64
	began    int64
	items    []item
	// hasSum means that the last bytes to be parsed had items with their checksum.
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

// passTear reads the first batch behind a tear. A write that has failed leaves a batch without its end, and the next
// one follows at once. So the end of a batch, or a hole, shows that a write was whole, and has been damaged since.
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

// awaitEnd reports whether the journal ended at the offset where take has just found no batch. That is so if only
// zeros follow, or if a batch appears there: its write was not complete when the reading began.
func (j *journalReader) awaitEnd(ctx context.Context) (bool, error) {
	for began := time.Now(); ; {
		if err := j.fill(readAhead); err != nil || bytes.Count(j.unread, []byte{0}) == len(j.unread) {
			return true, err
		}
		if found, err := j.take(); found || err != nil {
			return true, err
		}
		if time.Since(began) >= writePatience || !wait.For(ctx, max(rereadPause, time.Since(began))) {
			return false, ctx.Err()
		}
	}
}

// take reads the batch at the present offset, if a whole one is there.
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

// parse passes over the batch with which the unread bytes begin. Each read of changes runs it for every batch, so it
// uses fixed offsets and copies no item.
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

// fill reads up to so many bytes anew.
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
