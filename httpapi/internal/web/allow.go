package web

import "github.com/oprc/oprc-pm/model"

// Allowed reads the repeatable query parameter allow, which names the mistakes that the request makes on purpose.
// A value is not split at commas, because its subject is the user's text.
func Allowed(rq Request) model.Allowed {
	const name = "allow"
	if len(rq.Ctx.URI().QueryString()) == 0 {
		return nil
	}
	rq.Asked.Note(name)
	var allowed model.Allowed
	for _, reason := range rq.Ctx.QueryArgs().PeekMulti(name) {
		allowed = append(allowed, string(reason))
	}
	return allowed
}
