package issuers

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/identity"
)

const (
	// maxToken bounds a token, in bytes. Entra's 200 groups make 12 KiB; others have no bound,
	// and longer names.
	maxToken = 64 << 10
	// skew is how far the clock of an issuer may be from ours.
	skew = time.Minute
)

// Set is all issuers that are believed.
type Set struct {
	byURL map[string]*issuer
	now   func() time.Time
}

// issuer is one of them.
type issuer struct {
	name string
	cfg  config.Issuer
	site *site
	keys keySet
}

// New makes the issuers of valid settings. It does no I/O.
func New(settings map[string]config.Issuer, logger *slog.Logger) *Set {
	return newSet(settings, logger, time.Now)
}

func newSet(settings map[string]config.Issuer, logger *slog.Logger, now func() time.Time) *Set {
	s := &Set{byURL: map[string]*issuer{}, now: now}
	for name, cfg := range settings {
		log := logger.With("issuer", name)
		i := &issuer{name: name, cfg: cfg, site: newSite(cfg, log)}
		if cfg.JWKSFile != "" {
			i.keys = newKeyFile(cfg.JWKSFile, log)
		} else {
			i.keys = newRemoteKeys(name, i.site, now, log)
		}
		s.byURL[cfg.URL] = i
	}
	return s
}

// Run keeps the keys fresh until ctx ends, so that they outlast an outage of who gives them.
func (s *Set) Run(ctx context.Context) {
	var running sync.WaitGroup
	for _, i := range s.byURL {
		running.Go(func() { i.keys.run(ctx) })
	}
	running.Wait()
}

// Verify implements identity.Issuers: it finds out whom a token is of that a program shows as
// it is. Errors are identity.ErrDistrusted, or tell that this cannot be found out now.
func (s *Set) Verify(ctx context.Context, token string) (identity.Known, error) {
	i, err := s.issuerOf(token)
	if err != nil {
		return identity.Known{}, err
	}
	known, _, err := i.verify(ctx, token, i.cfg.Audiences, s.now())
	return known, err
}

// issuerOf finds whom a token says it is from, which nobody has verified.
func (s *Set) issuerOf(token string) (*issuer, error) {
	if len(token) > maxToken {
		return nil, distrusted("it is longer than %d bytes", maxToken)
	}
	var claims struct {
		Issuer string `json:"iss"`
	}
	_ = json.Unmarshal(payloadOf(token), &claims) // what cannot be read is from nobody
	if claims.Issuer == "accounts.google.com" {
		claims.Issuer = "https://" + claims.Issuer // Google documents both spellings
	}
	if i := s.byURL[claims.Issuer]; i != nil {
		return i, nil
	}
	return nil, distrusted("its issuer (iss) is %q, which auth.issuers of the node does not name", shortened(claims.Issuer))
}

// payloadOf is what a token says; nil where that cannot be read.
func payloadOf(token string) []byte {
	_, rest, _ := strings.Cut(token, ".")
	payload, _, _ := strings.Cut(rest, ".")
	text, err := base64.RawURLEncoding.DecodeString(payload)
	if err != nil {
		return nil
	}
	return text
}

// distrusted says what is wrong with a token; who shows it may know all that is in it.
func distrusted(format string, args ...any) error {
	return fmt.Errorf("%w: "+format, append([]any{identity.ErrDistrusted}, args...)...)
}

// shortened keeps messages readable, whatever a token says.
func shortened(text string) string {
	const limit = 200
	if len(text) > limit {
		return strings.ToValidUTF8(text[:limit], "") + "…"
	}
	return text
}
