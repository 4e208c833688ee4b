package web

import (
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/internal/deadline"
	"github.com/oprc/oprc-pm/internal/observe/tracing"
	"github.com/oprc/oprc-pm/storage"
)

// MaxNameBytes limits a decoded name in a path or query. No valid name is longer.
const MaxNameBytes = 512

// Request is one request on its way through a handler, passed by value so that
// it costs no allocation. It must not outlive the handler.
type Request struct {
	Node *Node
	Ctx  *fasthttp.RequestCtx
	// FastPathParam is the route's single path parameter, still escaped, if the request took the fast path that
	// bypasses the router. Otherwise it is "".
	FastPathParam string
	// KnownParameters records which query parameters the handler has read. It is set only for writes that have a query
	// string.
	KnownParameters *knownParameters
	// Route is the API operation that the request calls. It is set once the middleware has admitted the request.
	Route *ServedRoute
	// Usage tracks the caller's use of this node for the per-caller limits. It is nil if usage is not tracked for this
	// request.
	Usage *CallerUsage
	// Span is the request's span, or nil if it is not traced.
	Span *tracing.Span
}

// ID returns the request id that the response carries.
func (rq Request) ID() string {
	return string(rq.Ctx.Response.Header.PeekBytes(HeaderRequestID))
}

// TimeoutContext returns a context that is canceled after timeout, or when the server has shut down. The
// caller must call Release.
func (rq Request) TimeoutContext(timeout time.Duration) *deadline.Context {
	return deadline.New(rq.Node.Base, time.Now().Add(timeout))
}

// PathParam returns a decoded path parameter: a single segment that is safe as
// a name. Errors name the parameter.
func (rq Request) PathParam(name string) (string, error) {
	raw := rq.FastPathParam
	if raw == "" {
		raw, _ = rq.Ctx.UserValue(name).(string)
	}
	value, ok := UnescapeSegment(raw)
	if !ok {
		return "", InvalidField(name, "path parameter %s has a malformed percent escape", name)
	}
	if problem := CheckName(value); problem != "" {
		return "", InvalidField(name, "path parameter %s %s", name, problem)
	}
	return value, nil
}

// CheckName returns why value cannot be a name in a URL, or "".
func CheckName(value string) string {
	switch {
	case value == "":
		return "is empty"
	case len(value) > MaxNameBytes:
		return "is longer than " + strconv.Itoa(MaxNameBytes) + " bytes"
	case !utf8.ValidString(value):
		return "is not valid UTF-8"
	case value == "." || value == "..":
		return "must not be . or .."
	case strings.ContainsAny(value, "/\\"):
		return "must not contain a slash"
	}
	for i := 0; i < len(value); i++ {
		if value[i] < ' ' || value[i] == 0x7f {
			return "must not contain control characters"
		}
	}
	return ""
}

// UnescapeSegment decodes percent escapes, strictly.
func UnescapeSegment(raw string) (value string, ok bool) {
	if strings.IndexByte(raw, '%') < 0 {
		return raw, true
	}
	out := make([]byte, 0, len(raw))
	for i := 0; i < len(raw); i++ {
		if raw[i] != '%' {
			out = append(out, raw[i])
			continue
		}
		if i+2 >= len(raw) {
			return "", false
		}
		b, err := strconv.ParseUint(raw[i+1:i+3], 16, 8)
		if err != nil {
			return "", false
		}
		out = append(out, byte(b))
		i += 2
	}
	return string(out), true
}

// Query returns a query parameter that may be given at most once.
func (rq Request) Query(name string) (value string, given bool, err error) {
	if len(rq.Ctx.URI().QueryString()) == 0 {
		return "", false, nil
	}
	rq.KnownParameters.Add(name)
	for key, v := range rq.Ctx.QueryArgs().All() {
		if string(key) != name {
			continue
		}
		if given {
			return "", false, InvalidField(name, "query parameter %s is given more than once", name)
		}
		if !utf8.Valid(v) {
			return "", false, InvalidField(name, "query parameter %s is not valid UTF-8", name)
		}
		if len(v) > 4*MaxNameBytes {
			return "", false, InvalidField(name, "query parameter %s is too long", name)
		}
		value, given = string(v), true
	}
	return value, given, nil
}

// QueryBool reads a boolean query parameter. An absent parameter is false, and one without a value is true.
func (rq Request) QueryBool(name string) (value, given bool, err error) {
	text, given, err := rq.Query(name)
	if err != nil || !given {
		return false, false, err
	}
	switch text {
	case "true", "1", "":
		return true, true, nil
	case "false", "0":
		return false, true, nil
	}
	return false, false, InvalidField(name, "query parameter %s must be true or false, not %q", name, Printable([]byte(text)))
}

// QueryCount reads a number that is not negative.
func (rq Request) QueryCount(name string) (value int, given bool, err error) {
	text, given, err := rq.Query(name)
	if err != nil || !given {
		return 0, false, err
	}
	n, perr := strconv.ParseUint(text, 10, 31)
	if perr != nil {
		return 0, false, InvalidField(name, "query parameter %s must be a number from 0 to 2147483647, not %q", name, Printable([]byte(text)))
	}
	return int(n), true, nil
}

// QueryIndex reads a log index.
func (rq Request) QueryIndex(name string) (uint64, error) {
	text, given, err := rq.Query(name)
	if err != nil || !given {
		return 0, err
	}
	n, perr := strconv.ParseUint(text, 10, 64)
	if perr != nil {
		return 0, InvalidField(name, "query parameter %s must be a log index, not %q", name, Printable([]byte(text)))
	}
	return n, nil
}

