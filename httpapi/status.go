package httpapi

import (
	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/model"
)

// Error codes that exist only in the HTTP layer.
const (
	codeMethodNotAllowed     model.Code = "method_not_allowed"
	codeUnsupportedMediaType model.Code = "unsupported_media_type"
	codeRequestTimeout       model.Code = "request_timeout"
	codeHeaderTooLarge       model.Code = "header_too_large"
	codeNotImplemented       model.Code = "not_implemented"
)

// statusOf is the only mapping from error code to HTTP status. A test checks it against the codes
// in model.
var statusOf = map[model.Code]int{
	model.CodeInvalid:            fasthttp.StatusBadRequest,
	model.CodeUnauthenticated:    fasthttp.StatusUnauthorized,
	model.CodeForbidden:          fasthttp.StatusForbidden,
	model.CodeNotFound:           fasthttp.StatusNotFound,
	model.CodeConflict:           fasthttp.StatusConflict,
	model.CodeFailedPrecondition: fasthttp.StatusPreconditionFailed,
	model.CodeTooLarge:           fasthttp.StatusRequestEntityTooLarge,
	model.CodeThrottled:          fasthttp.StatusTooManyRequests,
	model.CodeNotLeader:          fasthttp.StatusServiceUnavailable,
	model.CodeUnavailable:        fasthttp.StatusServiceUnavailable,
	model.CodeGone:               fasthttp.StatusGone,
	model.CodeUnknownOutcome:     fasthttp.StatusGatewayTimeout,
	model.CodeDiskFull:           fasthttp.StatusInsufficientStorage,
	model.CodeInternal:           fasthttp.StatusInternalServerError,

	model.CodeClusterFailed:      fasthttp.StatusBadGateway,
	model.CodeClusterUnavailable: fasthttp.StatusServiceUnavailable,
	model.CodeClusterTimeout:     fasthttp.StatusGatewayTimeout,

	codeMethodNotAllowed:     fasthttp.StatusMethodNotAllowed,
	codeUnsupportedMediaType: fasthttp.StatusUnsupportedMediaType,
	codeRequestTimeout:       fasthttp.StatusRequestTimeout,
	codeHeaderTooLarge:       fasthttp.StatusRequestHeaderFieldsTooLarge,
	codeNotImplemented:       fasthttp.StatusNotImplemented,
}

// status returns the HTTP status for a code. A code that is missing from the table is a bug, and
// gets 500.
func status(code model.Code) int {
	if s, ok := statusOf[code]; ok {
		return s
	}
	return fasthttp.StatusInternalServerError
}
