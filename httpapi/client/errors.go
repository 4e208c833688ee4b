package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	core "github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// The most commonly checked errors, for use with errors.Is.
var (
	// ErrNotFound means that the named object does not exist.
	ErrNotFound = errors.New("it does not exist")
	// ErrConflict means that the change conflicts with the stored state, or that the state has
	// changed since it was read.
	ErrConflict = errors.New("it conflicts with the stored state")
	// ErrCompacted means that a watch cannot start or continue, because the changes that it needs are no longer
	// retained, or because the set of projects that the caller may see has changed. Read the current state, and watch
	// from there.
	ErrCompacted = errors.New("the history begins later")
)

// Error describes a failed call: the API returned an error, or no server responded.
type Error struct {
	// Code is the kind of failure. model.CodeUnknownOutcome means that a write may or may not have
	// been applied.
	Code model.Code
	// Reason distinguishes errors that have the same Code, for example model.ReasonHasDeployments. Subjects names the
	// resources that cause the error.
	Reason   string
	Subjects []string
	// Message is human-readable.
	Message string
	// Problems lists the invalid fields of the request.
	Problems []model.Problem
	// RequestID identifies the request in the node's logs.
	RequestID string
	// Status is the HTTP status, or 0 if no server responded.
	Status int
	// Server is the server that responded.
	Server string
	// Cluster is the cluster that did not respond to the control plane, if that is the cause.
	Cluster string
	// Oldest is, for ErrCompacted, the oldest index that a watch can start from. It is 0 if the cause is a change of
	// the projects that the caller may see.
	Oldest uint64

	cause error
}

func (e *Error) Error() string { return e.Message }

// Is lets errors.Is match the errors above.
func (e *Error) Is(target error) bool {
	switch target {
	case ErrNotFound:
		return e.Code == model.CodeNotFound
	case ErrConflict:
		return e.Code == model.CodeConflict || e.Code == model.CodeFailedPrecondition
	case ErrCompacted:
		return e.Code == model.CodeGone
	}
	return false
}

// Unwrap returns a *model.Error, for model.CodeOf, and the cause if no server responded.
func (e *Error) Unwrap() []error {
	causes := []error{&model.Error{Code: e.Code, Message: e.Message, Problems: e.Problems, Reason: e.Reason, Subjects: e.Subjects}}
	if e.cause != nil {
		causes = append(causes, e.cause)
	}
	return causes
}

// publicError converts an internal error to this package's public form.
func publicError(ctx context.Context, err error) error {
	if answered, ok := errors.AsType[*core.Error](err); ok {
		return &Error{
			Code: answered.Code, Reason: answered.Reason, Subjects: answered.Subjects, Message: err.Error(), Problems: answered.Problems, RequestID: answered.RequestID,
			Status: answered.Status, Server: answered.Server, Cluster: answered.Cluster, Oldest: answered.OldestIndex,
		}
	}
	if unreachable, ok := errors.AsType[*core.UnreachableError](err); ok {
		e := &Error{Code: model.CodeOf(unreachable), Message: err.Error(), cause: unreachable.Err}
		if ctx.Err() != nil {
			e.cause = errors.Join(context.Cause(ctx), ctx.Err())
		}
		return e
	}
	return err
}

// PartialError is yielded after the last item of an incomplete list. The items of some clusters are missing, because
// those clusters did not respond to the control plane in time.
type PartialError struct {
	// Clusters maps each cluster's name to the class of its failure: retryable, terminal and so on.
	Clusters map[string]string
	// Count is the number of failed clusters. Clusters may not list them all.
	Count int
}

func (e *PartialError) Error() string {
	return fmt.Sprintf("%s did not answer: %s", model.Counted(e.Count, "cluster"), model.NameList(slices.Sorted(maps.Keys(e.Clusters))))
}
