package model

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"unicode/utf16"
	"unicode/utf8"
)

// byteOrderMark is the mark that many editors write at the start of a file.
const byteOrderMark = "\uFEFF"

// A charset is a Unicode encoding whose code units are wider than a byte.
type charset struct {
	// width is the size of a code unit in bytes. 1 means UTF-8, or not text at all.
	width int
	order binary.ByteOrder
}

// charsetOf detects the encoding of a text from its first bytes. A document starts with an ASCII
// character or a byte order mark, so the zero bytes around it reveal width and byte order.
func charsetOf(first []byte) charset {
	var head [4]byte
	// A text may consist of a single two-byte character.
	short := copy(head[:], first) < len(head)
	zero := func(i int) bool { return head[i] == 0 }
	switch {
	case len(first) < 2:
		return charset{width: 1}
	case !short && (string(head[:]) == "\xff\xfe\x00\x00" || !zero(0) && zero(1) && zero(2) && zero(3)):
		return charset{4, binary.LittleEndian}
	case !short && (string(head[:]) == "\x00\x00\xfe\xff" || zero(0) && zero(1) && zero(2) && !zero(3)):
		return charset{4, binary.BigEndian}
	case string(head[:2]) == "\xff\xfe", !zero(0) && zero(1):
		return charset{2, binary.LittleEndian}
	case string(head[:2]) == "\xfe\xff", zero(0) && !zero(1):
		return charset{2, binary.BigEndian}
	}
	return charset{width: 1}
}

// Text converts a document, or any other text from a user, to UTF-8 without byte order marks.
// Windows programs often write UTF-16. The result may share memory with data.
func Text(data []byte) ([]byte, error) {
	if charsetOf(data).width > 1 {
		text, err := io.ReadAll(NewTextReader(bytes.NewReader(data)))
		if err != nil {
			return nil, err
		}
		data = text
	}
	// A file that was concatenated, or saved by two programs, has more than one mark.
	for bytes.HasPrefix(data, []byte(byteOrderMark)) {
		data = data[len(byteOrderMark):]
	}
	if joined := []byte("\n" + byteOrderMark); bytes.Contains(data, joined) {
		data = bytes.ReplaceAll(data, joined, []byte("\n"))
	}
	if !utf8.Valid(data) {
		at := invalidUTF8(data)
		line, column := positionOf(data, at)
		return nil, unreadable(line, "not valid UTF-8 at line %d, column %d (the byte 0x%02x): save it as UTF-8", line, column, data[at])
	}
	return data, nil
}

// invalidUTF8 is the offset of the first byte that is not UTF-8.
func invalidUTF8(data []byte) int {
	for i := 0; i < len(data); {
		r, size := utf8.DecodeRune(data[i:])
		if r == utf8.RuneError && size <= 1 {
			return i
		}
		i += size
	}
	return len(data)
}

// positionOf returns the 1-based line and column (in characters) of an offset.
func positionOf(text []byte, offset int) (line, column int) {
	before := text[:min(max(offset, 0), len(text))]
	lineStart := bytes.LastIndexByte(before, '\n') + 1
	return bytes.Count(before, []byte{'\n'}) + 1, utf8.RuneCount(before[lineStart:]) + 1
}

// NewTextReader is like Text, for input that is too large to hold in memory. It does not check that
// input without zero bytes is valid UTF-8.
func NewTextReader(source io.Reader) io.Reader {
	in := bufio.NewReader(source)
	first, _ := in.Peek(4) // the next Read returns the error again
	set := charsetOf(first)
	if set.width == 1 {
		for bytes.HasPrefix(first, []byte(byteOrderMark)) {
			_, _ = in.Discard(len(byteOrderMark)) // they are in the buffer
			first, _ = in.Peek(len(byteOrderMark))
		}
		return in
	}
	r := &wideReader{charset: set, in: in, line: 1}
	var c rune
	if c, r.err = r.character(); r.err == nil && c != '\uFEFF' {
		r.rest = utf8.AppendRune(r.room[:0], c)
	}
	return r
}

// wideReader reads UTF-16 and UTF-32 as UTF-8.
type wideReader struct {
	charset
	in   *bufio.Reader
	line int
	err  error
	// rest holds the bytes that were decoded but not read yet. It points into room.
	rest []byte
	room [utf8.UTFMax]byte
}

func (r *wideReader) Read(p []byte) (int, error) {
	n := 0
	for {
		copied := copy(p[n:], r.rest)
		r.rest = r.rest[copied:]
		if n += copied; n == len(p) {
			return n, nil
		}
		var c rune
		if r.err == nil {
			c, r.err = r.character()
		}
		if r.err != nil {
			if n > 0 {
				return n, nil
			}
			return 0, r.err
		}
		r.rest = utf8.AppendRune(r.room[:0], c)
	}
}

func (r *wideReader) character() (rune, error) {
	c, err := r.unit()
	if err != nil {
		return 0, err
	}
	if r.width == 2 && utf16.IsSurrogate(c) {
		second, err := r.unit()
		if err != nil && !errors.Is(err, io.EOF) {
			return 0, err
		}
		if c = utf16.DecodeRune(c, second); c == utf8.RuneError {
			return 0, r.broken()
		}
	}
	if !utf8.ValidRune(c) {
		return 0, r.broken()
	}
	if c == '\n' {
		r.line++
	}
	return c, nil
}

func (r *wideReader) unit() (rune, error) {
	var unit [4]byte
	if _, err := io.ReadFull(r.in, unit[:r.width]); errors.Is(err, io.ErrUnexpectedEOF) {
		return 0, r.broken()
	} else if err != nil {
		return 0, err
	}
	if r.width == 2 {
		return rune(r.order.Uint16(unit[:])), nil
	}
	return rune(r.order.Uint32(unit[:])), nil
}

func (r *wideReader) broken() error {
	return unreadable(r.line, "not valid UTF-%d at line %d: save it as UTF-8", 8*r.width, r.line)
}
