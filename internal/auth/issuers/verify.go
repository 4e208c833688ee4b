package issuers

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/go-jose/go-jose/v4"

	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/model"
)

// algorithms lists the accepted signature algorithms. All are asymmetric: with a symmetric one, the
// verification key would be enough to sign.
var algorithms = []jose.SignatureAlgorithm{
	jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512, jose.ES256, jose.ES384, jose.ES512, jose.EdDSA,
}

// verifiedToken is a token whose signature, audience and times are valid.
type verifiedToken struct {
	*oidc.IDToken
	claims map[string]json.RawMessage
}

// verify returns a token's owner and its other claims, if the token is for one of audiences and is
// valid at the given time.
func (i *issuer) verify(ctx context.Context, token string, audiences []string, now time.Time) (identity.ExternalUser, *verifiedToken, error) {
	supported := make([]string, 0, len(algorithms))
	for _, a := range algorithms {
		supported = append(supported, string(a))
	}
	keys := &signatureVerifier{keys: i.keys}
	// Audiences and times are checked below, because the library supports only one audience, and
	// accepts a token five minutes early.
	verifier := oidc.NewVerifier(i.cfg.URL, keys, &oidc.Config{SkipClientIDCheck: true, SkipExpiryCheck: true, SupportedSigningAlgs: supported})
	verified, err := verifier.Verify(ctx, token)
	switch {
	case keys.err != nil:
		return identity.ExternalUser{}, nil, keys.err
	case err != nil:
		return identity.ExternalUser{}, nil, untrustedTokenError("%s", shortened(err.Error()))
	}
	if !slices.ContainsFunc(verified.Audience, func(a string) bool { return slices.Contains(audiences, a) }) {
		return identity.ExternalUser{}, nil, untrustedTokenError("it is for %s (aud), and not for %s", shortened(strings.Join(verified.Audience, ", ")), strings.Join(audiences, " or "))
	}
	var claims map[string]json.RawMessage
	if err := verified.Claims(&claims); err != nil {
		return identity.ExternalUser{}, nil, untrustedTokenError("its claims cannot be read")
	}
	begins, err := instant(claims["nbf"])
	switch {
	case err != nil:
		return identity.ExternalUser{}, nil, untrustedTokenError("nbf is not a time")
	case verified.Expiry.IsZero():
		return identity.ExternalUser{}, nil, untrustedTokenError("it never expires (exp)")
	case !now.Before(verified.Expiry.Add(skew)):
		return identity.ExternalUser{}, nil, untrustedTokenError("it expired at %s", verified.Expiry.UTC().Format(time.RFC3339))
	case now.Add(skew).Before(begins):
		return identity.ExternalUser{}, nil, untrustedTokenError("it is not valid before %s", begins.UTC().Format(time.RFC3339))
	}
	known := identity.ExternalUser{Principal: i.name + ":" + verified.Subject, ExpiresAt: verified.Expiry.Add(skew)}
	if !model.ValidPrincipal(known.Principal) {
		return identity.ExternalUser{}, nil, untrustedTokenError("its subject (sub) is %q, which is not a valid name", shortened(verified.Subject))
	}
	known.Groups, err = i.groups(claims[i.cfg.GroupsClaim])
	return known, &verifiedToken{verified, claims}, err
}

// instant parses seconds since 1970. A missing claim gives the earliest time.
func instant(claim json.RawMessage) (time.Time, error) {
	if len(claim) == 0 {
		return time.Time{}, nil
	}
	var seconds float64
	if err := json.Unmarshal(claim, &seconds); err != nil {
		return time.Time{}, fmt.Errorf("read a time: %w", err)
	}
	return time.Unix(int64(seconds), 0), nil
}

// signatureVerifier is an oidc.KeySet that is used for one token. If the issuer's keys are unavailable, it keeps that
// error, because the oidc library passes on only the error's text.
type signatureVerifier struct {
	keys keySet
	err  error
}

// VerifySignature implements oidc.KeySet.
func (a *signatureVerifier) VerifySignature(ctx context.Context, token string) ([]byte, error) {
	signed, err := jose.ParseSignedCompact(token, algorithms)
	if err != nil {
		return nil, fmt.Errorf("read token: %w", err)
	}
	header := signed.Signatures[0].Header
	for _, find := range []func(context.Context, string) ([]jose.JSONWebKey, error){a.keys.find, a.keys.findNewer} {
		keys, err := find(ctx, header.KeyID)
		if err != nil {
			a.err = err
			return nil, err
		}
		for _, key := range keys {
			if key.Algorithm != "" && key.Algorithm != header.Algorithm {
				continue
			}
			if payload, err := signed.Verify(key.Key); err == nil {
				return payload, nil
			}
		}
	}
	return nil, errors.New("no key of the issuer matches its signature")
}
