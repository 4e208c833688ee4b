package identity

import (
	"bytes"
	"net/url"
)

// All sites and our API share one origin, and kubectl follows the links in a site's answers with its credential. So
// that credential names its site. The name guards against a misled client, but not against a thief, who can remove it.

// ForSite returns the form of a token that only the route to this site's Kubernetes takes.
func ForSite(site, token string) string { return "site~" + url.QueryEscape(site) + "/" + token }

// AtSite returns the token in a credential for this site. It leaves any other credential as it is.
func AtSite(site string, credential []byte) []byte {
	return bytes.TrimPrefix(credential, []byte(ForSite(site, "")))
}
