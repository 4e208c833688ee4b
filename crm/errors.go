package crm

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"syscall"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/model"
)

// Class classifies a failed call for its caller.
type Class string

const (
	// ClassOK is the class of a call that succeeded. Metrics use it as a label.
	ClassOK Class = "ok"
	// ClassRetryable: there was no response, or one that asks to retry later. The call may have
	// taken effect; it is safe to retry.
	ClassRetryable Class = "retryable"
	// ClassTerminal: the CRM refused; the same call will be refused again.
	ClassTerminal Class = "terminal"
	// ClassNotSupported: the CRM does not implement the call. If every CRM must implement that call (see mandatory),
	// this is equivalent to ClassTerminal.
	ClassNotSupported Class = "not_supported"
	// ClassFenced: the CRM has seen a newer leader than the caller.
	ClassFenced Class = "fenced"
	// ClassNotFound: the CRM does not know the unit.
	ClassNotFound Class = "not_found"
	// ClassPending: the operation is in progress; repeat the call until it is done.
	ClassPending Class = "pending"
	// ClassCanceled: the caller gave up.
	ClassCanceled Class = "canceled"
)

// CallError is a failed call to a CRM.
type CallError struct {
	Cluster string
	Call    string
	Class   Class
	// Status is the HTTP status, or the closest equivalent of a gRPC code. It is 0 if there was no
	// response, or if a proxy responded instead of the CRM.
	Status int
	// Message is short and stable for the same failure. It has no addresses, ports or times, so a
	// stored message need not be rewritten on every retry.
	Message string
	// Reason is set for the failures that callers tell apart.
	Reason Reason
	// NotSent: the call certainly did not reach the CRM.
	NotSent bool
	// Term is the highest term that the CRM has seen, if it rejected ours (ClassFenced). It is 0 if
	// the CRM did not report one.
	Term uint64
	// Err is the cause, for the log; may be nil.
	Err error
	// relayed: the response may come from a proxy, and the CRM may still have received the call.
	relayed bool
}

func (e *CallError) Error() string {
	text := fmt.Sprintf("%s call to cluster %s: %s", e.Call, e.Cluster, e.Message)
	if e.Err != nil {
		return text + ": " + e.Err.Error()
	}
	return text
}

func (e *CallError) Unwrap() error { return e.Err }

// Reason says why a call got no usable answer.
type Reason string

// These are the values of Reason. They mean the same for HTTP and gRPC.
const (
	ReasonTimedOut Reason = "TimedOut"
	// ReasonNotListening means that the host refused the connection, or that the network reported the host as
	// unreachable.
	ReasonNotListening Reason = "NotListening"
	// ReasonNoCRM: a site's agent says that it can't reach the CRM.
	ReasonNoCRM Reason = "NoCRM"
	// ReasonNoSlot: this node has too many calls to the cluster in flight.
	ReasonNoSlot Reason = "NoSlot"
	// ReasonSpeaksGRPC: the CRM speaks gRPC but was called over HTTP, so the call had no effect.
	ReasonSpeaksGRPC Reason = "SpeaksGRPC"
	// ReasonNoAccess: the call needs access to the cluster's Kubernetes, which this node lacks.
	ReasonNoAccess Reason = "NoAccess"
)

// ReasonOf returns the reason of a call's error, or "".
func ReasonOf(err error) Reason {
	if call, is := errors.AsType[*CallError](err); is {
		return call.Reason
	}
	return ""
}

// NoAccessError returns the error for a call that cannot be made until this node has access to the cluster's
// Kubernetes.
func NoAccessError(cluster, call string) error {
	return &CallError{Cluster: cluster, Call: call, Class: ClassRetryable, Reason: ReasonNoAccess, Message: model.NoAccessText, NotSent: true}
}

// ClassOf returns the class of a call's error: ClassOK for nil, ClassRetryable
// for an error that is not a *CallError.
func ClassOf(err error) Class {
	var call *CallError
	switch {
	case err == nil:
		return ClassOK
	case errors.As(err, &call):
		return call.Class
	}
	return ClassRetryable
}

