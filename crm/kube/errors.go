package kube

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// The kinds of errors, for errors.Is.
var (
	// ErrNotFound: there is no such unit.
	ErrNotFound = errors.New("not found")
	// ErrForbidden: the credentials are refused, or lack a right.
	ErrForbidden = errors.New("forbidden")
	// ErrNotYet: the unit is on its way to where this can be done. Try again in a
	// second.
	ErrNotYet = errors.New("not yet")
	// ErrConflict: somebody else changed the same at the same time, or holds a
	// field. Try again.
	ErrConflict = errors.New("conflict")
	// ErrTemporary: no answer, or one that says "later". What was asked for may
	// have been done. Try again.
	ErrTemporary = errors.New("temporary")
	// ErrInvalid: what was asked for is refused and will be refused again.
	ErrInvalid = errors.New("invalid")
	// ErrNoVolume: the cluster cannot keep objects on a volume.
	ErrNoVolume = errors.New("no volume")
)

// Error is a failed call.
type Error struct {
	// Kind is one of the errors above.
	Kind error
	// Reason is for people, and the same for the same failure.
	Reason string
	// Err is the cause, for the log; may be nil.
	Err error
}

func (e *Error) Error() string { return e.Reason }

// Unwrap makes errors.Is find the kind as well as the cause.
func (e *Error) Unwrap() []error {
	if e.Err == nil {
		return []error{e.Kind}
	}
	return []error{e.Kind, e.Err}
}

func notYet(format string, args ...any) error {
	return &Error{Kind: ErrNotYet, Reason: fmt.Sprintf(format, args...)}
}

func invalid(format string, args ...any) error {
	return &Error{Kind: ErrInvalid, Reason: fmt.Sprintf(format, args...)}
}

func noVolume(format string, args ...any) error {
	return &Error{Kind: ErrNoVolume, Reason: fmt.Sprintf(format, args...)}
}

// LacksRight tells that Kubernetes accepts the credentials, and their Role lacks a right.
func LacksRight(err error) bool { return errors.Is(err, ErrForbidden) && apierrors.IsForbidden(err) }

// failed says what the error of a request means. verb and resource are those of
// the request, as roles name them.
func (n *Namespace) failed(verb string, resource resource, err error) error {
	if err == nil {
		return nil
	}
	var status apierrors.APIStatus
	if !errors.As(err, &status) {
		return &Error{Kind: ErrTemporary, Reason: "the Kubernetes API " + silence(err), Err: err}
	}
	e := &Error{Kind: ErrInvalid, Reason: "Kubernetes refuses: " + oneLine(status.Status().Message), Err: err}
	switch code := status.Status().Code; {
	case apierrors.IsNotFound(err) && unknownKind(status.Status()):
		e.Reason = fmt.Sprintf("this Kubernetes has no %s: is it the one in which the CRM runs?", resource.name())
	case apierrors.IsNotFound(err):
		e.Kind, e.Reason = ErrNotFound, oneLine(status.Status().Message)
	case apierrors.IsUnauthorized(err):
		e.Kind, e.Reason = ErrForbidden, "Kubernetes does not accept the credentials"
	case apierrors.IsForbidden(err) && strings.Contains(status.Status().Message, "cannot "+verb):
		e.Kind = ErrForbidden
		e.Reason = fmt.Sprintf("the right to %s %s in namespace %s is missing", verb, resource.name(), n.name)
	case apierrors.IsConflict(err):
		e.Kind, e.Reason = ErrConflict, oneLine(status.Status().Message)
	case code >= http.StatusInternalServerError || code == http.StatusTooManyRequests || code == http.StatusRequestTimeout:
		e.Kind, e.Reason = ErrTemporary, fmt.Sprintf("the Kubernetes API answers with status %d", code)
	}
	return e
}

// unknownKind tells whether a "not found" is not about one object: the server does
// not know its kind. What says so may not even be the API.
func unknownKind(status metav1.Status) bool {
	return status.Message == "the server could not find the requested resource" || status.Details != nil &&
		slices.ContainsFunc(status.Details.Causes, func(c metav1.StatusCause) bool { return c.Type == metav1.CauseTypeUnexpectedServerResponse })
}

// silence words an error of the connection without addresses, ports and times.
func silence(err error) string {
	var op *net.OpError
	var timeout net.Error
	var certificate *tls.CertificateVerificationError
	switch {
	case errors.Is(err, context.Canceled):
		return "was not waited for"
	case errors.As(err, &op) && op.Op == "dial":
		return "cannot be reached"
	case errors.Is(err, context.DeadlineExceeded), errors.As(err, &timeout) && timeout.Timeout():
		return "gives no answer in time"
	case errors.As(err, &certificate):
		return "shows a certificate that is not trusted"
	}
	return "cannot be spoken to"
}

// oneLine makes text of others fit for a message.
func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }
