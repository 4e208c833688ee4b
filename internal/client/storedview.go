package client

import (
	"net/http"
	"net/url"
	"strings"
)

// asStored returns the query for r, with ?view=full added if r reads deployments, so that they come in their stored
// form. Without that parameter, a server that imitates the platform's legacy package manager fills in each deployment's
// current state. Applying such a document again would pin the deployment to its current clusters.
func asStored(r Request) url.Values {
	rest, ours := strings.CutPrefix(r.Path, APIPath(Deployments))
	rest = strings.TrimPrefix(rest, "/")
	if !ours || r.Method != http.MethodGet || strings.Contains(rest, "/") || r.Query.Has("view") {
		return r.Query
	}
	query := clone(r.Query)
	query.Set("view", "full")
	return query
}
