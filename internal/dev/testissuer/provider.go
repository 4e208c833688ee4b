// Package testissuer is a real OpenID provider on loopback, for tests, in which a user is already
// signed in. Tests can make it unavailable and rotate its keys.
package testissuer

import (
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/zitadel/oidc/v3/example/server/storage"
	"github.com/zitadel/oidc/v3/pkg/oidc"
	"github.com/zitadel/oidc/v3/pkg/op"
)

const (
	// ClientID is the id of the OAuth client through which users sign in.
	ClientID = "oprc-pm"
	// DefaultSubject is the subject claim of the signed-in user.
	DefaultSubject = "id1"
	// keysPath is the path of the provider's JSON Web Key Set.
	keysPath = "/keys"
)

// Provider is a running OpenID provider.
type Provider struct {
	// URL is its issuer URL.
	URL string
	// KeyRequests counts the requests for the provider's key set.
	KeyRequests atomic.Int64
	// Down makes the provider respond with 503 to every request.
	Down atomic.Bool

	// mu guards the fields below.
	mu        sync.Mutex
	keys      map[jose.SignatureAlgorithm]key
	redirects []string
	answers   Behavior
}

// New starts a provider that ends with the test.
func New(t testing.TB) *Provider {
	t.Helper()
	server := httptest.NewUnstartedServer(nil)
	p := &Provider{URL: "http://" + server.Listener.Addr().String(), redirects: []string{"http://127.0.0.1/callback"}}
	p.RotateKeys(t)
	users := storage.NewUserStore(p.URL)
	store := &providerStore{Storage: storage.NewStorageWithClients(users, map[string]*storage.Client{ClientID: storage.NativeClient(ClientID)}), p: p}
	provider, err := op.NewProvider(&op.Config{
		CodeMethodS256: true, GrantTypeRefreshToken: true,
		DeviceAuthorization: op.DeviceAuthorizationConfig{Lifetime: time.Minute, PollInterval: time.Second, UserFormPath: "/device", UserCode: op.UserCodeBase20},
	}, store, op.StaticIssuer(p.URL), op.WithAllowInsecure())
	if err != nil {
		t.Fatalf("make a provider: %v", err)
	}
	pages := http.NewServeMux()
	pages.Handle("/", provider)
	signedIn := op.NewIssuerInterceptor(provider.IssuerFromRequest)
	pages.Handle("/login/username", signedIn.Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id := r.FormValue("authRequestID")
		if err := store.CheckUsernamePassword(users.GetUserByID(DefaultSubject).Username, "verysecure", id); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		http.Redirect(w, r, op.AuthCallbackURL(provider)(r.Context(), id), http.StatusFound)
	})))
	pages.HandleFunc("/device", func(w http.ResponseWriter, r *http.Request) {
		if err := store.CompleteDeviceAuthorization(r.Context(), r.FormValue("user_code"), DefaultSubject); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
		}
	})
	server.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == keysPath {
			p.KeyRequests.Add(1)
		}
		if p.Down.Load() {
			http.Error(w, "out of order", http.StatusServiceUnavailable)
			return
		}
		if !p.refuses(w, r) {
			pages.ServeHTTP(w, r)
		}
	})
	server.Start()
	t.Cleanup(server.Close)
	return p
}

// AllowRedirect allows a URL as the redirect target after sign-in.
func (p *Provider) AllowRedirect(url string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.redirects = append(p.redirects, url)
}

// RotateKeys replaces all keys with new ones.
func (p *Provider) RotateKeys(t testing.TB) {
	t.Helper()
	rsaKey, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	_, edKey, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	signers := map[jose.SignatureAlgorithm]crypto.Signer{
		jose.RS256: rsaKey, jose.RS384: rsaKey, jose.RS512: rsaKey, jose.PS256: rsaKey, jose.PS384: rsaKey, jose.PS512: rsaKey, jose.EdDSA: edKey,
	}
	for algorithm, curve := range map[jose.SignatureAlgorithm]elliptic.Curve{jose.ES256: elliptic.P256(), jose.ES384: elliptic.P384(), jose.ES512: elliptic.P521()} {
		if signers[algorithm], err = ecdsa.GenerateKey(curve, rand.Reader); err != nil {
			t.Fatal(err)
		}
	}
	keys := map[jose.SignatureAlgorithm]key{}
	for algorithm, private := range signers {
		keys[algorithm] = key{id: rand.Text(), algorithm: algorithm, private: private}
	}
	p.mu.Lock()
	p.keys = keys
	p.mu.Unlock()
}

// Sign creates a token with the claims, signed with one of the provider's keys.
func (p *Provider) Sign(t testing.TB, algorithm jose.SignatureAlgorithm, claims string) string {
	t.Helper()
	k := p.key(algorithm)
	return SignWith(t, algorithm, k.private, k.id, claims)
}

// PublicKey returns the public key for an algorithm, and its id.
func (p *Provider) PublicKey(algorithm jose.SignatureAlgorithm) (public crypto.PublicKey, id string) {
	k := p.key(algorithm)
	return k.private.Public(), k.id
}

func (p *Provider) key(algorithm jose.SignatureAlgorithm) key {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.keys[algorithm]
}

// SignWith creates a token signed with the given key.
func SignWith(t testing.TB, algorithm jose.SignatureAlgorithm, private any, id, claims string) string {
	t.Helper()
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: algorithm, Key: jose.JSONWebKey{Key: private, KeyID: id}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	signed, err := signer.Sign([]byte(claims))
	if err != nil {
		t.Fatal(err)
	}
	token, err := signed.CompactSerialize()
	if err != nil {
		t.Fatal(err)
	}
	return token
}

// key implements op.SigningKey; its public half is publicKey.
type key struct {
	id        string
	algorithm jose.SignatureAlgorithm
	private   crypto.Signer
}

func (k key) SignatureAlgorithm() jose.SignatureAlgorithm { return k.algorithm }
func (k key) Key() any                                    { return k.private }
func (k key) ID() string                                  { return k.id }

type publicKey struct{ key }

func (k publicKey) Algorithm() jose.SignatureAlgorithm { return k.algorithm }
func (k publicKey) Use() string                        { return "sig" }
func (k publicKey) Key() any                           { return k.private.Public() }

// providerStore is the store from the library's example, plus the parts that tests change.
type providerStore struct {
	*storage.Storage
	p *Provider
}

func (s *providerStore) SigningKey(context.Context) (op.SigningKey, error) {
	return s.p.key(jose.RS256), nil
}

func (s *providerStore) KeySet(context.Context) ([]op.Key, error) {
	s.p.mu.Lock()
	defer s.p.mu.Unlock()
	var keys []op.Key
	for _, k := range s.p.keys {
		keys = append(keys, publicKey{k})
	}
	return keys, nil
}

func (s *providerStore) GetClientByClientID(ctx context.Context, id string) (op.Client, error) {
	c, err := s.Storage.GetClientByClientID(ctx, id)
	return client{c, s.p}, err
}

// client is a public OAuth client that may use the authorization code flow and the device flow.
type client struct {
	op.Client
	p *Provider
}

func (c client) RedirectURIs() []string {
	c.p.mu.Lock()
	defer c.p.mu.Unlock()
	return append([]string{}, c.p.redirects...)
}

func (client) GrantTypes() []oidc.GrantType {
	return []oidc.GrantType{oidc.GrantTypeCode, oidc.GrantTypeDeviceCode}
}
