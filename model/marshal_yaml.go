package model

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"github.com/oprc/oprc-pm/model/internal/decode"
)

// MarshalYAML encodes v as readable YAML, with the fields, names and order of its JSON form. It
// quotes strings that a YAML parser could mistake for another type, and folds no line. Pass encoded
// JSON as a json.RawMessage.
func MarshalYAML(v any) ([]byte, error) {
	data, err := json.Marshal(v, documentOptions)
	if err != nil {
		return nil, fmt.Errorf("encode as JSON: %w", err)
	}
	w := yamlWriter{in: jsontext.NewDecoder(bytes.NewBuffer(data), jsontext.AllowDuplicateNames(true)), out: make([]byte, 0, len(data)*5/4)}
	if err := w.value(0, ""); err != nil {
		return nil, fmt.Errorf("write YAML: %w", err)
	}
	return w.out, nil
}

// yamlWriter lays out JSON as YAML's block style, and leaves every text that may need more than plain double quotes
// to the YAML library. The library's encoder keeps all events of a document, which takes a hundred times the memory
// of the result.
type yamlWriter struct {
	in  *jsontext.Decoder
	out []byte
}

// yamlIndent is the width of one level, which is also that of "- ".
const yamlIndent = 2

// value writes the next value, and ends its last line. indent is the column of its items or members. gap is " " after
// the name of a member, and otherwise empty.
func (w *yamlWriter) value(indent int, gap string) error {
	token, err := w.in.ReadToken()
	if err != nil {
		return err
	}
	switch token.Kind() {
	case jsontext.KindBeginArray:
		return w.block(indent, gap, jsontext.KindEndArray)
	case jsontext.KindBeginObject:
		return w.block(indent, gap, jsontext.KindEndObject)
	case jsontext.KindString:
		w.out = append(w.out, gap...)
		err = w.text(token.String(), max(indent-yamlIndent, 0), false)
	default:
		w.out = append(append(w.out, gap...), token.String()...)
	}
	w.out = append(w.out, '\n')
	return err
}

// block writes the rest of a list or an object, up to the token end.
func (w *yamlWriter) block(indent int, gap string, end jsontext.Kind) error {
	each, empty := (*yamlWriter).item, "[]\n"
	if end == jsontext.KindEndObject {
		each, empty = (*yamlWriter).member, "{}\n"
	}
	if w.in.PeekKind() == end {
		w.out = append(append(w.out, gap...), empty...)
	} else if gap != "" {
		w.out = append(w.out, '\n')
	}
	for w.in.PeekKind() != end {
		w.indent(indent)
		if err := each(w, indent); err != nil {
			return err
		}
	}
	_, err := w.in.ReadToken()
	return err
}

func (w *yamlWriter) item(indent int) error {
	w.out = append(w.out, "- "...)
	return w.value(indent+yamlIndent, "")
}

func (w *yamlWriter) member(indent int) error {
	name, err := w.in.ReadToken()
	if err != nil {
		return err
	}
	if err := w.text(name.String(), indent, true); err != nil {
		return err
	}
	w.out = append(w.out, ':')
	return w.value(indent+yamlIndent, " ")
}

// indent writes the spaces before a line. It writes none if the line has begun, with the dash of a list's item.
func (w *yamlWriter) indent(width int) {
	if bytes.HasSuffix(w.out, []byte("\n")) {
		for range width {
			w.out = append(w.out, ' ')
		}
	}
}

// text writes a string, or the name of a member. indent is the column of the item or member that it belongs to.
func (w *yamlWriter) text(text string, indent int, isName bool) error {
	switch {
	case !isWord(text):
	case isAmbiguous(text):
		w.out = append(append(append(w.out, '"'), text...), '"')
		return nil
	default:
		w.out = append(w.out, text...)
		return nil
	}
	// The library writes the text with a 0 after it, so that it is not at the end of a document.
	pair := &yaml.Node{Kind: yaml.SequenceNode, Content: []*yaml.Node{yamlText(text), {Kind: yaml.ScalarNode, Value: "0"}}}
	before, after := "- ", "\n- 0\n"
	if isName {
		pair.Kind = yaml.MappingNode
		before, after = "", ": 0\n"
	}
	written, err := yaml.Dump(pair, yaml.WithV3Defaults(), yaml.WithIndent(yamlIndent), yaml.WithLineWidth(-1))
	if err != nil {
		return err
	}
	for line := range bytes.Lines(escapeDirections(written[len(before) : len(written)-len(after)])) {
		if line[0] != '\n' {
			w.indent(indent)
		}
		w.out = append(w.out, line...)
	}
	if isName {
		w.indent(indent) // a long name has its colon on the next line
	}
	return nil
}

// maxWordBytes is the length up to which the library writes the name of a member on the line of its value.
const maxWordBytes = 128

// isWord reports whether text is short, and has no character that means something in YAML. Nearly all names, images
// and times are words.
func isWord(text string) bool {
	for i := range len(text) {
		switch c := text[i]; {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', c == '_', c == '.', c == '/', c == '-':
		case 0 < i && i < len(text)-1 && (c == ':' || c == '@'):
		default:
			return false
		}
	}
	return len(text) <= maxWordBytes
}

// changesDirection reports whether a character changes the direction in which text is shown.
func changesDirection(r rune) bool {
	return r > unicode.MaxASCII && unicode.Is(unicode.Bidi_Control, r)
}

// escapeDirections escapes the characters that would reorder the text on a terminal, which the
// encoder takes for printable. yamlText has put each of them between double quotes.
func escapeDirections(text []byte) []byte {
	if !bytes.ContainsFunc(text, changesDirection) {
		return text
	}
	var escaped []byte
	for _, r := range string(text) {
		if changesDirection(r) {
			escaped = fmt.Appendf(escaped, `\u%04x`, r)
			continue
		}
		escaped = utf8.AppendRune(escaped, r)
	}
	return escaped
}

func yamlText(text string) *yaml.Node {
	y := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text}
	switch {
	case !isPrintable(text):
		y.Style = yaml.DoubleQuotedStyle
	case strings.Contains(text, "\n"):
		y.Style = yaml.LiteralStyle
	case isAmbiguous(text):
		y.Style = yaml.DoubleQuotedStyle
	}
	return y
}

// isPrintable reports whether text can be written without escapes.
func isPrintable(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool {
		return (r < ' ' && r != '\n') || (r >= 0x7f && r <= 0x9f) || r == 0x2028 || r == 0x2029 || r == 0xfeff || r >= 0xfffe && r <= 0xffff || changesDirection(r)
	})
}

// isAmbiguous reports whether a parser for any YAML version would read unquoted text as a number, a
// time, a boolean or null.
func isAmbiguous(text string) bool {
	// Unusual spaces count as text only inside quotes.
	if text == "" || decode.OddSpaceIn(text) != "" {
		return true
	}
	if strings.IndexByte("+-.0123456789", text[0]) >= 0 {
		return true
	}
	switch strings.ToLower(text) {
	case "~", "null", "true", "false", "yes", "no", "on", "off", "y", "n", "=", "<<":
		return true
	}
	return false
}
