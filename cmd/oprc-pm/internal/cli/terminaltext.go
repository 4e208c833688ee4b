package cli

import (
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/clipperhouse/displaywidth"

	"github.com/oprc/oprc-pm/internal/config"
)

// IsControl reports whether a terminal could interpret a character as a command, or let it move the
// text around it: control characters, line and paragraph separators, byte order marks, and
// characters that change the writing direction.
func IsControl(r rune) bool {
	return unicode.IsControl(r) || r == 0x061c || r == 0x200e || r == 0x200f || r >= 0x2028 && r <= 0x202e || r >= 0x2066 && r <= 0x2069 || r == 0xfeff
}

// Escaped writes control characters, except line breaks and tabs, as \uXXXX. Inside a JSON string
// that means the same text. It is the last defense, for text that Cell or Message did not clean.
func Escaped(text string) string {
	unsafe := func(r rune) bool { return r != '\n' && r != '\t' && IsControl(r) }
	if utf8.ValidString(text) && !strings.ContainsFunc(text, unsafe) {
		return text
	}
	var safe strings.Builder
	for _, r := range text {
		if unsafe(r) {
			fmt.Fprintf(&safe, `\u%04x`, r)
			continue
		}
		safe.WriteRune(r)
	}
	return safe.String()
}

// Escaping is a writer that passes its text through Escaped. Each write must hold whole characters.
type Escaping struct{ W io.Writer }

// Write implements io.Writer.
func (e Escaping) Write(b []byte) (int, error) {
	if _, err := io.WriteString(e.W, Escaped(string(b))); err != nil {
		return 0, err
	}
	return len(b), nil
}

// Unescaping returns the writer below w, for the program's own commands to the terminal.
func Unescaping(w io.Writer) io.Writer {
	if e, ok := w.(Escaping); ok {
		return e.W
	}
	return w
}

// Cell makes text safe for one cell: one line without control characters, and not empty.
func Cell(text string) string {
	text = strings.Map(func(r rune) rune {
		if IsControl(r) {
			return ' '
		}
		return r
	}, text)
	if text = strings.TrimSpace(text); text == "" {
		return "-"
	}
	return text
}

// Message makes untrusted text safe for messages. It removes control characters other than line
// breaks, and credentials in URLs.
func Message(text string) string {
	return config.MaskURLs(strings.Map(func(r rune) rune {
		if r != '\n' && IsControl(r) {
			return ' '
		}
		return r
	}, text))
}

// ColumnsOf returns the width of text in terminal columns: East Asian characters and emoji take
// two, combining characters none.
func ColumnsOf(text string) int { return displaywidth.String(text) }

// Shorten cuts text to at most n columns.
func Shorten(text string, n int) string { return displaywidth.TruncateString(text, n, "…") }
