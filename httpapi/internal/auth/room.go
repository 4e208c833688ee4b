// Package auth decides who calls and what the caller may do. It authenticates requests, limits each
// caller's share, writes the audit log, and serves the routes of logins, tokens, grants and projects.
package auth

// Room holds the state that the checks of callers keep between requests.
type Room struct {
	observed observedRefusals
	// Shares holds what each caller uses.
	Shares *shares
}

// NewRoom returns a Room that knows no caller yet.
func NewRoom() *Room { return &Room{Shares: newShares()} }
