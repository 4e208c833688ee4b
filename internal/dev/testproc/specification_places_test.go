package testproc

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
	"mvdan.cc/sh/v3/interp"

	"github.com/oprc/oprc-pm/internal/dev/testetcd"
	"github.com/oprc/oprc-pm/internal/dev/testissuer"
	"github.com/oprc/oprc-pm/internal/dev/testotlp"
	"github.com/oprc/oprc-pm/internal/dev/testtls"
)

// A place is an endpoint that the table's commands refer to by a variable.
type place struct{ variable, value, about string }

// places are everything that runs for the table, and the folder in which its commands are typed.
type places struct {
	t     *testing.T
	dir   string
	all   []place
	shell *shell
}

// newPlaces starts everything.
func newPlaces(t *testing.T) *places {
	t.Helper()
	p := &places{t: t, dir: t.TempDir()}
	if err := os.CopyFS(p.dir, os.DirFS("testdata/specification")); err != nil {
		t.Fatal(err)
	}
	p.shell = newShell(t, p.dir)
	p.development()
	p.clusters()
	p.etcd()
	p.closed()
	top, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	p.set("TOP", top, "the sources of the program")
	return p
}

// set gives commands a variable.
func (p *places) set(variable, value, about string) {
	p.t.Helper()
	p.all = append(p.all, place{variable, value, about})
	if said, err := p.shell.run(p.t.Context(), "export "+variable+"='"+value+"'"); err != nil || said != "" {
		p.t.Fatalf("set %s: %v: %s", variable, err, said)
	}
}

func (p *places) write(name, text string) string {
	p.t.Helper()
	path := filepath.Join(p.dir, name)
	mustWrite(p.t, path, text)
	return path
}

// development is what somebody has who tries the program.
func (p *places) development() {
	p.t.Helper()
	dev, err := StartDev()
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() {
		if err := dev.Stop(); err != nil {
			p.t.Errorf("stop the development node: %v", err)
		}
	})
	p.set("S", dev.URL, "`oprc-pm dev`, a node with two simulated clusters, oaas-1 and oaas-2")
	p.set("OPRC_SERVER", dev.URL, "the same, for `oprc-pm`")
}

// clusters has CRMs that know nothing but section 6, each with another way to know its callers.
func (p *places) clusters() {
	p.t.Helper()
	ca := testtls.NewCA(p.t)
	cert, key := testtls.WritePair(p.t, p.dir, "pm", ca.Client(p.t, "pm"))
	prod := newSpecifiedCRM(p.t, "prod", func(r *http.Request) bool { return r.Header.Get("Authorization") == "Bearer of-prod" })
	spare := newSpecifiedCRM(p.t, "spare", func(r *http.Request) bool {
		user, password, _ := r.BasicAuth()
		return user == "pm" && password == "of-spare"
	})
	safe := newSpecifiedCRM(p.t, "safe", nil)
	safe.TLS = &tls.Config{Certificates: []tls.Certificate{ca.Server(p.t, "127.0.0.1")}, ClientCAs: ca.Pool(), ClientAuth: tls.RequireAndVerifyClientCert, MinVersion: tls.VersionTLS13}
	prod.Start()
	spare.Start()
	safe.StartTLS()
	collector := testotlp.New(p.t)
	config := p.write("clusters.yaml", fmt.Sprintf(`
crm:
  default_cluster: prod
  health_check_interval: 500ms
  circuit_breaker: {failure_threshold: 3, timeout: 500ms, retry_timeout: 500ms}
  failover: {toleration: 1s, recovery: 1s}
  drift: {interval: 1s}
  clusters:
    prod:
      base_url: %s
      environments: [production]
      authentication: {auth_type: Bearer, token: of-prod}
    spare:
      base_url: %s
      authentication: {auth_type: Basic, username: pm, password: of-spare}
    safe:
      base_url: %s
      weight: 0
      authentication: {auth_type: Certificate}
      tls: {enabled: true, ca_cert_path: %s, client_cert_path: %s, client_key_path: %s}
observability: {log_level: debug, log_format: json, otlp_endpoint: %q}
`, prod.URL, spare.URL, safe.URL, ca.WriteCA(p.t, p.dir, "crm-ca.pem"), cert, key, collector.URL))
	c := NewCluster(p.t, 1, "--config", config)
	p.set("M", c.Nodes[0].URL(""), "a node with three clusters, prod (environment production), spare and safe, whose CRMs know section 6 of the specification and nothing else")
	p.set("C", prod.URL, "the CRM of prod; `/calls` and `/units` tell what it was asked and has, `/down/true` breaks its connections")
	p.set("L", filepath.Join(c.dir, c.Nodes[0].Name+".log"), "the log of that node")
}

