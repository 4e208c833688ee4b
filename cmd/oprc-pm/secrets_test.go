package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/dev/testotlp"
)

// secretWords are the secrets of a node, each by what it is.
type secretWords map[string]string

// ofFile adds a line of a file with secrets, without what begins such files.
func (w secretWords) ofFile(t *testing.T, what, path string) {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(data)) {
		if line = strings.TrimSpace(line); len(line) >= 40 && !strings.HasPrefix(line, "-") && !strings.HasPrefix(line, "#") {
			w[what] = line
			return
		}
	}
	t.Fatalf("%s holds no secret", path)
}

// search fails the test when a text holds a secret, or most of one.
func (w secretWords) search(t *testing.T, where, text string) {
	t.Helper()
	for what, word := range w {
		if strings.Contains(text, word) || len(word) > 20 && strings.Contains(text, word[len(word)-20:]) {
			t.Errorf("%s holds the secret %s", where, what)
		}
	}
}

// TestCVE202128235SecretsShowNowhere: a node has every kind of secret, and its CRM and storage echo
// them back. The node reveals none of them, not even to an admin.
func TestCVE202128235SecretsShowNowhere(t *testing.T) {
	t.Parallel()
	dir, certificates := t.TempDir(), madePKI(t)
	words := secretWords{"bearer token of a CRM": "canary-bearer", "password of a CRM": "canary-password", "secret key of S3": "canary-s3-key", "session token of S3": "canary-session"}
	for _, name := range []string{"node.key", "api.key", "gossip.keys"} {
		words.ofFile(t, name, filepath.Join(certificates, "n1", name))
	}
	echo := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusForbidden)
		user, password, _ := r.BasicAuth()
		_, _ = fmt.Fprintf(w, `{"error":"refused: %s %s:%s %s"}`, r.Header.Get("Authorization"), user, password, r.Header.Get("X-Amz-Security-Token"))
	}))
	t.Cleanup(echo.Close)
	grants := filepath.Join(dir, "grants.yaml")
	admin := strings.TrimSpace(oprc(t, "", "", "token", "create", "admin", "--role", "admin", "--grants-file", grants).want(t, cli.ExitOK).out)
	words["configured token"] = admin
	settings := filepath.Join(dir, "pm.yaml")
	collector := testotlp.New(t)
	text := strings.NewReplacer("COLLECTOR", collector.URL, "DIR", dir, "TLS", filepath.Join(certificates, "n1"), "ECHO", echo.URL).Replace(`
server: {https_addr: "127.0.0.1:0", tls: {cert_file: TLS/api.crt, key_file: TLS/api.key, client_ca_file: TLS/clients-ca.crt}}
cluster: {name: shop, security: require, gossip_keys_file: TLS/gossip.keys, tls: {cert_file: TLS/node.crt, key_file: TLS/node.key, ca_file: TLS/nodes-ca.crt}}
auth: {mode: enforce, grants_file: DIR/grants.yaml}
audit: {dir: DIR/audit, reads: true}
observability: {log_level: debug, otlp_endpoint: COLLECTOR, trace_ratio: 1}
backup: {directory: DIR/backups, s3: {endpoint: ECHO, bucket: b, access_key: known, secret_key: canary-s3-key, session_token: canary-session}}
crm:
  health_check_interval: 1s
  clusters:
    canvas: {base_url: ECHO, authentication: {auth_type: bearer, token: canary-bearer}}
    other: {base_url: ECHO, authentication: {auth_type: basic, username: u, password: canary-password}}
`)
	if err := os.WriteFile(settings, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	node := inBackground(t, nil, serverArgs(dir, "--config", settings)...)
	server := "http://" + awaitReadyFile(t, filepath.Join(dir, "ready.json")).HTTPAddr
	with := func(input string, args ...string) result {
		return runIn(t.Context(), []string{"OPRC_SERVER=" + server, "OPRC_TOKEN=" + admin}, input, args...)
	}
	waitFor(t, "the configured admin is known", func() error {
		if r := with("", "access", "list"); r.code != cli.ExitOK {
			return fmt.Errorf("%d: %s", r.code, r.err)
		}
		return nil
	})
	made := with("", "token", "create", "ci").want(t, cli.ExitOK).out
	words["token"] = strings.TrimSpace(made)
	rotated := with("", "token", "rotate", strings.Split(made, "_")[1]).want(t, cli.ExitOK).out
	words["rotated token"] = strings.TrimSpace(rotated)
	with("name: canvas\nclasses: [{key: c}]\ndeployments: [{key: canvas, class_key: c, target_envs: [canvas, other]}]\n", "apply", "-f", "-").want(t, cli.ExitOK)
	// What the CRMs threw back has been taken in.
	waitFor(t, "the clusters are in trouble", func() error {
		if out := with("", "get", "clusters", "-o", "yaml").out; strings.Count(out, "refused") < 2 {
			return fmt.Errorf("not in:\n%s", out)
		}
		return nil
	})
	for _, args := range []string{
		"cluster snapshot run", "cluster snapshot list --timeout 1s", "cluster health", "cluster keyring", "cluster members", "token list", "access list",
		"describe cluster canvas", "describe cluster other", "describe deployment canvas", "get events", "get records", "export",
	} {
		r := with("", strings.Fields(args)...)
		words.search(t, "oprc-pm "+args, r.out+r.err)
	}
	words.search(t, "--print-config", oprc(t, "", "", serverArgs(dir, "--config", settings, "--print-config")...).want(t, cli.ExitOK).out)
	searchAnswers(t, words, server, admin)
	node.end(t)
	words.search(t, "the log", node.err.String())
	spans := collector.Spans("")
	if words.search(t, "a trace", fmt.Sprint(spans)); !slices.ContainsFunc(spans, func(s testotlp.Span) bool { return s.Name == "crm deploy" && s.Failed }) {
		t.Error("no trace tells of a CRM that refused")
	}
	for _, folder := range []string{"audit", "backups", "data"} {
		err := filepath.WalkDir(filepath.Join(dir, folder), func(path string, entry fs.DirEntry, err error) error {
			if err != nil || !entry.Type().IsRegular() {
				return err
			}
			data, err := os.ReadFile(path)
			words.search(t, path, string(data))
			return err
		})
		if err != nil {
			t.Error(err)
		}
	}
}

