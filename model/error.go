package model

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Code classifies an error for a client. httpapi maps every code to exactly
// one HTTP status.
type Code string

const (
	// CodeInvalid: the input breaks a rule; retrying cannot help.
	CodeInvalid Code = "invalid"
	// CodeUnauthenticated: no or wrong credentials.
	CodeUnauthenticated Code = "unauthenticated"
	// CodeForbidden: the credentials do not allow this.
	CodeForbidden Code = "forbidden"
	// CodeNotFound: the resource does not exist.
	CodeNotFound Code = "not_found"
	// CodeConflict: the change conflicts with the current state (the name is taken, dependents
	// exist). Read again, then decide.
	CodeConflict Code = "conflict"
	// CodeFailedPrecondition: If-Match does not match the resource version.
	CodeFailedPrecondition Code = "failed_precondition"
	// CodeTooLarge: the body or a part of it exceeds a configured limit.
	CodeTooLarge Code = "too_large"
	// CodeThrottled: the caller exceeded its share.
	CodeThrottled Code = "throttled"
	// CodeNotLeader: nothing was proposed, because another node is the leader. Clients never see
	// it: the request is forwarded, or the code becomes CodeUnavailable.
	CodeNotLeader Code = "not_leader"
	// CodeUnavailable: nothing was changed; try again later.
	CodeUnavailable Code = "unavailable"
	// CodeGone: the watch position is older than the retained history.
	CodeGone Code = "gone"
	// CodeUnknownOutcome: the write was proposed and may or may not have been committed. It is safe
	// to retry with the same Idempotency-Key.
	CodeUnknownOutcome Code = "unknown_outcome"
	// CodeDiskFull: nothing was changed; the disk of the leader, or of a majority, has no space for
	// writes. Reads still work.
	CodeDiskFull Code = "disk_full"
	// CodeInternal: a defect of this program or its host.
	CodeInternal Code = "internal"
)

// Problem is one violated rule of an input document.
type Problem struct {
	// Path of the field, as in classes[0].function_bindings[2].function_key.
	// Empty for the document as a whole.
	Path string `json:"path"`
	// Message completes the sentence "<path>: ...".
	Message string `json:"message"`
	// Line is the 1-based line in the input, or 0 if unknown. The message also includes it where
	// that helps.
	Line int `json:"line,omitzero"`
	// Unrunnable means that the document can be stored, but no cluster can run it. Earlier releases
	// accepted such values, so stored documents may have them.
	Unrunnable bool `json:"-"`
	// Mistake means that the document can be stored and run, but probably does not do what its
	// author wants.
	Mistake bool `json:"mistake,omitzero"`
}

func (p Problem) String() string {
	if p.Path == "" {
		return p.Message
	}
	return p.Path + ": " + p.Message
}

// Error is an error that a client may see. Message is written for the client;
// Err is the cause, for the log only.
type Error struct {
	Code     Code
	Message  string
	Problems []Problem
	Err      error
	// Reason tells errors of one Code apart, see ReasonOf. Subjects names the resources that cause it.
	Reason   string
	Subjects []string
	// Document is KIND/NAME of the document that Message names as its subject, or "". It is not sent to clients.
	Document string
	// Line is the 1-based line at which a text could not be read, or 0.
	Line int
}

// unreadable returns the error for a text that can't be read at a line.
func unreadable(line int, format string, args ...any) *Error {
	return &Error{Code: CodeInvalid, Message: fmt.Sprintf(format, args...), Line: line}
}

// Because returns the error with a reason.
func (e *Error) Because(reason string) *Error {
	e.Reason = reason
	return e
}

// Errorf returns an Error without a cause.
func Errorf(code Code, format string, args ...any) *Error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// Invalid returns a CodeInvalid error that carries all problems, or nil if there are none.
func Invalid(problems []Problem) error {
	if len(problems) == 0 {
		return nil
	}
	texts := make([]string, len(problems))
	for i, p := range problems {
		texts[i] = p.String()
	}
	return &Error{Code: CodeInvalid, Message: strings.Join(texts, "; "), Problems: problems}
}

// Unrunnable returns the problems of err if they are all Unrunnable, and nil otherwise.
func Unrunnable(err error) []Problem {
	var e *Error
	if !errors.As(err, &e) || slices.ContainsFunc(e.Problems, func(p Problem) bool { return !p.Unrunnable }) {
		return nil
	}
	return e.Problems
}

// AddedUnrunnable returns the Unrunnable problems in found that the document did not have before.
// It allows for functions that moved within their list.
func AddedUnrunnable(found, before []Problem) []Problem {
	last := func(path string) string { return path[strings.LastIndexAny(path, ".]")+1:] }
	var added []Problem
	for _, p := range found {
		known := slices.ContainsFunc(before, func(b Problem) bool {
			// A problem from a file has the same message, followed by its position.
			return b.Unrunnable && strings.HasPrefix(p.Message, b.Message) && last(b.Path) == last(p.Path)
		})
		if p.Unrunnable && !known {
			added = append(added, p)
		}
	}
	return added
}

func (e *Error) Error() string {
	if e.Err != nil {
		return e.Message + ": " + e.Err.Error()
	}
	return e.Message
}

func (e *Error) Unwrap() error { return e.Err }

// CodeOf returns the code of the first *Error in err's chain, CodeInternal for
// any other error, and "" for nil.
func CodeOf(err error) Code {
	if err == nil {
		return ""
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return CodeInternal
}

// ReasonOf returns the reason of the first *Error in err's chain, or "".
func ReasonOf(err error) string {
	if e, is := errors.AsType[*Error](err); is {
		return e.Reason
	}
	return ""
}

// About returns the words with which a message names a document, such as package "shop".
func About(kind, name string) string { return fmt.Sprintf("%s %q", kind, name) }

// DocumentPath returns the start of a Problem's Path in a text with several documents. The first has index 1.
func DocumentPath(index int) string { return fmt.Sprintf("document %d", index) }