// etcd has two nodes with the file and the variables that the specification gives as examples.
func (p *places) etcd() {
	p.t.Helper()
	ca := testtls.NewCA(p.t)
	authority := ca.WriteCA(p.t, p.dir, "ca.pem")
	serverCert, serverKey := testtls.WritePair(p.t, p.dir, "etcd", ca.Server(p.t, "127.0.0.1"))
	mine := ca.Client(p.t, "client")
	cert, key := testtls.WritePair(p.t, p.dir, "client", mine)
	servers := testetcd.Start(p.t, 1, func(cfg *embed.Config) {
		u := cfg.ListenClientUrls[0]
		u.Scheme = "https"
		cfg.ListenClientUrls, cfg.AdvertiseClientUrls = []url.URL{u}, []url.URL{u}
		info := &cfg.ClientTLSInfo
		info.CertFile, info.KeyFile, info.TrustedCAFile, info.ClientCertAuth = serverCert, serverKey, authority, true
		cfg.EnableGRPCGateway = false
		// With the race detector a password takes seconds to check, and each stream of a client shows it.
		cfg.BcryptCost = 4
	})
	const user, password, prefix = "oaas-pm", "secure-password", "/oaas/pm"
	encrypted := func(c *clientv3.Config) {
		c.DialTimeout = minWaitTimeout
		c.TLS = &tls.Config{RootCAs: ca.Pool(), Certificates: []tls.Certificate{mine}, MinVersion: tls.VersionTLS13}
	}
	client := servers.Client(encrypted)
	ctx, cancel := context.WithTimeout(p.t.Context(), minWaitTimeout)
	defer cancel()
	for _, step := range []func() error{
		func() error { _, err := client.UserAdd(ctx, "root", password); return err },
		func() error { _, err := client.UserGrantRole(ctx, "root", "root"); return err },
		func() error { _, err := client.UserAdd(ctx, user, password); return err },
		func() error { _, err := client.RoleAdd(ctx, "pm"); return err },
		func() error {
			_, err := client.RoleGrantPermission(ctx, "pm", prefix+"/", clientv3.GetPrefixRangeEnd(prefix+"/"), clientv3.PermissionType(clientv3.PermReadWrite))
			return err
		},
		func() error { _, err := client.UserGrantRole(ctx, user, "pm"); return err },
		func() error { _, err := client.AuthEnable(ctx); return err },
	} {
		if err := step(); err != nil {
			p.t.Fatalf("close etcd: %v", err)
		}
	}
	p.shell.own["etcdctl"] = etcdctl(servers.Client(encrypted, func(c *clientv3.Config) { c.Username, c.Password = "root", password }))

	variables := []string{
		"ETCD_ENDPOINTS=" + servers.Endpoints()[0], "ETCD_USERNAME=" + user, "ETCD_PASSWORD=" + password, "ETCD_KEY_PREFIX=" + prefix,
		"ETCD_CA_CERT_PATH=" + authority, "ETCD_CLIENT_CERT_PATH=" + cert, "ETCD_CLIENT_KEY_PATH=" + key,
		"CRM_DEFAULT_CLUSTER=production-east", "CRM_PROD_EAST_TOKEN=prod-east-bearer-token", "CRM_PROD_WEST_TOKEN=prod-west-bearer-token",
		"LOG_LEVEL=info",
		// What the file names is not on this machine.
		"METRICS_PORT=0", "OTEL_EXPORTER_OTLP_ENDPOINT=" + testotlp.New(p.t).URL,
		"CRM_CLUSTER_PRODUCTION_EAST_TLS_CA_CERT_PATH=" + authority, "CRM_CLUSTER_PRODUCTION_WEST_TLS_CA_CERT_PATH=" + authority,
	}
	for name, token := range map[string]string{"PROD_EAST": "prod-east-bearer-token", "PROD_WEST": "prod-west-bearer-token", "STAGING": ""} {
		crm := newSpecifiedCRM(p.t, strings.ToLower(name), nil)
		if token == "" {
			crm.Start()
		} else {
			crm.admits = func(r *http.Request) bool { return r.Header.Get("Authorization") == "Bearer "+token }
			crm.TLS = &tls.Config{Certificates: []tls.Certificate{ca.Server(p.t, "127.0.0.1")}, MinVersion: tls.VersionTLS13}
			crm.StartTLS()
		}
		variables = append(variables, "CRM_"+name+"_URL="+crm.URL)
	}
	c := notStarted(p.t, 2, "--config", filepath.Join(p.dir, "default.yaml"))
	c.variables = variables
	for i := range c.Nodes {
		c.Start(p.t, i)
	}
	for i := range c.Nodes {
		c.WaitReady(p.t, i, minWaitTimeout)
	}
	p.set("E", c.Nodes[0].URL(""), "a node with the file and the variables that the specification has as examples, over an etcd that wants certificates and a password")
	p.set("E2", c.Nodes[1].URL(""), "another one")
}

