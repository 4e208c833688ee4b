package identity

import (
	"context"
	"crypto/subtle"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Caller is a client whose credential was verified.
type Caller struct {
	access.GlobalAccess
	// Principal is the caller's name in grants, and Credential is the id of the credential. Name is
	// human-readable and not unique.
	Principal, Credential, Name string
	// Projects holds the caller's additional rights in single projects.
	Projects map[string]access.Set
	// ExpiresAt is when the credential expires; zero means never.
	ExpiresAt time.Time
	// AccessIndex is the log index of the last change to anyone's rights, as of the time when this caller's rights were
	// looked up.
	AccessIndex uint64
	hash        Hash
	// groups are the caller's groups, according to the external identity provider (the issuer) that identified the
	// caller.
	groups []string
	// owner is true for the owner of the node's data directory, who needs no grants because the owner could change the
	// node's files anyway.
	owner bool
	// stored is true if the credential is a token in the control plane's store, which means that it can be revoked.
	stored bool
	// reverifyAt is when the caller's token must be verified again, if an external identity provider signed it.
	// Otherwise it is zero.
	reverifyAt time.Time
	// warning says when the token expires. It is shown from the time warnsFrom on.
	warning   string
	warnsFrom time.Time
}

// DataDirOwner returns the caller, with all rights, for anyone who can open the Unix socket in the node's data
// directory.
func DataDirOwner(principal string) *Caller {
	return &Caller{GlobalAccess: access.GlobalAccess{Role: model.RoleAdmin, Rights: access.AllRights}, Principal: principal, Credential: "socket", owner: true}
}

// Errors of Authenticate, RecheckInView and Recheck. They reveal nothing about the credential.
var (
	ErrUnknown = errors.New("the token is unknown, or was revoked")
	ErrExpired = errors.New("the token has expired")
)

// IsCredentialRejected reports whether an error rejects the credential, as opposed to a failure to verify it.
func IsCredentialRejected(err error) bool {
	return errors.Is(err, ErrUnknown) || errors.Is(err, ErrExpired) || errors.Is(err, ErrMalformed) || errors.Is(err, ErrUntrustedToken)
}

// Viewer is the part of a storage.Store that an Authenticator uses.
type Viewer = storage.Viewer

// settled is an optional interface of the store. SettledRights returns the access index (the log index of the last
// change of rights) without opening a view of the store, or 0 while rights are being changed. A nonzero result is at
// least as new as the access index in every open view.
type settled interface{ SettledRights() uint64 }

// maxCachedCallers limits how many verified callers are cached.
const maxCachedCallers = 16 << 10

// Authenticator identifies callers by their credentials, looks up their rights, and caches the results.
type Authenticator struct {
	store Viewer
	// settled is the store if it implements the interface settled, and otherwise nil.
	settled settled
	issuers Issuers
	now     func() time.Time

	// mu guards known.
	mu    sync.RWMutex
	known map[Hash]*Caller
}

// NewAuthenticator returns an Authenticator that reads tokens and grants from a store. issuers identify callers that
// have no oprc-pm token, and may be nil.
func NewAuthenticator(store Viewer, issuers Issuers, now func() time.Time) *Authenticator {
	s, _ := store.(settled)
	return &Authenticator{store: store, settled: s, issuers: issuers, now: now, known: map[Hash]*Caller{}}
}

// CachedCaller returns the cached caller for a credential's hash, or nil. The caller's rights may have changed or been
// revoked since it was cached; see RecheckInView.
func (g *Authenticator) CachedCaller(h Hash) *Caller {
	g.mu.RLock()
	c := g.known[h]
	g.mu.RUnlock()
	if c != nil && !c.reverifyAt.IsZero() && !g.now().Before(c.reverifyAt) {
		return nil
	}
	return c
}

func (g *Authenticator) remember(c *Caller) {
	if c.hash == (Hash{}) {
		return // there is no credential hash to cache the caller under
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.known) >= maxCachedCallers {
		clear(g.known)
	}
	// Keep the cached caller if its rights were read from a newer state of the store than those of c.
	if before := g.known[c.hash]; before == nil || before.AccessIndex <= c.AccessIndex {
		g.known[c.hash] = c
	}
}

func (g *Authenticator) forget(h Hash) {
	g.mu.Lock()
	delete(g.known, h)
	g.mu.Unlock()
}

// HasNoAdmin reports whether there are no tokens and no roles yet, as far as this node knows.
func (g *Authenticator) HasNoAdmin(ctx context.Context) bool {
	held, err := storage.Query(ctx, g.store, storage.ReadOptions{Consistency: storage.Stale}, storage.HoldsAccess)
	return err == nil && !held
}

// Authenticate verifies a token against this node's local state. If the token is unknown there, it checks
// the control plane's latest state, because the token may be new.
func (g *Authenticator) Authenticate(ctx context.Context, token string) (c *Caller, err error) {
	if g.issuers != nil && isSigned(token) {
		return g.authenticateJWT(ctx, token)
	}
	id, err := IDOf(token)
	if err != nil {
		return nil, err
	}
	hash := HashOf([]byte(token))
	for _, consistency := range []storage.Consistency{storage.Stale, storage.Linearizable} {
		_, failed := g.store.View(ctx, storage.ReadOptions{Consistency: consistency}, func(r storage.Reader) error {
			c, err = g.verifyStoredToken(r, id, hash)
			if IsCredentialRejected(err) {
				return nil // a result, not a failure of the view
			}
			return err
		})
		if failed != nil {
			return nil, failed
		}
		if !errors.Is(err, ErrUnknown) {
			return c, err
		}
	}
	return nil, err
}

// RecheckInView checks that the caller's credential is still valid, and returns the caller with the rights that are
// stored in the view r. If no rights have changed, it reads at most one key.
func (g *Authenticator) RecheckInView(r storage.Reader, c *Caller) (*Caller, error) {
	if c.owner {
		return c, nil
	}
	if !c.ExpiresAt.IsZero() && !g.now().Before(c.ExpiresAt) {
		g.forget(c.hash)
		return nil, ErrExpired
	}
	if g.settled != nil && c.AccessIndex != 0 && g.settled.SettledRights() == c.AccessIndex {
		return c, nil
	}
	index, err := storage.AccessIndex(r)
	if err != nil || index == c.AccessIndex {
		return c, err
	}
	if c.stored {
		return g.verifyStoredToken(r, c.Credential, c.hash)
	}
	return g.loadRights(r, *c)
}

// Recheck is like RecheckInView, but opens its own view of this node's local state.
func (g *Authenticator) Recheck(ctx context.Context, c *Caller) (now *Caller, err error) {
	if c.owner {
		return c, nil
	}
	_, failed := g.store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) error {
		now, err = g.RecheckInView(r, c)
		return nil
	})
	return now, errors.Join(err, failed)
}

