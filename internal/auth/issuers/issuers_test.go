package issuers

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/dev/testissuer"
	"github.com/oprc/oprc-pm/model"
)

// world is a provider, and a node that believes it, with a clock of its own.
type world struct {
	testing.TB
	*testissuer.Provider
	*Set
	mu  sync.Mutex // guards now
	now time.Time
}

func newWorld(t testing.TB, change func(*config.Issuer)) *world {
	w := &world{TB: t, Provider: testissuer.New(t), now: time.Now()}
	cfg := config.DefaultIssuer()
	cfg.URL, cfg.Audiences = w.URL, []string{"other", "oprc-pm-api"}
	if change != nil {
		change(&cfg)
	}
	settings := config.DefaultConfig()
	settings.Auth.Issuers = map[string]config.Issuer{"corp": cfg}
	if err := settings.Validate(); err != nil {
		t.Fatal(err)
	}
	w.Set = newSet(settings.Auth.Issuers, slog.New(slog.DiscardHandler), func() time.Time {
		w.mu.Lock()
		defer w.mu.Unlock()
		return w.now
	})
	return w
}

func (w *world) pass(d time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.now = w.now.Add(d)
}

// claims of a service account, with changes; null takes one away.
func (w *world) claims(changes string) string {
	w.Helper()
	all := map[string]any{}
	base := fmt.Sprintf(`{"iss":%q,"sub":"system:serviceaccount:shop:ci","aud":["oprc-pm-api"],"exp":%d,"groups":["staff","ops"]}`, w.URL, w.now.Add(time.Hour).Unix())
	for _, text := range []string{base, changes} {
		if err := json.Unmarshal([]byte(text), &all); text != "" && err != nil {
			w.Fatal(err)
		}
	}
	for name, value := range all {
		if value == nil {
			delete(all, name)
		}
	}
	text, err := json.Marshal(all)
	if err != nil {
		w.Fatal(err)
	}
	return string(text)
}

func (w *world) accepted(token string) identity.ExternalUser {
	w.Helper()
	known, err := w.Verify(w.Context(), token)
	if err != nil {
		w.Errorf("a good token is refused: %v", err)
	}
	return known
}

func (w *world) refused(what, token, says string) {
	w.Helper()
	if known, err := w.Verify(w.Context(), token); !identity.IsCredentialRejected(err) || !strings.Contains(err.Error(), says) {
		w.Errorf("%s: %+v, %v; want a refusal with %q", what, known, err, says)
	}
}

// TestTokensOfPrograms: identity and group claims are accepted with every algorithm.
func TestTokensOfPrograms(t *testing.T) {
	t.Parallel()
	w := newWorld(t, nil)
	for _, algorithm := range []jose.SignatureAlgorithm{"RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA"} {
		got := w.accepted(w.Sign(t, algorithm, w.claims("")))
		want := identity.ExternalUser{Principal: "corp:system:serviceaccount:shop:ci", Groups: []string{"corp:staff", "corp:ops"}, ExpiresAt: time.Unix(w.now.Add(time.Hour).Unix(), 0).Add(skew)}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", algorithm, diff)
		}
	}
	if asked := w.KeyRequests.Load(); asked != 1 {
		t.Errorf("the keys were fetched %d times, want once", asked)
	}
	if got := w.accepted(w.Sign(t, jose.ES256, w.claims(`{"groups":"one","aud":"other"}`))); len(got.Groups) != 1 || got.Groups[0] != "corp:one" {
		t.Errorf("a single group: %v", got.Groups)
	}
}

// TestClaimsThatAreRefused: each with the reason, so that who sent it can mend it.
func TestClaimsThatAreRefused(t *testing.T) {
	t.Parallel()
	w := newWorld(t, nil)
	at := func(d time.Duration) int64 { return w.now.Add(d).Unix() }
	for what, c := range map[string]struct{ claims, says string }{
		"another audience":     {`{"aud":["oprc-pm"]}`, "it is for oprc-pm (aud)"},
		"a part of the name":   {`{"aud":"oprc-pm-api-2"}`, "(aud)"},
		"no audience":          {`{"aud":null}`, "(aud)"},
		"another issuer":       {`{"iss":"https://elsewhere.example.com"}`, "auth.issuers"},
		"the issuer with more": {`{"iss":"` + w.URL + `/"}`, "auth.issuers"},
		"no issuer":            {`{"iss":null}`, "auth.issuers"},
		"expired":              {fmt.Sprintf(`{"exp":%d}`, at(-61*time.Second)), "expired at"},
		"without an end":       {`{"exp":null}`, "never expires"},
		"not yet":              {fmt.Sprintf(`{"nbf":%d}`, at(90*time.Second)), "not valid before"},
		"nobody":               {`{"sub":null}`, "(sub)"},
		"a name of two lines":  {`{"sub":"a\nb"}`, "(sub)"},
		"groups of no names":   {`{"groups":{"a":1}}`, "groups"},
	} {
		w.refused(what, w.Sign(t, jose.RS256, w.claims(c.claims)), c.says)
	}
	for _, almost := range []string{fmt.Sprintf(`{"exp":%d}`, at(-50*time.Second)), fmt.Sprintf(`{"nbf":%d}`, at(50*time.Second))} {
		w.accepted(w.Sign(t, jose.RS256, w.claims(almost)))
	}
	w.refused("too long", w.Sign(t, jose.RS256, w.claims(`{"x":"`+strings.Repeat("x", maxToken)+`"}`)), "longer than")
}

