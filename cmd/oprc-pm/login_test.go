package main

import (
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/dev/testissuer"
)

// signedOn is a node that trusts an identity provider, and a user with a home directory.
type signedOn struct {
	*testing.T
	provider     *testissuer.Provider
	server, data string
	home         string
	node         *background
}

// newSignedOn starts them. more are further settings of the issuer, in JSON, each after a comma.
func newSignedOn(t *testing.T, more ...string) *signedOn {
	t.Helper()
	s := &signedOn{T: t, provider: testissuer.New(t), home: t.TempDir()}
	dir := t.TempDir()
	issuer := fmt.Sprintf(`{"corp":{"url":%q,"client_id":%q%s}}`, s.provider.URL, testissuer.ClientID, strings.Join(more, ""))
	s.node = inBackground(t, []string{"OPRC_AUTH_ISSUERS=" + issuer}, serverArgs(dir, "--auth-mode", "enforce")...)
	s.data, s.server = filepath.Join(dir, "data"), "http://"+awaitReadyFile(t, filepath.Join(dir, "ready.json")).HTTPAddr
	oprc(t, "", "", "access", "init", "--data-dir", s.data).want(t, cli.ExitOK)
	return s
}

// run runs a verb as the person, who set no variables of ours.
func (s *signedOn) run(args ...string) result {
	return runIn(s.Context(), []string{"HOME=" + s.home}, "", args...)
}

// address finds what the person is told to open.
var address = regexp.MustCompile(`http://127\.0\.0\.1:\S+`)

// login signs the person in, with a browser that opens what it is told to.
func (s *signedOn) login(args ...string) result {
	s.Helper()
	b := inBackground(s.T, []string{"HOME=" + s.home}, append([]string{"login", "--server", s.server}, args...)...)
	var found string
	waitFor(s.T, "an address to sign in at", func() error {
		if found = address.FindString(b.err.String()); found == "" {
			return errors.New(b.err.String())
		}
		return nil
	})
	browser := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	browser.CheckRedirect = func(next *http.Request, _ []*http.Request) error {
		if next.URL.Path != "/callback" {
			return nil
		}
		// As Chrome does before a public page leads to loopback.
		preflight := next.Clone(next.Context())
		preflight.Method = http.MethodOptions
		response, err := browser.Transport.RoundTrip(preflight)
		if err != nil {
			return err
		}
		if response.StatusCode != http.StatusNoContent {
			s.Errorf("OPTIONS was taken for the answer: status %d", response.StatusCode)
		}
		return response.Body.Close()
	}
	response, err := browser.Get(found)
	if err != nil {
		s.Fatal(err)
	}
	page, err := io.ReadAll(response.Body)
	if err = errors.Join(err, response.Body.Close()); err != nil || response.StatusCode != http.StatusOK {
		s.Fatalf("%s: status %d, %v: %s", found, response.StatusCode, err, page)
	}
	return result{<-b.code, b.out.String(), b.err.String()}
}

// TestLogin follows a user who signs in, gets a role, works, and signs out. The token is valid only
// for that user's servers, and still works while the issuer is down.
func TestLogin(t *testing.T) {
	t.Parallel()
	for _, device := range []string{"--device=false", "--device"} {
		t.Run(device, func(t *testing.T) {
			t.Parallel()
			s := newSignedOn(t)
			got := s.login(device).want(t, cli.ExitOK)
			contains(t, got.out, "signed in as corp:id1 until")
			contains(t, got.err, "has no role yet")
			contains(t, s.run("get", "packages").want(t, cli.ExitFailure).err, "access grant viewer corp:id1")
			oprc(t, "", "", "access", "grant", "developer", "corp:id1", "--data-dir", s.data).want(t, cli.ExitOK)
			s.provider.Down.Store(true)
			s.run("get", "packages").want(t, cli.ExitOK)
			contains(t, s.run("context").want(t, cli.ExitOK).out, "corp:id1", s.server, "in 11h")

			file := filepath.Join(s.home, ".config", "oprc-pm", "contexts.json")
			info, err := os.Stat(file)
			if err != nil || info.Mode().Perm() != 0o600 {
				t.Fatalf("the tokens are in a file of mode %v: %v", info.Mode(), err)
			}
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			token := regexp.MustCompile(`oprc_\w+`).FindString(string(text))
			shown := []string{"OPRC_SERVER=" + s.server, "OPRC_TOKEN=" + token}
			runIn(t.Context(), shown, "", "get", "packages").want(t, cli.ExitOK)
			s.run("logout").want(t, cli.ExitOK)
			contains(t, runIn(t.Context(), shown, "", "get", "packages").want(t, cli.ExitFailure).err, "revoked")
			contains(t, s.run("get", "packages").want(t, cli.ExitFailure).err, "this needs a token")
			s.run("logout").want(t, cli.ExitUsage)
		})
	}
}

