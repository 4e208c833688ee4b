package issuers

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/internal/config"
)

const (
	// maxToken limits a token's size, in bytes. Microsoft Entra puts up to 200 groups in a token, which takes 12 KiB.
	// Other issuers have longer group names, and no limit on their number.
	maxToken = 64 << 10
	// skew is how far an issuer's clock may differ from ours.
	skew = time.Minute
)

// Set holds all trusted issuers.
type Set struct {
	byURL map[string]*issuer
	now   func() time.Time
}

// issuer is one trusted issuer.
type issuer struct {
	name     string
	cfg      config.Issuer
	endpoint *issuerEndpoint
	keys     keySet
}

// New builds the issuers from settings, which must be valid. It does no I/O.
func New(settings map[string]config.Issuer, logger *slog.Logger) *Set {
	return newSet(settings, logger, time.Now)
}

func newSet(settings map[string]config.Issuer, logger *slog.Logger, now func() time.Time) *Set {
	s := &Set{byURL: map[string]*issuer{}, now: now}
	for name, cfg := range settings {
		log := logger.With("issuer", name)
		i := &issuer{name: name, cfg: cfg, endpoint: newIssuerEndpoint(cfg, log)}
		if cfg.JWKSFile != "" {
			i.keys = newKeyFile(cfg.JWKSFile, log)
		} else {
			i.keys = newRemoteKeys(name, i.endpoint, now, log)
		}
		s.byURL[cfg.URL] = i
	}
	return s
}

// Names returns the names of the issuers, sorted.
func (s *Set) Names() []string {
	var names []string
	for _, i := range s.byURL {
		names = append(names, i.name)
	}
	slices.Sort(names)
	return names
}

// Run refreshes the issuers' signing keys until ctx is done, so that recent keys are cached if an issuer becomes
// unreachable.
func (s *Set) Run(ctx context.Context) {
	var running sync.WaitGroup
	for _, i := range s.byURL {
		running.Go(func() { i.keys.run(ctx) })
	}
	running.Wait()
}

// Verify implements identity.Issuers: it returns the owner of a token that a program sends with its request, without
// signing in first. Any error other than identity.ErrUntrustedToken means that the token cannot be verified right now.
func (s *Set) Verify(ctx context.Context, token string) (identity.ExternalUser, error) {
	i, err := s.issuerOf(token)
	if err != nil {
		return identity.ExternalUser{}, err
	}
	known, _, err := i.verify(ctx, token, i.cfg.Audiences, s.now())
	return known, err
}

// issuerOf returns the issuer that a token claims to come from. The claim is not verified yet.
func (s *Set) issuerOf(token string) (*issuer, error) {
	if len(token) > maxToken {
		return nil, untrustedTokenError("it is longer than %d bytes", maxToken)
	}
	var claims struct {
		Issuer string `json:"iss"`
	}
	_ = json.Unmarshal(payloadOf(token), &claims) // an unreadable token has no issuer
	if claims.Issuer == "accounts.google.com" {
		claims.Issuer = "https://" + claims.Issuer // Google documents both spellings
	}
	if i := s.byURL[claims.Issuer]; i != nil {
		return i, nil
	}
	return nil, untrustedTokenError("its issuer (iss) is %q, which is not in the node's auth.issuers", shortened(claims.Issuer))
}

// payloadOf returns a token's payload, or nil if it is unreadable.
func payloadOf(token string) []byte {
	_, rest, _ := strings.Cut(token, ".")
	payload, _, _ := strings.Cut(rest, ".")
	text, err := base64.RawURLEncoding.DecodeString(payload)
	if err != nil {
		return nil
	}
	return text
}

// untrustedTokenError returns an error that describes what is wrong with a token. The message may quote the token's
// content, because it goes to the client that sent the token.
func untrustedTokenError(format string, args ...any) error {
	return fmt.Errorf("%w: "+format, append([]any{identity.ErrUntrustedToken}, args...)...)
}

// shortened truncates text from a token, so that messages stay readable.
func shortened(text string) string {
	const limit = 200
	if len(text) > limit {
		return strings.ToValidUTF8(text[:limit], "") + "…"
	}
	return text
}
