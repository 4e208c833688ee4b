package model

import (
	"math/bits"
	"strings"

	"github.com/go-json-experiment/json/jsontext"
)

// scanner reads JSON from left to right. It gives up on any invalid or unusual input, and the
// careful reader (jsonReader) then reports the problem. So a scanner needs neither messages nor
// positions. It may reject any input, but it must never accept input that the careful reader
// rejects.
//
// After giving up it is positioned at the end of the text, so loops over it terminate without an
// error check.
type scanner struct {
	text string
	at   int
	gone bool
}

// fail gives up.
func (s *scanner) fail() { s.gone, s.at = true, len(s.text) }

// peek returns the next byte that is not white space, or 0 at the end.
func (s *scanner) peek() byte {
	for s.at < len(s.text) {
		switch c := s.text[s.at]; c {
		case ' ', '\t', '\r', '\n':
			s.at++
		default:
			return c
		}
	}
	return 0
}

// begin enters a list or an object and reports whether it has any elements.
func (s *scanner) begin(opening, closing byte) bool {
	if s.peek() != opening {
		s.fail()
		return false
	}
	s.at++
	if s.peek() == closing {
		s.at++
		return false
	}
	return !s.gone
}

// more advances past an element and reports whether another one follows.
func (s *scanner) more(closing byte) bool {
	switch s.peek() {
	case ',':
		s.at++
		return true
	case closing:
		s.at++
	default:
		s.fail()
	}
	return false
}

// end checks that nothing but white space is left.
func (s *scanner) end() {
	if s.peek() != 0 || s.at < len(s.text) {
		s.fail()
	}
}

// name reads the name of a member and the colon after it. It gives up on an
// escaped name, which nobody writes.
func (s *scanner) name() string {
	name, escaped := s.quoted()
	if escaped || s.peek() != ':' {
		s.fail()
		return ""
	}
	s.at++
	return name
}

// string reads a string. Without escapes, the result is a substring of the input and needs no
// allocation.
func (s *scanner) string() string {
	start := s.at
	text, escaped := s.quoted()
	if !escaped {
		return text
	}
	quoted := strings.TrimLeft(s.text[start:s.at], " \t\r\n")
	plain, err := jsontext.AppendUnquote(make([]byte, 0, len(quoted)), quoted)
	if err != nil {
		s.fail()
	}
	return string(plain)
}

// quoted reads a string and returns the text between the quotes and whether it has escapes. It does
// not check the escapes.
func (s *scanner) quoted() (inner string, escaped bool) {
	if s.peek() != '"' {
		s.fail()
		return "", false
	}
	s.at++
	for start, i := s.at, s.at; ; {
		i = plainEnd(s.text, i)
		switch {
		case i < len(s.text) && s.text[i] == '"':
			s.at = i + 1
			return s.text[start:i], escaped
		case i+1 < len(s.text) && s.text[i] == '\\':
			escaped = true
			i += 2
		default:
			s.fail()
			return "", false
		}
	}
}

// literal consumes a literal if it comes next. It does not check what follows.
func (s *scanner) literal(text string) bool {
	if s.peek() != text[0] || !strings.HasPrefix(s.text[s.at:], text) {
		return false
	}
	s.at += len(text)
	return true
}

func (s *scanner) null() bool { return s.literal("null") }

// number reads a number as it is written.
func (s *scanner) number() string {
	s.peek()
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
	if s.gone {
		return ""
	}
	return s.text[start:s.at]
}

func (s *scanner) take(c byte) bool {
	if s.at < len(s.text) && s.text[s.at] == c {
		s.at++
		return true
	}
	return false
}

// digits reads one digit or more.
func (s *scanner) digits() {
	start := s.at
	for s.at < len(s.text) && s.text[s.at]-'0' <= 9 {
		s.at++
	}
	if s.at == start {
		s.fail()
	}
}

// maxSkipped limits the nesting of skipped values. It is well below maxDepth, so the enclosing
// levels need not be counted.
const maxSkipped = 16

// skip discards a value. depth is its nesting level within the skipped value.
func (s *scanner) skip(depth int) {
	if depth > maxSkipped {
		s.fail()
		return
	}
	switch s.peek() {
	case '{':
		for more := s.begin('{', '}'); more; more = s.more('}') {
			s.name()
			s.skip(depth + 1)
		}
	case '[':
		for more := s.begin('[', ']'); more; more = s.more(']') {
			s.skip(depth + 1)
		}
	case '"':
		s.string()
	case 't', 'f', 'n':
		if !s.literal("true") && !s.literal("false") && !s.null() {
			s.fail()
		}
	default:
		s.number()
	}
}

const (
	// lowBits and highBits have the lowest and the highest bit of each byte set.
	lowBits  = 0x0101010101010101
	highBits = 0x8080808080808080
)

// plainEnd returns the index of the first byte from start on that needs escaping in a JSON string
// (a quote, a backslash or a control character), or the length of text. It checks eight bytes at a
// time.
func plainEnd(text string, start int) int {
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
