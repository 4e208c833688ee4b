package decode

import (
	"bytes"
	"cmp"
)

// The YAML library has no limit on values and no way to watch it work: it builds the whole tree of
// a document first. yamlScanner finds the same tokens as the library without allocating for them,
// so that a text can be judged beforehand. It reports no errors, because the library stops at the
// first one. FuzzPiecesAgree compares the two.

// The kinds of tokens. Every other token is known by its first character: one of -?:,[]{}&*!%#.
const (
	tokenEnd           = 0
	tokenScalar        = 's'
	tokenDocumentStart = 'd'
	tokenDocumentEnd   = 'e'
	// tokenMember is the colon after a name without "?", outside brackets and braces.
	tokenMember = 'm'
)

// yamlPlace is a position in a text. line is 1-based, and begins at the offset lineStart.
type yamlPlace struct{ at, line, lineStart int }

// column is 1-based and counts bytes. Indentation is ASCII, so that is enough to compare it.
func (p yamlPlace) column() int { return p.at - p.lineStart + 1 }

// yamlScanner splits YAML into tokens.
type yamlScanner struct {
	text []byte
	yamlPlace
	// flow holds the open brackets and braces, and indents the columns of the open block lists and
	// objects.
	flow    []byte
	indents []int
	// name is where the name of a member may have begun. One may begin next if nameAllowed is set.
	name        yamlPlace
	nameAllowed bool
	// last is the kind of the last token that is no comment.
	last byte
}

func newYAMLScanner(text []byte) yamlScanner {
	return yamlScanner{text: text, yamlPlace: yamlPlace{line: 1}, nameAllowed: true}
}

// next passes the next token, and returns its kind and where it begins.
func (s *yamlScanner) next() (kind byte, start yamlPlace) {
	line := s.line
	s.skipSpace()
	s.nameAllowed = s.nameAllowed || s.line > line
	start = s.yamlPlace
	if s.peek(0) == '#' {
		s.skipLine()
		return '#', start
	}
	for len(s.flow) == 0 && s.indent() > s.column() {
		s.indents = s.indents[:len(s.indents)-1]
	}
	s.last = s.token()
	return s.last, start
}

func (s *yamlScanner) token() byte {
	c := s.peek(0)
	switch {
	case c == 0:
		return tokenEnd
	case c == '%' && s.column() == 1:
		s.indents = s.indents[:0]
		s.skipLine()
	case s.atMarker():
		s.indents, s.nameAllowed = s.indents[:0], false
		s.at += len("---")
		if c == '-' {
			return tokenDocumentStart
		}
		return tokenDocumentEnd
	case c == '[', c == '{':
		s.mayBeName()
		s.flow = append(s.flow, c)
		s.at++
	case c == ']', c == '}':
		s.flow, s.nameAllowed = s.flow[:max(len(s.flow)-1, 0)], false
		s.at++
	case c == ',':
		s.at++
	case (c == '-' || c == '?') && s.endsWord(1):
		s.open(s.column())
		s.at++
	case c == ':' && (s.endsWord(1) || s.isTightColon()):
		return s.colon()
	case c == '&', c == '*':
		s.mayBeName()
		s.skipAnchor()
	case c == '!':
		s.mayBeName()
		s.skipTag()
	case (c == '|' || c == '>') && len(s.flow) == 0:
		s.skipBlockScalar()
		return tokenScalar
	case c == '"', c == '\'':
		s.mayBeName()
		s.skipQuoted(c)
		return tokenScalar
	default:
		s.mayBeName()
		s.skipPlain()
		return tokenScalar
	}
	return c
}

// indent is the column of the innermost block list or object, or -1.
func (s *yamlScanner) indent() int {
	if len(s.indents) == 0 {
		return -1
	}
	return s.indents[len(s.indents)-1]
}

// open notes an entry of a block list or object.
func (s *yamlScanner) open(column int) {
	if len(s.flow) > 0 {
		return
	}
	if column > s.indent() {
		s.indents = append(s.indents, column)
	}
	s.name, s.nameAllowed = yamlPlace{}, true
}

func (s *yamlScanner) mayBeName() {
	if s.nameAllowed && len(s.flow) == 0 {
		s.name = s.yamlPlace
	}
	s.nameAllowed = false
}

func (s *yamlScanner) colon() byte {
	column := s.column()
	s.at++
	if len(s.flow) > 0 || s.name.line != s.line {
		s.open(column)
		return ':'
	}
	s.open(s.name.column())
	s.nameAllowed = false
	return tokenMember
}

// isTightColon reports whether a colon without a space after it ends a name, as in {"a":1}.
func (s *yamlScanner) isTightColon() bool {
	if len(s.flow) == 0 || s.last == ',' || s.last == '[' {
		return false
	}
	return s.last != ':' && s.last != '?' && s.last != '{' || isFlowMark(s.peek(1))
}

