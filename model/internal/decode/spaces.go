package decode

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"
)

// Text copied from a web page, a chat or a word processor often contains odd spaces, which YAML
// does not treat as white space. A line indented with them, or a name that ends with one, looks
// normal but means something else, so it is rejected.

// OddSpace describes a character that looks like a space or is invisible, but counts as text. It
// returns "" for all other characters.
func OddSpace(c rune) string {
	switch {
	case c < 0x80:
		return ""
	case c == '\u00a0':
		return "a no-break space (U+00A0)"
	case c == '\u200b':
		return "a zero width space (U+200B)"
	case c == '\ufeff', c == '\u2060', c == '\u180e':
		return fmt.Sprintf("an invisible character (U+%04X)", c)
	case unicode.Is(unicode.Zs, c):
		return fmt.Sprintf("a space of another kind (U+%04X)", c)
	}
	return ""
}

// OddSpaceIn describes the first odd space in text.
func OddSpaceIn(text string) string {
	for _, c := range text {
		if name := OddSpace(c); name != "" {
			return name
		}
	}
	return ""
}

// misplacedSpace describes an odd space in unquoted text at a position where a real space would be
// syntax: at the start or end, after the dash of a list item, before a comment mark, or after the
// colon of a field.
func misplacedSpace(text string, isName bool) string {
	if strings.IndexFunc(text, func(c rune) bool { return OddSpace(c) != "" }) < 0 {
		return ""
	}
	before := rune(0)
	for i, c := range text {
		name := OddSpace(c)
		rest := text[i+utf8.RuneLen(c):]
		if name != "" && (strings.Trim(text[:i], "-") == "" || rest == "" || rest[0] == '#' || isName && before == ':') {
			return name
		}
		before = c
	}
	return ""
}

// indentation is a line whose indentation has an odd space.
type indentation struct {
	line, column int
	space        rune
}

// oddIndentations finds the lines that have an odd space in their indentation, one after another.
type oddIndentations struct {
	rest []byte
	line int
}

// next returns the next such line. Its number is 0 if there is none.
func (o *oddIndentations) next() indentation {
	for line := range bytes.Lines(o.rest) {
		o.rest, o.line = o.rest[len(line):], o.line+1
		rest := bytes.TrimLeft(line, " \t")
		if c, _ := utf8.DecodeRune(rest); OddSpace(c) != "" {
			return indentation{line: o.line, column: len(line) - len(rest) + 1, space: c}
		}
	}
	return indentation{}
}

// checkIndentation rejects odd spaces that are used as indentation. Inside quotes and block scalars
// they are ordinary text.
func checkIndentation(text []byte, cut yamlCut) error {
	odd := oddIndentations{rest: text}
	at := odd.next()
	if at.line == 0 {
		return nil
	}
	const quoted = yaml.DoubleQuotedStyle | yaml.SingleQuotedStyle | yaml.LiteralStyle | yaml.FoldedStyle
	// inText tells whether the last scalar before at is quoted. If it is not, at stays where it is.
	inText := false
	visit := func(y *yaml.Node) {
		if y.Kind != yaml.ScalarNode {
			return
		}
		for inText && at.line > 0 && !isBefore(y, at) {
			at = odd.next()
		}
		if isBefore(y, at) {
			inText = y.Style&quoted != 0
		}
	}
	parser := newYAMLParser(cut)
	root, _, err := parser.next()
	for ; err == nil && at.line > 0; root, _, err = parser.next() {
		walkYAML(root, visit)
	}
	if end, _ := faultPosition(err); at.line == 0 || inText || !errors.Is(err, io.EOF) && at.line > max(end, 1) {
		return nil // the last case: the parser did not get this far
	}
	return errorAt(at.line, "malformed YAML: line %d begins with %s, which is no indentation: put spaces in its place", at.line, OddSpace(at.space))
}

// isBefore reports whether a scalar begins at or before an indentation.
func isBefore(y *yaml.Node, at indentation) bool {
	return y.Line < at.line || y.Line == at.line && y.Column <= at.column
}

// oddSpaceHint returns a hint about an odd space in the line where the parser failed, or in the
// line before.
func oddSpaceHint(text []byte, line int) string {
	number := 0
	for one := range bytes.Lines(text) {
		number++
		if number > line {
			break
		}
		at := bytes.IndexFunc(one, func(c rune) bool { return OddSpace(c) != "" })
		if at >= 0 && number >= line-1 {
			return fmt.Sprintf(" (line %d has %s at column %d: put a space in its place)", number, OddSpaceIn(string(one)), utf8.RuneCount(one[:at])+1)
		}
	}
	return ""
}
