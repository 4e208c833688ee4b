package client

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// Error is an unsuccessful response.
type Error struct {
	Status    int
	Code      model.Code
	Message   string
	Problems  []model.Problem
	RequestID string
	// Reason and Subjects have the same meaning as in model.Error.
	Reason   string
	Subjects []string
	// Server is the URL of the server that answered.
	Server string
	// Cluster names the cluster whose CRM did not answer. It is empty for other errors.
	Cluster string
	// OldestIndex is the lowest log index from which the server can still start a watch. It is set only with CodeGone.
	OldestIndex uint64
	// RetryAfter is the delay that the server requested, or 0.
	RetryAfter time.Duration
	// Body holds the body of a response that is not in the API's error format, such as that of a health probe.
	Body []byte
}

func (e *Error) Error() string { return e.Message }

// Unwrap lets model.CodeOf and errors.As find a *model.Error.
func (e *Error) Unwrap() error {
	return &model.Error{Code: e.Code, Message: e.Message, Problems: e.Problems, Reason: e.Reason, Subjects: e.Subjects}
}

// UnreachableError means that no server responded.
type UnreachableError struct {
	Servers []string
	Err     error
	// MayHaveArrived is true if a write may have reached a server, so that its outcome is unknown.
	MayHaveArrived bool

	runsMethod bool
}

func (e *UnreachableError) Error() string {
	text := fmt.Sprintf("cannot reach %s: %v", strings.Join(e.Servers, ", "), e.Err)
	if e.MayHaveArrived {
		text += mayHaveHappened(e.runsMethod)
	}
	return text
}

// mayHaveHappened returns the end of the message for an unknown outcome.
func mayHaveHappened(runsMethod bool) string {
	if runsMethod {
		return " (the method may have run)"
	}
	return " (the change may or may not have been made)"
}

// Unwrap returns the last failure and a *model.Error for model.CodeOf.
func (e *UnreachableError) Unwrap() []error {
	code := model.CodeUnavailable
	if e.MayHaveArrived {
		code = model.CodeUnknownOutcome
	}
	return []error{model.Errorf(code, "%v", e.Err), e.Err}
}

// IsNotFound reports whether err says that the resource does not exist.
func IsNotFound(err error) bool { return model.CodeOf(err) == model.CodeNotFound }

// errorFrom builds an Error from a response with any body, because a proxy may return any format.
func errorFrom(server string, response *http.Response, body []byte) *Error {
	e := &Error{Status: response.StatusCode, Server: server, RequestID: response.Header.Get("X-Request-Id")}
	var wire struct {
		Error     string          `json:"error"`
		Code      model.Code      `json:"code"`
		Reason    string          `json:"reason"`
		Subjects  []string        `json:"subjects"`
		Problems  []model.Problem `json:"problems"`
		Oldest    uint64          `json:"oldest"`
		Cluster   string          `json:"cluster"`
		RequestID string          `json:"request_id"`
	}
	if json.Unmarshal(body, &wire) == nil && wire.Error != "" {
		e.Message, e.Code, e.Problems, e.OldestIndex = wire.Error, wire.Code, wire.Problems, wire.Oldest
		e.Cluster, e.Reason, e.Subjects = wire.Cluster, wire.Reason, wire.Subjects
		e.RequestID = cmp.Or(wire.RequestID, e.RequestID)
	} else {
		e.Message, e.Body = fmt.Sprintf("%s answered %s", server, response.Status), body
	}
	if e.Code == "" {
		e.Code = codeOfStatus(e.Status)
	}
	if e.Reason == model.ReasonNoSuchPath {
		if path := surplusPath(server, response.Request.URL.Path); path != "" {
			// The server's URL is wrong. Change the code from not_found, so that callers do not conclude that the
			// resource does not exist.
			e.Code, e.Message = model.CodeInvalid, e.Message+"; give the URL of the server without "+path
		} else {
			e.Message += "; " + server + " may run an older release than this program"
		}
	}
	if seconds, err := strconv.Atoi(response.Header.Get("Retry-After")); err == nil && seconds >= 0 {
		e.RetryAfter = time.Duration(seconds) * time.Second
	}
	return e
}

// surplusPath detects a server URL that wrongly ends in a path such as /api/v1, and returns that ending, or else "".
// The argument path is the request path that the server reported as unknown. The wrong ending is whatever precedes the
// last /api/v1/ in path.
func surplusPath(server, path string) string {
	at := strings.LastIndex(path, "/api/v1/")
	if at < 0 || !strings.HasSuffix(server, path[:at]) {
		return ""
	}
	return path[:at]
}

// codeOfStatus derives a code for responses that have none.
func codeOfStatus(status int) model.Code {
	switch status {
	case http.StatusUnauthorized:
		return model.CodeUnauthenticated
	case http.StatusForbidden:
		return model.CodeForbidden
	case http.StatusNotFound:
		return model.CodeNotFound
	case http.StatusConflict:
		return model.CodeConflict
	case http.StatusPreconditionFailed:
		return model.CodeFailedPrecondition
	case http.StatusGone:
		return model.CodeGone
	case http.StatusRequestEntityTooLarge:
		return model.CodeTooLarge
	case http.StatusTooManyRequests:
		return model.CodeThrottled
	case http.StatusBadGateway, http.StatusServiceUnavailable:
		return model.CodeUnavailable
	case http.StatusInsufficientStorage:
		return model.CodeDiskFull
	case http.StatusGatewayTimeout:
		return model.CodeUnknownOutcome
	}
	if status >= 400 && status < 500 {
		return model.CodeInvalid
	}
	return model.CodeInternal
}

// isRetryable reports whether the same request may succeed if it is sent again.
func isRetryable(err error) bool {
	if _, ok := errors.AsType[*UnreachableError](err); ok {
		return true
	}
	var answered *Error
	if !errors.As(err, &answered) {
		return false
	}
	switch answered.Code {
	case model.CodeUnavailable, model.CodeUnknownOutcome, model.CodeThrottled:
		return true
	}
	return false
}

// IsDeployedClassConflict reports whether a package was refused because it removes a class that is still deployed.
func IsDeployedClassConflict(err error) bool {
	refused, ok := errors.AsType[*model.Error](err)
	return ok && refused.Code == model.CodeConflict && slices.ContainsFunc(refused.Problems, func(p model.Problem) bool {
		return p.Path == "classes" || strings.HasSuffix(p.Path, ": classes") // the route for sets names the package first
	})
}
