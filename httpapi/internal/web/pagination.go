package web

import (
	"encoding/base64"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/storage"
)

// page is the part of a list that a client asks for.
type page struct {
	// from is the document name at which the page starts. Lists are sorted by name.
	from string
	// skip is how many items to leave out first.
	skip int
	// limit applies only if limited is set.
	limit   int
	limited bool
}

// page reads ?limit=, ?offset= and ?cursor=. The limit is capped at Config.MaxPageSize multiplied by the factor others.
func (rq Request) page(others int) (page, error) {
	var p page
	limit, given, err := rq.QueryCount("limit")
	if err != nil {
		return p, err
	}
	switch {
	case given:
		p.limit, p.limited = min(limit, others*rq.Node.Config.MaxPageSize), true
	case rq.Node.Config.DefaultPageSize > 0:
		p.limit, p.limited = rq.Node.Config.DefaultPageSize, true
	}
	if p.skip, _, err = rq.QueryCount("offset"); err != nil {
		return p, err
	}
	cursor, given, err := rq.Query("cursor")
	if err != nil || !given {
		return p, err
	}
	last, ok := decodeCursor(cursor)
	if !ok {
		return p, InvalidField("cursor", "query parameter cursor was not issued by this service")
	}
	p.from = storage.After(last)
	return p, nil
}

// cursorVersion begins every cursor, so that the cursor format can change.
const cursorVersion = "1:"

func encodeCursor(last string) string {
	return base64.RawURLEncoding.EncodeToString([]byte(cursorVersion + last))
}

func decodeCursor(cursor string) (last string, ok bool) {
	raw, err := base64.RawURLEncoding.Strict().DecodeString(cursor)
	if err != nil {
		return "", false
	}
	last, ok = strings.CutPrefix(string(raw), cursorVersion)
	return last, ok && CheckName(last) == ""
}

// linkNext adds the link to the next page.
func (rq Request) linkNext(last string) {
	args := fasthttp.AcquireArgs()
	defer fasthttp.ReleaseArgs(args)
	rq.Ctx.QueryArgs().CopyTo(args)
	args.Del("offset")
	args.Set("cursor", encodeCursor(last))
	rq.Ctx.Response.Header.Set(headerLink, "<"+rq.PathPrefix()+string(rq.Ctx.URI().PathOriginal())+"?"+string(args.QueryString())+`>; rel="next"`)
}
