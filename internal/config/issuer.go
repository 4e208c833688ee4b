package config

import (
	"fmt"
	"maps"
	"net"
	"net/url"
	"reflect"
	"slices"
	"strings"
)

// Issuer is an OpenID provider, or a Kubernetes cluster: it signs tokens that say who somebody is.
type Issuer struct {
	// What its tokens say they are from (iss), to the letter.
	URL string `yaml:"url" default:"" must:"url" example:"https://login.example.com"`
	// People sign in as this client of it. In the console, which the issuer sends them back
	// to at https://NODE/api/v1/login/NAME/callback; and with `oprc-pm login`, at
	// http://127.0.0.1/callback and any port. Empty: none do.
	ClientID string `yaml:"client_id" default:""`
	// The secret that the issuer wants from that client, if any.
	ClientSecret Secret `yaml:"client_secret" default:""`
	// With a secret: another client, without one, for `oprc-pm login`.
	CLIClientID string `yaml:"cli_client_id" default:""`
	// The secret of that other client, where the issuer wants one even from desktop programs,
	// as Google does. Nodes tell it to everybody.
	CLIClientSecret Secret `yaml:"cli_client_secret" default:""`
	// What is asked for besides openid when somebody signs in: some issuers tell groups only
	// then.
	Scopes []string `yaml:"scopes" default:""`
	// Programs, such as CI jobs and the service accounts of Kubernetes, may show tokens that
	// are for one of these (aud). Empty: none may.
	Audiences []string `yaml:"audiences" default:"" example:"[oprc-pm]"`
	// The claim that names the groups of somebody, in the token or at UserInfo.
	GroupsClaim string `yaml:"groups_claim" default:"groups"`
	// Where its keys are; empty: where it announces them, below url.
	JWKSURL string `yaml:"jwks_url" default:"" must:"public"`
	// A file with the token to show there, if one is wanted. Kubernetes wants that of a
	// pod: /var/run/secrets/kubernetes.io/serviceaccount/token
	JWKSTokenFile string `yaml:"jwks_token_file" default:""`
	// A file with its keys, where nobody can be asked for them. It is read again when it
	// changes.
	JWKSFile string `yaml:"jwks_file" default:""`
	// The authorities of its certificate; empty: the system's.
	CAFile string `yaml:"ca_file" default:""`
}

// DefaultIssuer returns the settings of an issuer about which nothing was said.
func DefaultIssuer() Issuer {
	var i Issuer
	setDefaults(reflect.ValueOf(&i).Elem())
	return i
}

// ownPrincipals begin the names of those whom the nodes know themselves.
var ownPrincipals = []string{"token", "local", "cert", "node"}

// issuers checks those who are believed.
func (v *validator) issuers(issuers map[string]Issuer) {
	names := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(issuers)) {
		issuer, key := issuers[name], "auth.issuers."+name
		v.wrap(key, checkCertified(name))
		v.check(!slices.Contains(ownPrincipals, name), key, "%q is what the nodes call others themselves: choose another name", name)
		for _, s := range settingsOf(reflect.ValueOf(&issuer).Elem(), key) {
			v.wrap(s.key, s.check())
		}
		other, twice := names[issuer.URL]
		v.check(!twice, key+".url", "is that of %s, too: each issuer has one name", other)
		names[issuer.URL] = name
		v.check(len(issuer.Audiences) > 0 || issuer.ClientID != "", key, "needs audiences, for programs, or client_id, for people, or both")
		v.check(issuer.ClientID != "" || issuer.ClientSecret == "" && issuer.CLIClientID == "" && len(issuer.Scopes) == 0, key+".client_id", "must be given when people are to sign in")
		v.check(issuer.CLIClientSecret == "" || issuer.CLIClientID != "" && issuer.CLIClientSecret != issuer.ClientSecret, key+".cli_client_secret",
			"is told to everybody: it needs a client of its own, in cli_client_id, and must differ from client_secret")
		v.check(issuer.JWKSFile == "" || issuer.JWKSURL == "", key+".jwks_file", "jwks_url says where the keys are, too: give one of them")
		v.check(issuer.JWKSTokenFile == "" || issuer.JWKSURL != "", key+".jwks_token_file", "jwks_url must say to whom it is shown")
		if issuer.JWKSFile == "" {
			v.wrap(key, checkPrivate(orText(issuer.JWKSURL, issuer.URL)))
		}
	}
}

func orText(text, other string) string {
	if text == "" {
		return other
	}
	return text
}

// checkPrivate refuses a URL whose answers others could write: who gives the keys can be
// anybody.
func checkPrivate(text string) error {
	u, err := url.Parse(text)
	if err == nil && strings.EqualFold(u.Scheme, "http") && !OnLoopback(net.JoinHostPort(u.Hostname(), "0")) {
		return fmt.Errorf("keys that come from %s over plain HTTP could be anybody's: use https://, or jwks_file", u.Host)
	}
	return nil // what is no URL was told already
}
