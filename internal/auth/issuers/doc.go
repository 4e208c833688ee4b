// Package issuers authenticates callers through external identity providers: OpenID providers and the issuers of
// Kubernetes service accounts, as configured in auth.issuers. It verifies the tokens that they sign, and caches their
// keys.
//
// A Set is safe for concurrent use. Only Set.Run works in the background. Everything works without Run, but then keys
// are fetched while a caller waits.
package issuers
