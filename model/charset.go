package model

import (
	"bytes"
	"io"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// byteOrderMark is the mark that many editors write at the start of a file.
const byteOrderMark = "\uFEFF"

// Text is NewTextReader for input that is in memory. The result may share memory with data.
func Text(data []byte) ([]byte, error) {
	// Most requests need no change, and a write should not pay for a copy.
	if utf8.Valid(data) && bytes.IndexByte(data, 0) < 0 && !bytes.Contains(data, []byte(byteOrderMark)) {
		return data, nil
	}
	return io.ReadAll(NewTextReader(bytes.NewReader(data)))
}

// NewTextReader reads a user's text as UTF-8. A byte order mark selects UTF-8 or UTF-16, which Windows programs often
// write. Without a mark the text is UTF-8. The reader guesses nothing: it fails with ReasonWrongEncoding at the first
// byte that is not text, and names its line.
func NewTextReader(source io.Reader) io.Reader { return NewTextReaderIn(source, nil) }

// NewTextReaderIn is NewTextReader for a text that is in charset unless it has a byte order mark. Nil means UTF-8.
func NewTextReaderIn(source io.Reader, charset encoding.Encoding) io.Reader {
	if charset == nil || charset == unicode.UTF8 {
		charset = encoding.Nop // the decoder of UTF-8 would replace the bytes that must be refused
	}
	return transform.NewReader(source, transform.Chain(unicode.BOMOverride(charset.NewDecoder()), &textChecker{}))
}

// textChecker is a transform.Transformer that copies valid UTF-8 without NUL. It drops byte order marks at the start of
// a line, because files that were concatenated have one for each part.
type textChecker struct {
	// lines counts the complete lines so far, and columns the characters after them.
	lines, columns int
}

func (c *textChecker) Reset() { *c = textChecker{} }

func (c *textChecker) Transform(dst, src []byte, atEOF bool) (written, read int, _ error) {
	for read < len(src) {
		rest := src[read:]
		r, size := rune(rest[0]), 1
		if r >= utf8.RuneSelf {
			r, size = utf8.DecodeRune(rest)
		}
		switch isInvalid := r == utf8.RuneError && size == 1; {
		case isInvalid && !atEOF && !utf8.FullRune(rest):
			return written, read, transform.ErrShortSrc
		case isInvalid, r == 0:
			return written, read, c.refusal(rest[0])
		case r == '\uFEFF' && c.columns == 0:
			read += size
			continue
		case written+size > len(dst):
			return written, read, transform.ErrShortDst
		}
		for _, b := range rest[:size] {
			dst[written] = b
			written++
		}
		read += size
		c.columns++
		if r == '\n' {
			c.lines, c.columns = c.lines+1, 0
		}
	}
	return written, read, nil
}

// refusal returns the error for the next byte.
func (c *textChecker) refusal(b byte) error {
	line, column := c.lines+1, c.columns+1
	err := unreadable(line, "not valid UTF-8 at line %d, column %d (the byte 0x%02x): save it as UTF-8", line, column, b)
	if b == 0 {
		err = unreadable(line, "a zero byte at line %d, column %d, as in UTF-32, or in UTF-16 without a byte order mark: save it as UTF-8", line, column)
	}
	return err.Because(ReasonWrongEncoding)
}