// newAsker returns a plain HTTP client, without the safeguards of our own.
func newAsker(t *testing.T) *http.Client {
	c := &http.Client{Transport: &http.Transport{}, Timeout: time.Minute}
	t.Cleanup(c.CloseIdleConnections)
	return c
}

// searchAnswers asks for everything that can be read.
func searchAnswers(t *testing.T, words secretWords, server, token string) {
	t.Helper()
	asker := newAsker(t)
	get := func(path, until string) string {
		t.Helper()
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, server+path, http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		request.Header.Set("Authorization", "Bearer "+token)
		response, err := asker.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		var text strings.Builder
		for buffer := make([]byte, 64<<10); err == nil && (until == "" || !strings.Contains(text.String(), until)); {
			var n int
			n, err = response.Body.Read(buffer)
			text.Write(buffer[:n])
		}
		if err != nil && !errors.Is(err, io.EOF) {
			t.Errorf("%s: %v", path, err)
		}
		return fmt.Sprint(response.Header, text.String())
	}
	paths := regexp.MustCompile(`(?m)^  (/\S*):$`).FindAllStringSubmatch(get("/openapi.yaml", ""), -1)
	if len(paths) < 50 {
		t.Fatalf("%d paths are described", len(paths))
	}
	for _, found := range paths {
		path, until := regexp.MustCompile(`\{\w+\}`).ReplaceAllString(found[1], "canvas"), ""
		if strings.HasSuffix(path, "/watch") {
			path, until = path+"?since=1", `"kind":"unit"`
		}
		words.search(t, path, get(path, until))
	}
}