// QueryName reads a query parameter whose value must be a valid name (see CheckName). It returns "" if the parameter is
// absent or empty.
func (rq Request) QueryName(name string) (string, error) {
	text, given, err := rq.Query(name)
	if err != nil || !given || text == "" {
		return "", err
	}
	if problem := CheckName(text); problem != "" {
		return "", InvalidField(name, "query parameter %s %s", name, problem)
	}
	return text, nil
}

// RefuseEmpty refuses query parameters that are given without a value. Use it for a parameter that limits a deletion or
// selects a target, so that a script with an unset variable gets an error instead of the default behavior.
func (rq Request) RefuseEmpty(names ...string) error {
	for _, name := range names {
		text, given, err := rq.Query(name)
		if err != nil {
			return err
		}
		if given && strings.TrimSpace(text) == "" {
			return InvalidField(name, "query parameter %s is empty: give it a value, or leave it out", name)
		}
	}
	return nil
}

// QueryWait reads ?wait=, which is a duration such as 30s or a number of seconds, and caps it at Config.MaxWait. It
// returns 0 if the parameter is absent.
func (rq Request) QueryWait() (time.Duration, error) {
	const name = "wait"
	text, given, err := rq.Query(name)
	if err != nil || !given {
		return 0, err
	}
	wait, perr := time.ParseDuration(text)
	if perr != nil {
		var seconds uint64
		seconds, perr = strconv.ParseUint(text, 10, 31)
		wait = time.Duration(seconds) * time.Second
	}
	if perr != nil || wait < 0 {
		return 0, InvalidField(name, "query parameter %s must be a duration such as 30s, not %q", name, Printable([]byte(text)))
	}
	return min(wait, rq.Node.Config.MaxWait), nil
}

// ReadOptions reads ?consistency= and ?min_index=.
func (rq Request) ReadOptions() (storage.ReadOptions, error) {
	var opts storage.ReadOptions
	if len(rq.Ctx.URI().QueryString()) == 0 {
		return opts, nil
	}
	level, given, err := rq.Query("consistency")
	if err != nil {
		return opts, err
	}
	switch {
	case !given || level == "linearizable":
		opts.Consistency = storage.Linearizable
	case level == "lease":
		opts.Consistency = storage.Lease
	case level == "stale":
		opts.Consistency = storage.Stale
	default:
		return opts, InvalidField("consistency", "query parameter consistency must be linearizable, lease or stale, not %q", Printable([]byte(level)))
	}
	opts.MinIndex, err = rq.QueryIndex("min_index")
	return opts, err
}

// View reads from the store and sets the headers that report how fresh the response is.
func (rq Request) View(opts storage.ReadOptions, fn func(storage.Reader) error) (storage.ReadInfo, error) {
	info, err := rq.ViewWithoutHeaders(opts, fn)
	if err == nil {
		rq.setReadHeaders(opts, info)
	}
	return info, err
}

// Query calls read in a linearizable view of the store (see Request.View), and returns its result. The result must not
// share memory with the view.
func Query[T any](rq Request, read func(storage.Reader) (T, error)) (result T, _ error) {
	_, err := rq.View(storage.ReadOptions{}, func(r storage.Reader) (err error) {
		result, err = read(r)
		return err
	})
	return result, err
}

// Read is like View, with the read options from the request's ?consistency= and ?min_index=.
func (rq Request) Read(fn func(storage.Reader) error) error {
	opts, err := rq.ReadOptions()
	if err != nil {
		return err
	}
	_, err = rq.View(opts, fn)
	return err
}

// ViewWithoutHeaders is like View, but sets no headers. Use it for data that is not part of the response.
func (rq Request) ViewWithoutHeaders(opts storage.ReadOptions, fn func(storage.Reader) error) (storage.ReadInfo, error) {
	if err := rq.Node.startedFor(opts); err != nil {
		return storage.ReadInfo{}, err
	}
	ctx := rq.TimeoutContext(rq.Node.LiveConfig.Load().RequestTimeout)
	fn, release := rq.withAuthorization(fn)
	info, err := rq.Node.Store.View(ctx, opts, fn)
	release()
	ctx.Release()
	return info, err
}

// maxQueryValues limits the values of one multi-valued parameter.
const maxQueryValues = 64

// QueryList reads a multi-valued parameter: ?tags=a&tags=b,c means any of a, b and c. Empty values
// are ignored.
func (rq Request) QueryList(name string) ([]string, error) {
	var found []string
	rq.KnownParameters.Add(name)
	for key, value := range rq.Ctx.QueryArgs().All() {
		if string(key) != name {
			continue
		}
		if !utf8.Valid(value) {
			return nil, InvalidField(name, "query parameter %s is not valid UTF-8", name)
		}
		for one := range strings.SplitSeq(string(value), ",") {
			one = strings.TrimSpace(one)
			switch {
			case one == "":
				continue
			case strings.ContainsRune(one, 0):
				return nil, InvalidField(name, "query parameter %s must not contain NUL", name)
			case len(found) == maxQueryValues:
				return nil, InvalidField(name, "query parameter %s has more than %d values", name, maxQueryValues)
			}
			found = append(found, one)
		}
	}
	return found, nil
}

// QueryAlias reads a parameter that has two names.
func (rq Request) QueryAlias(name, alias string) (string, error) {
	value, err := rq.QueryName(name)
	if err != nil {
		return "", err
	}
	other, err := rq.QueryName(alias)
	switch {
	case err != nil:
		return "", err
	case value == "":
		return other, nil
	case other != "" && other != value:
		return "", InvalidField(name, "query parameters %s and %s differ", name, alias)
	}
	return value, nil
}
