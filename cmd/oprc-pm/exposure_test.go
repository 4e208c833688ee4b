package main

import (
	"errors"
	"io"
	"io/fs"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/serve"
	"github.com/oprc/oprc-pm/internal/config"
)

// notLoopback is a name that a node takes for another machine's, although it resolves to this one.
const notLoopback = "localhost."

// relayTo passes requests on without a proxy's headers, so that the node still admits them as local.
func relayTo(node *url.URL) *httputil.ReverseProxy {
	return &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(node) }}
}

// startServerIn starts a node with serverArgs, and waits until it listens.
func startServerIn(t *testing.T, dir string, more ...string) (*background, serve.Readiness) {
	t.Helper()
	ready := filepath.Join(dir, "ready.json")
	check(t, os.RemoveAll(ready))
	return inBackground(t, nil, serverArgs(dir, more...)...), awaitReadyFile(t, ready)
}

func TestNodeWithoutCertificatesRefusesOtherAddresses(t *testing.T) {
	t.Parallel()
	for _, flag := range []string{"--cluster-addr=192.0.2.1:7000", "--gossip-addr=192.0.2.1:7946", "--advertise-host=n1", "--join=127.0.0.1,n2"} {
		dir := t.TempDir()
		r := oprc(t, "", "", serverArgs(dir, flag)...).want(t, cli.ExitUsage)
		contains(t, r.err, "auth.mode", "cluster.security", "--insecure", "--tls-dir")
		if _, err := os.Stat(filepath.Join(dir, "data")); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s: the refused node made its data directory: %v", flag, err)
		}
	}
}

// Fault: a sole member that was open to other nodes starts with the default settings.
// Expected: it moves to loopback, and still has its data.
func TestSoleMemberMovesToLoopback(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	node, ready := startServerIn(t, dir, "--insecure", "--advertise-host", notLoopback)
	oprc(t, "http://"+ready.HTTPAddr, "name: kept\n", "apply", "-f", "-").want(t, cli.ExitOK)
	node.end(t)

	_, ready = startServerIn(t, dir, "--cluster-addr", "0.0.0.0:0", "--gossip-addr", ":0")
	if !config.OnLoopback(ready.ClusterAddr) || !config.OnLoopback(ready.GossipAddr) {
		t.Errorf("the ports are not on loopback: %+v", ready)
	}
	oprc(t, "http://"+ready.HTTPAddr, "", "get", "packages", "kept").want(t, cli.ExitOK)
}

// Fault: a member of a control plane on several machines restarts with other flags.
// Expected: it refuses each default that would cut it off from the others, and says what to write.
func TestMemberRefusesDefaultsThatCutItOff(t *testing.T) {
	t.Parallel()
	pki := t.TempDir()
	oprc(t, "", "", "tls", "init", "--dir", pki).want(t, cli.ExitOK)
	oprc(t, "", "", "tls", "issue", "node", "n", "--dir", pki).want(t, cli.ExitOK)
	secured := []string{"--tls-dir", filepath.Join(pki, "n"), "--https-addr", "127.0.0.1:0"}
	// formPair returns the directory of a stopped node that has one peer.
	formPair := func(t *testing.T, flags ...string) string {
		t.Helper()
		dir := t.TempDir()
		flags = append([]string{"--advertise-host", notLoopback}, flags...)
		first, ready := startServerIn(t, dir, flags...)
		second, _ := startServerIn(t, t.TempDir(), append(flags, "--node-name", "n2", "--join", ready.GossipAddr)...)
		waitFor(t, "the second node is a stored member", func() error {
			peers, _ := os.ReadFile(filepath.Join(dir, "data", "peers.json"))
			out := oprc(t, "unix://"+filepath.Join(dir, "data", "admin.sock"), "", "cluster", "members").out
			if !strings.Contains(out, "\nn2 ") || !strings.Contains(string(peers), notLoopback) {
				return errors.New(out)
			}
			return nil
		})
		first.end(t)
		second.end(t)
		return dir
	}
	t.Run("open", func(t *testing.T) {
		t.Parallel()
		dir := formPair(t, "--insecure")
		for _, flags := range [][]string{nil, secured} {
			r := oprc(t, "", "", serverArgs(dir, flags...)...).want(t, cli.ExitUsage)
			contains(t, r.err, "auth.mode", "cluster.security", "--insecure", "--tls-dir", "accept, then send, then require")
		}
		var printed string
		for line := range strings.Lines(oprc(t, "", "", serverArgs(dir)...).err) {
			if setting, indented := strings.CutPrefix(line, "    "); indented {
				printed += setting
			}
		}
		startServerIn(t, dir, "--config", tempFile(t, "node.yaml", printed))
	})
	t.Run("recovered", func(t *testing.T) {
		t.Parallel()
		dir := formPair(t, "--insecure")
		oprc(t, "", "", "cluster", "recover", "--data-dir", filepath.Join(dir, "data"), "--accept-data-loss", "--yes").want(t, cli.ExitOK)
		startServerIn(t, dir) // it still remembers the address of its former peer
	})
	t.Run("secured", func(t *testing.T) {
		t.Parallel()
		dir := formPair(t, secured...)
		contains(t, oprc(t, "", "", serverArgs(dir)...).want(t, cli.ExitUsage).err, "--tls-dir DIR again")
		_, ready := startServerIn(t, dir, secured...)
		if status, text := askNode(t, "http://"+ready.HTTPAddr, "", "GET", "/api/v1/packages", ""); status != 401 {
			t.Errorf("without a token: status %d: %s", status, text)
		}
	})
}

func TestDevRefusesAnAddressBeyondLoopback(t *testing.T) {
	t.Parallel()
	contains(t, oprc(t, "", "", "dev", "--data-dir", t.TempDir(), "--http-addr", "192.0.2.1:8080").want(t, cli.ExitUsage).err, "loopback")
}

// askNode sends a request, with a token if there is one.
func askNode(t *testing.T, server, token, method, path, body string) (int, string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, server+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	browser := &http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}
	res, err := browser.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	return res.StatusCode, string(text)
}
