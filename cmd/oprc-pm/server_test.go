package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/serve"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/node"
)

// serverArgs is a node alone on loopback.
func serverArgs(dir string, more ...string) []string {
	return append([]string{"server", "--node-name", "n1", "--data-dir", filepath.Join(dir, "data"),
		"--http-addr", "127.0.0.1:0", "--cluster-addr", "127.0.0.1:0", "--gossip-addr", "127.0.0.1:0",
		"--ready-file", filepath.Join(dir, "ready.json")}, more...)
}

func awaitReadyFile(t *testing.T, path string) serve.Readiness {
	t.Helper()
	var ready serve.Readiness
	waitFor(t, "ready file", func() error {
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		return json.Unmarshal(data, &ready)
	})
	return ready
}

// A node writes where it is, serves, ends cleanly, and knows everything again.
func TestServerKeepsItsDataOverARestart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for round, want := range []string{"created", "unchanged"} {
		node := inBackground(t, []string{"LOG_LEVEL=info", "LOG_FORMAT=json"}, serverArgs(dir)...)
		ready := awaitReadyFile(t, filepath.Join(dir, "ready.json"))
		if ready.PID != os.Getpid() || ready.ClusterAddr == "" || ready.GossipAddr == "" {
			t.Errorf("ready file: %+v", ready)
		}
		server := "http://" + ready.HTTPAddr
		r := oprc(t, server, "name: kept\nversion: 1\n", "apply", "-f", "-").want(t, cli.ExitOK)
		equal(t, r.out, "package/kept "+want+"\n")
		r = oprc(t, server, "", "cluster", "members").want(t, cli.ExitOK)
		contains(t, r.out, "n1     leader   yes     yes     "+ready.HTTPAddr)
		if code := node.end(t); code != cli.ExitOK {
			t.Fatalf("round %d: exit code %d\n%s", round, code, node.err.String())
		}
		contains(t, node.err.String(), `"msg":"node is up"`, `"msg":"stopped"`)
		if err := os.Remove(filepath.Join(dir, "ready.json")); err != nil {
			t.Fatal(err)
		}
	}
}

func TestServerRefusesATakenPort(t *testing.T) {
	t.Parallel()
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = taken.Close() })
	dir := t.TempDir()
	r := oprc(t, "", "", serverArgs(dir, "--http-addr", taken.Addr().String())...).want(t, cli.ExitFailure)
	contains(t, r.err, "error: open the API: listen on "+taken.Addr().String())
	if _, err := os.Stat(filepath.Join(dir, "data")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the data directory was touched: %v", err)
	}
}

// A fault of the store ends the node with its own exit code and the reason.
func TestServerEndsOnAFault(t *testing.T) {
	t.Parallel()
	logger, err := node.NewLog(&buffer{}, config.DefaultConfig().Observability)
	if err != nil {
		t.Fatal(err)
	}
	cfg := serve.DevConfig(serve.DevOptions{DataDir: t.TempDir(), HTTPAddr: "127.0.0.1:0", LogLevel: "error"})
	cfg.Storage.Type = config.StorageMemory
	s, err := serve.StartService(t.Context(), nil, cfg, logger)
	if err != nil {
		t.Fatal(err)
	}
	s.Fail(errors.New("the disk is gone"))
	var errOut buffer
	p := &cli.Env{Out: &errOut, Err: &errOut}
	if code, want := p.Finish(t.Context(), serve.Run(t.Context(), p, s, "", nil)), cli.ExitFault; code != want {
		t.Errorf("exit code: got %d, want %d", code, want)
	}
	contains(t, errOut.String(), "error: the node was stopped by a fault: the disk is gone\n")
}

func TestPrintConfig(t *testing.T) {
	t.Parallel()
	file := tempFile(t, "config.yaml", "server: {port: 1111}\ncluster:\n  node_name: from-file\n  data_dir: /from/file\n"+
		"crm: {clusters: {edge: {base_url: 'http://edge', authentication: {auth_type: Bearer, token: '${TOKEN}'}}}}\n")
	r := runIn(t.Context(), []string{"TOKEN=canary-1", "OPRC_NODE_NAME=from-env", "OPRC_DATA_DIR=/from/env"}, "",
		"server", "--config", file, "--data-dir", "/from/flag", "--print-config").want(t, cli.ExitOK)
	contains(t, r.out, "http_addr: 0.0.0.0:1111\n", "node_name: from-env\n", "data_dir: /from/flag\n", "auth_type: bearer\n", `token: '********'`)
	if strings.Contains(r.out, "canary") {
		t.Errorf("a secret is shown:\n%s", r.out)
	}
}

