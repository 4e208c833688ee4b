package config

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"net/url"
	"reflect"
	"slices"
	"strings"
)

// Issuer is an OpenID provider or a Kubernetes cluster. It signs tokens that identify users and
// programs.
type Issuer struct {
	// This must match the issuer (iss) in its tokens exactly.
	URL string `yaml:"url" default:"" must:"url" example:"https://login.example.com" protects:"true"`
	// People sign in through this client of the issuer. The redirect URL is
	// https://NODE/api/v1/login/NAME/callback for the console, and http://127.0.0.1/callback with
	// any port for `oprc-pm login`. If empty, people cannot sign in.
	ClientID string `yaml:"client_id" default:""`
	// This is the secret of that client, if the issuer requires one.
	ClientSecret Secret `yaml:"client_secret" default:""`
	// If client_id has a secret, `oprc-pm login` uses this second client, which has none.
	CLIClientID string `yaml:"cli_client_id" default:""`
	// This is the secret of cli_client_id, for issuers such as Google that require one even from
	// desktop programs. Nodes disclose it to anyone.
	CLIClientSecret Secret `yaml:"cli_client_secret" default:""`
	// These scopes are requested at sign-in, in addition to openid. Some issuers report groups only
	// if a scope asks for them.
	Scopes []string `yaml:"scopes" default:""`
	// Programs, such as CI jobs and Kubernetes service accounts, may present tokens for one of
	// these audiences (aud). If empty, no such tokens are accepted.
	Audiences []string `yaml:"audiences" default:"" example:"[oprc-pm]" protects:"true"`
	// This claim, in the token or from UserInfo, lists a user's groups.
	GroupsClaim string `yaml:"groups_claim" default:"groups" protects:"true"`
	// The issuer's keys are fetched from this URL. If empty, it is discovered from url.
	JWKSURL string `yaml:"jwks_url" default:"" must:"public" protects:"true"`
	// This file holds the token for jwks_url, if one is required. Kubernetes requires a pod's
	// token: /var/run/secrets/kubernetes.io/serviceaccount/token
	JWKSTokenFile string `yaml:"jwks_token_file" default:""`
	// This file holds the issuer's keys, for cases where they cannot be fetched. It is reread when
	// it changes.
	JWKSFile string `yaml:"jwks_file" default:"" protects:"true"`
	// This file holds the authorities for the issuer's certificate. If empty, the system's are
	// used.
	CAFile string `yaml:"ca_file" default:"" protects:"true"`
}

// DefaultIssuer returns the default settings of an issuer.
func DefaultIssuer() Issuer {
	var i Issuer
	setDefaults(reflect.ValueOf(&i).Elem())
	return i
}

// builtinPrincipalPrefixes are the name prefixes, as in token:ID, of the principals that a node authenticates without
// an issuer.
var builtinPrincipalPrefixes = []string{"token", "local", "cert", "node"}

// IsBuiltinPrincipalPrefix reports whether a node authenticates the principals with this name prefix without an issuer.
func IsBuiltinPrincipalPrefix(prefix string) bool {
	return slices.Contains(builtinPrincipalPrefixes, prefix)
}

// issuers validates the trusted issuers.
func (v *validator) issuers(issuers map[string]Issuer) {
	names := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(issuers)) {
		issuer, key := issuers[name], "auth.issuers."+name
		v.wrap(key, checkCertificateName(name))
		v.check(!IsBuiltinPrincipalPrefix(name), key, "%q is reserved for built-in principals: choose another name", name)
		for _, s := range settingsOf(reflect.ValueOf(&issuer).Elem(), key) {
			v.wrap(s.key, s.check())
		}
		other, twice := names[issuer.URL]
		v.check(!twice, key+".url", "is also the url of %s: each issuer has one name", other)
		names[issuer.URL] = name
		v.check(len(issuer.Audiences) > 0 || issuer.ClientID != "", key, "needs audiences, for programs, or client_id, for people, or both")
		v.check(issuer.ClientID != "" || issuer.ClientSecret == "" && issuer.CLIClientID == "" && len(issuer.Scopes) == 0, key+".client_id", "must be given for people to sign in")
		v.check(issuer.CLIClientSecret == "" || issuer.CLIClientID != "" && issuer.CLIClientSecret != issuer.ClientSecret, key+".cli_client_secret",
			"is public: it needs a client of its own, in cli_client_id, and must differ from client_secret")
		v.check(issuer.JWKSFile == "" || issuer.JWKSURL == "", key+".jwks_file", "jwks_url is set too: give one of them")
		v.check(issuer.JWKSTokenFile == "" || issuer.JWKSURL != "", key+".jwks_token_file", "requires jwks_url, where the token is sent")
		if issuer.JWKSFile == "" {
			v.wrap(key, checkPrivate(cmp.Or(issuer.JWKSURL, issuer.URL)))
		}
	}
}

// checkPrivate refuses a URL for an issuer's signing keys if its responses could be forged: plain HTTP to a host other
// than loopback. An attacker who supplied the keys could assume any identity.
func checkPrivate(text string) error {
	u, err := url.Parse(text)
	if err == nil && strings.EqualFold(u.Scheme, "http") && !OnLoopback(net.JoinHostPort(u.Hostname(), "0")) {
		return fmt.Errorf("keys that come from %s over plain HTTP could be forged: use https://, or jwks_file", u.Host)
	}
	return nil // an invalid URL has already been reported
}
