package web

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// maxProblems limits the problems listed in one response.
const maxProblems = 200

// RetryAfterSeconds is the value of the Retry-After header that is sent with every 503 and 429. It is about the
// duration of one Raft election.
const RetryAfterSeconds = "1"

// InvalidField returns the error for an invalid parameter, header or field.
func InvalidField(field, format string, args ...any) error {
	message := model.Errorf(model.CodeInvalid, format, args...).Message
	return model.Invalid([]model.Problem{{Path: field, Message: message}})
}

// NoSuchPath returns the error for a path that has no route.
func NoSuchPath(path []byte) *model.Error {
	return model.Errorf(model.CodeNotFound, "no such path: %s", Printable(path)).Because(model.ReasonNoSuchPath)
}

// AsModelError converts any handler error into the error that the client sees. An error without a
// code is a bug or a failure of the host.
func AsModelError(err error) *model.Error {
	var known *model.Error
	var compacted *storage.CompactedError
	switch {
	case errors.As(err, &known):
		return known
	case errors.As(err, &compacted):
		return &model.Error{Code: model.CodeGone, Message: compacted.Error(), Err: err}
	case errors.Is(err, storage.ErrClosed):
		return &model.Error{Code: model.CodeUnavailable, Message: "this node is shutting down", Err: err}
	case errors.Is(err, context.DeadlineExceeded):
		return &model.Error{Code: model.CodeUnavailable, Message: "the store did not answer in time", Err: err}
	case errors.Is(err, context.Canceled):
		return &model.Error{Code: model.CodeUnavailable, Message: "this node is shutting down", Err: err}
	default:
		return &model.Error{Code: model.CodeInternal, Message: err.Error(), Err: err}
	}
}

// WriteError responds with err in the format that all errors share:
//
//	{"error":text,"code":code,"reason":reason,"subjects":[name],"problems":[{"path","message","line"}],"oldest":N,"cluster":name,"request_id":id}
//
// All but error, code and request_id appear only if they have a value. Script requests also get
// "errors":[text], because the platform's web pages print nothing else.
func (n *Node) WriteError(ctx *fasthttp.RequestCtx, requestID string, err error) {
	e := AsModelError(err)
	code := HTTPStatus(e.Code)
	message := e.Message
	if code == fasthttp.StatusInternalServerError {
		n.LoggerFor(ctx).Error("handle request", "method", string(ctx.Method()), "path", string(ctx.Path()),
			"request_id", requestID, "err", err)
		message = "internal error; the log of node " + n.NodeName + " has the cause under this request id"
	} else if n.Logger.Enabled(ctx, slog.LevelDebug) {
		n.LoggerFor(ctx).Debug("reject request", "method", string(ctx.Method()), "path", string(ctx.Path()),
			"request_id", requestID, "code", string(e.Code), "err", err)
	}
	if code == fasthttp.StatusServiceUnavailable || code == fasthttp.StatusTooManyRequests {
		ctx.Response.Header.Set(fasthttp.HeaderRetryAfter, RetryAfterSeconds)
	}
	ctx.Response.Header.Del(fasthttp.HeaderETag)
	ctx.SetStatusCode(code)
	ctx.SetContentType(ContentTypeJSON)
	if _, found := CutKubernetesPath(ctx.URI().PathOriginal()); found {
		writeKubernetesStatus(ctx, code, message)
		return
	}
	body := AppendError(nil, code, message, e, err, requestID)
	if bytes.HasPrefix(ctx.Path(), []byte(scriptsPath)) {
		body = append(bytes.TrimSuffix(body, []byte("}\n")), `,"errors":[`...)
		body = append(AppendJSONString(body, message, code != fasthttp.StatusNotFound), "]}\n"...)
	}
	ctx.SetBody(body)
}

// AppendError appends the JSON body of an error response.
func AppendError(dst []byte, code int, message string, e *model.Error, cause error, requestID string) []byte {
	// Existing command-line clients treat any error whose text contains "404" as a missing resource. So unless the
	// status is 404, these digits are escaped wherever they occur in the body.
	hide := code != fasthttp.StatusNotFound
	dst = append(dst, `{"error":`...)
	dst = AppendJSONString(dst, message, hide)
	dst = append(dst, `,"code":`...)
	dst = AppendJSONString(dst, string(e.Code), hide)
	if e.Reason != "" {
		dst = AppendJSONString(append(dst, `,"reason":`...), e.Reason, hide)
	}
	if len(e.Subjects) > 0 {
		dst = append(dst, `,"subjects":[`...)
		for _, name := range e.Subjects {
			dst = append(AppendJSONString(dst, name, hide), ',')
		}
		dst[len(dst)-1] = ']'
	}
	if len(e.Problems) > 0 {
		dst = append(dst, `,"problems":[`...)
		for i, p := range e.Problems[:min(len(e.Problems), maxProblems)] {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst = append(dst, `{"path":`...)
			dst = AppendJSONString(dst, p.Path, hide)
			dst = append(dst, `,"message":`...)
			dst = AppendJSONString(dst, p.Message, hide)
			// Digits in a JSON number cannot be escaped, so omit a line number that contains "404". The message has the
			// line number too.
			if line := strconv.Itoa(p.Line); p.Line > 0 && !(hide && strings.Contains(line, "404")) {
				dst = append(append(dst, `,"line":`...), line...)
			}
			dst = append(dst, '}')
		}
		dst = append(dst, ']')
	}
	if compacted, ok := errors.AsType[*storage.CompactedError](cause); ok {
		dst = append(dst, `,"oldest":`...)
		dst = strconv.AppendUint(dst, compacted.Oldest, 10)
	}
	if failed, ok := errors.AsType[*model.ClusterFailure](cause); ok {
		dst = append(dst, `,"cluster":`...)
		dst = AppendJSONString(dst, failed.Cluster, hide)
	}
	dst = append(dst, `,"request_id":`...)
	dst = AppendJSONString(dst, requestID, hide)
	return append(dst, '}', '\n')
}

// AppendJSONString appends text as a JSON string. Invalid UTF-8 becomes U+FFFD. With
// hide, the digits 404 are written as 4\u00304: the same string once decoded,
// other bytes on the wire.
func AppendJSONString(dst []byte, text string, hide bool) []byte {
	const hex = "0123456789abcdef"
	dst = append(dst, '"')
	for i := 0; i < len(text); {
		c := text[i]
		switch {
		case c == '"' || c == '\\':
			dst = append(dst, '\\', c)
		case c == '0' && hide && i > 0 && text[i-1] == '4' && i+1 < len(text) && text[i+1] == '4':
			dst = append(dst, `\u0030`...)
		case c < ' ' || c == 0x7f || c == '<' || c == '>' || c == '&':
			// Markup is escaped too, for pages that display a body unescaped.
			dst = append(dst, '\\', 'u', '0', '0', hex[c>>4], hex[c&15])
		case c < utf8.RuneSelf:
			dst = append(dst, c)
		default:
			r, size := utf8.DecodeRuneInString(text[i:])
			dst = utf8.AppendRune(dst, r)
			i += size
			continue
		}
		i++
	}
	return append(dst, '"')
}

// Printable makes client input fit for an error message: it replaces invalid UTF-8, and truncates long input.
func Printable(b []byte) string {
	const limit = 120
	b = bytes.ToValidUTF8(b, []byte("\uFFFD"))
	if len(b) > limit {
		return strings.ToValidUTF8(string(b[:limit]), "") + "…"
	}
	return string(b)
}

// ErrShutdown is the cause with which a shutdown cancels requests and streams.
var ErrShutdown = errors.New("http server is shutting down")
