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
	access.Holder
	// Principal is the caller's name in grants, and Credential is the id of the credential. Name is
	// human-readable and not unique.
	Principal, Credential, Name string
	// Projects holds the caller's additional rights in single projects.
	Projects map[string]access.Set
	// Until is when the credential expires; zero means never.
	Until time.Time
	// Index is the access index at which the rights were determined.
	Index uint64
	hash  Hash
	// groups are the caller's groups, according to the issuer.
	groups []string
	// owner is true for a caller who needs no grants, because that caller could change the files
	// anyway.
	owner bool
	// stored is true if the token is stored here, and can be revoked.
	stored bool
	// believedUntil is when the issuer's token must be verified again. It is zero if the caller has
	// no issuer.
	believedUntil time.Time
	// warning is about the token's end, and is due from warnsFrom on.
	warning   string
	warnsFrom time.Time
}

// Owner returns the caller for anyone who can open a socket in the data directory.
func Owner(principal string) *Caller {
	return &Caller{Holder: access.Holder{Role: model.RoleAdmin, Rights: access.Everything}, Principal: principal, Credential: "socket", owner: true}
}

// Errors of Find, Renewed and Current. They reveal nothing about the credential.
var (
	ErrUnknown = errors.New("the token is unknown, or was revoked")
	ErrExpired = errors.New("the token has expired")
)

// Refused reports whether an error rejects the credential, as opposed to a failure to verify it.
func Refused(err error) bool {
	return errors.Is(err, ErrUnknown) || errors.Is(err, ErrExpired) || errors.Is(err, ErrMalformed) || errors.Is(err, ErrDistrusted)
}

// Viewer is the part of a storage.Store that a Guard reads.
type Viewer = storage.Viewer

// settled is a Viewer that knows the index of the last change of rights, without opening a view. It
// returns 0 while rights are changing. Any other index is at least as new as that of every open
// view.
type settled interface{ SettledRights() uint64 }

// maxKnown limits how many verified callers are cached.
const maxKnown = 16 << 10

// Guard identifies callers by their tokens.
type Guard struct {
	store Viewer
	// settled is the store if it implements that interface, and otherwise nil.
	settled settled
	issuers Issuers
	now     func() time.Time

	// mu guards known.
	mu    sync.RWMutex
	known map[Hash]*Caller
}

// NewGuard returns a guard over a store's access data. issuers identify callers that have no
// oprc-pm token, and may be nil.
func NewGuard(store Viewer, issuers Issuers, now func() time.Time) *Guard {
	s, _ := store.(settled)
	return &Guard{store: store, settled: s, issuers: issuers, now: now, known: map[Hash]*Caller{}}
}

// Known returns the cached caller for a credential, or nil. The caller's rights may have changed or
// been revoked since; see Renewed.
func (g *Guard) Known(h Hash) *Caller {
	g.mu.RLock()
	c := g.known[h]
	g.mu.RUnlock()
	if c != nil && !c.believedUntil.IsZero() && !g.now().Before(c.believedUntil) {
		return nil
	}
	return c
}

func (g *Guard) remember(c *Caller) {
	if c.hash == (Hash{}) {
		return // there is no credential hash to cache the caller under
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.known) >= maxKnown {
		clear(g.known)
	}
	// An older view must not overwrite a newer result.
	if before := g.known[c.hash]; before == nil || before.Index <= c.Index {
		g.known[c.hash] = c
	}
}

func (g *Guard) forget(h Hash) {
	g.mu.Lock()
	delete(g.known, h)
	g.mu.Unlock()
}

// HasNoAdmin reports whether there are no tokens and no roles yet, as far as this node knows.
func (g *Guard) HasNoAdmin(ctx context.Context) bool {
	held, err := storage.Query(ctx, g.store, storage.ReadOptions{Consistency: storage.Stale}, storage.HoldsAccess)
	return err == nil && !held
}

// Find verifies a token against this node's local state. If the token is unknown there, it checks
// the control plane's latest state, because the token may be new.
func (g *Guard) Find(ctx context.Context, token string) (c *Caller, err error) {
	if g.issuers != nil && isSigned(token) {
		return g.believe(ctx, token)
	}
	id, err := IDOf(token)
	if err != nil {
		return nil, err
	}
	hash := HashOf([]byte(token))
	for _, consistency := range []storage.Consistency{storage.Stale, storage.Linearizable} {
		_, failed := g.store.View(ctx, storage.ReadOptions{Consistency: consistency}, func(r storage.Reader) error {
			c, err = g.look(r, id, hash)
			if Refused(err) {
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

// Renewed returns the caller with the rights found in a view. If no rights have changed, it reads
// at most one key.
func (g *Guard) Renewed(r storage.Reader, c *Caller) (*Caller, error) {
	if c.owner {
		return c, nil
	}
	if !c.Until.IsZero() && !g.now().Before(c.Until) {
		g.forget(c.hash)
		return nil, ErrExpired
	}
	if g.settled != nil && c.Index != 0 && g.settled.SettledRights() == c.Index {
		return c, nil
	}
	index, err := storage.AccessIndex(r)
	if err != nil || index == c.Index {
		return c, err
	}
	if c.stored {
		return g.look(r, c.Credential, c.hash)
	}
	return g.judge(r, *c)
}

// Current is like Renewed, but uses this node's local state.
func (g *Guard) Current(ctx context.Context, c *Caller) (now *Caller, err error) {
	if c.owner {
		return c, nil
	}
	_, failed := g.store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) error {
		now, err = g.Renewed(r, c)
		return nil
	})
	return now, errors.Join(err, failed)
}

// look verifies a token in a view.
func (g *Guard) look(r storage.Reader, id string, hash Hash) (*Caller, error) {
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
	c := Caller{Principal: token.Principal(), Credential: id, Until: until, hash: hash, groups: token.Groups, stored: true}
	if token.Person == "" { // a login token has its user's name instead
		c.Name = shortName(token.Name)
	}
	if until.Equal(token.ExpiresAt) { // otherwise the token has a newer secret, and needs no second rotation
		c.warning, c.warnsFrom = ExpiryWarning(token), warnsFrom(token)
	}
	return g.judge(r, c)
}

// judge looks up an identified caller's rights in a view.
func (g *Guard) judge(r storage.Reader, c Caller) (*Caller, error) {
	index, err := storage.AccessIndex(r)
	if err != nil {
		return nil, err
	}
	grants, err := storage.ListGrants(r)
	if err != nil {
		return nil, err
	}
	c.Holder, c.Projects, c.Index = access.Holds(grants, c.Principal, c.groups...), access.InProjects(grants, c.Principal, c.groups...), index
	g.remember(&c)
	return &c, nil
}

// shortName shortens a token's name for the records of its changes. A name from a file may have any
// length.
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
