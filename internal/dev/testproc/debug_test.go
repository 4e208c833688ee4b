package testproc

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// canaries are settings with a secret at every place that can have one. S3 is a store that
// tells back what it was sent.
const canaries = `
storage: {etcd: {endpoints: ['http://root:canary-1@127.0.0.1:2379'], username: root, password: canary-2}}
backup:
  interval: 1h
  s3: {endpoint: 'S3', bucket: b, access_key: canary-3, secret_key: canary-4, session_token: canary-5}
crm:
  clusters:
    a: {base_url: 'S3', protocol: http, authentication: {auth_type: bearer, token: canary-6}}
    b: {base_url: 'S3', protocol: http, authentication: {auth_type: basic, username: u, password: canary-7}}
    c: {base_url: 'S3', protocol: http, api_key: canary-8}
observability: {log_level: debug}
`

// TestDebug: one archive has what a report of a fault needs, of all nodes, and no secret.
func TestDebug(t *testing.T) {
	t.Parallel()
	talkative := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusForbidden)
		_, _ = fmt.Fprintf(w, `{"error": "no right for %v %s"}`, r.Header, r.URL)
	}))
	t.Cleanup(talkative.Close)
	file := filepath.Join(t.TempDir(), "config.yaml")
	if err := os.WriteFile(file, []byte(strings.ReplaceAll(canaries, "S3", talkative.URL)), 0o600); err != nil {
		t.Fatal(err)
	}
	args, _ := scaleArgs(t)
	c := NewCluster(t, 3, append(args, "--config", file, "--storage", "raft")...)
	c.waitServers(t, 3)
	document := `{"name": "p", "metadata": {"description": "canary-9"}, "functions": [{"key": "f", "config": {"KEY": "canary-10"}}], "classes": [{"key": "C"}],
		"deployments": [{"key": "d", "package_name": "p", "class_key": "C", "target_envs": ["a"]}]}`
	response, err := c.HTTP.Post(c.Nodes[0].URL("/api/v1/packages?apply_deployments=true"), "application/json", strings.NewReader(document))
	if err != nil || response.StatusCode >= 300 {
		t.Fatalf("%v, %v", response, err)
	}
	_ = response.Body.Close()
	waitFor(t, 20*time.Second, "a backup that failed", func() error {
		status, body, err := c.Get(c.Nodes[0], "/api/v1/events?reason=BackupFailed")
		if err == nil && !strings.Contains(string(body), "BackupFailed") {
			err = fmt.Errorf("%d %s", status, body)
		}
		return err
	})
	c.Nodes[2].Kill()
	c.Leader(t, 10*time.Second) // if it led, the others have nothing to tell until one of them does

	out := filepath.Join(t.TempDir(), "d.tar.gz")
	if code, said := oprcPM(t, "debug", "--server", c.Nodes[0].URL(""), "--out", out); code != 1 || !strings.Contains(said, "unix://DIR/admin.sock") {
		t.Errorf("to anybody: exit code %d: %s", code, said)
	}
	code, said := oprcPM(t, "debug", "--data-dir", c.Nodes[0].DataDir, "--out", out, "--for", "1s")
	if code != 0 || !regexp.MustCompile(`node/node-1 sent \d+ KiB`).MatchString(said) || !strings.Contains(said, "node/node-2 sent no report") {
		t.Fatalf("exit code %d: %s", code, said)
	}
	files := unpacked(t, out)
	for name, wants := range map[string][]string{
		"index.txt":                   {"node-0: release", "node-1: release", "node-2: MISSING: "},
		"nodes/node-0/settings.yaml":  {"http://root:********@127.0.0.1:2379", "token: '********'", "max_conns: 4096"},
		"nodes/node-0/log.txt":        {"level=DEBUG"},
		"nodes/node-0/events.jsonl":   {"BackupFailed"},
		"nodes/node-0/node.json":      {`"revision"`, `"members"`, `"started"`},
		"nodes/node-0/machine.txt":    {"processors "},
		"nodes/node-0/data-dir.txt":   {"admin.sock"},
		"nodes/node-0/goroutines.txt": {"goroutine "},
		"nodes/node-0/metrics-1.txt":  {"oprc_cluster_is_leader"},
		"nodes/node-1/metrics-2.txt":  {"oprc_cluster_is_leader"},
		"nodes/node-1/cpu.pprof":      nil,
		"nodes/node-1/heap.pprof":     nil,
	} {
		content, there := files[name]
		if !there || len(content) == 0 {
			t.Errorf("%s is missing", name)
		}
		for _, want := range wants {
			if !strings.Contains(content, want) {
				t.Errorf("%s lacks %q:\n%.2000s", name, want, content)
			}
		}
	}
	for name, content := range files {
		for _, secret := range []string{"canary", "HOME="} {
			if at := strings.Index(content, secret); at >= 0 {
				t.Errorf("%s has a secret: %q", name, content[max(0, at-80):min(len(content), at+40)])
			}
		}
		if strings.HasSuffix(name, "problems.txt") {
			t.Errorf("%s: %s", name, content)
		}
	}
}

