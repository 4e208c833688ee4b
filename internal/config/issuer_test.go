package config

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestIssuersAreReadFromFileAndEnvironment(t *testing.T) {
	t.Parallel()
	corp, kube := DefaultIssuer(), DefaultIssuer()
	corp.URL, corp.Audiences = "https://login.example.com/", []string{"oprc-pm"}
	kube.URL, kube.Audiences, kube.JWKSFile, kube.GroupsClaim = "http://kubernetes.default.svc", []string{"a", "b"}, "keys.json", "teams"
	file := `auth:
  issuers:
    corp: {url: "https://login.example.com/", audiences: oprc-pm}
    kube:
      url: http://kubernetes.default.svc
      audiences: [a, b]
      jwks_file: keys.json
      groups_claim: teams
`
	variable := `OPRC_AUTH_ISSUERS={"kube":{"url":"http://kubernetes.default.svc","audiences":["a","b"],"jwks_file":"keys.json","groups_claim":"teams"}}`
	for _, test := range []struct {
		file    string
		environ []string
		want    map[string]Issuer
	}{
		{file, nil, map[string]Issuer{"corp": corp, "kube": kube}},
		{file, []string{variable}, map[string]Issuer{"kube": kube}},
		{"", []string{variable}, map[string]Issuer{"kube": kube}},
	} {
		c, err := Load("file", []byte(test.file), test.environ)
		if err == nil {
			err = c.Validate()
		}
		if diff := cmp.Diff(test.want, c.Auth.Issuers); diff != "" || err != nil {
			t.Errorf("%v (-want +got):\n%s", err, diff)
		}
	}
}

func TestIssuersThatAreRefused(t *testing.T) {
	t.Parallel()
	for issuers, want := range map[string]string{
		`{"corp":{"audiences":["a"]}}`:                                                                                    "auth.issuers.corp.url: must be given",
		`{"corp":{"url":"https://a.example.com"}}`:                                                                        "auth.issuers.corp: needs audiences",
		`{"corp":{"url":"http://a.example.com","audiences":["a"]}}`:                                                       "over plain HTTP",
		`{"corp":{"url":"https://a.example.com","jwks_url":"http://b.example.com/keys","audiences":["a"]}}`:               "over plain HTTP",
		`{"token":{"url":"https://a.example.com","audiences":["a"]}}`:                                                     "choose another name",
		`{"a:b":{"url":"https://a.example.com","audiences":["a"]}}`:                                                       "letters, digits",
		`{"a":{"url":"https://a.example.com","audiences":["a"]},"b":{"url":"https://a.example.com","audiences":["a"]}}`:   "auth.issuers.b.url: is also the url of a",
		`{"a":{"url":"https://a.example.com","audiences":["a"],"jwks_url":"https://a.example.com/k","jwks_file":"keys"}}`: "auth.issuers.a.jwks_file",
		`{"a":{"url":"https://a.example.com","audiences":["a"],"jwks_token_file":"token"}}`:                               "auth.issuers.a.jwks_token_file",
		`{"a":{"url":"https://a.example.com","audience":["a"]}}`:                                                          "did you mean audiences",
		`{"a":{"url":"https://a.example.com","audiences":["a"],"scopes":["groups"]}}`:                                     "auth.issuers.a.client_id",
		`{"a":`: "OPRC_AUTH_ISSUERS: is not valid JSON",
	} {
		c, err := Load("", nil, []string{"OPRC_AUTH_ISSUERS=" + issuers})
		if err == nil {
			err = c.Validate()
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got error %v, want %q", issuers, err, want)
		}
	}
}
