package identity

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// notice is how long before its end a token causes warnings.
const notice = 14 * 24 * time.Hour

// warnsFrom returns when the warnings about a token begin. A token that was issued for less than that period is meant
// to end soon, so it gets none.
func warnsFrom(t model.AccessToken) time.Time {
	from := t.ExpiresAt.Add(-notice)
	if !from.After(t.CreatedAt) || t.RotatedAt != nil && !from.After(*t.RotatedAt) {
		return t.ExpiresAt
	}
	return from
}

// ExpiryWarning says when a token expires, and how to renew it.
func ExpiryWarning(t model.AccessToken) string {
	step := "an admin renews it with oprc-pm token rotate " + t.ID
	if t.ManagedBy == model.ManagedByConfig {
		step = "replace it in the grants file with one from oprc-pm token create --grants-file"
	}
	return fmt.Sprintf("token %s (%s) expires on %s; %s", t.ID, shortName(t.Name), t.ExpiresAt.UTC().Format("2006-01-02 15:04 UTC"), step)
}

// Warning returns the ExpiryWarning of the caller's token in its last two weeks, and otherwise "".
func (c *Caller) Warning(now time.Time) string {
	if now.Before(c.warnsFrom) {
		return ""
	}
	return c.warning
}

// Expiring returns the tokens that are in their last two weeks, as far as this node knows. The first expires first.
func Expiring(ctx context.Context, store Viewer, now time.Time) (tokens []model.AccessToken, _ error) {
	tokens, err := storage.Query(ctx, store, storage.ReadOptions{Consistency: storage.Stale}, storage.ListTokens)
	tokens = slices.DeleteFunc(tokens, func(t model.AccessToken) bool { return now.Before(warnsFrom(t)) || !now.Before(t.ExpiresAt) })
	slices.SortFunc(tokens, func(a, b model.AccessToken) int { return a.ExpiresAt.Compare(b.ExpiresAt) })
	return tokens, err
}
