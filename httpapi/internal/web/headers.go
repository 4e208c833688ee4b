package web

import "slices"

// ContentTypeYAML is the content type of YAML answers.
const ContentTypeYAML = "application/yaml; charset=utf-8"

// Headers that say which page sent a request, and to which address.
var (
	HeaderOrigin        = []byte("Origin")
	HeaderFetchSite     = []byte("Sec-Fetch-Site")
	headerForwardedHost = []byte("X-Forwarded-Host")
	headerForwardedPort = []byte("X-Forwarded-Port")
)

// Names of other headers, and the content type of most responses.
const (
	headerIdempotency = "Idempotency-Key"
	HeaderWarning     = "Warning"
	headerLink        = "Link"

	ContentTypeJSON = "application/json"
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

// IsVisibleASCII reports whether b is 1 to limit bytes of visible ASCII.
func IsVisibleASCII(b []byte, limit int) bool {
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

// scriptsPath is the path prefix of the API's routes for scripts, which are the source code of classes.
const scriptsPath = "/api/v1/scripts/"

// ConsolePath is the URL path of the web console when the setting server.static_dir puts other web pages at /.
const ConsolePath = "/console/"

// HeaderTraceResponse is the response header that tells the caller the trace context of its request, in the W3C
// traceparent format.
var HeaderTraceResponse = []byte("Traceresponse")

// ContentLengthUntilClose is fasthttp's special content length for a body that ends when the connection closes.
const ContentLengthUntilClose = -2
