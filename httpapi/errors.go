package httpapi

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

// retryAfterSeconds is sent with every 503 and 429. It is about the duration of one election.
const retryAfterSeconds = "1"

// invalidField returns the error for an invalid parameter, header or field.
func invalidField(field, format string, args ...any) error {
	message := model.Errorf(model.CodeInvalid, format, args...).Message
	return model.Invalid([]model.Problem{{Path: field, Message: message}})
}

// frozenError returns an error whose sentence the clients of earlier releases decide by.
func frozenError(code model.Code, reason string, args ...any) *model.Error {
	return &model.Error{Code: code, Reason: reason, Message: model.Sentence(reason, args...)}
}

// asModelError converts any handler error into the error that the client sees. An error without a
// code is a bug or a failure of the host.
func asModelError(err error) *model.Error {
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

// writeError responds with err in the format that all errors share:
//
//	{"error":text,"code":code,"reason":reason,"subjects":[name],"problems":[{"path","message","line"}],"oldest":N,"cluster":name,"request_id":id}
//
// All but error, code and request_id appear only if they have a value. Script requests also get
// "errors":[text], because the platform's web pages print nothing else.
func (s *Server) writeError(ctx *fasthttp.RequestCtx, requestID string, err error) {
	e := asModelError(err)
	code := status(e.Code)
	message := e.Message
	if code == fasthttp.StatusInternalServerError {
		s.logger(ctx).Error("handle request", "method", string(ctx.Method()), "path", string(ctx.Path()),
			"request_id", requestID, "err", err)
		message = "internal error; the log of node " + s.deps.NodeName + " has the cause under this request id"
	} else if s.deps.Logger.Enabled(ctx, slog.LevelDebug) {
		s.logger(ctx).Debug("reject request", "method", string(ctx.Method()), "path", string(ctx.Path()),
			"request_id", requestID, "code", string(e.Code), "err", err)
	}
	if code == fasthttp.StatusServiceUnavailable || code == fasthttp.StatusTooManyRequests {
		ctx.Response.Header.Set(fasthttp.HeaderRetryAfter, retryAfterSeconds)
	}
	ctx.Response.Header.Del(fasthttp.HeaderETag)
	ctx.SetStatusCode(code)
	ctx.SetContentType(contentJSON)
	body := appendError(nil, code, message, e, err, requestID)
	if bytes.HasPrefix(ctx.Path(), []byte(scriptsPath)) {
		body = append(bytes.TrimSuffix(body, []byte("}\n")), `,"errors":[`...)
		body = append(appendText(body, message, code != fasthttp.StatusNotFound), "]}\n"...)
	}
	ctx.SetBody(body)
}

func appendError(dst []byte, code int, message string, e *model.Error, cause error, requestID string) []byte {
	// Existing command-line clients treat any error whose text contains "404" as a missing
	// resource, so no other status may show these digits.
	hide := code != fasthttp.StatusNotFound
	dst = append(dst, `{"error":`...)
	dst = appendText(dst, message, hide)
	dst = append(dst, `,"code":`...)
	dst = appendText(dst, string(e.Code), hide)
	if reason := model.ReasonOf(e); reason != "" {
		dst = appendText(append(dst, `,"reason":`...), reason, hide)
	}
	if len(e.Subjects) > 0 {
		dst = append(dst, `,"subjects":[`...)
		for _, name := range e.Subjects {
			dst = append(appendText(dst, name, hide), ',')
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
			dst = appendText(dst, p.Path, hide)
			dst = append(dst, `,"message":`...)
			dst = appendText(dst, p.Message, hide)
			// A JSON number cannot be escaped, so omit the line. The message contains it too.
			if line := strconv.Itoa(p.Line); p.Line > 0 && !(hide && strings.Contains(line, "404")) {
				dst = append(append(dst, `,"line":`...), line...)
			}
			dst = append(dst, '}')
		}
		dst = append(dst, ']')
	}
	var compacted *storage.CompactedError
	if errors.As(cause, &compacted) {
		dst = append(dst, `,"oldest":`...)
		dst = strconv.AppendUint(dst, compacted.Oldest, 10)
	}
	var failed *model.ClusterFailure
	if errors.As(cause, &failed) {
		dst = append(dst, `,"cluster":`...)
		dst = appendText(dst, failed.Cluster, hide)
	}
	dst = append(dst, `,"request_id":`...)
	dst = appendText(dst, requestID, hide)
	return append(dst, '}', '\n')
}

// appendText appends text as a JSON string. Invalid UTF-8 becomes U+FFFD. With
// hide, the digits 404 are written as 4\u00304: the same string once decoded,
// other bytes on the wire.
func appendText(dst []byte, text string, hide bool) []byte {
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
