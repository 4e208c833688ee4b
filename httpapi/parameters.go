package httpapi

import (
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// askedParameters are the query parameters that a handler has read. Any other parameter has no
// effect, and a client that misspells its request for a dry run must not cause a real change.
type askedParameters struct{ names []string }

func (a *askedParameters) note(name string) {
	if a != nil && !slices.Contains(a.names, name) {
		a.names = append(a.names, name)
	}
}

// understood tracks which parameters a handler reads, and lists the others in the response.
func understood(next handler) handler {
	return func(s *Server, rq request) error {
		if len(rq.ctx.URI().QueryString()) > 0 {
			rq.asked = &askedParameters{}
		}
		err := next(s, rq)
		if err == nil {
			rq.warnUnknown("query parameter", rq.unknownParameters(), func(name string) string { return model.Suggestion(name, rq.asked.names) })
		}
		return err
	}
}

// withoutDryRun refuses a request for a dry run, in any spelling, before the handler makes a real
// change.
func withoutDryRun(next handler) handler {
	return func(s *Server, rq request) error {
		for key, value := range rq.ctx.QueryArgs().All() {
			if plainName(string(key)) == "dryrun" && string(value) != "false" && string(value) != "0" {
				return invalidField("dry_run", "this operation has no dry run; nothing was changed")
			}
		}
		return next(s, rq)
	}
}

func (rq request) unknownParameters() []string {
	if rq.asked == nil {
		return nil
	}
	var unknown []string
	for key := range rq.ctx.QueryArgs().All() {
		if name := string(key); !slices.Contains(rq.asked.names, name) {
			unknown = append(unknown, name)
		}
	}
	return unknown
}

// checkSpelling refuses a parameter that differs from a known one only in letter case and
// separators. Call it after the handler has read all its parameters.
func (rq request) checkSpelling() error {
	for _, name := range rq.unknownParameters() {
		for _, known := range rq.asked.names {
			if plainName(name) == plainName(known) {
				return invalidField(known, "query parameter %s must be spelled %s; nothing was changed", printable([]byte(name)), known)
			}
		}
	}
	return nil
}

func plainName(name string) string {
	return strings.ToLower(strings.ReplaceAll(strings.ReplaceAll(name, "_", ""), "-", ""))
}
