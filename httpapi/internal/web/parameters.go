package web

import (
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// knownParameters records the query parameters that a handler has read. Any other parameter has no effect, so it must
// be detected: a client that misspells dry_run must not cause a real change.
type knownParameters struct{ Names []string }

func (a *knownParameters) Add(name string) {
	if a != nil && !slices.Contains(a.Names, name) {
		a.Names = append(a.Names, name)
	}
}

// WarnUnknownParameters is middleware that records which query parameters a handler reads, and adds a warning to the response for
// each other parameter.
func WarnUnknownParameters(next Handler) Handler {
	return func(rq Request) error {
		if len(rq.Ctx.URI().QueryString()) > 0 {
			rq.KnownParameters = &knownParameters{}
		}
		err := next(rq)
		if err == nil {
			rq.WarnUnknown("query parameter", rq.UnknownParameters(), func(name string) string { return model.Suggestion(name, rq.KnownParameters.Names) })
		}
		return err
	}
}

// RejectDryRun is middleware for handlers that have no dry run. It refuses a request that asks for one, in any
// spelling, before the handler makes a real change.
func RejectDryRun(next Handler) Handler {
	return func(rq Request) error {
		for key, value := range rq.Ctx.QueryArgs().All() {
			if plainName(string(key)) == "dryrun" && string(value) != "false" && string(value) != "0" {
				return InvalidField("dry_run", "this operation has no dry run; nothing was changed")
			}
		}
		return next(rq)
	}
}

// FilterParameters lists the query parameters that a client might expect to limit what a write acts on, such as
// ?cluster=, and those that really do.
type FilterParameters struct {
	// Plausible lists the parameters that a client might expect to work. The names are singular, in lower case and
	// without separators, and each matches all its spellings.
	Plausible []string
	// Supported lists the parameters that the handler implements, in their exact spelling.
	Supported []string
}

// RejectUnsupported is middleware that refuses a request with a parameter that is in Plausible but not in Supported. A
// warning would be too late, because the write would already have acted on more than the client meant.
func (n FilterParameters) RejectUnsupported(next Handler) Handler {
	return func(rq Request) error {
		for key := range rq.Ctx.QueryArgs().All() {
			name := strings.TrimSuffix(plainName(string(key)), "s")
			switch {
			case !slices.Contains(n.Plausible, name), slices.Contains(n.Supported, string(key)):
			case slices.Contains(n.Supported, name):
				return InvalidField(name, "query parameter %s must be spelled %s; nothing was changed", Printable(key), name)
			default:
				return InvalidField(Printable(key), "query parameter %s can't narrow this operation; nothing was changed: "+
					"leave it out if you mean all that the path and the body name", Printable(key))
			}
		}
		return next(rq)
	}
}

// UnknownParameters returns the query parameters that the handler has not read.
func (rq Request) UnknownParameters() []string {
	if rq.KnownParameters == nil {
		return nil
	}
	var unknown []string
	for key := range rq.Ctx.QueryArgs().All() {
		if name := string(key); !slices.Contains(rq.KnownParameters.Names, name) {
			unknown = append(unknown, name)
		}
	}
	return unknown
}

// CheckSpelling refuses a parameter that differs from a known one only in letter case and
// separators. Call it after the handler has read all its parameters.
func (rq Request) CheckSpelling() error {
	for _, name := range rq.UnknownParameters() {
		for _, known := range rq.KnownParameters.Names {
			if plainName(name) == plainName(known) {
				return InvalidField(known, "query parameter %s must be spelled %s; nothing was changed", Printable([]byte(name)), known)
			}
		}
	}
	return nil
}

func plainName(name string) string {
	return strings.ToLower(strings.ReplaceAll(strings.ReplaceAll(name, "_", ""), "-", ""))
}

// Values of ?view= for a deployment.
const (
	ViewFull    = "full"
	ViewSummary = "summary"
	ViewYAML    = "yaml"
)

// QueryView reads ?view=, which is one of views; the first is the default.
func (rq Request) QueryView(views ...string) (string, error) {
	const name = "view"
	text, given, err := rq.Query(name)
	if err != nil || !given || text == "" {
		return views[0], err
	}
	for _, view := range views {
		if text == view {
			return view, nil
		}
	}
	return "", InvalidField(name, "query parameter %s must be %s, not %q", name, strings.Join(views, " or "), Printable([]byte(text)))
}
