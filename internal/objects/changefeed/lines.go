package changefeed

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/klauspost/compress/gzip"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

// lineHead holds the JSON members that precede the object's own members in each line of a feed file, in this order. A
// feed file stores changed objects that were collected from sites, one per line.
type lineHead struct {
	Site    string    `json:"site"`
	Time    time.Time `json:"time"`
	Since   time.Time `json:"since,omitzero"`
	Epoch   string    `json:"epoch"`
	After   uint64    `json:"after"`
	UpTo    uint64    `json:"up_to"`
	Whole   bool      `json:"whole"`
	Deleted bool      `json:"deleted"`
}

// writeLine writes one change as a line of a feed file. It rounds the time up to a second, so that a point-in-time
// restore never includes a later write.
func writeLine(w io.Writer, site, epoch string, c objects.Change, isWhole bool) error {
	at := c.ReadAt.UTC().Add(time.Second - 1).Truncate(time.Second)
	line, _ := json.Marshal(lineHead{site, at, c.PreviousReadAt.UTC(), epoch, c.AfterSequence, c.UpToSequence, isWhole, c.Deleted}) // it always encodes
	headEnd := len(line) - 1
	line = c.AppendJSON(line[:headEnd])
	line[headEnd] = ','
	_, err := w.Write(append(line, '\n'))
	return err
}

func parseLine(line []byte) (head lineHead, c objects.Change, _ error) {
	const objectStart = `,"id":`
	before, object, _ := bytes.Cut(line, []byte(objectStart))
	if err := json.Unmarshal(slices.Concat(before, []byte("}")), &head); err != nil {
		return head, c, err
	}
	c = objects.Change{Deleted: head.Deleted, AfterSequence: head.After, UpToSequence: head.UpTo, ReadAt: head.Time, PreviousReadAt: head.Since}
	return head, c, c.UnmarshalJSON(slices.Concat([]byte(`{"id":`), object))
}

// errDamagedFile is the cause if a file of the feed has other bytes than were written.
var errDamagedFile = errors.New("damaged")

// eachLine passes each line of a file to visit, with its site.
func (f Feed) eachLine(ctx context.Context, name string, visit func(site string, line []byte) error) error {
	// Download the file first, so that a failing destination can be told from a damaged file.
	download := func(w io.Writer) error { return f.Storage.Read(ctx, name, w) }
	return f.Storage.Spool(download, func(file *io.SectionReader) error { return scanLines(file, visit) })
}

func scanLines(file io.Reader, visit func(site string, line []byte) error) error {
	text, err := gzip.NewReader(file)
	if err != nil || text.Name != feedName {
		return errDamagedFile
	}
	lines := bufio.NewScanner(text)
	lines.Buffer(nil, 2*model.MaxObjectLineBytes)
	for lines.Scan() {
		rest, _ := bytes.CutPrefix(lines.Bytes(), []byte(`{"site":"`))
		site, _, _ := bytes.Cut(rest, []byte(`"`)) // the name of a cluster needs no escapes
		if err := visit(string(site), lines.Bytes()); err != nil {
			return err
		}
	}
	if lines.Err() != nil {
		return errDamagedFile
	}
	return nil
}

// readChanges returns the changes in a feed file that belong to the given site and epoch (one unbroken write history of
// the site's volume). If until is not zero, a change that was read after until is returned without its object, with
// only its shard and sequence numbers. shared is a cache of unpacked files, and may be nil.
func (f Feed) readChanges(ctx context.Context, shared *split, name, site, epoch string, until time.Time) (changes []objects.Change, _ error) {
	size := 0
	add := func(of string, line []byte) error {
		if of != site {
			return nil
		}
		head, change, err := parseLine(line)
		if err != nil {
			return errDamagedFile
		}
		if head.Epoch != epoch {
			return nil
		}
		if !until.IsZero() && change.ReadAt.After(until) {
			change.Object = model.Object{Collection: change.Collection, Partition: change.Partition}
			if len(changes) > 0 && isSameRead(changes[len(changes)-1], change) {
				return nil
			}
		}
		changes, size = append(changes, change), size+change.Size()
		if size > maxMergedBytes {
			return errTooManyChanges
		}
		return nil
	}
	if shared != nil && isShared(name) {
		if lines, err := shared.linesOf(ctx, f, name, site); err == nil {
			for line := range bytes.Lines(lines) {
				err = cmp.Or(err, add(site, line))
			}
			return changes, err
		}
	}
	err := f.eachLine(ctx, name, add)
	return changes, err
}

func isSameRead(a, b objects.Change) bool {
	return a.Collection == b.Collection && a.Partition == b.Partition && a.AfterSequence == b.AfterSequence && a.UpToSequence == b.UpToSequence
}
