package web

import (
	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/model"
)

// Error codes that exist only in the HTTP layer.
const (
	CodeMethodNotAllowed     model.Code = "method_not_allowed"
	CodeUnsupportedMediaType model.Code = "unsupported_media_type"
	CodeRequestTimeout       model.Code = "request_timeout"
	CodeHeaderTooLarge       model.Code = "header_too_large"
	CodeNotImplemented       model.Code = "not_implemented"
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

	CodeMethodNotAllowed:     fasthttp.StatusMethodNotAllowed,
	CodeUnsupportedMediaType: fasthttp.StatusUnsupportedMediaType,
	CodeRequestTimeout:       fasthttp.StatusRequestTimeout,
	CodeHeaderTooLarge:       fasthttp.StatusRequestHeaderFieldsTooLarge,
	CodeNotImplemented:       fasthttp.StatusNotImplemented,
}

// HTTPStatus returns the HTTP status for a code. A code that is missing from the table is a bug, and
// gets 500.
func HTTPStatus(code model.Code) int {
	if s, ok := statusOf[code]; ok {
		return s
	}
	return fasthttp.StatusInternalServerError
}
