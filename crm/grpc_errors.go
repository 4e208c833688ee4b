package crm

import (
	"cmp"
	"context"
	"net/http"
	"strconv"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/oprc/oprc-pm/crm/crmpb"
)

// grpcAnswer holds what is known about a call besides its error.
type grpcAnswer struct {
	header, trailer metadata.MD
	peer            peer.Peer
}

// answered reports whether the error came from the CRM rather than from the transport.
func (a *grpcAnswer) answered() bool { return len(a.header) > 0 || len(a.trailer) > 0 }

// metadataValue returns the response metadata with the given name, or "".
func (a *grpcAnswer) metadataValue(name string) string {
	for _, from := range []metadata.MD{a.trailer, a.header} {
		if values := from.Get(name); len(values) > 0 {
			return values[0]
		}
	}
	return ""
}

// sent reports whether the call got a connection.
func (a *grpcAnswer) sent() bool { return a.peer.Addr != nil }

// grpcCodes maps a CRM's code to its class and to the closest HTTP status. Unlisted codes are
// retryable.
var grpcCodes = map[codes.Code]struct {
	class  Class
	status int
}{
	codes.InvalidArgument:    {ClassTerminal, http.StatusBadRequest},
	codes.OutOfRange:         {ClassTerminal, http.StatusBadRequest},
	codes.FailedPrecondition: {ClassTerminal, http.StatusPreconditionFailed},
	codes.AlreadyExists:      {ClassTerminal, http.StatusConflict},
	codes.Unauthenticated:    {ClassTerminal, http.StatusUnauthorized},
	codes.PermissionDenied:   {ClassTerminal, http.StatusForbidden},
	codes.NotFound:           {ClassNotFound, http.StatusNotFound},
	codes.Unimplemented:      {ClassNotSupported, http.StatusNotImplemented},
	codes.Aborted:            {ClassRetryable, http.StatusConflict},
	codes.ResourceExhausted:  {ClassRetryable, http.StatusTooManyRequests},
	codes.Unavailable:        {ClassRetryable, http.StatusServiceUnavailable},
	codes.DeadlineExceeded:   {ClassRetryable, http.StatusGatewayTimeout},
	codes.Canceled:           {ClassRetryable, http.StatusServiceUnavailable},
	codes.Unknown:            {ClassRetryable, http.StatusInternalServerError},
	codes.Internal:           {ClassRetryable, http.StatusInternalServerError},
	codes.DataLoss:           {ClassRetryable, http.StatusInternalServerError},
}

// callError converts the error of a failed call into a classified one.
func (c *GRPCClient) callError(ctx context.Context, call string, err error, answer *grpcAnswer, conn *grpcConn) error {
	st, _ := status.FromError(err)
	// The CRM knows our deadline, so it may cancel the call just before our own context expires. That counts as a
	// timeout too.
	late := st.Code() == codes.DeadlineExceeded && !answer.answered()
	if late || ctx.Err() != nil && (st.Code() == codes.DeadlineExceeded || st.Code() == codes.Canceled) {
		return &CallError{Cluster: c.cluster, Call: call, Class: ClassRetryable, Reason: ReasonTimedOut, Message: timeoutMessage, NotSent: !answer.sent(), Err: err}
	}
	if reason := localReason(st, c.cfg.MaxResponseBytes); reason != "" {
		return &CallError{Cluster: c.cluster, Call: call, Class: ClassRetryable, Status: http.StatusOK, Message: reason, Err: err}
	}
	if !answer.answered() {
		return c.connectionError(call, st, answer, conn, err)
	}
	class, httpStatus := c.classifyCode(call, st)
	reason := "answered " + st.Code().String()
	if text := Printable(st.Message()); text != "" {
		reason += ": " + text
	}
	var why Reason
	if st.Code() == codes.DeadlineExceeded {
		why, reason = ReasonTimedOut, timeoutMessage // as above
	}
	return withCRMTerm(&CallError{
		Cluster: c.cluster, Call: call, Class: class, Status: httpStatus, Reason: why, Message: reason, Err: err,
		// Proxies use these codes when they lose the CRM in the middle of a call.
		relayed: st.Code() == codes.Unavailable || st.Code() == codes.Canceled,
	}, answer.metadataValue(headerTerm))
}

func (c *GRPCClient) classifyCode(call string, st *status.Status) (Class, int) {
	meaning, known := grpcCodes[st.Code()]
	if !known {
		return ClassRetryable, http.StatusInternalServerError
	}
	class := meaning.class
	switch {
	case (st.Code() == codes.FailedPrecondition || st.Code() == codes.Aborted) && saysStaleTerm(st):
		class = ClassFenced
	case class == ClassNotFound:
		class = missing(call)
	case class == ClassNotSupported && mandatory(call):
		// Every CRM implements this call, so UNIMPLEMENTED probably comes from a gRPC proxy that does not know the
		// route.
		class = ClassRetryable
	case st.Code() == codes.ResourceExhausted && strings.Contains(st.Message(), "larger than max"):
		class = ClassTerminal // our message is too large for the CRM, and will be again
	}
	return class, meaning.status
}

