package bench

import (
	"context"
	"fmt"
	"time"
)

// Subject is one of the things that a run measures in turns.
type Subject struct {
	// Name identifies it in the report.
	Name string
	// Labels describe it in the report: workload, consistency.
	Labels map[string]string
	// Open gives client number i (from 0) its session. It does no I/O.
	Open func(i int) Session
	// Verify, if not nil, checks after the last turn that all acknowledged writes are present.
	Verify func(ctx context.Context) error
	// Processes are the subject's processes that run on this host.
	Processes []Process
}

// Session is one client of a subject. It is not safe for concurrent use. A load uses only this
// interface, so the subject need not speak HTTP.
type Session interface {
	// Do performs one operation and checks the response. began is the current time. A
	// *WrongAnswerError means that the response was wrong; any other error means that there was no
	// response or the request was refused.
	Do(ctx context.Context, began time.Time) error
	// Close ends the session.
	Close()
}

// WrongAnswerError is a response that a correct server would not send.
type WrongAnswerError struct {
	Operation string
	Problem   string
}

func (e *WrongAnswerError) Error() string {
	return fmt.Sprintf("wrong answer to %s: %s", e.Operation, e.Problem)
}

// Wrongf returns a *WrongAnswerError for an operation.
func Wrongf(operation, format string, args ...any) error {
	return &WrongAnswerError{Operation: operation, Problem: fmt.Sprintf(format, args...)}
}
