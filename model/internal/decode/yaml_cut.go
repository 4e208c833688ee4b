package decode

import (
	"bytes"
	"regexp"
	"slices"
	"unicode/utf8"
)

// The YAML library needs up to 500 bytes for each byte of a document. So a large text is counted
// first, and refused if a document has too many values. The rest is cut into pieces between
// documents and between the elements of a top-level list, and the library parses one at a time.

const (
	// pieceTokens is the number of tokens after which a piece ends as soon as it can.
	pieceTokens = 10_000
	// Well-formed text has at most tokensPerValue tokens for a value: its name, marks, anchors and
	// tags. A surplus of maxSurplus is a syntax error, which the library may notice only after it
	// has stored all the tokens that follow.
	tokensPerValue = 12
	maxSurplus     = 1_000
	// keptComments is the number of comments in a row that the library gets. It stores each comment
	// until the end of its input, and only the first can matter (see swallowed).
	keptComments = 2

	// blockHead and flowHead reopen a top-level list.
	blockHead = "---\n"
	flowHead  = "--- ["
)

// yamlPiece is a part of a text that can be parsed alone, between head and tail.
type yamlPiece struct {
	head, tail string
	start, end int
	// line is the 1-based line of start, and column the number of characters before it there.
	line, column int
	// resumes is set if the piece begins within a top-level list.
	resumes bool
	// refusal, if not nil, stands in place of the rest of the text.
	refusal error
}

// yamlCut is a text in pieces.
type yamlCut struct {
	text   []byte
	pieces []yamlPiece
	// aliased holds the names that aliases use. It is nil if they are not known, or too many.
	aliased map[string]bool
	// expanded is the least number of values that aliases add to the whole text.
	expanded int
}

// uncut returns a text as one piece.
func uncut(text []byte) yamlCut {
	return yamlCut{text: text, pieces: []yamlPiece{{end: len(text), line: 1}}}
}

// cutter counts the values of a text and cuts it. Its count never exceeds that of
// yamlReader.convert, which also counts the root and what aliases repeat.
type cutter struct {
	yamlCut
	scanner yamlScanner
	// each means that every element of a top-level list has its own limits.
	each bool
	// size is the number of tokens after which a piece may end, and tokens the number so far.
	size, tokens int
	// begin starts a piece with the current document, or with the current element of its list.
	begin yamlPiece
	// root is the first token of the document's content, or 0. It is ']' once that list has ended.
	root                      byte
	values, surplus, comments int
	// asked is the number of members that were counted at their "?", and may still get a colon.
	asked int
	// directives holds the %TAG lines of the document, and prefixes the length of each handle's
	// prefix. repeated counts the bytes of them that the library copies in the whole text, and one
	// for each directive that it may pass when it looks for a handle.
	directives []byte
	prefixes   map[string]int
	repeated   int
	// anchor is the outermost anchor whose value has not ended, and sizes holds the number of values
	// within each such anchor of the document.
	anchor openAnchor
	sizes  map[string]int
	// earlier is the number of pieces that begin no later than the document.
	earlier int
	// ownsText is set once text is a copy.
	ownsText bool
}

// openAnchor is an anchor on a line, within depth brackets and braces and in a block list or object
// at the column indent. The zero value is none.
type openAnchor struct {
	name                string
	line, depth, indent int
}

var (
	// tagDirective matches the handle and the prefix of a %TAG line.
	tagDirective = regexp.MustCompile(`^%TAG\s+(\S+)\s+(\S+)`)
	// tagHandle matches the start of a tag that selects a directive, or "!<", which selects none.
	tagHandle = regexp.MustCompile(`^!(?:[\w-]*!|<)?`)
)

// cutYAML cuts a text into pieces of about size tokens. If a document has more than limit values,
// the last piece is a refusal.
func cutYAML(text []byte, each bool, size, limit int) yamlCut {
	c := cutter{yamlCut: uncut(text), scanner: newYAMLScanner(text), each: each, size: size, begin: yamlPiece{line: 1}}
	c.aliased, c.prefixes, c.sizes, c.earlier = map[string]bool{}, map[string]int{}, map[string]int{}, 1
	for {
		before, depth := c.scanner.last, len(c.scanner.flow)
		kind, at := c.scanner.next()
		c.tokens++
		switch {
		case kind == tokenEnd:
			return c.yamlCut
		case kind == '#':
			c.comment(at)
		case depth == 0 && (kind == '%' || kind == tokenDocumentStart || kind == tokenDocumentEnd):
			c.marker(kind, before, at)
		default:
			c.content(kind, before, depth, at)
		}
		switch {
		case c.values > limit:
			return c.refuse(errorAt(at.line, "more than %d values (line %d)", limit, at.line))
		case c.expanded > MaxValues:
			return c.refuse(errorAt(at.line, "more than %d values (line %d)", MaxValues, at.line))
		case c.repeated > maxExpandedBytes:
			return c.refuse(errorAt(at.line, "%%TAG directives add more than %d bytes of text (line %d)", maxExpandedBytes, at.line))
		case c.surplus > maxSurplus:
			// The library gets the text up to here, because it can say what is wrong.
			c.pieces[len(c.pieces)-1].end = at.at
			c.pieces = append(c.pieces, yamlPiece{refusal: errorAt(at.line, "malformed YAML before line %d", at.line)})
			return c.yamlCut
		}
	}
}

// comment blanks a comment that follows others.
func (c *cutter) comment(at yamlPlace) {
	if c.comments++; c.comments <= keptComments {
		return
	}
	if !c.ownsText {
		c.text, c.ownsText = bytes.Clone(c.text), true
	}
	for i := at.at; i < c.scanner.at; i++ {
		c.text[i] = ' '
	}
}

