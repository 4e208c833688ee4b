package identity

import (
	"bytes"
	"net/url"
)

// Our API and the proxied Kubernetes APIs of all sites share one origin. kubectl follows the links in a site's
// responses and sends its credential along, so a malicious site could direct kubectl to another site or to our API.
// Therefore kubectl's credential is prefixed with the name of the site that it is meant for. The prefix protects a
// misled client, but does not stop someone who steals the credential and removes the prefix.

// AddSitePrefix returns a form of the token that is accepted only by the route to this site's Kubernetes API.
func AddSitePrefix(site, token string) string { return "site~" + url.QueryEscape(site) + "/" + token }

// StripSitePrefix returns the token in a credential that AddSitePrefix made for this site. It returns any other
// credential unchanged.
func StripSitePrefix(site string, credential []byte) []byte {
	return bytes.TrimPrefix(credential, []byte(AddSitePrefix(site, "")))
}