// TestSignaturesThatAreRefused: whoever has public keys only can sign nothing.
func TestSignaturesThatAreRefused(t *testing.T) {
	t.Parallel()
	w := newWorld(t, nil)
	good := w.Sign(t, jose.RS256, w.claims(""))
	w.accepted(good)
	public, id := w.PublicKey(jose.RS256)
	der, err := x509.MarshalPKIXPublicKey(public)
	if err != nil {
		t.Fatal(err)
	}
	other := testissuer.New(t)
	encode := base64.RawURLEncoding.EncodeToString
	parts := strings.Split(good, ".")
	for what, token := range map[string]string{
		"none":                      encode([]byte(`{"alg":"none"}`)) + "." + encode([]byte(w.claims(""))) + ".",
		"none with the key's id":    encode([]byte(`{"alg":"none","kid":"`+id+`"}`)) + "." + encode([]byte(w.claims(""))) + ".",
		"HS256 with the public key": testissuer.SignWith(t, jose.HS256, der, id, w.claims("")),
		"keys of somebody else":     other.Sign(t, jose.RS256, w.claims("")),
		"HS512 with the public key": testissuer.SignWith(t, jose.HS512, der, id, w.claims("")),
		"other claims":              parts[0] + "." + encode([]byte(w.claims(`{"sub":"root"}`))) + "." + parts[2],
		"no signature":              parts[0] + "." + parts[1] + ".",
	} {
		w.refused(what, token, "not accepted")
	}
}

// TestRotationAndOutage: new keys are found at once, but unknown callers cannot force constant
// refetches. Known keys stay valid for a day while the issuer is down. After that, a token that may
// be valid is not rejected as invalid.
func TestRotationAndOutage(t *testing.T) {
	t.Parallel()
	w := newWorld(t, nil)
	before := w.Sign(t, jose.RS256, w.claims(`{"exp":99999999999}`))
	w.accepted(before)
	w.RotateKeys(t)
	after := w.Sign(t, jose.RS256, w.claims(`{"exp":99999999999}`))
	w.refused("a key that came a moment ago", after, "no key")
	w.pass(minFetchInterval)
	w.accepted(after)
	w.refused("a withdrawn key", before, "no key")
	asked := w.KeyRequests.Load()
	for range 20 {
		w.refused("a withdrawn key", before, "no key")
	}
	if got := w.KeyRequests.Load(); got != asked {
		t.Errorf("a key that does not exist made us ask %d times", got-asked)
	}

	w.Down.Store(true)
	w.pass(keysLifetime - time.Second)
	w.accepted(after)
	w.pass(time.Minute)
	if _, err := w.Verify(t.Context(), after); model.CodeOf(err) != model.CodeUnavailable || identity.IsCredentialRejected(err) {
		t.Errorf("after a day without the issuer: %v", err)
	}
	w.Down.Store(false)
	w.pass(minFetchInterval)
	w.accepted(after)
}

// TestRotationWithoutNewIDs: not every issuer gives its next key another id, or any.
func TestRotationWithoutNewIDs(t *testing.T) {
	t.Parallel()
	for _, id := range []string{"", "the-key"} {
		var key *ecdsa.PrivateKey
		rotate := func() {
			var err error
			if key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader); err != nil {
				t.Fatal(err)
			}
		}
		server := httptest.NewServer(http.HandlerFunc(func(rw http.ResponseWriter, _ *http.Request) {
			_ = json.NewEncoder(rw).Encode(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: key.Public(), KeyID: id, Use: "sig"}}})
		}))
		t.Cleanup(server.Close)
		w := newWorld(t, func(c *config.Issuer) { c.JWKSURL = server.URL })
		for range 2 {
			rotate()
			w.pass(minFetchInterval)
			w.accepted(testissuer.SignWith(t, jose.ES256, key, id, w.claims("")))
		}
	}
}