// marker handles what stands between documents.
func (c *cutter) marker(kind, before byte, at yamlPlace) {
	c.root, c.values, c.asked, c.surplus, c.comments = 0, 0, 0, 0, 0
	if before != '%' {
		c.directives = nil
		clear(c.prefixes)
	}
	switch {
	case kind == tokenDocumentEnd:
		c.comments = keptComments
	case kind == tokenDocumentStart && before != '%', kind == '%' && before == tokenDocumentEnd:
		c.mayCut(yamlPiece{start: at.at, line: at.line})
	}
	c.anchor, c.earlier = openAnchor{}, len(c.pieces)
	clear(c.sizes)
	if line := c.scanner.text[at.at:c.scanner.at]; bytes.HasPrefix(line, []byte("%TAG")) {
		c.directives = append(append(c.directives, line...), '\n')
		if words := tagDirective.FindSubmatch(line); words != nil {
			c.prefixes[string(words[1])] = len(words[2])
		}
		c.repeated += len(c.prefixes)
	}
}

// content counts a token of a document, which stands within depth brackets and braces.
func (c *cutter) content(kind, before byte, depth int, at yamlPlace) {
	s := &c.scanner
	c.comments = 0
	switch {
	case kind == '*' && c.aliased != nil:
		if c.aliased[string(s.text[at.at+1:s.at])] = true; len(c.aliased) > MaxItems {
			c.aliased = nil
		}
	case kind == '!' && len(c.prefixes) > 0:
		c.repeated += c.prefixes[string(tagHandle.Find(s.text[at.at:s.at]))] + len(c.prefixes)
	}
	c.followAnchors(kind, before, depth, at)
	first := c.root == 0
	if first && kind != '&' && kind != '!' {
		c.root = kind
	}
	if len(s.flow) < depth {
		if depth == 1 && c.root == '[' {
			c.root = ']'
		}
		return
	}
	c.count(kind, before, depth)
	switch {
	case !c.each, first:
	case kind == '-' && c.root == '-' && depth == 0 && len(s.indents) == 1 && s.indents[0] == at.column():
		c.element(yamlPiece{head: blockHead, start: at.lineStart, line: at.line})
	case kind == ',' && c.root == '[' && depth == 1:
		c.element(yamlPiece{head: flowHead, start: s.at, line: at.line, column: c.charactersTo(s.yamlPlace)})
	}
}

// followAnchors notes where an anchored value begins and ends, and counts what an alias repeats. In
// doubt it ends the value, so that it never counts too much.
func (c *cutter) followAnchors(kind, before byte, depth int, at yamlPlace) {
	s, a := &c.scanner, c.anchor
	below := depth == 0 && at.line > a.line
	opens := !below && before == '&' && (kind == '[' || kind == '{')
	if inside := depth > a.depth || opens || below && at.column() > a.indent; !inside {
		c.anchor = openAnchor{}
	}
	switch kind {
	case '*':
		c.expanded += c.sizes[string(s.text[at.at+1:s.at])]
	case '&':
		name := string(s.text[at.at+1 : s.at])
		if delete(c.sizes, name); (c.anchor.name == "" || c.anchor.name == name) && len(c.sizes) < MaxItems {
			c.anchor = openAnchor{name: name, line: at.line, depth: depth, indent: s.indent()}
		}
	}
}

// count counts the values that a token begins.
func (c *cutter) count(kind, before byte, depth int) {
	begun := c.values
	switch {
	case depth > 0:
		if before == '[' || before == '{' || before == ',' {
			c.values++
		}
		if kind == ':' && c.scanner.flow[depth-1] == '[' {
			c.values++ // in [a: b], the element is an object
		}
	case kind == '?':
		c.values, c.asked = c.values+1, c.asked+1
	case kind == ':' && c.asked > 0:
		c.asked, c.surplus = c.asked-1, 0
	case kind == '-', kind == ':', kind == tokenMember:
		c.values++
	}
	if c.anchor.name != "" && kind != '&' && c.values > begun {
		c.sizes[c.anchor.name] += c.values - begun
	}
	c.surplus = max(c.surplus+1-(c.values-begun)*tokensPerValue, 0)
}

// charactersTo counts the characters of a line before a place. It goes on from the last element,
// because the whole list may be one line.
func (c *cutter) charactersTo(p yamlPlace) int {
	if c.begin.line == p.line {
		return c.begin.column + utf8.RuneCount(c.text[c.begin.start:p.at])
	}
	return utf8.RuneCount(c.text[p.lineStart:p.at])
}

// element notes where an element of a top-level list begins.
func (c *cutter) element(next yamlPiece) {
	next.resumes, c.values, c.asked = true, 0, 0
	c.mayCut(next)
}

// mayCut notes a place where a piece can begin, and begins one if the last is large enough.
func (c *cutter) mayCut(next yamlPiece) {
	c.begin = next
	if c.tokens >= c.size {
		c.cut()
	}
}

func (c *cutter) cut() {
	next, last := c.begin, &c.pieces[len(c.pieces)-1]
	if next.start == last.start {
		return
	}
	last.end, next.end = next.start, len(c.text)
	if next.head == flowHead {
		last.tail = "]"
	}
	if next.resumes {
		next.head = string(c.directives) + next.head
		c.repeated += len(c.directives)
	}
	c.pieces, c.tokens = append(c.pieces, next), 0
}

// refuse ends the text before the current document or element. It drops the pieces in the middle of
// the document's list, whose anchors would be kept for nothing.
func (c *cutter) refuse(refusal error) yamlCut {
	c.cut()
	last := len(c.pieces) - 1
	c.pieces[last].refusal = refusal
	c.pieces = slices.Delete(c.pieces, min(c.earlier, last), last)
	return c.yamlCut
}