func TestServerConfigErrors(t *testing.T) {
	t.Parallel()
	file := tempFile(t, "config.yaml", "sever: {}\ncluster:\n  bootstrap_expct: 3\n")
	r := oprc(t, "", "", "server", "--config", file).want(t, cli.ExitUsage)
	contains(t, r.err, "error: the configuration cannot be read:\n", "config.yaml: line 1: sever: unknown key, did you mean server?\n",
		"config.yaml: line 3: cluster.bootstrap_expct: unknown key, did you mean bootstrap_expect?\n")
	r = oprc(t, "", "", "server", "--http-addr", "x", "--bootstrap-expect", "3", "--node-name", "a b").want(t, cli.ExitUsage)
	contains(t, r.err, "error: the configuration is invalid:\n", "server.http_addr: ", "cluster.node_name: ", "cluster.join: must name a node")
}

func TestCRMConfigRefusesWhatMakesNoCluster(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*config.CRMCluster){
		"needs a base URL with https://": func(c *config.CRMCluster) { c.Authentication.AuthType = config.AuthCertificate },
		"crm.clusters.edge: auth.username: must not hold a colon": func(c *config.CRMCluster) {
			c.Authentication = config.Authentication{AuthType: config.AuthBasic, Username: "a:b", Password: "p"}
		},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			cfg := config.DefaultConfig()
			one := config.DefaultCRMCluster()
			one.BaseURL = "http://edge"
			change(&one)
			cfg.CRM.Clusters = map[string]config.CRMCluster{"edge": one}
			_, err := node.CRMConfig(cfg)
			if err == nil || cli.ExitCode(t.Context(), err) != cli.ExitUsage || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want a usage error with %q", err, want)
			}
		})
	}
}

// What hangs on a connection cannot keep the node from ending in time.
func TestStopIsBounded(t *testing.T) {
	t.Parallel()
	s, _ := startNodeWith(t, func(c *config.Config) {
		c.Server.ReadTimeout, c.Server.WriteTimeout = time.Hour, time.Hour // only Stop can end what hangs
	})
	watcher, err := net.Dial("tcp", s.Addresses().HTTPAddr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = watcher.Close() })
	if _, err := watcher.Write([]byte("GET /api/v1/watch HTTP/1.1\r\nHost: localhost\r\n\r\n")); err != nil {
		t.Fatal(err)
	}
	if line, err := bufio.NewReader(watcher).ReadString('\n'); err != nil || !strings.Contains(line, " 200 ") {
		t.Fatalf("the watch did not begin: %q, %v", line, err)
	}
	half, err := net.Dial("tcp", s.Addresses().HTTPAddr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = half.Close() })
	if _, err := half.Write([]byte("PUT /api/v1/packages/x HTTP/1.1\r\nHost: localhost\r\nContent-Length: 100\r\n\r\n{")); err != nil {
		t.Fatal(err)
	}
	// What hangs takes a quarter of the limit. Stop fails if the rest does not suffice for all else.
	stopped := make(chan error, 1)
	go func() { stopped <- s.Stop(20 * time.Second) }() // at the latest, it ends when the connections close
	select {
	case err := <-stopped:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(patience):
		t.Error("the node waits for its connections")
	}
}

func TestDev(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	ready := filepath.Join(dir, "ready.json")
	args := []string{"dev", "--data-dir", filepath.Join(dir, "data"), "--http-addr", "127.0.0.1:0", "--ready-file", ready}
	node := inBackground(t, nil, append(args, "--apply", example)...)
	waitForText(t, &node.out, "package/example created\ndeployment/Record created\n", "Record       RUNNING     oaas-1    record-",
		"\nThe node is up.", "API      http://127.0.0.1:")
	// A node that misses its shutdown timeout exits with a failure.
	if code := node.end(t); code != cli.ExitOK {
		t.Errorf("exit code %d\n%s", code, node.err.String())
	}

	node = inBackground(t, nil, args...)
	waitForText(t, &node.out, "\nThe node is up.")
	server := "http://" + awaitReadyFile(t, ready).HTTPAddr
	r := oprc(t, server, "", "get", "deployments").want(t, cli.ExitOK)
	contains(t, r.out, "Record   example   Record   RUNNING")
}

// A mistake in what is to be applied is told before anything starts.
func TestDevChecksBeforeItStarts(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")
	oprc(t, "", "", "dev", "--data-dir", dir, "--apply", tempFile(t, "bad.yml", "name: ''\nversion: 1\n")).want(t, cli.ExitUsage)
	if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the data directory was touched: %v", err)
	}
}

