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

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
)

// These are the kinds of Error. Test for them with errors.Is.
var (
	// ErrNotFound: there is no such unit.
	ErrNotFound = errors.New("not found")
	// ErrForbidden: the credentials are rejected or lack a permission.
	ErrForbidden = errors.New("forbidden")
	// ErrNotYet: the unit is not ready for this operation yet. Retry in a second.
	ErrNotYet = errors.New("not yet")
	// ErrConflict: another client changed the object concurrently or owns a field. Retry.
	ErrConflict = errors.New("conflict")
	// ErrTemporary: there was no response, or one that asks to retry later. The request may have
	// taken effect. Retry.
	ErrTemporary = errors.New("temporary")
	// ErrInvalid: the request was rejected and will be rejected again.
	ErrInvalid = errors.New("invalid")
	// ErrNoVolume: the cluster cannot keep objects on a volume.
	ErrNoVolume = errors.New("no volume")
)

// RefusalPrefix begins the message of an error that quotes why Kubernetes rejected a request.
const RefusalPrefix = "Kubernetes refuses: "

// Error is a failed call.
type Error struct {
	// Kind is one of the errors above.
	Kind error
	// Message is for people, and is stable for the same failure.
	Message string
	// NamesKubernetes means that Message already begins with the word Kubernetes.
	NamesKubernetes bool
	// Err is the cause, for the log; may be nil.
	Err error
}

func (e *Error) Error() string { return e.Message }

// Unwrap makes errors.Is find the kind as well as the cause.
func (e *Error) Unwrap() []error {
	if e.Err == nil {
		return []error{e.Kind}
	}
	return []error{e.Kind, e.Err}
}

func notYet(format string, args ...any) error {
	return &Error{Kind: ErrNotYet, Message: fmt.Sprintf(format, args...)}
}

func invalid(format string, args ...any) error {
	return &Error{Kind: ErrInvalid, Message: fmt.Sprintf(format, args...)}
}

func noVolume(format string, args ...any) error {
	return &Error{Kind: ErrNoVolume, Message: fmt.Sprintf(format, args...)}
}

// unreadableError is the failure to decode an answer of Kubernetes.
type unreadableError struct{ error }

func unreadable(err error) error {
	return &Error{Kind: ErrInvalid, Message: "Kubernetes returned an unreadable object: " + err.Error(), NamesKubernetes: true, Err: err}
}

// IsMissingPermission reports whether Kubernetes accepted the credentials but their Role lacks a permission.
func IsMissingPermission(err error) bool {
	return errors.Is(err, ErrForbidden) && apierrors.IsForbidden(err)
}

// failed turns the error of a request into an *Error of the right kind. verb and resource describe the request in the
// terms of RBAC.
func (n *Namespace) failed(verb string, resource resource, err error) error {
	if err == nil {
		return nil
	}
	if plugin, is := errors.AsType[*pluginError](err); is {
		return &Error{Kind: ErrTemporary, Message: plugin.Error(), Err: err}
	}
	if decoding, is := errors.AsType[unreadableError](err); is {
		return unreadable(decoding.error)
	}
	var status apierrors.APIStatus
	if !errors.As(err, &status) {
		return &Error{Kind: ErrTemporary, Message: "the Kubernetes API " + describeConnError(err), Err: err}
	}
	e := &Error{Kind: ErrInvalid, Err: err}
	switch code := status.Status().Code; {
	case apierrors.IsNotFound(err) && unknownKind(status.Status()):
		e.Message = fmt.Sprintf("this Kubernetes has no %s: is it the one in which the CRM runs?", resource.name())
	case apierrors.IsNotFound(err):
		e.Kind, e.Message = ErrNotFound, oneLine(status.Status().Message)
	case apierrors.IsUnauthorized(err):
		e.Kind, e.Message, e.NamesKubernetes = ErrForbidden, "Kubernetes does not accept the credentials", true
	case apierrors.IsForbidden(err) && deniesVerb(status.Status().Message, verb):
		e.Kind = ErrForbidden
		e.Message = fmt.Sprintf("the right to %s %s in namespace %s is missing", verb, resource.name(), n.name)
	case apierrors.IsConflict(err):
		e.Kind, e.Message = ErrConflict, oneLine(status.Status().Message)
	case code >= http.StatusInternalServerError || code == http.StatusTooManyRequests || code == http.StatusRequestTimeout:
		e.Kind, e.Message = ErrTemporary, fmt.Sprintf("the Kubernetes API answers with status %d", code)
		if resource == forwards { // only its words tell a missing tunnel from a dead kubelet
			e.Message += ": " + shorten(oneLine(status.Status().Message))
		}
	default:
		e.Message, e.NamesKubernetes = RefusalPrefix+oneLine(status.Status().Message), true
	}
	return e
}

// unknownKind reports whether a "not found" means that the server does not know the kind, rather
// than one object. Such a response may not even come from the API server.
func unknownKind(status metav1.Status) bool {
	return deniesResource(status.Message) || status.Details != nil &&
		slices.ContainsFunc(status.Details.Causes, func(c metav1.StatusCause) bool { return c.Type == metav1.CauseTypeUnexpectedServerResponse })
}

// describeConnError describes a connection error without addresses, ports and times, so that the same failure always
// has the same message.
func describeConnError(err error) string {
	var op *net.OpError
	var timeout net.Error
	var notSent tunnel.NotSentError
	var certificate *tls.CertificateVerificationError
	switch {
	case errors.Is(err, context.Canceled):
		return "call was canceled"
	case errors.Is(err, errTooLarge):
		return errTooLarge.Error()
	case errors.As(err, &notSent):
		return "cannot be reached: " + string(notSent)
	case errors.As(err, &op) && op.Op == "dial":
		return "cannot be reached"
	case errors.Is(err, context.DeadlineExceeded), errors.As(err, &timeout) && timeout.Timeout():
		return "did not respond in time"
	case errors.As(err, &certificate):
		return "shows a certificate that is not trusted"
	}
	return "connection failed"
}

// oneLine reduces external text to one line for a message.
func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }
