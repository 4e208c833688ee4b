package model

import (
	"bytes"
	"encoding/json/v2"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"github.com/oprc/oprc-pm/model/internal/decode"
)

// MarshalYAML encodes v as readable YAML, with the fields, names and order of its JSON form. It
// quotes strings that a YAML parser could mistake for another type. Pass encoded JSON as a
// json.RawMessage.
func MarshalYAML(v any) ([]byte, error) {
	data, err := json.Marshal(v, documentOptions)
	if err != nil {
		return nil, fmt.Errorf("encode as JSON: %w", err)
	}
	whole, err := decode.ReadOwnJSON(data)
	if err != nil {
		return nil, fmt.Errorf("read back JSON: %w", err)
	}
	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	if err := encoder.Encode(yamlNode(whole.Root)); err != nil {
		return nil, fmt.Errorf("write YAML: %w", err)
	}
	if err := encoder.Close(); err != nil {
		return nil, fmt.Errorf("finish YAML: %w", err)
	}
	return escapeDirections(out.Bytes()), nil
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

func yamlNode(n *decode.Node) *yaml.Node {
	switch n.Kind {
	case decode.Null:
		return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!null", Value: "null"}
	case decode.Bool:
		return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!bool", Value: n.Text}
	case decode.Number:
		return yamlNumber(n.Text)
	case decode.String:
		return yamlText(n.Text)
	case decode.List:
		y := &yaml.Node{Kind: yaml.SequenceNode, Tag: "!!seq"}
		for i := range n.Items {
			y.Content = append(y.Content, yamlNode(&n.Items[i]))
		}
		return compactIfEmpty(y)
	default:
		y := &yaml.Node{Kind: yaml.MappingNode, Tag: "!!map"}
		for i := range n.Items {
			y.Content = append(y.Content, yamlText(n.Names[i]), yamlNode(&n.Items[i]))
		}
		return compactIfEmpty(y)
	}
}

// compactIfEmpty writes an empty list or object as [] or {}.
func compactIfEmpty(y *yaml.Node) *yaml.Node {
	if len(y.Content) == 0 {
		y.Style = yaml.FlowStyle
	}
	return y
}

func yamlNumber(text string) *yaml.Node {
	tag := "!!int"
	if strings.ContainsAny(text, ".eE") {
		tag = "!!float"
	}
	return &yaml.Node{Kind: yaml.ScalarNode, Tag: tag, Value: text}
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
