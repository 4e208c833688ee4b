package model

import (
	"fmt"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/internal/shell"
)

// Mistake is something valid in a request that its author almost certainly does not want, such as a
// password that every viewer could read. The server refuses the request, unless it allows that very mistake.
type Mistake struct {
	// Kind is a word in lower case, such as "password".
	Kind string
	// Subject names what has the mistake, such as "DB_PASSWORD". An override that a script keeps
	// therefore does not excuse the next mistake of the same kind.
	Subject string
	// Message says what is wrong, and how to fix it.
	Message string
}

// Reason returns the text that allows the mistake, such as "password:DB_PASSWORD".
func (m Mistake) Reason() string { return m.Kind + ":" + m.Subject }

// Allowed lists the reasons of the mistakes that a request makes on purpose.
type Allowed []string

// Has reports whether the mistake is allowed.
func (a Allowed) Has(m Mistake) bool { return slices.Contains(a, m.Reason()) }

// maxRefusedMistakes is how many mistakes one error describes. The next attempt reports the others.
const maxRefusedMistakes = 20

// Refuse returns an error with ReasonMistake for the mistakes that are not allowed, or nil if there are none.
// code is CodeInvalid if the request alone shows the mistakes, and CodeConflict if the stored state does.
func (a Allowed) Refuse(code Code, mistakes ...Mistake) error {
	var lines, reasons []string
	more := 0
	for _, m := range mistakes {
		switch {
		case a.Has(m):
		case len(lines) == maxRefusedMistakes:
			more++
		default:
			lines = append(lines, m.Message)
			if !slices.Contains(reasons, m.Reason()) {
				reasons = append(reasons, m.Reason())
			}
		}
	}
	if len(lines) == 0 {
		return nil
	}
	if more > 0 {
		lines = append(lines, fmt.Sprintf("There are %d more.", more))
	}
	lines = append(lines, "Nothing was changed. If you mean it, add "+Allowed(reasons).Flags())
	return &Error{Code: code, Message: strings.Join(lines, "\n"), Reason: ReasonMistake, Subjects: reasons}
}

// Flags returns the reasons as flags that can be pasted into a shell.
func (a Allowed) Flags() string {
	flags := make([]string, len(a))
	for i, reason := range a {
		flags[i] = "--allow " + shell.Quote(reason)
	}
	return strings.Join(flags, " ")
}
