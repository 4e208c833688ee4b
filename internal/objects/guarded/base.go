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

// rangeLines is the size of a range. headBytes of a line hold its id, its collection and its partition.
const rangeLines, headBytes = 1000, maxQuotedID + 2048

// splitHead returns the id of a line, and the members after it that name its shard. It parses nothing else.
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

// placeOf returns the members that name a shard in its lines.
func placeOf(named string, partition uint32) string {
	_, place, _ := splitHead(model.Object{ID: "0", Collection: named, Partition: partition}.AppendJSON(nil))
	return string(place)
}

// baseCursor reads the lines of a base that fit an export: they belong to its shards, and come in its order. So each
// text adds only what follows the last line of the texts before it. A line is never in memory whole.
type baseCursor struct {
	// order has the place of each shard in the export, by the members that name it.
	order map[string]int
	texts []io.Reader
	in    *bufio.Reader
	// shard and id are those of the last line that fitted. isPending means that it is yet to be copied.
	shard     int
	id        string
	isPending bool
}

// peek reports whether a further line of a shard follows. It passes over those of earlier shards.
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

// fits makes the next line the pending one, if it belongs to the export.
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

// ranges reads the lines of a shard. The last range has none, and stands for all later ids.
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
