package main

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/rehearse"
	"github.com/oprc/oprc-pm/internal/sim"
)

// readOnly stands before a server and fails the test when somebody wants to change something.
func readOnly(t *testing.T, server string) string {
	t.Helper()
	to, err := url.Parse(server)
	if err != nil {
		t.Fatal(err)
	}
	proxy := relayTo(to)
	var once sync.Once
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			once.Do(func() { t.Errorf("a rehearsal asked for %s %s", r.Method, r.URL) })
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(front.Close)
	return front.URL
}

func TestRehearse(t *testing.T) {
	t.Parallel()
	node := startNode(t)
	here := shopWith("target_envs: [oaas-1, oaas-2]")
	oprc(t, node, here, "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	changed := strings.Replace(here, "img:1", "img:2", 1)
	server := readOnly(t, node)

	r := oprc(t, server, changed, "rehearse", "-f", "-").want(t, cli.ExitOK)
	contains(t, r.out, "apply: done after ", "DEPLOYMENT   UNIT      CLUSTER", "D            changes   oaas-1", "This does no harm.\n")
	r = oprc(t, server, changed, "rehearse", "-f", "-", "--lose", "oaas-2").want(t, cli.ExitFailure)
	contains(t, r.out, "lose oaas-2: done after ", "D            lost   oaas-2", "1 deployment runs in fewer places than wanted:\n", "1 of 2", "This does harm: ", "1 deployment would run in fewer places than wanted.\n")
	r = oprc(t, server, "", "rehearse", "--lose", "oaas-2", "-o", "json").want(t, cli.ExitFailure)
	var report rehearse.Report
	if err := json.Unmarshal([]byte(r.out), &report); err != nil || len(report.Steps) != 1 || len(report.Steps[0].Units) != 1 || !report.Harmful {
		t.Errorf("JSON: %v\n%s", err, r.out)
	}

	file := filepath.Join(t.TempDir(), "pm.backup")
	oprc(t, node, "", "cluster", "snapshot", "save", file).want(t, cli.ExitOK)
	contains(t, oprc(t, "", changed, "rehearse", "-f", "-", "--from-backup", file).want(t, cli.ExitOK).out, "D            changes   oaas-1")
	wishes := tempFile(t, "all.yaml", "clusters:\n  - {name: oaas-1, url: \"http://a.invalid\"}\n---\n"+shopWith("target_envs: [oaas-1]"))
	contains(t, oprc(t, "", changed, "rehearse", "-f", "-", "--from-export", wishes).want(t, cli.ExitFailure).out, "not registered: oaas-2")

	for _, wrong := range [][]string{
		{}, {"--lose", "nowhere"}, {"--lose", "oaas-1", "--look-ahead", "0s"}, {"--lose", "oaas-1", "--from-backup", wishes},
		{"--lose", "oaas-1", "--from-backup", file, "--from-export", wishes},
	} {
		oprc(t, server, "", append([]string{"rehearse"}, wrong...)...).want(t, cli.ExitUsage)
	}
}

// A user who may not take a backup rehearses with the readable documents, and gets the same result.
func TestRehearseAsReader(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	inBackground(t, nil, serverArgs(dir, "--auth-mode", "enforce")...)
	server := "http://" + awaitReadyFile(t, filepath.Join(dir, "ready.json")).HTTPAddr
	admin := strings.TrimSpace(oprc(t, "", "", "access", "init", "--data-dir", filepath.Join(dir, "data")).want(t, cli.ExitOK).out)
	with := func(token, stdin string, args ...string) result {
		return runIn(t.Context(), []string{"OPRC_SERVER=" + server, "OPRC_TOKEN=" + token}, stdin, args...)
	}
	for _, name := range []string{"edge-1", "edge-2"} {
		s := sim.StartForTest(t, sim.Config{Name: name})
		with(admin, "", "create", "cluster", name, "--url", s.URL(), "--wait=1m").want(t, cli.ExitOK)
	}
	with(admin, shopWith("target_envs: [edge-1], failover: {enabled: true}"), "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	viewer := strings.TrimSpace(with(admin, "", "token", "create", "ci", "--role", "viewer").want(t, cli.ExitOK).out)

	var reports [2]rehearse.Report
	for i, token := range []string{admin, viewer} {
		r := with(token, "", "rehearse", "--lose", "edge-1", "-o", "json").want(t, cli.ExitOK)
		if err := json.Unmarshal([]byte(r.out), &reports[i]); err != nil {
			t.Fatal(err)
		}
		if told := strings.Contains(r.err, "can't read backups"); told != (token == viewer) {
			t.Errorf("stderr: %s", r.err)
		}
		reports[i].At = time.Time{}
		for s := range reports[i].Steps {
			reports[i].Steps[s].Seconds = 0 // pauses are jittered
		}
	}
	if diff := cmp.Diff(reports[0], reports[1]); diff != "" || len(reports[0].Steps[0].Units) != 1 {
		t.Errorf("-with a backup +with what may be read:\n%s\n%+v", diff, reports[0])
	}
}

// A node rehearses beside itself, on its own state, and comes to the same as the command line.
func TestRehearseBesideANode(t *testing.T) {
	t.Parallel()
	node := startNode(t)
	here := shopWith("target_envs: [oaas-1, oaas-2]")
	oprc(t, node, here, "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	changed := strings.Replace(here, "img:1", "img:2", 1)
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, node+"/api/v1/rehearse?lose=oaas-2", strings.NewReader(changed))
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Content-Type", "application/yaml")
	client := &http.Client{Timeout: time.Minute}
	defer client.CloseIdleConnections()
	response, err := client.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	body, err := io.ReadAll(response.Body)
	if err = errors.Join(err, response.Body.Close()); err != nil {
		t.Fatal(err)
	}
	r := oprc(t, node, changed, "rehearse", "-f", "-", "--lose", "oaas-2", "-o", "json").want(t, cli.ExitFailure)
	var beside, alone rehearse.Report
	if err := errors.Join(json.Unmarshal(body, &beside), json.Unmarshal([]byte(r.out), &alone)); err != nil {
		t.Fatalf("%v: %s", err, body)
	}
	for _, report := range []*rehearse.Report{&beside, &alone} {
		report.At = time.Time{}
		for s := range report.Steps {
			report.Steps[s].Seconds = 0 // pauses are jittered
		}
	}
	if diff := cmp.Diff(alone, beside); diff != "" || len(beside.Steps) != 2 || !beside.Harmful {
		t.Errorf("-command line +node:\n%s\n%s", diff, body)
	}
}
