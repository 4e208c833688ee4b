package main

import (
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/dev/testissuer"
)

// TestLoginAtProviders replays where real providers put groups. The person gets the group's
// role, or hears why not, and so does the log.
func TestLoginAtProviders(t *testing.T) {
	t.Parallel()
	var ids []string
	for n := range 200 {
		ids = append(ids, fmt.Sprintf("7c1e2f0a-5b3d-4e6f-8a9b-%012d", n))
	}
	s := newSignedOn(t, `,"cli_client_id":"oprc-pm","cli_client_secret":"known-to-all"`)
	for _, group := range []string{"staff", "/staff/Site Reliability", "shop/platform", "shop:ops", ids[199]} {
		oprc(t, "", "", "access", "grant", "viewer", "group/corp:"+group, "--data-dir", s.data).want(t, cli.ExitOK)
	}
	type answers = testissuer.Behavior
	const none, tooMany = "it sent no claim groups", "more groups than its tokens hold"
	for name, c := range map[string]struct {
		answers answers
		missing string
	}{
		"Entra, 200 groups":          {answers{Subject: "-AAAAIkzqFVrSa_HyY", IDToken: `{"groups":["` + strings.Join(ids, `","`) + `"]}`}, ""},
		"Entra, more":                {answers{Subject: "entra-2", IDToken: `{"_claim_names":{"groups":"src1"},"_claim_sources":{"src1":{"endpoint":"https://graph.example.com/me"}}}`}, tooMany},
		"Entra, hasgroups":           {answers{Subject: "entra-3", IDToken: `{"hasgroups":true}`}, tooMany},
		"Google":                     {answers{Subject: "107691503500061507151", IDToken: `{"hd":"example.com"}`, ClientSecret: "known-to-all"}, none},
		"Okta, thin token":           {answers{Subject: "00u1a2b3c4", UserInfo: `{"groups":["Everyone","staff"]}`}, ""},
		"Keycloak, full paths":       {answers{IDToken: `{"groups":["/staff/Site Reliability"]}`}, ""},
		"Keycloak, as text":          {answers{IDToken: `{"groups":"staff"}`}, ""},
		"Keycloak, no mapper":        {answers{Subject: "f:ldap:ann"}, none},
		"GitLab":                     {answers{Subject: "42", IDToken: `{"groups_direct":["shop"]}`, UserInfo: `{"groups":["shop","shop/platform"]}`}, ""},
		"Authelia":                   {answers{UserInfo: `{"groups":["staff"]}`}, ""},
		"Dex":                        {answers{Subject: "CgcyMzQyNzQ5EgZnaXRodWI", IDToken: `{"groups":["shop:ops"]}`}, ""},
		"UserInfo of another person": {answers{Subject: "ann", UserInfo: `{"sub":"bob","groups":["staff"]}`}, "not about this person"},
	} {
		t.Log(name) // one node and one home: the cases take turns
		s.provider.SetBehavior(c.answers)
		got := s.login().want(t, cli.ExitOK)
		if c.missing == "" {
			s.run("get", "packages").want(t, cli.ExitOK)
			if strings.Contains(got.err, "warning") {
				t.Errorf("%s: %s", name, got.err)
			}
			continue
		}
		contains(t, got.err, "corp did not name your groups", c.missing)
		s.run("get", "packages").want(t, cli.ExitFailure)
		waitFor(t, "the line in the log", func() error {
			for line := range strings.Lines(s.node.err.String()) {
				if strings.Contains(line, "corp:"+c.answers.Subject) && strings.Contains(line, c.missing) {
					return nil
				}
			}
			return errors.New(s.node.err.String())
		})
	}
}

func TestDeviceLoginOutlastsABusyIssuer(t *testing.T) {
	t.Parallel()
	for _, status := range []int{0, http.StatusTooManyRequests, http.StatusBadGateway} {
		t.Run(fmt.Sprint(status), func(t *testing.T) {
			t.Parallel()
			s := newSignedOn(t)
			s.provider.SetBehavior(testissuer.Behavior{FailureStatuses: []int{status}})
			s.login("--device").want(t, cli.ExitOK)
		})
	}
}

func TestGrantCommandCanBePasted(t *testing.T) {
	t.Parallel()
	s := newSignedOn(t)
	s.provider.SetBehavior(testissuer.Behavior{Subject: "auth0|64af0"})
	const want = "oprc-pm access grant viewer 'corp:auth0|64af0'"
	contains(t, s.login().want(t, cli.ExitOK).err, want)
	contains(t, s.run("get", "packages").want(t, cli.ExitFailure).err, want)
	oprc(t, "", "", "access", "grant", "viewer", "corp:auth0|64af0", "--project", "default", "--data-dir", s.data).want(t, cli.ExitOK)
	contains(t, s.run("delete", "package", "p").want(t, cli.ExitFailure).err, "grant developer 'corp:auth0|64af0' --project default)")
	contains(t, s.run("cordon", "c").want(t, cli.ExitFailure).err, "grant operator 'corp:auth0|64af0')")
}

// TestLoginRefusesBeforeTheBrowser: nobody signs in at the issuer for nothing.
func TestLoginRefusesBeforeTheBrowser(t *testing.T) {
	t.Parallel()
	s := newSignedOn(t)
	contains(t, runIn(t.Context(), nil, "", "login", "--server", s.server).want(t, cli.ExitUsage).err, "set HOME")
	issuer := fmt.Sprintf(`OPRC_AUTH_ISSUERS={"corp":{"url":%q,"client_id":"oprc-pm"}}`, s.provider.URL)
	for mode, want := range map[string]string{"off": "auth.mode is off", "enforce": "run oprc-pm access init first"} {
		dir := t.TempDir()
		inBackground(t, []string{issuer}, serverArgs(dir, "--auth-mode", mode)...)
		server := "http://" + awaitReadyFile(t, filepath.Join(dir, "ready.json")).HTTPAddr
		login := inBackground(t, []string{"HOME=" + s.home}, "login", "--server", server)
		waitForText(t, &login.err, want)
		login.end(t)
	}
}