// verifyStoredToken verifies a token in a view.
func (g *Authenticator) verifyStoredToken(r storage.Reader, id string, hash Hash) (*Caller, error) {
	token, there, err := storage.ReadToken(r, id)
	if err != nil {
		return nil, err
	}
	until, known := secretOf(token, hash)
	if !there || !known {
		g.forget(hash)
		return nil, ErrUnknown
	}
	if !g.now().Before(until) {
		g.forget(hash)
		return nil, ErrExpired
	}
	c := Caller{Principal: token.Principal(), Credential: id, ExpiresAt: until, hash: hash, groups: token.Groups, stored: true}
	if token.Person == "" { // a login token has its user's name instead
		c.Name = shortName(token.Name)
	}
	if until.Equal(token.ExpiresAt) { // otherwise the token has a newer secret, and needs no second rotation
		c.warning, c.warnsFrom = ExpiryWarning(token), warnsFrom(token)
	}
	return g.loadRights(r, c)
}

// loadRights looks up an identified caller's rights in a view.
func (g *Authenticator) loadRights(r storage.Reader, c Caller) (*Caller, error) {
	index, err := storage.AccessIndex(r)
	if err != nil {
		return nil, err
	}
	grants, err := storage.ListGrants(r)
	if err != nil {
		return nil, err
	}
	c.GlobalAccess, c.Projects, c.AccessIndex = access.GlobalAccessOf(grants, c.Principal, c.groups...), access.RightsByProject(grants, c.Principal, c.groups...), index
	g.remember(&c)
	return &c, nil
}

// shortName truncates a token's name to storage.MaxFrom bytes, because the name is recorded with each change that is
// made with the token. A token that is configured in auth.grants_file may have a name of any length.
func shortName(name string) string {
	return strings.ToValidUTF8(name[:min(len(name), storage.MaxFrom)], "")
}

// secretOf finds the token's secret with the given hash, and returns its expiry. It compares all
// secrets, each in constant time.
func secretOf(t model.AccessToken, hash Hash) (until time.Time, known bool) {
	shown := []byte(hash.String())
	for _, s := range t.Secrets {
		if subtle.ConstantTimeCompare(shown, []byte(s.SHA256)) != 1 {
			continue
		}
		until, known = t.ExpiresAt, true
		if s.ExpiresAt != nil && s.ExpiresAt.Before(until) {
			until = *s.ExpiresAt
		}
	}
	return until, known
}
