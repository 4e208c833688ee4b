package httpapi_test

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Fault: a setting for a misspelled cluster, and TLS for a plain URL, were stored without a word.
// Expected: every way to store them says that they have no effect.
func TestSettingsInVainAreTold(t *testing.T) {
	t.Parallel()
	a := start(t, options{})
	const (
		deployment = `{"key":"d","package_name":"shop","class_key":"K","env_overrides":{"mars":{"config":{"A":"b"}}}}`
		pkg        = `{"name":"shop","classes":[{"key":"K"}],"deployments":[` + deployment + `]}`
		unused     = "env_overrides: no effect for mars"
		plain      = "tls is stored and has no effect"
	)
	cluster := `{"name":"c","base_url":"` + platformCRM(t) + `","tls":{"insecure":true}}`
	for _, tt := range []struct{ method, path, body, want string }{
		{"PUT", pkgs + "/shop?apply_deployments=true", pkg, unused},
		{"PUT", deps + "/d", deployment, unused},
		{"PUT", deps + "/d", strings.Replace(deployment, `"config":{"A":"b"}`, `"functions":[{"function_key":"f"}]`, 1), "is not defined in package shop"},
		{"POST", "/api/v1/apply", pkg, unused},
		{"PUT", clusters + "/c", cluster, plain},
		{"POST", "/api/v1/apply", `{"clusters":[` + cluster + `]}`, plain},
	} {
		if got := a.do(call{tt.method, tt.path, tt.body, nil}); got.status > 201 || !strings.Contains(string(got.body), tt.want) {
			t.Errorf("%s %s: status %d, want %q in %s", tt.method, tt.path, got.status, tt.want, got.body)
		}
	}
}

// Fault: a write that has no dry run ignored ?dry_run=true and made the change.
// Expected: it is refused with 400, and nothing changes.
func TestDryRunIsNeverARealChange(t *testing.T) {
	t.Parallel()
	a := start(t, options{})
	cluster := `{"name":"c","base_url":"` + platformCRM(t) + `"}`
	a.must(a.do(call{"POST", clusters, cluster, nil}), 201)
	before := a.dump()
	for _, c := range []call{
		{"POST", clusters + "/c/cordon?dry_run=true", "", nil},
		{"PUT", clusters + "/c?dryRun=All", strings.Replace(cluster, "{", `{"weight":0,`, 1), nil},
		{"PUT", rts + "/r?dry_run", `{"key":"r","class_key":"K","deployment_id":"d"}`, nil},
	} {
		if got := a.do(c); got.status != 400 || !strings.Contains(string(got.body), "has no dry run") {
			t.Errorf("%s %s: status %d: %s", c.method, c.path, got.status, got.body)
		}
	}
	if !maps.Equal(a.dump(), before) {
		t.Error("the state has changed")
	}
	a.must(a.do(call{"POST", clusters + "/c/cordon?dry_run=false", "", nil}), 200)
}

// Every write refuses dry_run, unless its description offers it.
func TestEveryWriteOffersOrRefusesADryRun(t *testing.T) {
	t.Parallel()
	a := start(t, options{})
	parameter := regexp.MustCompile(`\{.*?\}`)
	// The gateway decides for itself, and the others change nothing.
	exempt := regexp.MustCompile(`^/api/(gateway/|v1/(rehearse|scripts/compile|scripts/test)$)`)
	for template := range description()["paths"].(node) {
		path := parameter.ReplaceAllString(template, "none")
		for _, method := range []string{"POST", "PUT", "DELETE"} {
			operation := operationOf(method, path)
			if operation == nil || exempt.MatchString(path) {
				continue
			}
			described, _ := operation["parameters"].([]any)
			offered := slices.ContainsFunc(described, func(p any) bool { return resolve(p.(node))["name"] == "dry_run" })
			got := a.do(call{method, path + "?dry_run=true", "", nil})
			// While auth.mode is off, the routes for access rights refuse everything.
			if refused := strings.Contains(string(got.body), "has no dry run"); refused == offered && got.status != 403 {
				t.Errorf("%s %s: offers a dry run: %t, but answers %d %s", method, template, offered, got.status, got.body)
			}
		}
	}
}
