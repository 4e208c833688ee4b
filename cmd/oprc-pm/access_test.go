package main

import (
	"errors"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/config"
)

// TestSecuringANode follows docs/security.md: it creates the first admin through the socket and a
// token for a program, and checks what each may do.
func TestSecuringANode(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	data := filepath.Join(dir, "data")
	nowhere := oprc(t, "", "", "access", "init", "--data-dir", data).want(t, cli.ExitUnavailable).err
	if strings.Contains(nowhere, "may or may not") {
		t.Errorf("without a node nothing was changed: %s", nowhere)
	}
	node := inBackground(t, nil, serverArgs(dir, "--auth-mode", "enforce")...)
	server := awaitReady(t, dir)
	waitFor(t, "the command for the first admin in the log", func() error {
		if !strings.Contains(node.err.String(), "oprc-pm access init --data-dir "+data) {
			return errors.New(node.err.String())
		}
		return nil
	})
	with := func(token string, args ...string) result {
		return runIn(t.Context(), []string{"OPRC_SERVER=" + server, "OPRC_TOKEN=" + token}, "name: shop\n", args...)
	}
	contains(t, with("", "get", "packages").want(t, cli.ExitFailure).err, "this needs a token", "access init --data-dir")
	admin := strings.TrimSpace(oprc(t, "", "", "access", "init", "--data-dir", data).want(t, cli.ExitOK).out)
	contains(t, oprc(t, "", "", "access", "init", "--data-dir", data).want(t, cli.ExitConflict).err, "token create --role admin")
	file := filepath.Join(dir, "ci.token")
	ci := with(admin, "token", "create", "ci", "--role", "viewer").want(t, cli.ExitOK).out
	if err := os.WriteFile(file, []byte("\ufeff"+ci+"\r\n"), 0o600); err != nil { // as editors save it
		t.Fatal(err)
	}
	runIn(t.Context(), []string{"OPRC_SERVER=" + server, "OPRC_TOKEN_FILE=" + file}, "", "get", "packages").want(t, cli.ExitOK)
	ci = strings.TrimSpace(ci)
	refused := with(ci, "apply", "-f", "-").want(t, cli.ExitFailure)
	contains(t, refused.err, "this needs the role developer")
	principal := "token:" + strings.Split(ci, "_")[1]
	with(admin, "access", "grant", "developer", principal).want(t, cli.ExitOK)
	with(ci, "apply", "-f", "-").want(t, cli.ExitOK)
	contains(t, with(admin, "access", "list").want(t, cli.ExitOK).out, principal, "developer")
	with(admin, "access", "revoke", "developer", principal).want(t, cli.ExitOK)
	with(admin, "access", "revoke", "developer", principal).want(t, cli.ExitNotFound)
	with(ci, "apply", "-f", "-").want(t, cli.ExitFailure)
	list := with(admin, "token", "list").want(t, cli.ExitOK).out
	contains(t, list, "first admin", "viewer")
	with(admin, "token", "revoke", principal).want(t, cli.ExitOK)
	said := with(ci, "get", "packages").want(t, cli.ExitFailure).err
	contains(t, said, "revoked")
	for _, text := range []string{refused.err, list, said} {
		if strings.Contains(text, ci) || strings.Contains(text, admin) {
			t.Errorf("a token is in the output: %s", text)
		}
	}
	// A locked-out user can run every verb through the socket.
	oprc(t, "unix://"+filepath.Join(data, "admin.sock"), "", "get", "packages").want(t, cli.ExitOK)
}

// TestConfiguredAdmin: an installation has an admin from its first start.
func TestConfiguredAdmin(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := filepath.Join(dir, "grants.yaml")
	token := strings.TrimSpace(oprc(t, "", "", "token", "create", "admin", "--role", "admin", "--grants-file", file).want(t, cli.ExitOK).out)
	oprc(t, "", "", "token", "create", "admin", "--grants-file", file).want(t, cli.ExitUsage)
	inBackground(t, []string{"OPRC_AUTH_GRANTS_FILE=" + file, "OPRC_AUTH_MODE=enforce"}, serverArgs(dir)...)
	server := "http://" + awaitReadyFile(t, filepath.Join(dir, "ready.json")).HTTPAddr
	waitFor(t, "the configured admin is known", func() error {
		r := runIn(t.Context(), []string{"OPRC_SERVER=" + server, "OPRC_TOKEN=" + token}, "", "access", "list")
		if r.code != cli.ExitOK || !strings.Contains(r.out, "auth.grants_file") {
			return cli.ExitWith(r.code, os.ErrNotExist)
		}
		return nil
	})
}

// TestEnforceBesideAnOpenPort covers cockroach#30821 and rqlite#1051: protecting the API is useless
// while the port between nodes is open.
func TestEnforceBesideAnOpenPort(t *testing.T) {
	t.Parallel()
	r := oprc(t, "", "", serverArgs(t.TempDir(), "--auth-mode", "enforce", "--cluster-addr", "0.0.0.0:0", "--print-config",
		"--config", tempFile(t, "node.yaml", "cluster: {security: off}"))...).want(t, cli.ExitUsage)
	contains(t, r.err, "auth.mode", "0.0.0.0:0")
	for address, guarded := range map[string]bool{"127.0.0.1:7000": true, "[::1]:7000": true, "localhost:7000": true, ":7000": false, "10.0.0.1:7000": false} {
		if config.NodePortsProtected("off", address) != guarded || !config.NodePortsProtected("require", address) {
			t.Errorf("%s: want guarded %t", address, guarded)
		}
	}
}

