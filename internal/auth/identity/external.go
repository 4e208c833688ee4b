package identity

import (
	"context"
	"crypto/x509"
	"errors"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Issuers verifies the tokens that external identity providers have signed for their users.
type Issuers interface {
	// Verify returns the owner of a token. Any error other than ErrUntrustedToken means that the token
	// cannot be verified right now.
	Verify(ctx context.Context, token string) (ExternalUser, error)
}

// ExternalUser is a user that an external identity provider (an issuer) has identified.
type ExternalUser struct {
	// Principal and Groups begin with the issuer's name.
	Principal string
	Groups    []string
	// ExpiresAt is when the issuer's token expires.
	ExpiresAt time.Time
}

// ErrUntrustedToken is returned for an external token that is not trusted.
var ErrUntrustedToken = errors.New("the token is not accepted")

// reverifyInterval is how long a verified token is trusted before it is checked against the issuer's keys
// again, because a key may have been withdrawn.
const reverifyInterval = 10 * time.Minute

// isSigned reports whether a text may be a signed token (JWT): three parts, the first of which is a
// JSON object.
func isSigned(token string) bool {
	return strings.HasPrefix(token, "ey") && strings.Count(token, ".") == 2
}

// authenticateJWT identifies a caller by an issuer's token.
func (g *Authenticator) authenticateJWT(ctx context.Context, token string) (*Caller, error) {
	known, err := g.issuers.Verify(ctx, token)
	if err != nil {
		return nil, err
	}
	hash := HashOf([]byte(token))
	who := Caller{
		Principal: known.Principal, groups: known.Groups, ExpiresAt: known.ExpiresAt, reverifyAt: g.now().Add(reverifyInterval), hash: hash,
		// The credential id, which appears in audit records, is a prefix of the token's hash. It does not reveal the
		// token, but anyone who has the token can compute the id and search for it.
		Credential: "jwt:" + hash.String()[:idLength],
	}
	return g.loadLocalRights(ctx, who)
}

// CallerForUser returns the Caller, with its rights, for a user who has just signed in at an issuer.
func (g *Authenticator) CallerForUser(ctx context.Context, known ExternalUser) (*Caller, error) {
	return g.loadLocalRights(ctx, Caller{Principal: known.Principal, groups: known.Groups, ExpiresAt: known.ExpiresAt})
}

// AuthenticateCertificate identifies a caller by a client certificate, which must already be verified. It returns
// nil if the certificate names nobody.
func (g *Authenticator) AuthenticateCertificate(ctx context.Context, cert *x509.Certificate) (*Caller, error) {
	principal := "cert:" + cert.Subject.CommonName
	if !model.ValidPrincipal(principal) {
		return nil, nil
	}
	hash := HashOf(cert.Raw)
	if known := g.CachedCaller(hash); known != nil {
		return g.Recheck(ctx, known)
	}
	return g.loadLocalRights(ctx, Caller{Principal: principal, ExpiresAt: cert.NotAfter, Credential: cert.SerialNumber.Text(serialBase), hash: hash})
}

// serialBase is the base in which other programs print certificate serial numbers.
const serialBase = 16

// loadLocalRights looks up a caller's rights in this node's local state.
func (g *Authenticator) loadLocalRights(ctx context.Context, who Caller) (c *Caller, err error) {
	return storage.Query(ctx, g.store, storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) (*Caller, error) { return g.loadRights(r, who) })
}
