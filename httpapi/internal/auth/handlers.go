// Package auth decides who calls and what the caller may do. It authenticates requests, enforces each caller's rate and
// concurrency limits, writes the audit log, and serves the routes of logins, tokens, grants and projects.
package auth

// Handlers holds the state that authentication and rate limiting keep between requests.
type Handlers struct {
	observed observedRefusals
	// CallerUsage tracks each caller's request rate and concurrent requests.
	CallerUsage *shares
}

// NewHandlers returns Handlers that track no caller yet.
func NewHandlers() *Handlers { return &Handlers{CallerUsage: newShares()} }
