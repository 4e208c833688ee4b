package main

import (
	"strings"
	"unicode"

	"github.com/clipperhouse/displaywidth"

	"github.com/oprc/oprc-pm/internal/config"
)

// isControl reports whether a terminal could interpret a character as a command, or let it move the
// text around it: control characters, line and paragraph separators, byte order marks, and
// characters that change the writing direction.
func isControl(r rune) bool {
	return unicode.IsControl(r) || r == 0x061c || r == 0x200e || r == 0x200f || r >= 0x2028 && r <= 0x202e || r >= 0x2066 && r <= 0x2069 || r == 0xfeff
}

// cell makes text safe for one cell: one line without control characters, and not empty.
func cell(text string) string {
	text = strings.Map(func(r rune) rune {
		if isControl(r) {
			return ' '
		}
		return r
	}, text)
	if text = strings.TrimSpace(text); text == "" {
		return "-"
	}
	return text
}

// message makes untrusted text safe for messages. It removes control characters other than line
// breaks, and credentials in URLs.
func message(text string) string {
	return config.MaskURLs(strings.Map(func(r rune) rune {
		if r != '\n' && isControl(r) {
			return ' '
		}
		return r
	}, text))
}

// columnsOf returns the width of text in terminal columns: East Asian characters and emoji take
// two, combining characters none.
func columnsOf(text string) int { return displaywidth.String(text) }

// shorten cuts text to at most n columns.
func shorten(text string, n int) string { return displaywidth.TruncateString(text, n, "…") }