// unpacked are the files of an archive, by their paths below its folder. Profiles are unpacked, too.
func unpacked(t *testing.T, path string) map[string]string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	unzip := func(data []byte) io.Reader {
		r, err := gzip.NewReader(bytes.NewReader(data))
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	files := map[string]string{}
	for archive := tar.NewReader(unzip(data)); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return files
		}
		if err != nil {
			t.Fatal(err)
		}
		content, err := io.ReadAll(archive)
		if err == nil && strings.HasSuffix(header.Name, ".pprof") {
			content, err = io.ReadAll(unzip(content))
		}
		if err != nil {
			t.Fatal(err)
		}
		_, name, _ := strings.Cut(header.Name, "/")
		files[name] = string(content)
	}
}

// TestLogLevel: all nodes log more for a while, also those that are not asked themselves.
func TestLogLevel(t *testing.T) {
	t.Parallel()
	args, _ := scaleArgs(t)
	c := NewCluster(t, 3, args...)
	c.waitServers(t, 3)
	at := "--server=" + c.Nodes[1].URL("")
	more := func(period string) {
		t.Helper()
		code, out := oprcPM(t, "cluster", "log-level", "debug", "--for", period, at)
		if code != 0 || strings.Count(out, "logs at level debug until") != 3 {
			t.Errorf("exit code %d: %s", code, out)
		}
	}
	more("10m")
	for _, n := range c.Nodes {
		waitFor(t, 20*time.Second, n.Name+" logs more", func() error {
			_, _, err := c.Get(n, "/livez")
			if err == nil && !strings.Contains(n.Log(), "level=DEBUG") {
				err = errors.New("it does not")
			}
			return err
		})
	}
	more("1s")
	for _, n := range c.Nodes {
		waitFor(t, 20*time.Second, n.Name+" logs as before", func() error {
			before := strings.Count(n.Log(), "msg=request")
			_, _, err := c.Get(n, "/livez")
			if err == nil && strings.Count(n.Log(), "msg=request") > before {
				err = errors.New("it does not")
			}
			return err
		})
	}
	code, out := oprcPM(t, "cluster", "log-level", "error", "--node", "node-0", at)
	if code != 0 || strings.Count(out, "\n") != 1 || !strings.HasPrefix(out, "node/node-0 logs at level error until") {
		t.Errorf("exit code %d: %s", code, out)
	}
	if code, out = oprcPM(t, "cluster", "log-level", "default", at); code != 0 || strings.Count(out, "logs at level info, as its settings say") != 3 {
		t.Errorf("exit code %d: %s", code, out)
	}
	if code, out = oprcPM(t, "cluster", "log-level", "loud", at); code != 2 {
		t.Errorf("exit code %d: %s", code, out)
	}
}
