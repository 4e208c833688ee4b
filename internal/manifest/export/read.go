package export

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"strconv"

	"github.com/oprc/oprc-pm/model"
)

// MaxDocumentBytes limits the size of one document in a stream.
const MaxDocumentBytes = 64 << 20

// Reader splits a YAML stream into documents at the markers "---" and "...", without parsing the content. It also
// checks whether an export is intact.
type Reader struct {
	in *bufio.Reader
	// line and index are the numbers of the latest line and document, starting at 1.
	line, index int
	// next is the first line of the next document, if that line was already read while looking for the end of the
	// previous document.
	next []byte

	// exported is true if the stream begins with the header of an export. expectsEndMarks is true if that header also
	// says that each document ends with "...".
	exported, expectsEndMarks bool
	// found counts the documents since the last closing line ("# end of export"). There may be several such lines,
	// because exports may be concatenated.
	found int
	// closed is true if a closing line has been read, and only comments have followed it. wrong describes a closing
	// line whose count was incorrect.
	closed bool
	wrong  string
	cut    bool
}

// Document is one document of a stream.
type Document struct {
	Text []byte
	// Index is the document's number, and Line is where its text begins. Both start at 1.
	Index, Line int
	// FromOldExport is true if the document comes from an earlier release's export.
	FromOldExport bool
}

// StreamEnd describes how a stream ended.
type StreamEnd struct {
	// Truncated is true if the last document is visibly truncated.
	Truncated bool
	// Warning explains why documents may be missing. It is empty if the stream is an intact export.
	Warning string
	// IsExport is true if the stream begins with the header of an export, or ends with its closing line.
	IsExport bool
}

// NewReader reads a stream of documents.
func NewReader(source io.Reader) *Reader {
	return &Reader{in: bufio.NewReaderSize(lineBreaks{bufio.NewReaderSize(source, 1<<16)}, 1<<16)}
}

// lineBreaks converts a lone carriage return to a line feed, because both end a line in YAML.
type lineBreaks struct{ in *bufio.Reader }

// Read implements io.Reader.
func (l lineBreaks) Read(p []byte) (int, error) {
	n, err := l.in.Read(p)
	for rest := p[:n]; ; {
		at := bytes.IndexByte(rest, '\r')
		if at < 0 {
			return n, err
		}
		next := rest[at+1:]
		if len(next) == 0 {
			next, _ = l.in.Peek(1) // the next Read returns any error
		}
		if len(next) == 0 || next[0] != '\n' {
			rest[at] = '\n'
		}
		rest = rest[at+1:]
	}
}

// Next returns the next document, which is valid until the following call, or io.EOF. Empty
// documents count too.
func (r *Reader) Next() (Document, error) {
	d := document{text: r.next[:len(r.next):len(r.next)], begun: len(r.next) > 0, filled: hasInline(r.next)}
	first := r.line + 1
	if len(r.next) > 0 {
		first = r.line
	}
	r.next = nil
	for {
		line, err := r.readLine(&d)
		if err != nil && !errors.Is(err, io.EOF) {
			return Document{}, err
		}
		ended := false
		switch text := bytes.TrimRight(line, " \t\r\n"); {
		case len(line) == 0:
		case isMarker(line, beginMark):
			if d.begun {
				r.next = bytes.Clone(line)
				d.text = d.text[:len(d.text)-len(line)]
				ended = true
				break
			}
			d.begun, d.filled = true, hasInline(line)
		case isMarker(line, endMark):
			d.closed, ended = true, d.begun
		case len(text) == 0:
		case text[0] == '#':
			ended = r.comment(string(text), &d) && d.begun
		case text[0] == '%' && !d.begun: // a directive
		default:
			d.begun, d.filled = true, true
		}
		atEnd := err != nil
		if !ended && !atEnd {
			continue
		}
		if atEnd {
			r.finish(&d, line)
		}
		if !d.begun {
			return Document{}, io.EOF
		}
		if d.filled && !d.counted {
			r.found++
			r.closed = false
		}
		r.index++
		return Document{Text: d.text, Index: r.index, Line: first, FromOldExport: r.exported && !r.expectsEndMarks}, nil
	}
}

// End reports how the stream ended, once Next has returned io.EOF.
func (r *Reader) End() StreamEnd {
	end := StreamEnd{Truncated: r.cut, Warning: r.wrong, IsExport: r.exported || r.closed}
	if r.wrong == "" && !r.closed {
		end.Warning = "it does not end with the number of its documents, so some may be missing"
	}
	return end
}

// document is the state of the document being read.
type document struct {
	text []byte
	// begun means that the document has started, filled that it has content, closed that its end
	// mark was seen, and counted that a closing line has counted it.
	begun, filled, closed, counted bool
}

// readLine adds a line to the document, and returns it.
func (r *Reader) readLine(d *document) ([]byte, error) {
	start := len(d.text)
	for {
		part, err := r.in.ReadSlice('\n')
		d.text = append(d.text, part...)
		if len(d.text) > MaxDocumentBytes {
			return nil, model.Errorf(model.CodeTooLarge, "document %d holds more than %d MiB", r.index+1, MaxDocumentBytes>>20)
		}
		if errors.Is(err, bufio.ErrBufferFull) {
			continue
		}
		line := d.text[start:]
		if len(line) > 0 {
			r.line++
		}
		return line, err
	}
}

// comment handles a comment line, which may be the header or the closing line of an export. It reports whether this was
// the closing line.
func (r *Reader) comment(text string, d *document) bool {
	if text == endMarkNotice {
		r.expectsEndMarks = true
	}
	r.exported = r.exported || headerLine.MatchString(text)
	closing := closingLine.FindStringSubmatch(text)
	if closing == nil {
		return false
	}
	if d.filled {
		r.found++
		d.counted = true
	}
	if promised, err := strconv.Atoi(closing[1]); err != nil || promised != r.found {
		r.wrong = fmt.Sprintf("line %d counts %s documents, but %d come before it", r.line, closing[1], r.found)
	}
	r.found, r.closed = 0, true
	return true
}

// finish decides, at the end of the stream, whether the last document is truncated. An intact export ends with a line
// break.
func (r *Reader) finish(d *document, line []byte) {
	withinLine := len(line) > 0 && line[len(line)-1] != '\n'
	r.cut = r.cut || d.filled && !d.closed && !d.counted && (r.expectsEndMarks || r.exported && withinLine)
}

// isMarker reports whether a line is a YAML marker, possibly followed by content.
func isMarker(line []byte, marker string) bool {
	rest, ok := bytes.CutPrefix(line, []byte(marker))
	return ok && (len(rest) == 0 || bytes.IndexByte([]byte(" \t\r\n"), rest[0]) >= 0)
}

// hasInline reports whether content follows a marker on its line.
func hasInline(line []byte) bool {
	rest := bytes.TrimSpace(bytes.TrimPrefix(line, []byte(beginMark)))
	return len(rest) > 0 && rest[0] != '#'
}
