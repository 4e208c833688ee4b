// Package shell quotes the names and paths in commands that the program suggests, so that
// people can paste them.
package shell

import (
	"regexp"
	"strings"
)

// plain matches words that need no quotes in any shell. They must not begin with "=", because zsh expands that.
var plain = regexp.MustCompile(`^[\w@+:,./-][\w@%+=:,./-]*$`)

// Quote returns text as one word of a POSIX shell.
func Quote(text string) string {
	if plain.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
