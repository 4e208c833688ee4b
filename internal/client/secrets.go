package client

import (
	"bytes"
	"net/url"
	"strings"
)

// keepingSecrets asks the server to refuse unknown fields in a package or deployment that names
// Secrets. A node of release 0.7 would otherwise drop them, and run the function without them.
func keepingSecrets(r Request) url.Values {
	// Longer paths below a deployment take the user's own data.
	rest, deployment := strings.CutPrefix(r.Path, Resource(Deployments))
	document := strings.HasPrefix(r.Path, Resource(Packages)) || deployment && strings.Count(rest, "/") <= 1
	// This matches pull_secrets too. It matches no variable, whose value is never a list.
	if !document || !bytes.Contains(r.Body, []byte(`secrets":["`)) {
		return r.Query
	}
	query := clone(r.Query)
	query.Set("strict", "true")
	return query
}