// TestCVE201819653TokensStayWithTheirServers: in that CVE, the documented setup sent secrets in
// clear text. We send no token over a connection that others could read, or to the target of a
// redirect.
func TestCVE201819653TokensStayWithTheirServers(t *testing.T) {
	t.Parallel()
	const secret = "oprc_canary"
	environ := []string{"OPRC_TOKEN=" + secret}
	got := make(chan string, 8)
	other := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { got <- r.Header.Get("Authorization") }))
	t.Cleanup(other.Close)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer "+secret {
			t.Error("the server that was named did not get the token")
		}
		_, _ = io.Copy(io.Discard, r.Body)
		http.Redirect(w, r, other.URL, http.StatusTemporaryRedirect)
	}))
	t.Cleanup(server.Close)
	said := []string{runIn(t.Context(), environ, "", "get", "packages", "--server", server.URL).err}
	for _, url := range []string{"http://pm.invalid:8080", "http://me:word@127.0.0.1:1"} {
		cfg := client.DefaultConfig()
		cfg.Servers, cfg.Token = []string{url}, secret
		_, err := client.New(cfg) // which asks nobody
		if err == nil {
			t.Fatalf("%s would get the token", url)
		}
		said = append(said, err.Error())
	}
	select {
	case authorization := <-got:
		t.Errorf("a server was asked that nobody named, with %q", authorization)
	default:
	}
	for _, text := range said {
		if strings.Contains(text, "canary") || strings.Contains(text, "word") {
			t.Errorf("a secret is in the message: %s", text)
		}
	}
}

// TestCVE202015113FilesAreForTheirOwner: only the node's user can access the node's files, even if
// the folders already existed and others can read them.
func TestCVE202015113FilesAreForTheirOwner(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, folder := range []string{"data", "audit", "backups", "pki"} {
		if err := os.Mkdir(filepath.Join(dir, folder), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	inBackground(t, []string{"OPRC_AUDIT_DIR=" + filepath.Join(dir, "audit"), "OPRC_BACKUP_DIRECTORY=" + filepath.Join(dir, "backups")}, serverArgs(dir)...)
	server := "http://" + awaitReadyFile(t, filepath.Join(dir, "ready.json")).HTTPAddr
	socket := "unix://" + filepath.Join(dir, "data", "admin.sock")
	oprc(t, server, "name: shop\n", "apply", "-f", "-").want(t, cli.ExitOK)
	oprc(t, socket, "", "cluster", "compact").want(t, cli.ExitOK)
	oprc(t, socket, "", "cluster", "snapshot", "run").want(t, cli.ExitOK)
	oprc(t, socket, "", "cluster", "snapshot", "save", filepath.Join(dir, "saved.backup")).want(t, cli.ExitOK)
	oprc(t, "", "", "tls", "init", "--dir", filepath.Join(dir, "pki")).want(t, cli.ExitOK)
	oprc(t, "", "", "tls", "issue", "node", "n1", "--dir", filepath.Join(dir, "pki")).want(t, cli.ExitOK)
	seen := 0
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || strings.HasSuffix(path, ".crt") || entry.Name() == "ready.json" {
			return err
		}
		info, err := entry.Info()
		closed := err == nil && info.Mode().Perm()&0o077 == 0
		switch {
		case err != nil:
			return err
		case closed && entry.IsDir():
			seen++
			return fs.SkipDir // nobody else gets into it
		case !closed && !entry.IsDir():
			t.Errorf("%s has the mode %v", path, info.Mode())
		}
		seen++
		return nil
	})
	if err != nil || seen < 12 {
		t.Errorf("%d files: %v", seen, err)
	}
}

// Fault: A token enters its last two weeks.
// Expected: Its commands warn once. An admin sees it in cluster health and in a metric, and a token for a day is no cause.
func TestATokenWarnsOfItsEnd(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	inBackground(t, nil, serverArgs(dir, "--auth-mode", "enforce")...)
	server := awaitReady(t, dir)
	admin := strings.TrimSpace(oprc(t, "", "", "access", "init", "--data-dir", filepath.Join(dir, "data")).want(t, cli.ExitOK).out)
	with := func(token, line string) result {
		return runIn(t.Context(), []string{"OPRC_SERVER=" + server, "OPRC_TOKEN=" + strings.TrimSpace(token)}, "", strings.Fields(line)...).want(t, cli.ExitOK)
	}
	brief := with(admin, "token create brief --role viewer --ttl 24h").out
	ci := with(admin, "token create ci --role viewer --ttl 336h1s").out
	step := "oprc-pm token rotate " + strings.Split(ci, "_")[1]
	waitFor(t, "the warning", func() error {
		if said := with(ci, "get packages,deployments").err; strings.Count(said, step) != 1 {
			return errors.New(said)
		}
		return nil
	})
	saysOnce(t, with(admin, "cluster health").err, "expires on", step)
	if got := with(brief, "cluster health").err; strings.Contains(got, "expires on") {
		t.Errorf("got %q, want no word about tokens for a viewer", got)
	}
	c, err := client.New(client.Config{Servers: []string{server}, Token: admin})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	waitFor(t, "the metric", func() error {
		metrics, err := c.Do(t.Context(), client.Request{Method: http.MethodGet, Path: "/metrics"})
		if err == nil && !strings.Contains(string(metrics.Body), "\noprc_tokens_expiring 1\n") {
			err = errors.New("oprc_tokens_expiring is not 1")
		}
		return err
	})
}
