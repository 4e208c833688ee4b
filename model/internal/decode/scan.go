package decode

import (
	"encoding/json/jsontext"
	"math/bits"
	"strings"
)

// Scanner reads JSON from left to right. It gives up on any invalid or unusual input, and the
// careful reader (jsonReader) then reports the problem. So a scanner needs neither messages nor
// positions. It may reject any input, but it must never accept input that the careful reader
// rejects.
//
// After giving up it is positioned at the end of the text, so loops over it terminate without an
// error check.
type Scanner struct {
	Text string
	at   int
	Gone bool
}

// Fail gives up.
func (s *Scanner) Fail() { s.Gone, s.at = true, len(s.Text) }

// Peek returns the next byte that is not white space, or 0 at the end.
func (s *Scanner) Peek() byte {
	for s.at < len(s.Text) {
		switch c := s.Text[s.at]; c {
		case ' ', '\t', '\r', '\n':
			s.at++
		default:
			return c
		}
	}
	return 0
}

// Begin enters a list or an object and reports whether it has any elements.
func (s *Scanner) Begin(opening, closing byte) bool {
	if s.Peek() != opening {
		s.Fail()
		return false
	}
	s.at++
	if s.Peek() == closing {
		s.at++
		return false
	}
	return !s.Gone
}

// More advances past an element and reports whether another one follows.
func (s *Scanner) More(closing byte) bool {
	switch s.Peek() {
	case ',':
		s.at++
		return true
	case closing:
		s.at++
	default:
		s.Fail()
	}
	return false
}

// End checks that nothing but white space is left.
func (s *Scanner) End() {
	if s.Peek() != 0 || s.at < len(s.Text) {
		s.Fail()
	}
}

// Name reads the name of a member and the colon after it. It gives up on an
// escaped name, which nobody writes.
func (s *Scanner) Name() string {
	name, escaped := s.quoted()
	if escaped || s.Peek() != ':' {
		s.Fail()
		return ""
	}
	s.at++
	return name
}

// String reads a string. Without escapes, the result is a substring of the input and needs no
// allocation.
func (s *Scanner) String() string {
	start := s.at
	text, escaped := s.quoted()
	if !escaped {
		return text
	}
	quoted := strings.TrimLeft(s.Text[start:s.at], " \t\r\n")
	plain, err := jsontext.AppendUnquote(make([]byte, 0, len(quoted)), quoted)
	if err != nil {
		s.Fail()
	}
	return string(plain)
}

// quoted reads a string and returns the text between the quotes and whether it has escapes. It does
// not check the escapes.
func (s *Scanner) quoted() (inner string, escaped bool) {
	if s.Peek() != '"' {
		s.Fail()
		return "", false
	}
	s.at++
	for start, i := s.at, s.at; ; {
		i = PlainEnd(s.Text, i)
		switch {
		case i < len(s.Text) && s.Text[i] == '"':
			s.at = i + 1
			return s.Text[start:i], escaped
		case i+1 < len(s.Text) && s.Text[i] == '\\':
			escaped = true
			i += 2
		default:
			s.Fail()
			return "", false
		}
	}
}

// Literal consumes a literal if it comes next. It does not check what follows.
func (s *Scanner) Literal(text string) bool {
	if s.Peek() != text[0] || !strings.HasPrefix(s.Text[s.at:], text) {
		return false
	}
	s.at += len(text)
	return true
}

// Null reads a null if one is next, and reports whether it did.
func (s *Scanner) Null() bool { return s.Literal("null") }

// Number reads a number as it is written.
func (s *Scanner) Number() string {
	s.Peek()
	start := s.at
	s.take('-')
	if !s.take('0') {
		s.digits()
	}
	if s.take('.') {
		s.digits()
	}
	if s.take('e') || s.take('E') {
		_ = s.take('+') || s.take('-')
		s.digits()
	}
	if s.Gone {
		return ""
	}
	return s.Text[start:s.at]
}

func (s *Scanner) take(c byte) bool {
	if s.at < len(s.Text) && s.Text[s.at] == c {
		s.at++
		return true
	}
	return false
}

// digits reads one digit or more.
func (s *Scanner) digits() {
	start := s.at
	for s.at < len(s.Text) && s.Text[s.at]-'0' <= 9 {
		s.at++
	}
	if s.at == start {
		s.Fail()
	}
}

// MaxSkipped limits the nesting of skipped values. It is well below maxDepth, so the enclosing
// levels need not be counted.
const MaxSkipped = 16

// Skip discards a value. depth is its nesting level within the skipped value.
func (s *Scanner) Skip(depth int) {
	if depth > MaxSkipped {
		s.Fail()
		return
	}
	switch s.Peek() {
	case '{':
		for more := s.Begin('{', '}'); more; more = s.More('}') {
			s.Name()
			s.Skip(depth + 1)
		}
	case '[':
		for more := s.Begin('[', ']'); more; more = s.More(']') {
			s.Skip(depth + 1)
		}
	case '"':
		_ = s.String()
	case 't', 'f', 'n':
		if !s.Literal("true") && !s.Literal("false") && !s.Null() {
			s.Fail()
		}
	default:
		s.Number()
	}
}

const (
	// lowBits and highBits have the lowest and the highest bit of each byte set.
	lowBits  = 0x0101010101010101
	highBits = 0x8080808080808080
)

// PlainEnd returns the index of the first byte from start on that needs escaping in a JSON string
// (a quote, a backslash or a control character), or the length of text. It checks eight bytes at a
// time.
func PlainEnd(text string, start int) int {
	i := start
	for ; i+8 <= len(text); i += 8 {
		word := uint64(text[i]) | uint64(text[i+1])<<8 | uint64(text[i+2])<<16 | uint64(text[i+3])<<24 |
			uint64(text[i+4])<<32 | uint64(text[i+5])<<40 | uint64(text[i+6])<<48 | uint64(text[i+7])<<56
		// Each term sets the high bit of the matching bytes, and possibly of bytes above a match.
		// The lowest set bit is always a true match.
		quote, backslash := word^('"'*lowBits), word^('\\'*lowBits)
		found := (word-' '*lowBits)&^word | (quote-lowBits)&^quote | (backslash-lowBits)&^backslash
		if found &= highBits; found != 0 {
			return i + bits.TrailingZeros64(found)/8
		}
	}
	for ; i < len(text); i++ {
		if c := text[i]; c < ' ' || c == '"' || c == '\\' {
			return i
		}
	}
	return i
}
