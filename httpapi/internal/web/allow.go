package web

import "github.com/oprc/oprc-pm/model"

// AllowedMistakes reads the repeatable query parameter ?allow=. Each value names a likely mistake that the API would
// refuse, and that the client makes on purpose. A value is not split at commas, because it may contain text that the
// user wrote.
func AllowedMistakes(rq Request) model.Allowed {
	const name = "allow"
	if len(rq.Ctx.URI().QueryString()) == 0 {
		return nil
	}
	rq.KnownParameters.Add(name)
	var allowed model.Allowed
	for _, reason := range rq.Ctx.QueryArgs().PeekMulti(name) {
		allowed = append(allowed, string(reason))
	}
	return allowed
}
