package web

import "slices"

// ContentYAML is the content type of YAML answers.
const ContentYAML = "application/yaml; charset=utf-8"

// Headers that say which page sent a request, and to which address.
var (
	HeaderOrigin        = []byte("Origin")
	HeaderFetchSite     = []byte("Sec-Fetch-Site")
	headerForwardedHost = []byte("X-Forwarded-Host")
	headerForwardedPort = []byte("X-Forwarded-Port")
)

// Further headers, and the usual content type.
const (
	headerIdempotency = "Idempotency-Key"
	HeaderWarning     = "Warning"
	headerLink        = "Link"

	ContentJSON = "application/json"
)

// Headers that nearly every response carries, in canonical form. Otherwise fasthttp would normalize
// their names for each response.
var (
	HeaderRequestID   = []byte("X-Request-Id")
	HeaderIndex       = []byte("X-Oprc-Index")
	headerLastContact = []byte("X-Oprc-Last-Contact-Ms")
	HeaderETag        = []byte("Etag")
	HeaderNoSniff     = []byte("X-Content-Type-Options")

	ValueNoSniff = []byte("nosniff")
)

// ValidToken reports whether b is 1 to limit bytes of visible ASCII.
func ValidToken(b []byte, limit int) bool {
	if len(b) == 0 || len(b) > limit {
		return false
	}
	return !slices.ContainsFunc(b, func(c byte) bool { return c <= ' ' || c > '~' })
}

// Headers in which proxies name the client.
var (
	HeaderForwardedFor = []byte("X-Forwarded-For")
	HeaderForwarded    = []byte("Forwarded")
)

// scriptsPath is the start of the path of every script request.
const scriptsPath = "/api/v1/scripts/"

// ConsolePath is where the console is if other pages are served at /.
const ConsolePath = "/console/"

// HeaderTraceResponse returns the trace context of a request to its caller, in the format of
// HeaderTraceParent.
var HeaderTraceResponse = []byte("Traceresponse")

// IdentityLength makes fasthttp announce a body that ends with the connection.
const IdentityLength = -2