// Run fetches the keys before somebody needs them.
func TestRunFetchesKeys(t *testing.T) {
	t.Parallel()
	w := newWorld(t, nil)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { w.Run(ctx); close(done) }()
	for deadline := time.Now().Add(time.Minute); w.KeyRequests.Load() == 0; <-time.After(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("nobody asked for the keys")
		}
	}
	cancel()
	<-done
}

// TestKeysOfKubernetes: its API server serves keys only to callers that send a token and accept its
// content type.
func TestKeysOfKubernetes(t *testing.T) {
	t.Parallel()
	token := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, []byte("of-the-pod\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	var w *world
	server := httptest.NewServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		const own = "application/jwk-set+json"
		accept := r.Header.Get("Accept")
		switch {
		case r.Header.Get("Authorization") != "Bearer of-the-pod":
			rw.WriteHeader(http.StatusUnauthorized)
		case accept != "" && !strings.Contains(accept, own) && !strings.Contains(accept, "*/*"):
			rw.WriteHeader(http.StatusNotAcceptable)
		default:
			rw.Header().Set("Content-Type", own)
			_, _ = rw.Write(w.keyFile())
		}
	}))
	t.Cleanup(server.Close)
	w = newWorld(t, func(c *config.Issuer) { c.JWKSURL, c.JWKSTokenFile = server.URL, token })
	w.accepted(w.Sign(t, jose.ES256, w.claims("")))
}

// keyFile has a key of the provider, and one that nobody here understands.
func (w *world) keyFile() []byte {
	w.Helper()
	public, id := w.PublicKey(jose.ES256)
	text, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: public, KeyID: id, Use: "sig"}}})
	if err != nil {
		w.Error(err)
	}
	return bytes.Replace(text, []byte(`[`), []byte(`[{"kty":"future","kid":"x"},`), 1)
}

// TestKeysInAFile: a Kubernetes cluster that cannot be reached has its keys in a file; while
// that is being replaced, the ones of before hold.
func TestKeysInAFile(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "jwks.json")
	w := newWorld(t, func(c *config.Issuer) { c.JWKSFile = path })
	write := func(text string) {
		t.Helper()
		if err := os.WriteFile(path+".new", []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(path+".new", path); err != nil {
			t.Fatal(err)
		}
	}
	before := w.Sign(t, jose.ES256, w.claims(""))
	if _, err := w.Verify(t.Context(), before); model.CodeOf(err) != model.CodeUnavailable {
		t.Errorf("without the file: %v", err)
	}
	write(string(w.keyFile()))
	w.accepted(before)
	write(`{"keys":`)
	w.accepted(before)
	w.RotateKeys(t)
	write(string(w.keyFile()))
	w.accepted(w.Sign(t, jose.ES256, w.claims("")))
	w.refused("a withdrawn key", before, "no key")
	if w.KeyRequests.Load() != 0 {
		t.Error("the issuer was asked")
	}
}

func FuzzVerify(f *testing.F) {
	w := newWorld(f, nil)
	f.Add(w.Sign(f, jose.RS256, w.claims("")))
	f.Add("eyJhbGciOiJub25lIn0.e30.")
	f.Fuzz(func(t *testing.T, token string) {
		if known, err := w.Verify(t.Context(), token); err == nil && !model.ValidPrincipal(known.Principal) {
			t.Errorf("%q is of %q", token, known.Principal)
		}
	})
}

// TestAccessTokenOfAnotherSignIn: UserInfo is not asked with it.
func TestAccessTokenOfAnotherSignIn(t *testing.T) {
	t.Parallel()
	w := newWorld(t, func(c *config.Issuer) { c.ClientID = "console" })
	id := w.Sign(t, jose.RS256, w.claims(`{"aud":"console","groups":null,"at_hash":"77QmUPtjPfzWtF2AnpK9RQ"}`))
	got, err := w.SignIn(t.Context(), Tokens{ID: id, Access: "another"})
	if err != nil || len(got.Groups) > 0 || !strings.Contains(got.GroupsWarning, "at_hash") {
		t.Errorf("got %+v, %v, want a person without groups, and why", got, err)
	}
}

func TestGoogleHasTwoNames(t *testing.T) {
	t.Parallel()
	w := newWorld(t, func(c *config.Issuer) { c.URL, c.JWKSURL = "https://accounts.google.com", c.URL+"/keys" })
	for _, name := range []string{"https://accounts.google.com", "accounts.google.com"} {
		w.accepted(w.Sign(t, jose.RS256, w.claims(`{"iss":"`+name+`"}`)))
	}
}
