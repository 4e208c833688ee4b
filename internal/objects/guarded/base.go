package guarded

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"io"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// The node and the guard (a sidecar in the data grid's pod) compare an export with an earlier one by the checksums of
// ranges of lines. rangeLines is the number of lines in one range. The first headBytes of a line are enough to hold the
// object's id, collection and partition.
const rangeLines, headBytes = 1000, maxQuotedID + 2048

// splitHead returns the object id of an export line, and the raw JSON members after the id that give the collection and
// partition. It does not parse the rest of the line.
func splitHead(line []byte) (id string, place []byte, ok bool) {
	line, isObject := bytes.CutPrefix(line[:min(len(line), headBytes)], []byte(`{"id":`))
	head, _, hasEntries := bytes.Cut(line, []byte(`,"entries":{`)) // an id has its quotes escaped
	if !isObject || !hasEntries || !bytes.HasPrefix(head, []byte(`"`)) {
		return "", nil, false
	}
	plain, place, _ := bytes.Cut(head[1:], []byte(`"`))
	if id = string(plain); strings.Contains(id, `\`) {
		quoted := json.NewDecoder(bytes.NewReader(head))
		if quoted.Decode(&id) != nil {
			return "", nil, false
		}
		place = head[quoted.InputOffset():]
	}
	return id, place, model.CheckExactID(id) == nil
}

// placeOf returns the raw JSON members with which an export line gives this collection and partition, as splitHead
// returns them.
func placeOf(named string, partition uint32) string {
	_, place, _ := splitHead(model.Object{ID: "0", Collection: named, Partition: partition}.AppendJSON(nil))
	return string(place)
}

// baseCursor reads the base of an export, that is, the earlier exports from which unchanged lines can be copied. It
// returns only lines that belong to the new export's shards and are in its order. So each earlier export contributes
// only the lines that sort after those of the exports before it. A whole line is never held in memory.
type baseCursor struct {
	// order maps each shard, identified by the result of placeOf, to its index in the export.
	order map[string]int
	texts []io.Reader
	in    *bufio.Reader
	// shard and id identify the last line that was accepted. isPending is true if that line has not been consumed yet.
	shard     int
	id        string
	isPending bool
}

// peek reports whether the base has another line of the given shard. It skips the lines of earlier shards.
func (c *baseCursor) peek(shard int) bool {
	for !c.isPending || c.shard < shard {
		switch {
		case c.in == nil && len(c.texts) == 0:
			return false
		case c.in == nil:
			c.in, c.texts = bufio.NewReaderSize(c.texts[0], 64<<10), c.texts[1:]
		case c.isPending || !c.fits():
			_ = c.copyLine(io.Discard) // a text that breaks off has just fewer lines
		}
	}
	return c.shard == shard
}

// fits reports whether the next line belongs to one of the export's shards and sorts after the previous line. If so,
// that line becomes the pending line.
func (c *baseCursor) fits() bool {
	head, _ := c.in.Peek(headBytes) // the last lines are shorter
	head, _, _ = bytes.Cut(head, []byte("\n"))
	id, place, ok := splitHead(head)
	shard, isKnown := c.order[string(place)]
	isLater := shard > c.shard || shard == c.shard && id > c.id
	if ok && isKnown && isLater {
		c.shard, c.id, c.isPending = shard, id, true
	}
	return c.isPending
}

var errBaseEnds = model.Errorf(model.CodeClusterFailed, "the guard refers to a line that the last backup lacks; the next attempt compares again")

// take copies the next line of a shard.
func (c *baseCursor) take(shard int, to io.Writer) error {
	if !c.peek(shard) {
		return errBaseEnds
	}
	return c.copyLine(to)
}

func (c *baseCursor) copyLine(to io.Writer) error {
	for c.isPending = false; ; {
		piece, err := c.in.ReadSlice('\n')
		if _, failed := to.Write(piece); failed != nil || err == nil {
			return failed
		}
		if !errors.Is(err, bufio.ErrBufferFull) {
			c.in = nil
			return errBaseEnds
		}
	}
}

// ranges reads the base's lines of a shard, and returns the checksum of each range of rangeLines lines. It appends an
// empty range, which stands for all later ids.
func (c *baseCursor) ranges(shard int) (all []idRange) {
	for c.peek(shard) {
		r, hash := idRange{}, sha256.New()
		for ; r.Count < rangeLines && c.peek(shard); r.Count++ {
			r.Last = c.id
			_ = c.copyLine(hash) // half a line only makes its range differ
		}
		r.Sum = hash.Sum(nil)
		all = append(all, r)
	}
	return append(all, idRange{})
}