// IsRejection reports whether a CRM rejected the content of a request, so that it would reject the same request again.
// It returns false if the CRM rejected the caller's credentials, which can be renewed, or if this node could not send
// the call. Those failures say nothing about the request, and another node may succeed.
func IsRejection(err error) bool {
	var call *CallError
	if !errors.As(err, &call) || call.NotSent || call.Class != ClassTerminal && call.Class != ClassNotSupported {
		return false
	}
	switch call.Status {
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusProxyAuthRequired:
		return false
	}
	return true
}

// IsForbidden reports whether a cluster refused a call for its credentials or rights.
func IsForbidden(err error) bool {
	var call *CallError
	return errors.As(err, &call) && call.Status == http.StatusForbidden
}

// MayStillTakeEffect reports whether a failed call may still take effect later: it was sent, and the CRM
// itself did not respond.
func MayStillTakeEffect(err error) bool {
	var call *CallError
	if !errors.As(err, &call) {
		return true
	}
	switch call.Status {
	case 0, http.StatusBadGateway, http.StatusGatewayTimeout:
		return !call.NotSent
	}
	return call.relayed
}

// codeStaleTerm is the code with which a CRM refuses a deposed leader.
const codeStaleTerm = "stale_term"

// missing returns the class of a "not found" response to a call. If the call is not about a specific unit, such a
// response means that the CRM does not support the call.
func missing(call string) Class {
	switch call {
	case CallStatus, CallRecord, CallDelete:
		return ClassNotFound
	case CallRecords, CallTopology, CallUnitMetrics:
		return ClassNotSupported
	}
	return ClassTerminal
}

// mandatory reports whether every CRM must implement the call.
func mandatory(call string) bool {
	return call == CallDeploy || call == CallStatus || call == CallDelete
}

// timeoutMessage is the message of calls that timed out.
const timeoutMessage = "no answer in time"

// describeTransport describes a connection error without the details that vary between attempts. The order
// of the cases matters: a timeout while connecting matches two of them.
func (e *CallError) describeTransport(err error) {
	var op *net.OpError
	var timeout net.Error
	var notSent tunnel.NotSentError
	dialed, late := errors.As(err, &op) && op.Op == "dial", errors.Is(err, context.DeadlineExceeded) || errors.As(err, &timeout) && timeout.Timeout()
	const cannotConnect = "cannot connect"
	e.NotSent = true
	switch {
	case errors.Is(err, errNoSlot):
		e.Reason, e.Message = ReasonNoSlot, errNoSlot.Error()
	case errors.Is(err, tunnel.ErrNoCRM):
		e.Reason, e.Message = ReasonNoCRM, string(tunnel.ErrNoCRM)
	case errors.As(err, &notSent):
		e.Message = string(notSent)
	case errors.As(err, new(*net.DNSError)):
		e.Message = "host name cannot be resolved"
	case dialed && errors.Is(err, syscall.ECONNREFUSED):
		e.Reason, e.Message = ReasonNotListening, cannotConnect+": connection refused"
	case dialed && late:
		e.Message = cannotConnect
	case dialed:
		e.Reason, e.Message = ReasonNotListening, cannotConnect
	case isAlert(err):
		// A TLS alert aborts the handshake, so the peer has not read our call.
		e.Message = "TLS connection was refused (" + strings.TrimPrefix(op.Err.Error(), "tls: ") + ")"
	case errors.As(err, new(tls.RecordHeaderError)), errors.Is(err, http.ErrSchemeMismatch):
		e.Message = "server does not speak TLS"
	case late:
		e.Reason, e.Message, e.NotSent = ReasonTimedOut, timeoutMessage, false
	case certificateReason(err) != "":
		e.Message = certificateReason(err)
	default:
		e.Message, e.NotSent = "connection was lost", false
	}
}

// isAlert reports whether err means that the peer refused a TLS connection.
func isAlert(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) && op.Op == "remote error"
}

// certificateReason describes what is wrong with a server's certificate. It returns "" if err is
// about something else.
func certificateReason(err error) string {
	var verification *tls.CertificateVerificationError
	var invalid x509.CertificateInvalidError
	var name x509.HostnameError
	switch {
	case errors.As(err, &name):
		return "certificate is for another host"
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return "certificate has expired or is not valid yet"
	case errors.As(err, &verification):
		return "certificate is not trusted"
	}
	return ""
}