func isFlowMark(c byte) bool { return c == ',' || c == '[' || c == ']' || c == '{' || c == '}' }

func (s *yamlScanner) skipAnchor() {
	s.at++
	start := s.at
	for c := s.peek(0); c > ' ' && c <= '~' && !isFlowMark(c); c = s.peek(0) {
		s.at++
	}
	s.at = start + len(bytes.TrimRight(s.text[start:s.at], ":"))
}

func (s *yamlScanner) skipTag() {
	verbatim := s.peek(1) == '<'
	for !s.endsWord(0) && (verbatim || !isFlowMark(s.peek(0))) {
		verbatim = verbatim && s.peek(0) != '>'
		s.at++
	}
}

// skipQuoted passes a quoted scalar.
func (s *yamlScanner) skipQuoted(quote byte) {
	for s.at++; s.peek(0) != 0; {
		switch c := s.peek(0); {
		case c == '\'' && quote == c && s.peek(1) == c, c == '\\' && quote == '"' && !s.endsWord(1):
			s.at += 2
		case c == quote:
			s.at++
			return
		case !s.skipBreak():
			s.at++
		}
	}
}

// skipPlain passes an unquoted scalar, which may go on in lines that are indented further.
func (s *yamlScanner) skipPlain() {
	s.at++
	for end := s.yamlPlace; ; {
		for !s.endsWord(0) && !s.endsPlain() {
			s.at++
			end = s.yamlPlace
		}
		s.skipSpace()
		if c := s.peek(0); c == 0 || c == '#' || s.endsPlain() || s.atMarker() || len(s.flow) == 0 && s.column() <= s.indent() {
			s.yamlPlace = end
			return
		}
	}
}

func (s *yamlScanner) endsPlain() bool {
	c, inFlow := s.peek(0), len(s.flow) > 0
	if c != ':' {
		return inFlow && isFlowMark(c)
	}
	after := s.peek(1)
	return s.endsWord(1) || inFlow && (after == ',' || after == ']' || after == '}')
}

// skipBlockScalar passes a scalar that begins with | or >.
func (s *yamlScanner) skipBlockScalar() {
	s.name, s.nameAllowed = yamlPlace{}, true
	indent := 0
	for s.at++; !s.endsWord(0); s.at++ {
		if c := s.peek(0); '1' <= c && c <= '9' {
			indent = max(s.indent(), 1) + int(c-'0')
		}
	}
	s.skipLine()
	// Without a number, the first line with text sets the indentation, or a longer blank one above.
	widest := s.indent() + 1
	for s.skipBreak() {
		for s.peek(0) == ' ' && (indent == 0 || s.column() < indent) {
			s.at++
		}
		widest = max(widest, s.column())
		if s.breakAt(0) > 0 {
			continue
		}
		indent = cmp.Or(indent, widest)
		if s.column() != indent {
			return
		}
		s.skipLine()
	}
}

// peek returns the byte at an offset from here, or 0 after the end.
func (s *yamlScanner) peek(offset int) byte {
	if s.at+offset >= len(s.text) {
		return 0
	}
	return s.text[s.at+offset]
}

// breakAt returns the length of the line break at an offset from here, or 0.
func (s *yamlScanner) breakAt(offset int) int {
	switch c := s.peek(offset); {
	case c == '\r' && s.peek(offset+1) == '\n', c == 0xc2 && s.peek(offset+1) == 0x85:
		return 2
	case c == '\r', c == '\n':
		return 1
	case c == 0xe2 && s.peek(offset+1) == 0x80 && s.peek(offset+2)&^1 == 0xa8: // U+2028, U+2029
		return 3
	}
	return 0
}

func (s *yamlScanner) endsWord(offset int) bool {
	c := s.peek(offset)
	return c == ' ' || c == '\t' || c == 0 || s.breakAt(offset) > 0
}

// atMarker reports whether --- or ... is next.
func (s *yamlScanner) atMarker() bool {
	c := s.peek(0)
	return s.column() == 1 && (c == '-' || c == '.') && s.peek(1) == c && s.peek(2) == c && s.endsWord(3)
}

func (s *yamlScanner) skipBreak() bool {
	length := s.breakAt(0)
	if length > 0 {
		s.at += length
		s.line, s.lineStart = s.line+1, s.at
	}
	return length > 0
}

func (s *yamlScanner) skipSpace() {
	for {
		if c := s.peek(0); c == ' ' || c == '\t' {
			s.at++
		} else if !s.skipBreak() {
			return
		}
	}
}

// skipLine stops before the next line break.
func (s *yamlScanner) skipLine() {
	for s.peek(0) != 0 && s.breakAt(0) == 0 {
		s.at++
	}
}
