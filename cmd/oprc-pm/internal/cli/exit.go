package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/cluster/datadir"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
)

// Exit codes, as documented in the program's help and in docs/programs.md.
const (
	ExitOK          = 0
	ExitFailure     = 1
	ExitUsage       = 2
	ExitNotFound    = 3
	ExitConflict    = 4
	ExitUnavailable = 5
	// ExitApproval: a rollout has passed in its canaries, and waits for an approval.
	ExitApproval = 6
	// ExitDamaged: the data directory is damaged, or not this node's (EX_DATAERR).
	ExitDamaged = 65
	// ExitFault: the node stopped itself because of a fault (EX_SOFTWARE).
	ExitFault = 70
	// ExitInterrupted: a client command was interrupted (128 + SIGINT).
	ExitInterrupted = 130
)

// exitError is an error that carries an exit code.
type exitError struct {
	code int
	err  error
}

func (e *exitError) Error() string { return e.err.Error() }
func (e *exitError) Unwrap() error { return e.err }

// ExitWith returns an error that is printed as err, and ends the program with code.
func ExitWith(code int, err error) error { return &exitError{code, err} }

// ExitIf ends a command with code and no message if its report has a finding. Otherwise it is nil.
func ExitIf(finding bool, code int) error {
	if finding {
		return ExitWith(code, ErrSilent)
	}
	return nil
}

// Usagef returns an error for wrong usage or invalid configuration.
func Usagef(format string, args ...any) error {
	return &exitError{ExitUsage, fmt.Errorf(format, args...)}
}

// Timeoutf returns a timeout error.
func Timeoutf(format string, args ...any) error {
	return &exitError{ExitUnavailable, fmt.Errorf(format, args...)}
}

// ErrSilent exits with a code and no message, because the message was already printed.
var ErrSilent = errors.New("silent")

// outputLost returns the error of a run whose output could not be written. An unrelated error takes
// precedence.
func outputLost(ctx context.Context, err, lost error) error {
	if err == nil || errors.Is(err, lost) || errors.Is(err, ErrSilent) || errors.Is(err, context.Canceled) && ctx.Err() == nil {
		return &exitError{ExitFailure, lost}
	}
	return err
}

// Finish prints err, unless it is nil or silent, and returns the exit code.
func (p *Env) Finish(ctx context.Context, err error) int {
	if err == nil {
		return ExitOK
	}
	code := ExitCode(ctx, err)
	switch {
	case errors.Is(err, ErrSilent), code == ExitInterrupted:
	case code == ExitApproval: // all is well, so it is not called an error
		p.Errorf("%s\n", Message(strings.ReplaceAll(err.Error(), "\n", "\n  ")))
	default:
		_, _ = fmt.Fprint(p.Err, Message(ErrorText(err)))
	}
	return code
}

// ExitCode classifies err.
func ExitCode(ctx context.Context, err error) int {
	if decided, ok := errors.AsType[*exitError](err); ok {
		return decided.code
	}
	var settings *config.UnusableError
	switch {
	case errors.As(err, &settings):
		return ExitUsage
	case ctx.Err() != nil:
		return ExitInterrupted
	}
	switch model.CodeOf(err) {
	case model.CodeInvalid, model.CodeTooLarge:
		return ExitUsage
	case model.CodeNotFound:
		return ExitNotFound
	case model.CodeConflict, model.CodeFailedPrecondition:
		return ExitConflict
	case model.CodeUnavailable, model.CodeUnknownOutcome, model.CodeThrottled, model.CodeDiskFull,
		model.CodeClusterFailed, model.CodeClusterUnavailable, model.CodeClusterTimeout:
		return ExitUnavailable
	}
	return ExitFailure
}

// ErrorText formats err as one sentence, with field problems below it. Passwords in URLs are
// masked.
func ErrorText(err error) string { return config.MaskURLs(textOf(err)) }

// stateReasons are those of errors that name a field, although the input is valid. Their messages are printed as they are.
var stateReasons = []string{model.ReasonProtected, model.ReasonNotPassed, model.ReasonVersionExists, model.ReasonUnprotectedUnits}

func textOf(err error) string {
	var invalid *model.Error
	errors.As(err, &invalid)
	var text strings.Builder
	sentence := err.Error()
	if invalid != nil && len(invalid.Problems) > 0 && !slices.Contains(stateReasons, invalid.Reason) {
		// The message of such an error only repeats the problems on one line.
		counted := "the input has a problem:"
		if len(invalid.Problems) > 1 {
			counted = fmt.Sprintf("the input has %d problems:", len(invalid.Problems))
		}
		if invalid.Code == model.CodeForbidden {
			counted = "the project is full:"
		}
		joined := model.Invalid(invalid.Problems).Error()
		if head, ok := strings.CutSuffix(sentence, joined); ok {
			sentence = head + counted
		} else {
			sentence += ":"
		}
		fmt.Fprintf(&text, "error: %s\n", sentence)
		for _, problem := range invalid.Problems {
			fmt.Fprintf(&text, "  %s\n", problem)
		}
		return text.String()
	}
	fmt.Fprintf(&text, "error: %s\n", strings.ReplaceAll(sentence, "\n", "\n  "))
	if answered, ok := errors.AsType[*client.Error](err); ok && answered.Code == model.CodeInternal && answered.RequestID != "" {
		fmt.Fprintf(&text, "  request id: %s (%s)\n", answered.RequestID, answered.Server)
	}
	return text.String()
}

// Damaged sets the exit code for errors about a damaged data directory.
func Damaged(err error) error {
	if _, ok := errors.AsType[*datadir.DamageError](err); ok {
		return &exitError{ExitDamaged, err}
	}
	return err
}