// localReason returns a message if st is the gRPC library's own error about a response that is too large or malformed.
// It returns "" for all other errors.
func localReason(st *status.Status, limit int64) string {
	switch {
	case st.Code() == codes.ResourceExhausted && strings.HasPrefix(st.Message(), "grpc: received message larger than max"):
		return tooLarge(limit)
	case st.Code() == codes.Internal && strings.HasPrefix(st.Message(), "grpc: failed to unmarshal the received message"):
		return cmp.Or(boundsReason(st.Err()), reasonMalformed)
	}
	return ""
}

// reasonNoGRPC is the message for a connection that was established but never became usable. The message does not name
// one more possible cause: the server may have rejected our client certificate. Under TLS 1.3, it may then close the
// connection so fast that its TLS alert is lost.
const reasonNoGRPC = "server closed the connection, or does not speak gRPC"

// connectionError returns the error for a call that got no response from the CRM.
func (c *GRPCClient) connectionError(call string, st *status.Status, answer *grpcAnswer, conn *grpcConn, err error) error {
	failed := &CallError{Cluster: c.cluster, Call: call, Class: ClassRetryable, NotSent: !answer.sent(), Err: err}
	cause := conn.lastFailure()
	if !answer.sent() {
		conn.failed.Store(true)
	}
	switch status := foreignStatus(st); {
	case answer.sent() && status != 0:
		return c.foreign(call, status)
	case answer.sent():
		failed.Message = "connection was lost"
	case cause != nil:
		failed.describeTransport(cause)
		failed.NotSent = true
	case st.Code() == codes.ResourceExhausted:
		failed.Class, failed.Message = ClassTerminal, "unit is too large to be sent"
	default:
		failed.Message = reasonNoGRPC
	}
	return failed
}

// foreignStatus returns the HTTP status of a non-gRPC response from a proxy in front of the CRM, or 0. It parses the
// error text, because the gRPC library maps that status to a gRPC code that a CRM could also have sent.
func foreignStatus(st *status.Status) (code int) {
	after, found := strings.CutPrefix(st.Message(), "unexpected HTTP status code received from server: ")
	if !found {
		return 0
	}
	digits, _, _ := strings.Cut(after, " ")
	code, _ = strconv.Atoi(digits) // 0 if it is not a number
	return code
}

// saysStaleTerm reports whether the CRM rejected the caller as a deposed leader, judging by the
// reason in the details or by the message.
func saysStaleTerm(st *status.Status) bool {
	if strings.Contains(strings.ToLower(st.Message()), codeStaleTerm) {
		return true
	}
	for _, detail := range st.Proto().GetDetails() {
		if strings.HasSuffix(detail.GetTypeUrl(), "/google.rpc.ErrorInfo") && strings.EqualFold(errorInfoReason(detail.GetValue()), codeStaleTerm) {
			return true
		}
	}
	return false
}

// errorInfoReason reads the first field of a google.rpc.ErrorInfo.
func errorInfoReason(message []byte) string {
	for len(message) > 0 {
		number, kind, n := protowire.ConsumeTag(message)
		if n < 0 {
			return ""
		}
		message = message[n:]
		if number == 1 && kind == protowire.BytesType {
			reason, n := protowire.ConsumeString(message)
			if n < 0 {
				return ""
			}
			return reason
		}
		n = protowire.ConsumeFieldValue(number, kind, message)
		if n < 0 {
			return ""
		}
		message = message[n:]
	}
	return ""
}

// statusCodeError converts the status in the response of a successful call into an error. It
// returns nil for OK.
func (c *GRPCClient) statusCodeError(call string, code crmpb.StatusCode, message *string) error {
	class, httpStatus := ClassRetryable, http.StatusInternalServerError
	switch code {
	case crmpb.StatusCode_OK:
		return nil
	case crmpb.StatusCode_NOT_FOUND:
		class, httpStatus = missing(call), http.StatusNotFound
	case crmpb.StatusCode_INVALID_REQUEST:
		class, httpStatus = ClassTerminal, http.StatusBadRequest
	case crmpb.StatusCode_ERROR, crmpb.StatusCode_INTERNAL_ERROR:
	}
	reason := "answered " + code.String()
	if message != nil && Printable(*message) != "" {
		reason += ": " + Printable(*message)
	}
	return &CallError{Cluster: c.cluster, Call: call, Class: class, Status: httpStatus, Message: reason}
}
