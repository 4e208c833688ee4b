package identity

import (
	"time"

	"github.com/oprc/oprc-pm/model"
)

const (
	// DefaultLifetime is a token's default lifetime, and MaxLifetime is the longest allowed.
	DefaultLifetime = 90 * 24 * time.Hour
	MaxLifetime     = 10 * 365 * 24 * time.Hour
	// LoginLifetime is the lifetime of the token that a user gets by signing in.
	LoginLifetime = 12 * time.Hour
	// rotationGracePeriod is how long the previous secret stays valid after a rotation.
	rotationGracePeriod = 24 * time.Hour
)

// Issue creates a token. It returns the record to store, and the token itself.
func Issue(name, by string, lifetime time.Duration, now time.Time) (model.AccessToken, string, error) {
	now = now.UTC().Truncate(time.Second)
	t := model.AccessToken{ID: NewID(), Name: name, CreatedAt: now, CreatedBy: by, ExpiresAt: now.Add(lifetime)}
	token, err := NewToken(t.ID)
	if err != nil {
		return t, "", err
	}
	t.Secrets = []model.TokenSecret{{SHA256: HashOf([]byte(token)).String()}}
	return t, token, nil
}

// IssueLogin creates a token that represents a user who signed in.
func IssueLogin(known ExternalUser, now time.Time) (model.AccessToken, string, error) {
	t, token, err := Issue(known.Principal, known.Principal, LoginLifetime, now)
	t.Person, t.Groups = known.Principal, known.Groups
	return t, token, err
}

// Rotate gives a token a new secret, and renews it for its original lifetime. The previous secret
// stays valid for a day and older ones are dropped, so there are never more than two.
func Rotate(t model.AccessToken, now time.Time) (model.AccessToken, string, error) {
	now = now.UTC().Truncate(time.Second)
	lifetime := t.ExpiresAt.Sub(t.CreatedAt)
	if t.RotatedAt != nil {
		lifetime = t.ExpiresAt.Sub(*t.RotatedAt)
	}
	token, err := NewToken(t.ID)
	if err != nil {
		return t, "", err
	}
	secrets := []model.TokenSecret{}
	if n := len(t.Secrets); n > 0 {
		last := t.Secrets[n-1]
		until := now.Add(rotationGracePeriod)
		if t.ExpiresAt.Before(until) {
			until = t.ExpiresAt
		}
		last.ExpiresAt = &until
		secrets = append(secrets, last)
	}
	t.Secrets = append(secrets, model.TokenSecret{SHA256: HashOf([]byte(token)).String()})
	t.ExpiresAt, t.RotatedAt = now.Add(lifetime), &now
	return t, token, nil
}
