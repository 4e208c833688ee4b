package testproc

import (
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// TestDrainDelay: a node that is told to stop says so and goes on serving, on new connections
// too, while another one leads. Told again, it stops in good order.
func TestDrainDelay(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "config.yaml")
	mustWrite(t, file, "server: {drain_delay: 10m}\n")
	c := NewCluster(t, 3, "--config", file)
	mustPut(t, c, c.Nodes[0], "before")
	leader := c.Leader(t, 10*time.Second)
	leader.Signal(t, syscall.SIGTERM)
	waitFor(t, 10*time.Second, "the node to say that it drains", func() error {
		status, body, err := c.Get(leader, "/readyz")
		if err != nil || status != http.StatusServiceUnavailable || !strings.Contains(string(body), "draining") {
			return fmt.Errorf("status %d, %w: %s", status, err, body)
		}
		return nil
	})
	for _, n := range c.Nodes {
		if n != leader {
			c.WaitReady(t, n.Index, 10*time.Second)
		}
	}
	waitFor(t, 10*time.Second, "another leader", func() error {
		if now, err := c.leaderSeenBy(leader); err != nil || now == leader {
			return fmt.Errorf("%v leads, %w", now, err)
		}
		return nil
	})
	for i := range 3 {
		c.HTTP.CloseIdleConnections()
		mustPut(t, c, leader, fmt.Sprintf("p%d", i))
		response, body, err := c.Do(t.Context(), leader, http.MethodGet, "/api/v1/packages/before", nil, "")
		if err != nil || response.StatusCode != http.StatusOK || !response.Close {
			t.Errorf("read from the node that drains: %v, %+v: %s", err, response, body)
		}
	}
	leader.Stop(t, 15*time.Second) // a second SIGTERM
	c.Start(t, leader.Index)
	c.CheckConverged(t, 20*time.Second)
	for _, n := range c.Nodes { // none of them waits for the delay
		n.Signal(t, syscall.SIGTERM)
		waitFor(t, 10*time.Second, "the node to drain", func() error {
			if !strings.Contains(n.Log(), "draining before the stop") {
				return fmt.Errorf("it does not")
			}
			return nil
		})
	}
}

// kubernetes answers for the StatefulSet "node", as the API server does.
type kubernetes struct {
	replicas atomic.Int64
	server   *httptest.Server
}

func newKubernetes(t *testing.T) *kubernetes {
	t.Helper()
	k := &kubernetes{}
	k.server = httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if r.Method != http.MethodGet || r.URL.Path != "/apis/apps/v1/namespaces/oaas/statefulsets/node" || r.Header.Get("Authorization") != "Bearer of-the-pod" {
			w.WriteHeader(http.StatusForbidden)
			_, _ = fmt.Fprint(w, `{"kind":"Status","apiVersion":"v1","status":"Failure","reason":"Forbidden","code":403,"message":"cannot get resource"}`)
			return
		}
		_, _ = fmt.Fprintf(w, `{"kind":"StatefulSet","apiVersion":"apps/v1","metadata":{"name":"node","namespace":"oaas","generation":2},
			"spec":{"replicas":%d,"serviceName":"peers","podManagementPolicy":"Parallel"},"status":{"replicas":3}}`, k.replicas.Load())
	}))
	t.Cleanup(k.server.Close)
	return k
}

// preStop runs what the hook of a pod runs.
func (k *kubernetes) preStop(t *testing.T, n *Node) (string, error) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "kubeconfig")
	// Without TLS the library sends no token.
	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: k.server.Certificate().Raw})
	mustWrite(t, file, fmt.Sprintf(`{apiVersion: v1, kind: Config, current-context: c,
  clusters: [{name: c, cluster: {server: %q, certificate-authority-data: %s}}],
  users: [{name: c, user: {token: of-the-pod}}], contexts: [{name: c, context: {cluster: c, user: c, namespace: oaas}}]}`,
		k.server.URL, base64.StdEncoding.EncodeToString(authority)))
	cmd := exec.CommandContext(t.Context(), Binary(t), "cluster", "leave", "--if-scaled-down", "--kubeconfig", file, "--server", n.URL(""))
	cmd.Env = []string{"KUBERNETES_SERVICE_HOST=10.96.0.1", "POD_NAME=" + n.Name}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// TestScaleDownOfStatefulSet: the pod that a smaller set does not have leaves, so that the
// next may go at once; a restart, and a set that is stopped as a whole, take nobody away.
// Scaled up again, the set is what it was.
//
// Fault: A StatefulSet is scaled down.
// Expected: The pods that go leave at once, and are back when it grows.
func TestScaleDownOfStatefulSet(t *testing.T) {
	t.Parallel()
	args, _ := scaleArgs(t)
	c := NewCluster(t, 3, args...)
	c.waitServers(t, 3)
	k := newKubernetes(t)
	last := c.Nodes[2]
	for _, replicas := range []int64{3, 0} {
		k.replicas.Store(replicas)
		if out, err := k.preStop(t, last); err != nil || !strings.Contains(out, "the node stays") {
			t.Errorf("with %d replicas: %v: %s", replicas, err, out)
		}
	}
	k.replicas.Store(2)
	if out, err := k.preStop(t, c.Nodes[1]); err != nil || !strings.Contains(out, "the node stays") {
		t.Errorf("a pod that the smaller set has: %v: %s", err, out)
	}
	if out, err := k.preStop(t, last); err != nil || !strings.Contains(out, "node/node-2 leaving") {
		t.Errorf("a pod that it has not: %v: %s", err, out)
	}
	if code := last.Wait(t, 20*time.Second); code != 0 {
		t.Errorf("it ended with exit code %d", code)
	}
	c.waitServers(t, 2)
	mustPut(t, c, c.Nodes[0], "p")
	c.Start(t, 2)
	c.waitServers(t, 3)
	c.WaitReady(t, 2, 20*time.Second)
}
