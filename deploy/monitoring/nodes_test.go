package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

const top = "../.."

// Distances of ports from the first node's. deploy/local/cluster.sh has the first twelve.
var portsFrom = []int{0, 1, 2, -1080, -1079, -1078, -134, -133, -132, 100, 101, 102, etcdPort, etcdPeerPort, etcdNodePort, etcdNodePort + 1, etcdNodePort + 2}

const etcdPort, etcdPeerPort, etcdNodePort = 110, 111, 112

// nodePorts are where nodes answer; the last is that over etcd.
var nodePorts = []int{0, 1, 2, etcdNodePort}

// installation is a control plane of three nodes with two clusters, and a node over etcd, all
// processes on loopback.
type installation struct {
	binary, dir string
	port        int
	env         []string
	http        *http.Client
}

// install starts everything and waits until it is ready.
func install(t *testing.T) *installation {
	t.Helper()
	dir := t.TempDir()
	in := &installation{binary: filepath.Join(dir, "oprc-pm"), dir: dir, port: freePorts(t), http: &http.Client{Timeout: 20 * time.Second}}
	t.Cleanup(in.http.CloseIdleConnections)
	etcd := filepath.Join(dir, "etcd")
	in.run(t, os.Environ(), "go", "-C", top, "build", "-o", in.binary, "./cmd/oprc-pm")
	in.run(t, os.Environ(), "go", "-C", top, "build", "-o", etcd, "go.etcd.io/etcd/server/v3")

	// The settings of whoever runs the tests must not leak into the nodes.
	in.env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "TMPDIR=" + dir}
	pki := filepath.Join(dir, "pki")
	in.run(t, in.env, in.binary, "tls", "init", "--dir", pki)
	in.run(t, in.env, in.binary, "tls", "issue", "node", "n", "--dir", pki, "--host", "127.0.0.1")
	secured := append([]string{
		"DATA_DIR=" + filepath.Join(dir, "data"), "HTTP_PORT=" + strconv.Itoa(in.port),
		"OPRC_CLUSTER_SECURITY=require", "OPRC_CLUSTER_TLS_CERT_FILE=" + pki + "/n/node.crt", "OPRC_CLUSTER_TLS_KEY_FILE=" + pki + "/n/node.key",
		"OPRC_CLUSTER_TLS_CA_FILE=" + pki + "/n/nodes-ca.crt", "OPRC_CLUSTER_GOSSIP_KEYS_FILE=" + pki + "/n/gossip.keys",
		"OPRC_BACKUP_INTERVAL=1h", "OPRC_BACKUP_DIRECTORY=" + filepath.Join(dir, "backups"), "OPRC_CRM_DRIFT_INTERVAL=1s",
	}, in.env...)
	local := in.start(t, secured, filepath.Join(top, "deploy/local/cluster.sh"), in.binary)
	client, peer := in.url(etcdPort), in.url(etcdPeerPort)
	in.start(t, in.env, etcd, "--data-dir", filepath.Join(dir, "etcd-data"), "--listen-client-urls", client, "--advertise-client-urls", client,
		"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", "default="+peer)
	over := in.start(t, append([]string{"ETCD_ENDPOINTS=" + client}, in.env...), in.binary, "server", "--storage", "etcd",
		"--data-dir", filepath.Join(dir, "over-etcd"), "--http-addr", in.address(etcdNodePort),
		"--cluster-addr", in.address(etcdNodePort+1), "--gossip-addr", in.address(etcdNodePort+2))
	eventually(t, 2*time.Minute, "the nodes are up", func() error {
		if !strings.Contains(local.text(), "Three nodes are up") {
			return errors.New(local.text())
		}
		for _, port := range nodePorts {
			if _, _, err := in.get(port, "/readyz", ""); err != nil {
				return fmt.Errorf("%w\n%s", err, over.text())
			}
		}
		return nil
	})
	return in
}

func (in *installation) address(from int) string { return "127.0.0.1:" + strconv.Itoa(in.port+from) }
func (in *installation) url(from int) string     { return "http://" + in.address(from) }

// get reads a path of the node at a port; any answer but 200 is an error.
func (in *installation) get(port int, path, accept string) ([]byte, string, error) {
	return in.do(http.MethodGet, port, path, accept, "")
}

func (in *installation) do(method string, port int, path, accept, body string) ([]byte, string, error) {
	request, err := http.NewRequest(method, in.url(port)+path, strings.NewReader(body))
	if err != nil {
		return nil, "", err
	}
	request.Header.Set("Accept", accept)
	request.Header.Set("Content-Type", "application/json")
	response, err := in.http.Do(request)
	if err != nil {
		return nil, "", err
	}
	answer, err := io.ReadAll(response.Body)
	if err = errors.Join(err, response.Body.Close()); err == nil && response.StatusCode/100 != 2 {
		err = fmt.Errorf("%s %s: %s: %s", method, path, response.Status, answer)
	}
	return answer, response.Header.Get("Content-Type"), err
}

func (in *installation) run(t *testing.T, env []string, name string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Env = env
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", strings.Join(cmd.Args, " "), err, out)
	}
}

// start runs a program until the test ends, and then asks it to stop.
func (in *installation) start(t *testing.T, env []string, name string, args ...string) *output {
	t.Helper()
	out := &output{}
	cmd := exec.Command(name, args...)
	cmd.Env, cmd.Stdout, cmd.Stderr = env, out, out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM) // It may have ended already.
		_ = cmd.Wait()                          // By the signal.
	})
	return out
}

type output struct {
	mu      sync.Mutex
	printed bytes.Buffer
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.printed.Write(p)
}

func (o *output) text() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.printed.String()
}

// freePorts finds a first port at which all are free, below those that the system gives out.
func freePorts(t *testing.T) int {
	t.Helper()
	for range 100 {
		first := 12000 + 200*rand.IntN(100)
		if allFree(first) {
			return first
		}
	}
	t.Fatal("found no free ports")
	return 0
}

func allFree(first int) bool {
	for _, from := range portsFrom {
		l, err := net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(first+from))
		if err != nil || l.Close() != nil {
			return false
		}
	}
	return true
}

// eventually looks twice a second until cond holds.
func eventually(t *testing.T, limit time.Duration, what string, cond func() error) {
	t.Helper()
	deadline, again := time.After(limit), time.NewTicker(500*time.Millisecond)
	defer again.Stop()
	for {
		err := cond()
		if err == nil {
			return
		}
		select {
		case <-again.C:
		case <-deadline:
			t.Fatalf("%s: not within %s: %v", what, limit, err)
		}
	}
}

// load reads, writes and watches until ctx ends.
func (in *installation) load(ctx context.Context, t *testing.T) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var working sync.WaitGroup
	for _, port := range nodePorts {
		working.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				path := fmt.Sprintf("/api/v1/packages/load-%d-%d", port, i%20)
				_, _, err := in.do(http.MethodPut, port, path, "", fmt.Sprintf(`{"name": %q, "version": "%d"}`, filepath.Base(path), i))
				if err == nil {
					_, _, err = in.get(port, path, "")
				}
				if err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	working.Go(func() {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, in.url(0)+"/api/v1/watch", nil)
		if err != nil {
			t.Error(err)
			return
		}
		stream, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Error(err)
			return
		}
		_, _ = io.Copy(io.Discard, stream.Body) // Until ctx ends it.
		_ = stream.Body.Close()
	})
	return func() { cancel(); working.Wait() }
}
