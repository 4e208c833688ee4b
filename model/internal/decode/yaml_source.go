package decode

import (
	"bytes"
	"regexp"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"
)

// The YAML parser supports version 1.1 and most of 1.2. Unsupported syntax is replaced with
// stand-ins before parsing and restored in the result.

// yamlSource is a text that the parser can read.
type yamlSource struct {
	text []byte
	// breaks and halves record which stand-ins are in use. breaks is for characters that end a line
	// only in YAML 1.1. halves is for escaped surrogate halves, which JSON uses for characters
	// beyond U+FFFF.
	breaks, halves bool
}

// The stand-ins for halves are characters of the first private use area, starting at firstHalf; the
// stand-ins for breaks follow them. A text that already contains such characters gets no stand-ins.
const (
	firstHalf     = 0xd800
	firstStandIn  = 0xe000
	breakStandIns = "\ue800\ue801\ue802"
)

var (
	yamlBreaks = strings.NewReplacer("\u0085", "\ue800", "\u2028", "\ue801", "\u2029", "\ue802")
	realBreaks = strings.NewReplacer("\ue800", "\u0085", "\ue801", "\u2028", "\ue802", "\u2029")

	halfEscape    = regexp.MustCompile(`\\u(?:d[89a-f]|D[89A-F])[0-9A-Fa-f]{2}`)
	standInEscape = regexp.MustCompile(`\\u[eE][0-7][0-9A-Fa-f]{2}`)
	// takenEscape finds escapes that could later be mistaken for stand-ins.
	takenEscape = regexp.MustCompile(`(?i)\\u(?:e[0-8]|005c)|\\U0000(?:e[0-8]|005c)|\\x5c`)
	privateUse  = regexp.MustCompile(`[\x{E000}-\x{E802}]`)
)

func newYAMLSource(text []byte) yamlSource {
	t := yamlSource{text: acceptVersion(text)}
	breaks := bytes.Contains(text, []byte("\u0085")) || bytes.Contains(text, []byte("\u2028")) || bytes.Contains(text, []byte("\u2029"))
	halves := halfEscape.Match(text)
	if !breaks && !halves || privateUse.Match(text) || takenEscape.Match(text) {
		return t
	}
	t.breaks, t.halves = breaks, halves
	if breaks {
		t.text = []byte(yamlBreaks.Replace(string(t.text)))
	}
	if halves {
		t.text = halfEscape.ReplaceAllFunc(t.text, func(escape []byte) []byte {
			return replaceDigits(escape, "dD", "89abcdef", "eE", "01234567")
		})
	}
	return t
}

// replaceDigits replaces the first two digits of an escape. It preserves the length, and encodes
// the case of the second digit in the case of the first.
func replaceDigits(escape []byte, first, second, firstNew, secondNew string) []byte {
	upper := escape[2] == first[1]
	at := strings.IndexByte(second, lowerByte(escape[3]))
	digit := secondNew[at]
	escape = bytes.Clone(escape)
	escape[2], escape[3] = firstNew[0], digit
	if upper {
		escape[2] = firstNew[1]
		escape[3] = bytes.ToUpper([]byte{digit})[0]
	}
	return escape
}

func lowerByte(c byte) byte {
	if 'A' <= c && c <= 'Z' {
		return c + 'a' - 'A'
	}
	return c
}

// original replaces the stand-ins in a scalar with the original characters. ok is false if a
// surrogate half is unpaired.
func (t *yamlSource) original(y *yaml.Node) (value string, ok bool) {
	value = y.Value
	if t.breaks {
		value = realBreaks.Replace(value)
	}
	if !t.halves {
		return value, true
	}
	if y.Style&yaml.DoubleQuotedStyle != 0 {
		if value, ok = joinHalves(value); !ok {
			return "", false
		}
	}
	// Outside double quotes an escape is ordinary text and stays as written.
	return standInEscape.ReplaceAllStringFunc(value, func(escape string) string {
		return string(replaceDigits([]byte(escape), "eE", "01234567", "dD", "89abcdef"))
	}), true
}

// joinHalves combines pairs of stand-ins for surrogate halves into characters.
func joinHalves(text string) (string, bool) {
	if !strings.ContainsFunc(text, isHalf) {
		return text, true
	}
	var joined strings.Builder
	var first rune
	for _, c := range text {
		switch {
		case first != 0:
			whole := rune(utf8.RuneError)
			if isHalf(c) {
				whole = utf16.DecodeRune(first-firstStandIn+firstHalf, c-firstStandIn+firstHalf)
			}
			if whole == utf8.RuneError {
				return "", false
			}
			joined.WriteRune(whole)
			first = 0
		case isHalf(c):
			first = c
		default:
			joined.WriteRune(c)
		}
	}
	return joined.String(), first == 0
}

func isHalf(c rune) bool { return firstStandIn <= c && c < firstStandIn+0x800 }

// acceptVersion rewrites a %YAML directive for 1.2 or a later 1.x so that the parser accepts it.
// The parser rejects every version but 1.1 instead of warning.
func acceptVersion(text []byte) []byte {
	if !bytes.Contains(text, []byte("%YAML")) {
		return text
	}
	accepted := make([]byte, 0, len(text))
	// A directive can only appear before a document, among other directives and comments.
	before := true
	for line := range bytes.Lines(text) {
		trimmed := bytes.TrimSpace(line)
		switch {
		case before && yamlVersion.Match(line):
			line = yamlVersion.ReplaceAll(line, []byte("${1}1.1"))
		case len(trimmed) == 0 || trimmed[0] == '#' || before && line[0] == '%':
		default:
			before = bytes.HasPrefix(line, []byte("..."))
		}
		accepted = append(accepted, line...)
	}
	return accepted
}

var yamlVersion = regexp.MustCompile(`^(%YAML[ \t]+)1\.[0-9]+`)
