package decode

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Error says why a text can't be read. Package model turns it into one of its own errors.
type Error struct {
	Message string
	// Line is the 1-based line of the fault, or 0.
	Line int
}

func (e *Error) Error() string { return e.Message }

func errorAt(line int, format string, args ...any) error {
	return &Error{Message: fmt.Sprintf(format, args...), Line: line}
}

// Quote quotes a piece of input for a message, truncated so that it cannot dominate the message.
func Quote(text string) string { return strconv.Quote(Shorten(text)) }

// Shorten shortens a piece of input for a message.
func Shorten(text string) string {
	if len(text) <= MaxQuoted {
		return text
	}
	end := MaxQuoted
	for end > 0 && !utf8.RuneStart(text[end]) {
		end--
	}
	return text[:end] + "..."
}

// PositionOf returns the 1-based line and column (in characters) of an offset.
func PositionOf(text []byte, offset int) (line, column int) {
	before := text[:min(max(offset, 0), len(text))]
	lineStart := bytes.LastIndexByte(before, '\n') + 1
	return bytes.Count(before, []byte{'\n'}) + 1, utf8.RuneCount(before[lineStart:]) + 1
}

// TypographicQuotes are the quotation marks that word processors write.
const TypographicQuotes = "\u2018\u2019\u201a\u201b\u201c\u201d\u201e\u201f\u00ab\u00bb"

// InTypographicQuotes reports whether text is enclosed in the quotes that word processors write.
func InTypographicQuotes(text string) bool {
	first, size := utf8.DecodeRuneInString(text)
	last, _ := utf8.DecodeLastRuneInString(text)
	return len(text) > size && strings.ContainsRune(TypographicQuotes, first) && strings.ContainsRune(TypographicQuotes, last)
}
