package identity

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// expiryWarningPeriod is how long before a token expires the warnings about it begin.
const expiryWarningPeriod = 14 * 24 * time.Hour

// warnsFrom returns when the expiry warnings about a token begin. A token whose whole lifetime is shorter than
// expiryWarningPeriod is meant to expire soon, so it gets no warnings.
func warnsFrom(t model.AccessToken) time.Time {
	from := t.ExpiresAt.Add(-expiryWarningPeriod)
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

// Warning returns the ExpiryWarning of the caller's token if the token expires within two weeks, and otherwise "".
func (c *Caller) Warning(now time.Time) string {
	if now.Before(c.warnsFrom) {
		return ""
	}
	return c.warning
}

// ExpiringTokens returns the tokens that expire within two weeks, according to this node's local state. They are sorted
// by expiry, the earliest first.
func ExpiringTokens(ctx context.Context, store Viewer, now time.Time) (tokens []model.AccessToken, _ error) {
	tokens, err := storage.Query(ctx, store, storage.ReadOptions{Consistency: storage.Stale}, storage.ListTokens)
	tokens = slices.DeleteFunc(tokens, func(t model.AccessToken) bool { return now.Before(warnsFrom(t)) || !now.Before(t.ExpiresAt) })
	slices.SortFunc(tokens, func(a, b model.AccessToken) int { return a.ExpiresAt.Compare(b.ExpiresAt) })
	return tokens, err
}
