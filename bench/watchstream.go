package bench

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"time"
)

const watchPath = "/api/v1/watch"

// watchRequest returns a request for package changes from now on or, if since is set, after that
// id.
func watchRequest(addr, since string) string {
	uri := watchPath + "?kind=package"
	if since != "" {
		uri += "&since=" + since
	}
	return "GET " + uri + " HTTP/1.1\r\nHost: " + addr + "\r\nAccept: text/event-stream\r\n\r\n"
}

var (
	// errStreamCut means that the server closed the stream and that it can be resumed.
	errStreamCut = errors.New("the stream has ended")
	// errChangesLost means that the stream cannot be resumed, because the server no longer has the
	// changes.
	errChangesLost = errors.New("changes were lost")
)

// watchStreamReader reads an event stream as cheaply as possible. It scans only for line ends and
// for the few bytes that identify an event's change.
type watchStreamReader struct {
	changes *watchChanges
	// strict readers compare every byte of the documents.
	strict bool

	// header is set while the response header is being read. begun is set once the server has
	// announced the start of the stream.
	header, begun bool
	// place is the position of the latest event in watchChanges.order. idPlace is the position of
	// the latest id, from which the stream can be resumed.
	place, idPlace int64
	id             []byte
	// newID is the id of the event being read, and kind is its name.
	newID []byte
	kind  eventKind
	// rest is the start of an incomplete line.
	rest []byte
}

type eventKind int

const (
	eventNone eventKind = iota
	eventChange
	eventEnd
	eventError
)

// resume makes the reader ready for a new stream.
func (r *watchStreamReader) resume() {
	r.header, r.rest, r.newID, r.kind = true, r.rest[:0], r.newID[:0], eventNone
	r.place = r.idPlace
}

// read processes the next bytes of the stream. It calls seen for every change.
func (r *watchStreamReader) read(data []byte, seen func(n int64)) error {
	for {
		end := bytes.IndexByte(data, '\n')
		if end < 0 {
			r.rest = append(r.rest, data...)
			return nil
		}
		line := data[:end]
		if len(r.rest) > 0 {
			r.rest = append(r.rest, line...)
			line = r.rest
		}
		data = data[end+1:]
		if err := r.line(line, seen); err != nil {
			return err
		}
		r.rest = r.rest[:0]
	}
}

func (r *watchStreamReader) line(line []byte, seen func(n int64)) error {
	if r.header {
		return r.headerLine(line)
	}
	if len(line) == 0 {
		if len(r.newID) > 0 {
			r.id, r.newID = append(r.id[:0], r.newID...), r.newID[:0]
			r.idPlace = r.place
		}
		r.kind = eventNone
		return nil
	}
	switch line[0] {
	case 'd':
		return r.data(line, seen)
	case 'e':
		switch name, _ := bytes.CutPrefix(line, []byte("event: ")); string(name) {
		case "put":
			r.kind = eventChange
		case "end":
			r.kind = eventEnd
		case "error":
			r.kind = eventError
		default:
			return Wrongf("GET "+watchPath, "%s is no change that was made", Excerpt(line))
		}
	case 'i':
		id, ok := bytes.CutPrefix(line, []byte("id: "))
		if !ok {
			return Wrongf("GET "+watchPath, "not a line of a stream: %s", Excerpt(line))
		}
		r.newID = append(r.newID[:0], id...)
	case ':', 'r':
	default:
		return Wrongf("GET "+watchPath, "not a line of a stream: %s", Excerpt(line))
	}
	return nil
}

// headerLine reads a line of the header. The first line has the status.
func (r *watchStreamReader) headerLine(line []byte) error {
	line = bytes.TrimSuffix(line, []byte("\r"))
	if status, ok := bytes.CutPrefix(line, []byte("HTTP/1.1 ")); ok {
		switch {
		case bytes.HasPrefix(status, []byte("200")):
		case bytes.HasPrefix(status, []byte("410")):
			return errChangesLost
		default:
			return fmt.Errorf("GET %s: status %s", watchPath, status)
		}
	}
	if len(line) == 0 {
		r.header, r.begun = false, true
	}
	return nil
}

// data reads the data of an event.
func (r *watchStreamReader) data(line []byte, seen func(n int64)) error {
	switch r.kind {
	case eventEnd:
		return errStreamCut
	case eventError:
		// The client fell behind, but may still get the changes that the server has retained.
		return fmt.Errorf("%w: %s", errStreamCut, Excerpt(line))
	case eventChange:
	default:
		return Wrongf("GET "+watchPath, "data of no event: %s", Excerpt(line))
	}
	tail := int(r.changes.tail.Load())
	if tail == 0 {
		at := sequenceAt(line)
		if at < 0 {
			return Wrongf("GET "+watchPath, "an event without a version: %s", Excerpt(line))
		}
		tail = len(line) - at
		r.changes.tail.Store(int64(tail))
	}
	version, ok := digits(line, len(line)-tail)
	if !ok {
		return Wrongf("GET "+watchPath, "an event without a version: %s", Excerpt(line))
	}
	n, err := r.next(version)
	if err != nil {
		return err
	}
	if r.strict {
		if err := r.compare(line, n); err != nil {
			return err
		}
	}
	seen(n)
	return nil
}

// next records that the stream's next event has the given version, and returns the number of its
// change.
func (r *watchStreamReader) next(version int64) (n int64, err error) {
	r.place++
	n = version - firstChange
	return n, r.changes.place(r.place, n)
}

// digits parses the version at an offset.
func digits(line []byte, at int) (n int64, ok bool) {
	if at < 0 || at+sequenceWidth > len(line) {
		return 0, false
	}
	for _, c := range line[at : at+sequenceWidth] {
		if c < '0' || c > '9' {
			return 0, false
		}
		n = n*10 + int64(c-'0')
	}
	return n, true
}

// compare checks the whole document of an event. The line ends with the document and the event's
// closing brace.
func (r *watchStreamReader) compare(line []byte, n int64) error {
	docs, i := r.changes.docs, int(r.changes.doc[n])
	_, document, found := bytes.Cut(bytes.TrimSuffix(line, []byte("}")), []byte(`"document":`))
	if !found {
		return Wrongf("GET "+watchPath, "an event without a document: %s", Excerpt(line))
	}
	version, err := docs.recognise(i, document)
	if err != nil {
		return Wrongf("GET "+watchPath, "%v", err)
	}
	if version != uint64(n)+firstChange {
		return Wrongf("GET "+watchPath, "holds version %s of %s", strconv.FormatUint(version, 10), docs.name(i))
	}
	return nil
}

// watchScratch holds a reader's buffer and counters. There are only a few, so that they stay in the
// processor caches.
type watchScratch struct {
	buffer      []byte
	sent, acked Histogram
}

// seen counts a change that arrived at now, relative to the epoch.
func (s *watchScratch) seen(c *watchChanges, n int64, now time.Duration) {
	s.sent.Record(now - time.Duration(c.sent[n].Load()))
	// A change that has not been acknowledged yet cannot be late.
	late := time.Duration(0)
	if acked := c.acked[n].Load(); acked > 0 {
		late = now - time.Duration(acked)
	}
	s.acked.Record(late)
}