// TestContextsStayWithTheirServers: credentials for one control plane are never sent to another,
// and explicit settings take precedence.
func TestContextsStayWithTheirServers(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	seen := make(chan string, 1)
	mine, other := listServer(t, seen), listServer(t, seen)
	file := filepath.Join(home, "oprc-pm", "contexts.json")
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		t.Fatal(err)
	}
	text := fmt.Sprintf(`{"current":"a","contexts":{"a":{"servers":[%q],"token":"of-a"},"b":{"servers":[%q],"token":"of-b"}}}`, mine, "http://127.0.0.1:1")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	tokenFile := filepath.Join(home, "token")
	if err := os.WriteFile(tokenFile, []byte("of-file"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		environ, args []string
		want          string
	}{
		{nil, nil, "Bearer of-a"},
		{nil, []string{"--server", mine + "/"}, "Bearer of-a"},
		{nil, []string{"--server", other}, ""},
		{nil, []string{"--server", other + "," + mine}, ""},
		{[]string{"OPRC_SERVER=" + other}, nil, ""},
		{[]string{"OPRC_TOKEN_FILE=" + tokenFile}, nil, "Bearer of-file"},
		{[]string{"OPRC_TOKEN_FILE=" + tokenFile, "OPRC_TOKEN=of-env"}, nil, "Bearer of-env"},
		{[]string{"OPRC_TOKEN=of-env"}, []string{"--token-file", tokenFile}, "Bearer of-file"},
	} {
		runIn(t.Context(), append(test.environ, "XDG_CONFIG_HOME="+home), "", append([]string{"get", "packages"}, test.args...)...).want(t, cli.ExitOK)
		if got := <-seen; got != test.want {
			t.Errorf("%q %q: shown was %q, want %q", test.environ, test.args, got, test.want)
		}
	}
	if err := os.Chmod(file, 0o644); err != nil {
		t.Fatal(err)
	}
	refused := runIn(t.Context(), []string{"XDG_CONFIG_HOME=" + home}, "", "get", "packages", "--server", mine).want(t, cli.ExitUsage)
	contains(t, refused.err, "chmod 600", file)
	if strings.Contains(refused.err, "of-a") {
		t.Errorf("a token is in the message: %s", refused.err)
	}
}

// listServer has no documents, and tells what it is shown.
func listServer(t *testing.T, seen chan<- string) string {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		seen <- r.Header.Get("Authorization")
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, "[]")
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// TestServiceAccount follows docs/security.md for a program in an unreachable Kubernetes cluster.
// Keys in a file authenticate the program, and it can change what it was granted.
func TestServiceAccount(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	_, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	keys, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: private.Public(), KeyID: "k"}}})
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "edge.jwks"), keys, 0o600)
	}
	settings := filepath.Join(dir, "settings.yaml")
	if err == nil {
		err = os.WriteFile(settings, fmt.Appendf(nil, `auth:
  issuers:
    edge:
      url: https://kubernetes.default.svc.cluster.local
      audiences: [oprc-pm]
      jwks_file: %s
`, filepath.Join(dir, "edge.jwks")), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	inBackground(t, nil, serverArgs(dir, "--auth-mode", "enforce", "--config", settings)...)
	server, data := "http://"+awaitReadyFile(t, filepath.Join(dir, "ready.json")).HTTPAddr, filepath.Join(dir, "data")
	oprc(t, "", "", "access", "init", "--data-dir", data).want(t, cli.ExitOK)
	as := func(account string) result {
		token := testissuer.SignWith(t, jose.EdDSA, private, "k", fmt.Sprintf(
			`{"iss":"https://kubernetes.default.svc.cluster.local","aud":["oprc-pm"],"sub":"system:serviceaccount:shop:%s","exp":%d}`, account, time.Now().Add(time.Hour).Unix()))
		return runIn(t.Context(), []string{"OPRC_SERVER=" + server, "OPRC_TOKEN=" + token}, "name: shop\n", "apply", "-f", "-")
	}
	contains(t, as("ci").want(t, cli.ExitFailure).err, "edge:system:serviceaccount:shop:ci has no role")
	oprc(t, "", "", "access", "grant", "developer", "edge:system:serviceaccount:shop:ci", "--data-dir", data).want(t, cli.ExitOK)
	as("ci").want(t, cli.ExitOK)
	as("default").want(t, cli.ExitFailure)
}
