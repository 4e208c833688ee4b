package crm

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
)

// decodeResponse decodes the body of a complete response into the value into, or returns an error that says what is
// wrong with the response. An ingress or proxy may respond in place of a CRM that it cannot reach. Such a response must
// not count as a rejection of a unit, or make us forget a running unit.
func (c *HTTPClient) decodeResponse(call string, status int, body []byte, into any) error {
	large := int64(len(body)) > c.cfg.MaxResponseBytes
	if status < 200 || status > 299 {
		if large {
			body = nil
		}
		return c.refusal(call, status, body)
	}
	failed := &CallError{Cluster: c.cluster, Call: call, Class: ClassRetryable, Status: status, Message: reasonMalformed}
	trimmed := bytes.TrimSpace(body)
	switch {
	case large:
		failed.Message = tooLarge(c.cfg.MaxResponseBytes)
	case len(trimmed) > 0 && trimmed[0] == '<':
		return c.foreign(call, status)
	case into == nil && (len(trimmed) == 0 || json.Valid(trimmed)):
		return nil
	case into != nil:
		err := boundJSON(body)
		if err == nil {
			err = json.Unmarshal(body, into)
		}
		if err == nil {
			return nil
		}
		failed.Message, failed.Err = cmp.Or(boundsReason(err), reasonMalformed), err
	}
	return failed
}

// refusal converts an unsuccessful response into an error.
func (c *HTTPClient) refusal(call string, status int, body []byte) error {
	said := readRefusal(body)
	class := classify(call, status, said)
	if class == classForeign {
		return c.foreign(call, status)
	}
	reason := answered(status)
	if said.text != "" {
		reason += ": " + said.text
	}
	return &CallError{Cluster: c.cluster, Call: call, Class: class, Status: status, Message: reason}
}

// foreign returns the error for a response from a proxy in front of the CRM. The proxy may have
// forwarded the call, so the CRM may still execute it.
func (c *caller) foreign(call string, status int) error {
	reason := answered(status) + ", but the response is not from a CRM"
	if status >= 300 && status < 400 {
		reason += "; redirects are not followed"
	}
	return &CallError{Cluster: c.cluster, Call: call, Class: ClassRetryable, Message: reason}
}

func answered(status int) string {
	return strings.TrimSpace(fmt.Sprintf("answered %d %s", status, http.StatusText(status)))
}

// refusalBody is the parsed body of a CRM's error response: {"error": TEXT}. Some CRMs also send the field "code".
type refusalBody struct {
	// text is the message. It is empty if the body is not such an object.
	text, code string
	// hasErrorField means that the text came from the JSON field "error", as a CRM writes it. Gateways also send bodies
	// that have only a "message".
	hasErrorField bool
	// extra means that the body has JSON fields that a CRM's error response does not have.
	extra bool
}

func readRefusal(body []byte) (said refusalBody) {
	var members map[string]json.RawMessage
	if json.Unmarshal(body, &members) != nil {
		return said
	}
	text := func(name string) (value string) {
		if json.Unmarshal(members[name], &value) != nil {
			return ""
		}
		return value
	}
	said.text, said.code = Printable(text("error")), text("code")
	if said.hasErrorField = said.text != ""; !said.hasErrorField {
		said.text = Printable(text("message"))
	}
	for name := range members {
		switch name {
		case "error", "code", "message", "details", "correlation_id":
		default:
			said.extra = true
		}
	}
	return said
}

// gone reports whether the body of a 404 or 410 means that the unit does not exist, and not that the URL path is
// unknown. The body must have the field "error", and either a code that means "not found", or no code and none of the
// extra fields that web frameworks add.
func (b refusalBody) gone() bool {
	switch strings.ToLower(b.code) {
	case "":
		return b.hasErrorField && !b.extra
	case "not_found", "unit_not_found", "deployment_not_found", "gone":
		return b.hasErrorField
	}
	return false
}

// classForeign marks a response that did not come from the CRM; see caller.foreign.
const classForeign Class = "foreign"

// classify returns the class of an unsuccessful response.
func classify(call string, status int, said refusalBody) Class {
	switch status {
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusProxyAuthRequired,
		http.StatusRequestEntityTooLarge, http.StatusRequestURITooLong, http.StatusRequestHeaderFieldsTooLarge:
		return ClassTerminal // about the caller or the request size, no matter who responded
	case http.StatusRequestTimeout, http.StatusTooManyRequests:
		return ClassRetryable
	case http.StatusNotFound, http.StatusGone:
		return classifyMissing(call, said)
	case http.StatusNotImplemented, http.StatusMethodNotAllowed:
		if call == CallRecords || said.hasErrorField {
			return ClassNotSupported
		}
		return classForeign
	case http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		if said.hasErrorField {
			return ClassRetryable
		}
		return classForeign
	case http.StatusConflict, http.StatusPreconditionFailed:
		if said.code == codeStaleTerm {
			return ClassFenced
		}
	}
	switch {
	case status >= 500:
		return ClassRetryable
	case status < 400, said.text == "":
		return classForeign
	}
	return ClassTerminal
}

// classifyMissing returns the class of a 404 or 410. A CRM that cannot list units answers a listing with its router's
// generic 404, which looks like a proxy's 404. Both count as ClassNotSupported, because the caller then only fetches
// the units one by one, which is harmless.
func classifyMissing(call string, said refusalBody) Class {
	class := missing(call)
	switch {
	case class == ClassNotSupported:
		return class
	case !said.hasErrorField, said.code == "" && said.extra:
		return classForeign
	case class == ClassNotFound && !said.gone():
		return ClassRetryable // the path is missing, not the unit
	}
	return class
}