// etcdctl reads keys.
func etcdctl(client *clientv3.Client) func(context.Context, []string) error {
	return func(ctx context.Context, args []string) error {
		if len(args) != 3 || args[0] != "get" || args[1] != "--print-value-only" {
			return complain(ctx, "etcdctl", fmt.Errorf("want get --print-value-only KEY, got %q", args))
		}
		found, err := client.Get(ctx, args[2])
		if err != nil {
			return complain(ctx, "etcdctl", err)
		}
		for _, pair := range found.Kvs {
			_, _ = fmt.Fprintf(interp.HandlerCtx(ctx).Stdout, "%s\n", pair.Value)
		}
		return nil
	}
}

// closed starts a node that requires authentication. An issuer vouches for Ann, an administrator,
// and for Ben, who may only read.
func (p *places) closed() {
	p.t.Helper()
	issuer := testissuer.New(p.t)
	for name, claims := range map[string]string{"ann": "", "ben": "", "cid": "", "late": `,"exp":1`} {
		if claims == "" {
			claims = fmt.Sprintf(`,"exp":%d`, time.Now().Add(time.Hour).Unix())
		}
		token := issuer.Sign(p.t, jose.RS256, fmt.Sprintf(`{"iss":%q,"sub":%q,"aud":"oprc-pm","iat":%d%s}`, issuer.URL, name, time.Now().Add(-time.Minute).Unix(), claims))
		p.write(name, "Authorization: Bearer "+token+"\n")
	}
	config := p.write("closed.yaml", fmt.Sprintf(`
auth:
  mode: enforce
  issuers: {corp: {url: %q, audiences: [oprc-pm]}}
server: {rates: {writes_per_second: 2}}
audit: {dir: %q}
`, issuer.URL, filepath.Join(p.dir, "audit")))
	c := NewCluster(p.t, 1, "--config", config)
	runTool(p.t, "access", "grant", "admin", "corp:ann", "--data-dir", c.Nodes[0].DataDir)
	runTool(p.t, "access", "grant", "viewer", "corp:ben", "--data-dir", c.Nodes[0].DataDir)
	runTool(p.t, "access", "grant", "developer", "corp:cid", "--data-dir", c.Nodes[0].DataDir)
	p.set("X", c.Nodes[0].URL(""), "a node that wants to know who asks (`auth.mode: enforce`). The files ann, ben and cid hold a header each, with a JWT: of an admin, a viewer and a developer; that in late has expired")
}
