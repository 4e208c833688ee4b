package config

import "fmt"

// An UnusableError says that a setting, or a file that it names, is unusable.
type UnusableError struct{ err error }

func (e *UnusableError) Error() string { return e.err.Error() }
func (e *UnusableError) Unwrap() error { return e.err }

// Unusablef returns an UnusableError. The code that applies a setting calls it for what Validate can't know.
func Unusablef(format string, args ...any) error {
	return &UnusableError{fmt.Errorf(format, args...)}
}
