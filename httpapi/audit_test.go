package httpapi_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/VictoriaMetrics/metrics"
	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/observe/audit"
)

func openAudit(t *testing.T, change func(*audit.Config)) (l *audit.Log, records func() []audit.Record) {
	t.Helper()
	cfg := audit.Config{Node: "n1", Audit: config.DefaultConfig().Audit}
	cfg.Dir = t.TempDir()
	change(&cfg)
	l, err := audit.Open(cfg, slog.New(slog.DiscardHandler), metrics.NewSet())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l, func() (all []audit.Record) {
		t.Helper()
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		names, err := filepath.Glob(filepath.Join(cfg.Dir, "audit-*"))
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range names {
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			if bytes.Contains(text, []byte("canary")) {
				t.Errorf("a secret is in the record:\n%s", text)
			}
			for line := range bytes.Lines(text) {
				var r audit.Record
				if err := json.Unmarshal(line, &r); err != nil {
					t.Fatalf("%v: %s", err, line)
				}
				all = append(all, r)
			}
		}
		return all
	}
}

// TestAudit: every change, refusal and backup creates a record of who did what, without the data
// that was sent. Reads are recorded only if configured, and probes never.
func TestAudit(t *testing.T) {
	t.Parallel()
	for _, reads := range []bool{false, true} {
		l, records := openAudit(t, func(c *audit.Config) { c.Reads = reads })
		a := start(t, options{deps: func(d *httpapi.Deps) { d.Audit = l }})
		secret := []string{"Authorization: Bearer canary-1", "Cookie: canary-2", "Idempotency-Key: canary-3", "X-Request-Id: r1"}
		a.must(a.do(call{"POST", "/api/v1/packages?x=canary-4", `{"name":"shop","version":"1","metadata":{"description":"canary-5"},"classes":[],"functions":[]}`, secret}), 201)
		a.must(a.do(call{"PUT", "/api/v1/packages/shop", `{"name":"shop","version":"2","classes":[],"functions":[]}`, nil}), 200)
		a.must(a.do(call{"PUT", "/api/v1/packages/shop", `{"name":"canary-6"`, nil}), 400)
		a.must(a.do(call{"DELETE", "/api/v1/packages/shop", "", []string{"Origin: http://evil.example", "Sec-Fetch-Site: cross-site"}}), 403)
		a.must(a.get("/api/v1/packages/shop?q=canary-7"), 200)
		a.must(a.get("/livez"), 200)
		a.must(a.get("/nowhere/canary-8"), 404)
		a.must(a.do(call{"DELETE", "/api/v1/packages/shop", "", nil}), 204)
		a.stop()

		want := []audit.Record{
			{Event: audit.Opened},
			{Event: audit.Change, RequestID: "r1", Route: "createPackage", Name: "shop", Status: 201},
			{Event: audit.Change, Route: "putPackage", Name: "shop", Status: 200},
			{Event: audit.Change, Route: "putPackage", Name: "shop", Status: 400},
			{Event: audit.Denied, Route: "deletePackage", Name: "shop", Status: 403},
			{Event: audit.Read, Route: "getPackage", Name: "shop", Status: 200},
			{Event: audit.Change, Route: "deletePackage", Name: "shop", Status: 204},
			{Event: audit.Closed},
		}
		if !reads {
			want = append(want[:5:5], want[6:]...)
		}
		got := records()
		for i := range got {
			requests := got[i].Route != ""
			if i < len(want) && want[i].RequestID == "" {
				if requests != (got[i].RequestID != "") {
					t.Errorf("record %+v has the wrong request id", got[i])
				}
				got[i].RequestID = ""
			}
			if requests && (got[i].Principal != "anonymous" || got[i].Address != "127.0.0.1") || got[i].Node != "n1" || got[i].Time.IsZero() {
				t.Errorf("record %+v does not say who, where from, where and when", got[i])
			}
			if changed := got[i].Event == audit.Change && got[i].Status < 400; changed != (got[i].Index > 0) {
				t.Errorf("record %+v has the wrong index", got[i])
			}
		}
		ignored := cmpopts.IgnoreFields(audit.Record{}, "Sequence", "Time", "Node", "Principal", "Address", "Index", "Previous")
		if diff := cmp.Diff(want, got, ignored); diff != "" {
			t.Errorf("with reads %v (-want +got):\n%s", reads, diff)
		}
	}
}