func TestCRMSim(t *testing.T) {
	t.Parallel()
	simulated, addrs := startCRMSim(t, "--nodes", "7", "--state-dir", filepath.Join(t.TempDir(), "state"))
	waitForText(t, &simulated.err, "simulated crm serves")

	s, _ := startNodeWith(t, func(c *config.Config) {
		cluster := config.DefaultCRMCluster()
		cluster.BaseURL = "http://" + addrs.HTTP
		c.CRM.Clusters["edge"] = cluster
	})
	waitFor(t, "health of the cluster", func() error {
		if r := oprc(t, "http://"+s.Addresses().HTTPAddr, "", "get", "cluster/edge"); !strings.Contains(r.out, "Healthy   7/7") {
			return fmt.Errorf("it is %q", r.out)
		}
		return nil
	})
	if code := simulated.end(t); code != cli.ExitOK {
		t.Errorf("exit code %d\n%s", code, simulated.err.String())
	}
}

// An etcd that is named is the store, unless the node has kept its documents itself.
func TestNamedEtcdIsTheStore(t *testing.T) {
	t.Parallel()
	used := t.TempDir()
	if err := os.WriteFile(filepath.Join(used, "node.json"), []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	file := tempFile(t, "config.yaml", "storage: {etcd: {endpoints: [e:2379]}}\n")
	for name, test := range map[string]struct {
		environ, args []string
		want          string
	}{
		"nothing":          {nil, nil, "raft"},
		"variable":         {[]string{"ETCD_ENDPOINTS=e:2379"}, nil, "etcd"},
		"file":             {nil, []string{"--config", file}, "etcd"},
		"and a type":       {[]string{"ETCD_ENDPOINTS=e:2379", "STORAGE_TYPE=memory"}, nil, "memory"},
		"and a flag":       {[]string{"ETCD_ENDPOINTS=e:2379"}, []string{"--storage", "raft"}, "raft"},
		"and a node's own": {[]string{"ETCD_ENDPOINTS=e:2379"}, []string{"--data-dir", used}, "raft"},
	} {
		r := runIn(t.Context(), test.environ, "", append([]string{"server", "--print-config"}, test.args...)...).want(t, cli.ExitOK)
		if !strings.Contains(r.out, "\n  type: "+test.want+"\n") {
			t.Errorf("%s: want storage.type %s in\n%s", name, test.want, r.out)
		}
	}
}

// Passwords in URLs show neither in help nor in messages nor in the log.
func TestPasswordsInURLsAreHidden(t *testing.T) {
	t.Parallel()
	const server = "http://u:canary@127.0.0.1:1"
	for _, args := range [][]string{
		{"get", "packages", "--help"}, {"get", "packages", "--timeout", "10ms"}, {"get", "packages", "--server", server + "/%zz"},
		{"server", "--http-addr", server}, {"server", "--print-config"},
	} {
		r := runIn(t.Context(), []string{"OPRC_SERVER=" + server, "ETCD_ENDPOINTS=" + server}, "", args...)
		if strings.Contains(r.out+r.err, "canary") {
			t.Errorf("%q shows it:\n%s%s", args, r.out, r.err)
		}
	}
	var out strings.Builder
	logger, err := node.NewLog(&out, config.Observability{LogLevel: "info", LogFormat: config.LogJSON})
	if err != nil {
		t.Fatal(err)
	}
	logger.Info("x", "text", server, "err", fmt.Errorf("get %s: refused", server), "list", []string{server}, slog.Group("g", "in", server))
	if text := out.String(); strings.Contains(text, "canary") || strings.Count(text, "u:********@") != 4 {
		t.Errorf("the log: %s", text)
	}
	var never *time.Time
	logger.Info("y", "at", never)
	contains(t, out.String(), `"msg":"y","at":"<nil>"`)
}

// A profile holds the settings for one purpose. Every explicit setting overrides it.
func TestProfiles(t *testing.T) {
	t.Parallel()
	file := tempFile(t, "config.toml", "[cluster]\njoin = ['n1', 'n2']\n[observability]\nlog_format = 'text'\n")
	r := oprc(t, "", "", "server", "--profile", "production", "--config", file, "--print-config").want(t, cli.ExitOK)
	contains(t, r.out, "data_dir: /var/lib/oprc-pm\n", "bootstrap_expect: 3\n", "- n1\n", "log_format: text\n")
	r = runIn(t.Context(), []string{"OPRC_PROFILE=Development", "LOG_LEVEL=warn"}, "", "server", "--print-config").want(t, cli.ExitOK)
	contains(t, r.out, "http_addr: 127.0.0.1:8080\n", "log_level: warn\n")
	r = oprc(t, "", "", "server", "--profile", "staging", "--print-config").want(t, cli.ExitUsage)
	contains(t, r.err, `there is no profile "staging", only development and production`)
}
