package crm

import (
	"errors"
	"math"
	"strconv"
)

// A header is sent with a call: as an HTTP header, or as gRPC metadata, where names are in lower
// case.
type header struct{ name, value string }

// Names of the headers that say on whose behalf a call is made.
const (
	headerIdempotencyKey = "idempotency-key"
	headerCorrelationID  = "x-correlation-id"
	headerTraceParent    = "traceparent"
	headerTerm           = "x-oprc-term"
	headerGeneration     = "x-oprc-generation"
	headerDeployment     = "x-oprc-deployment"
	headerAuthorization  = "authorization"
)

// userAgent identifies this program to CRMs.
const userAgent = "oprc-pm"

// headers returns the headers that describe a call's origin. Some values come from users of our API. Any that is
// invalid in a header is omitted, so that it cannot make the call fail.
func (o Origin) headers() []header {
	var headers []header
	add := func(name, value string) {
		if headerSafe(value) {
			headers = append(headers, header{name, value})
		}
	}
	add(headerIdempotencyKey, o.IdempotencyKey)
	add(headerCorrelationID, o.CorrelationID)
	add(headerTraceParent, o.TraceParent)
	add(headerDeployment, o.Deployment)
	if o.Term != 0 {
		add(headerTerm, strconv.FormatUint(o.Term, 10))
	}
	if o.Generation != 0 {
		add(headerGeneration, strconv.FormatUint(o.Generation, 10))
	}
	return headers
}

// withCRMTerm completes an error with which a CRM refused our leader term as stale (ClassFenced). told is the value of
// headerTerm in the response: the highest term that the CRM has seen. A value that is not a number is ignored.
func withCRMTerm(err error, told string) error {
	if refused, ok := errors.AsType[*CallError](err); ok && refused.Class == ClassFenced {
		refused.Term, _ = strconv.ParseUint(told, 10, 64)
		if refused.Term == math.MaxUint64 {
			refused.Term = 0 // a number that is too large also parses to this
		}
	}
	return err
}

// headerSafe accepts values that both protocols can carry: printable ASCII of limited length.
func headerSafe(value string) bool {
	for i := range len(value) {
		if value[i] < ' ' || value[i] > '~' {
			return false
		}
	}
	return value != "" && len(value) <= 8<<10
}