// TestAuditRefuses: if every change must be recorded, a full disk blocks changes but not reads.
func TestAuditRefuses(t *testing.T) {
	t.Parallel()
	var full atomic.Bool
	l, records := openAudit(t, func(c *audit.Config) {
		c.OnFull = config.AuditRefuse
		c.InjectFault = func(string) error {
			if full.Load() {
				return syscall.ENOSPC
			}
			return nil
		}
	})
	a := start(t, options{deps: func(d *httpapi.Deps) { d.Audit = l }})
	put := func() answer {
		return a.do(call{"PUT", "/api/v1/packages/shop", `{"name":"shop","version":"1","classes":[],"functions":[]}`, nil})
	}
	a.must(put(), 201)
	full.Store(true)
	waitFor(t, "changes to be refused", func() (bool, string) { got := put(); return got.status == 503, string(got.body) })
	if refused := put(); !strings.Contains(string(refused.body), "audit.on_full") {
		t.Errorf("the answer does not say why: %s", refused.body)
	}
	a.must(a.get("/api/v1/packages/shop"), 200)
	full.Store(false)
	waitFor(t, "changes to be made again", func() (bool, string) { got := put(); return got.status == 200, string(got.body) })
	a.stop()
	got := records()
	if len(got) < 3 || got[1].Event != audit.Intent || got[1].Name != "shop" || got[2].Event != audit.Change {
		t.Errorf("the first change was not noted before it was made: %+v", got)
	}
}

func TestTheAuditOfAnApplyNamesEachDocument(t *testing.T) {
	t.Parallel()
	l, records := openAudit(t, func(*audit.Config) {})
	a := start(t, options{deps: func(d *httpapi.Deps) { d.Audit = l }})
	manifest, want := "clusters: [{name: east, base_url: 'http://127.0.0.1:1'}]\n", []string{"cluster/east"}
	for i := range audit.MaxDocuments + 1 {
		manifest += fmt.Sprintf("---\n{name: p%02[1]d, classes: [{key: C}], deployments: [{key: d%02[1]d, class_key: C}]}\n", i)
		want = append(want, fmt.Sprintf("package/p%02d", i), fmt.Sprintf("deployment/d%02d", i))
	}
	a.must(a.do(call{"POST", "/api/v1/apply", manifest, []string{"Content-Type: application/yaml"}}), 200)
	a.stop()
	var got []string
	for _, r := range records() {
		got = append(got, r.Documents...)
	}
	slices.Sort(got)
	if slices.Sort(want); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// A parameter that the operation ignores or passes on must not make a real change look harmless, or smaller.
func TestTheAuditNamesDryRunsAndClusters(t *testing.T) {
	t.Parallel()
	l, records := openAudit(t, func(*audit.Config) {})
	a := start(t, options{deps: func(d *httpapi.Deps) { d.Audit = l }})
	const pkg = `{"name":"shop","version":"1","classes":[],"functions":[]}`
	for _, c := range []call{
		{"PUT", "/api/v1/packages/shop?dry_run=true", pkg, nil},
		{"PUT", "/api/v1/packages/shop?dry_run=false&cluster=east", pkg, nil},
		{"POST", "/api/v1/clusters", `{"name":"east","base_url":"http://127.0.0.1:1"}`, nil},
		{"POST", "/api/v1/clusters/east/drain?dry_run=true", "", nil},
		{"POST", "/api/v1/deployments/till/restores?cluster=east&backup=latest&dry_run=true", "", nil},
		{"POST", "/api/v1/deployments/till/restart?cluster=east", "", nil},
		{"POST", "/api/v1/scripts/compile?dry_run=true", "{}", nil},
		{"POST", "/api/v1/cluster/prune-modules", `{"dry_run":true}`, nil},
	} {
		a.do(c)
	}
	a.stop()
	var got []string
	for _, r := range records() {
		if r.Route != "" {
			got = append(got, fmt.Sprintf("%s %q %v", r.Route, r.Cluster, r.DryRun))
		}
	}
	want := []string{
		`putPackage "" true`, `putPackage "" false`, `createCluster "east" false`, `drainCluster "east" true`, `restoreObjects "east" true`,
		`restartDeployment "east" false`, `compileScript "" false`, `pruneModules "" true`,
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// Fault: An apply stored two clusters, and its line named the last as the one that it had acted on.
// Expected: Only an apply of one cluster names it, also in a dry run.
func TestTheAuditOfAnApplyNamesItsOnlyCluster(t *testing.T) {
	t.Parallel()
	l, records := openAudit(t, func(*audit.Config) {})
	a := start(t, options{deps: func(d *httpapi.Deps) { d.Audit = l }})
	const east, west = `{"name":"east","base_url":"http://east"}`, `{"name":"west","base_url":"http://west"}`
	a.must(a.do(call{"POST", "/api/v1/apply?dry_run=true", east, nil}), 200)
	a.must(a.do(call{"POST", "/api/v1/apply", `{"clusters":[` + east + "," + west + `]}`, nil}), 200)
	a.stop()
	var got []string
	for _, r := range records() {
		if r.Route == "apply" {
			got = append(got, r.Cluster)
		}
	}
	if want := []string{"east", ""}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
