package testproc

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/storage"
)

// securitySettings are those of all nodes. Each reads them when it starts.
const securitySettings = `cluster:
  security: %[1]s
  tls: {cert_file: %[3]s/node.crt, key_file: %[3]s/node.key, ca_file: %[3]s/nodes-ca.crt}
  gossip_keys_file: %[3]s/gossip.keys
server:
  tls: {cert_file: %[3]s/api.crt, key_file: %[3]s/api.key}
auth:
  mode: %[2]s
`

// TestSecurityIsSwitchedOnUnderLoad: three nodes go from open and plain to encrypted and closed,
// and back, a step at a time and one node after the other, while clients write and read, with
// encryption once all nodes offer it. No request fails twice, and nothing is lost.
func TestSecurityIsSwitchedOnUnderLoad(t *testing.T) {
	t.Parallel()
	pki, settings := filepath.Join(t.TempDir(), "pki"), filepath.Join(t.TempDir(), "settings.yaml")
	c := notStarted(t, 3, "--config", settings)
	var hosts []string
	for _, n := range c.Nodes {
		hosts = append(hosts, n.Addrs.Host)
	}
	runTool(t, "tls", "init", "--dir", pki)
	runTool(t, "tls", "issue", "node", "all", "--dir", pki, "--host", strings.Join(hosts, ","))
	set := func(security, mode string) {
		t.Helper()
		c.offersTLS = security != "off"
		mustWrite(t, settings, fmt.Sprintf(securitySettings, security, mode, filepath.Join(pki, "all")))
	}
	set("off", "off")
	for i := range c.Nodes {
		c.Start(t, i)
	}
	for i := range c.Nodes {
		c.WaitReady(t, i, 30*time.Second)
	}
	c.token = strings.TrimSpace(runTool(t, "access", "init", "--data-dir", c.Nodes[0].DataDir))
	c.trust(t, filepath.Join(pki, "api-ca.crt"))
	l := newLoad(c)
	l.during(t, func() {
		for _, step := range []struct {
			security, mode string
			encrypted      bool // the clients, afterwards
		}{
			{"accept", "off", true}, {"send", "observe", true}, {"require", "enforce", true},
			{"send", "observe", true}, {"accept", "off", false}, {"off", "off", false},
		} {
			set(step.security, step.mode)
			for i, n := range c.Nodes {
				n.Stop(t, 15*time.Second)
				c.Start(t, n.Index)
				c.WaitReady(t, n.Index, 15*time.Second)
				if i == 0 {
					wantWarning(t, c, "cluster.security differs")
				}
			}
			wantWarning(t, c, "")
			if step.mode == "enforce" {
				wantClosed(t, c)
			}
			c.encrypted.Store(step.encrypted)
		}
	})
	c.CheckConverged(t, 20*time.Second)
	l.checkWritten(t)
}

// trust has the clients believe servers for which an authority vouches.
func (c *Cluster) trust(t *testing.T, authority string) {
	t.Helper()
	pem, err := os.ReadFile(authority)
	if err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(pem) {
		t.Fatalf("%s holds no certificate", authority)
	}
	c.HTTP.Transport.(*http.Transport).TLSClientConfig = &tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS13}
}

// wantClosed asks each node without a token.
func wantClosed(t *testing.T, c *Cluster) {
	t.Helper()
	for _, n := range c.Nodes {
		response, err := c.HTTP.Get(n.URL("/api/v1/packages"))
		if err != nil {
			t.Errorf("%s: %v", n.Name, err)
			continue
		}
		_ = response.Body.Close()
		if response.StatusCode != http.StatusUnauthorized {
			t.Errorf("%s answered a stranger with %d, want %d", n.Name, response.StatusCode, http.StatusUnauthorized)
		}
	}
}

// runTool runs a command of the program and returns what it printed.
func runTool(t *testing.T, args ...string) string {
	t.Helper()
	var errs strings.Builder
	cmd := exec.Command(Binary(t), args...)
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", strings.Join(args, " "), err, errs.String())
	}
	return string(out)
}

// wantWarning waits until the control plane warns of something, or of nothing.
func wantWarning(t *testing.T, c *Cluster, text string) {
	t.Helper()
	waitFor(t, 20*time.Second, "warning "+text, func() error {
		var state storage.ClusterState
		if err := c.GetJSON(c.Nodes[0], "/api/v1/cluster/health", &state); err != nil {
			return err
		}
		if got := strings.Join(state.Warnings, "\n"); !strings.Contains(got, text) || text == "" && got != "" {
			return fmt.Errorf("warnings: %q", got)
		}
		return nil
	})
}
