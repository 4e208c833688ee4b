package etcd

import (
	"errors"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

func closedError() error {
	return &model.Error{Code: model.CodeUnavailable, Message: "the store is closed", Err: storage.ErrClosed}
}

// notProposed is for a command that certainly changed nothing.
func notProposed(cause error, format string, args ...any) error {
	e := model.Errorf(model.CodeUnavailable, format, args...)
	e.Err = cause
	return e
}

// unknownOutcome is for a command that etcd may have committed.
func unknownOutcome(cause error) error {
	return &model.Error{
		Code:    model.CodeUnknownOutcome,
		Message: "etcd did not confirm in time whether the write was committed; repeat it with the same Idempotency-Key",
		Err:     cause,
	}
}

// verdict classifies the error of a transaction.
type verdict uint8

const (
	// maybe: the transaction may or may not have been committed. The condition on the head makes a
	// retry safe.
	maybe verdict = iota
	// tooLarge: etcd refuses the transaction because of its size.
	tooLarge
	// refused: etcd refuses the transaction until an operator intervenes. It may nevertheless have
	// applied it.
	refused
	// unsent: nothing listens at etcd's address, so etcd never received the transaction.
	unsent
)

// refusals are errors that last until an operator intervenes.
var refusals = []error{
	rpctypes.ErrNoSpace, rpctypes.ErrCorrupt,
	rpctypes.ErrPermissionDenied, rpctypes.ErrUserEmpty, rpctypes.ErrAuthFailed, rpctypes.ErrUserNotFound,
	rpctypes.ErrAuthNotEnabled, rpctypes.ErrDuplicateKey,
}

func classifyError(err error) verdict {
	switch {
	case errors.Is(err, rpctypes.ErrTooManyOps), errors.Is(err, rpctypes.ErrRequestTooLarge):
		return tooLarge
	case strings.Contains(err.Error(), "message larger than max"):
		// This is the limit of etcd's transport, which is slightly above etcd's own.
		return tooLarge
	}
	for _, refusal := range refusals {
		if errors.Is(err, refusal) {
			return refused
		}
	}
	if status.Code(err) == codes.Unavailable && strings.Contains(err.Error(), "Error while dialing") {
		return unsent
	}
	return maybe
}

// refusedError explains why etcd refuses writes.
func refusedError(err error) error {
	return notProposed(err, "etcd refuses writes: %v", err)
}
