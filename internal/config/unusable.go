package config

import "fmt"

// An UnusableError says that a setting, or a file that it names, is unusable.
type UnusableError struct{ err error }

func (e *UnusableError) Error() string { return e.err.Error() }
func (e *UnusableError) Unwrap() error { return e.err }

// Unusablef returns an UnusableError. Code that applies a setting uses it for problems that Validate cannot detect,
// such as an unreadable file.
func Unusablef(format string, args ...any) error {
	return &UnusableError{fmt.Errorf(format, args...)}
}
