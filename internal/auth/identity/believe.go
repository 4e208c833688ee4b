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

// Issuers identify users by the tokens that they signed for them.
type Issuers interface {
	// Verify returns the owner of a token. Any error other than ErrDistrusted means that the token
	// cannot be verified right now.
	Verify(ctx context.Context, token string) (Known, error)
}

// Known is a user that an issuer has identified.
type Known struct {
	// Principal and Groups begin with the issuer's name.
	Principal string
	Groups    []string
	// Until is when the issuer's token expires.
	Until time.Time
}

// ErrDistrusted is returned for an external token that is not trusted.
var ErrDistrusted = errors.New("the token is not accepted")

// belief is how long a verified token is trusted before it is checked against the issuer's keys
// again, because a key may have been withdrawn.
const belief = 10 * time.Minute

// isSigned reports whether a text may be a signed token (JWT): three parts, the first of which is a
// JSON object.
func isSigned(token string) bool {
	return strings.HasPrefix(token, "ey") && strings.Count(token, ".") == 2
}

// believe identifies a caller by an issuer's token.
func (g *Guard) believe(ctx context.Context, token string) (*Caller, error) {
	known, err := g.issuers.Verify(ctx, token)
	if err != nil {
		return nil, err
	}
	hash := HashOf([]byte(token))
	who := Caller{
		Principal: known.Principal, groups: known.Groups, Until: known.Until, believedUntil: g.now().Add(belief), hash: hash,
		// The token's id in records reveals nothing, but anyone who has the token can compute the
		// id and search for it.
		Credential: "jwt:" + hash.String()[:idLength],
	}
	return g.admit(ctx, who)
}

// Person returns a user who has just signed in, with that user's rights.
func (g *Guard) Person(ctx context.Context, known Known) (*Caller, error) {
	return g.admit(ctx, Caller{Principal: known.Principal, groups: known.Groups, Until: known.Until})
}

// Certified identifies a caller by a client certificate, which must already be verified. It returns
// nil if the certificate names nobody.
func (g *Guard) Certified(ctx context.Context, cert *x509.Certificate) (*Caller, error) {
	principal := "cert:" + cert.Subject.CommonName
	if !model.ValidPrincipal(principal) {
		return nil, nil
	}
	hash := HashOf(cert.Raw)
	if known := g.Known(hash); known != nil {
		return g.Current(ctx, known)
	}
	return g.admit(ctx, Caller{Principal: principal, Until: cert.NotAfter, Credential: cert.SerialNumber.Text(serialBase), hash: hash})
}

// serialBase is the base in which other programs print certificate serial numbers.
const serialBase = 16

// admit looks up a caller's rights in this node's local state.
func (g *Guard) admit(ctx context.Context, who Caller) (c *Caller, err error) {
	return storage.Query(ctx, g.store, storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) (*Caller, error) { return g.judge(r, who) })
}
