package objects

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/oprc/oprc-pm/model"
)

// A place is where a JSON object begins in a file.
type place struct {
	// nth is the number of the object within the line, counted from 1, because a whole JSON array may be on one line.
	line, nth uint32
}

func (p place) String() string {
	if p.nth > 1 {
		return fmt.Sprintf("line %d, object %d", p.line, p.nth)
	}
	return fmt.Sprintf("line %d", p.line)
}

func (p place) errorf(format string, args ...any) error {
	return model.Errorf(model.CodeInvalid, "%s: %s", p, fmt.Sprintf(format, args...))
}

// A splitter cuts a text into JSON objects. They may be spread over lines, and be elements of an
// array. It finds only their ends, and leaves the syntax within them to a parser.
type splitter struct {
	in    *bufio.Reader
	limit int
	// at is the line that is being read, with the number of objects that began on it.
	at      place
	inArray bool
	text    []byte
}

func newSplitter(r io.Reader) splitter {
	return splitter{in: bufio.NewReaderSize(r, 32<<10), limit: model.MaxObjectLineBytes, at: place{line: 1}}
}

// next returns the text of an object, which is valid until the next call, or io.EOF.
func (s *splitter) next() ([]byte, place, error) {
	for {
		c, _, err := s.in.ReadRune()
		switch {
		case errors.Is(err, io.EOF) && s.inArray:
			return nil, s.at, s.at.errorf("the file is cut off: its array has no ]")
		case err != nil:
			return nil, s.at, err
		case c == '\n':
			s.at = place{line: s.at.line + 1}
		// A byte order mark may follow an object if two files were concatenated and the first had no final line break.
		case c == ' ', c == '\t', c == '\r', c == ',', c == '\uFEFF':
		case c == '[' && !s.inArray, c == ']' && s.inArray:
			s.inArray = !s.inArray
		case c == '{':
			s.at.nth++
			start := s.at
			err := s.readObject(start)
			return s.text, start, err
		default:
			_ = s.in.UnreadRune() // it follows ReadRune
			return nil, s.at, s.foreign()
		}
	}
}

// foreign returns the error for input that is not a JSON object.
func (s *splitter) foreign() error {
	head, _ := s.in.Peek(min(40, s.in.Buffered()))
	if bytes.HasPrefix(head, []byte("\x1f")) { // the second byte of gzip is not UTF-8, and so may not arrive
		return s.at.errorf("the file is compressed: unpack it with gunzip")
	}
	head, _, _ = bytes.Cut(head, []byte("\n"))
	return place{line: s.at.line}.errorf(`found %q in place of an object such as {"id":"c1","entries":{"count":5}}; the file must be JSON Lines; the command line also reads CSV, from a file named *.csv or with --id`, bytes.TrimSpace(head))
}

// readObject reads the rest of an object into s.text. Where a line lacks a closing quote or brace,
// it stops early, so that the parser's message is about that line.
func (s *splitter) readObject(start place) error {
	s.text = append(s.text[:0], '{')
	e := ending{depth: 1, last: '{'}
	for {
		if _, err := s.in.Peek(1); errors.Is(err, io.EOF) {
			return start.errorf("the file is cut off, or this object lacks a closing quote or brace")
		} else if err != nil {
			return err
		}
		chunk, _ := s.in.Peek(s.in.Buffered())
		n, found := e.find(chunk)
		if len(s.text)+n > s.limit {
			return start.errorf("the object takes more than %d MiB of the file; an object may have %d MiB", s.limit>>20, model.MaxObjectBytes>>20)
		}
		if lines := bytes.Count(chunk[:n], []byte("\n")); lines > 0 {
			s.at = place{line: s.at.line + uint32(lines)}
		}
		s.text = append(s.text, chunk[:n]...)
		_, _ = s.in.Discard(n) // they are in the buffer
		if found {
			s.text = bytes.TrimSpace(s.text)
			return nil
		}
	}
}

// ending is the scanner state while searching for the end of a JSON object.
type ending struct {
	depth                    int
	quoted, escaped, newLine bool
	// last is the latest byte outside of strings that is not white space.
	last byte
}

// find returns how many bytes of chunk belong to the object, and whether it ends there.
func (e *ending) find(chunk []byte) (n int, found bool) {
	for i, c := range chunk {
		if e.quoted {
			if c == '\n' {
				return i, true
			}
			e.quoted, e.escaped = e.escaped || c != '"', !e.escaped && c == '\\'
			continue
		}
		switch c {
		case '"':
			e.quoted = true
		case '{', '[':
			if e.newLine && e.last != ':' && e.last != ',' && e.last != '[' {
				return i, true
			}
			e.depth++
		case '}', ']':
			if e.depth--; e.depth == 0 {
				return i + 1, true
			}
		}
		if e.newLine = c == '\n'; c > ' ' {
			e.last = c
		}
	}
	return len(chunk), false
}
