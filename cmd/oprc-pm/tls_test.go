package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/auth/pki"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/node"
)

// madePKI is a folder that the verbs made: a node n1, a client ci.
func madePKI(t *testing.T) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "pki")
	oprc(t, "", "", "tls", "init", "--dir", dir, "--name", "shop").want(t, cli.ExitOK)
	oprc(t, "", "", "tls", "issue", "node", "n1", "--dir", dir, "--host", "127.0.0.1,n1.example.com").want(t, cli.ExitOK)
	oprc(t, "", "", "tls", "issue", "client", "ci", "--dir", dir).want(t, cli.ExitOK)
	return dir
}

func TestTLSVerbs(t *testing.T) {
	t.Parallel()
	dir := madePKI(t)
	r := oprc(t, "", "", "tls", "init", "--dir", dir, "--name", "shop").want(t, cli.ExitOK)
	equal(t, r.out, dir+" is complete; nothing was changed\n")
	r = oprc(t, "", "", "tls", "inspect", dir, filepath.Join(dir, "n1"), filepath.Join(dir, "ci")).want(t, cli.ExitOK)
	contains(t, r.out, "authority   nodes of shop", "node        n1", "server.shop", "n1.example.com,localhost,127.0.0.1", "client      ci", "364 days", "gossip")
	r = oprc(t, "", "", "tls", "renew", filepath.Join(dir, "n1"), "--dir", dir, "--days", "2000").want(t, cli.ExitOK)
	equal(t, r.out, filepath.Join(dir, "n1", "api.crt")+" renewed\n"+filepath.Join(dir, "n1", "node.crt")+" renewed\n")
	r = oprc(t, "", "", "tls", "gossip-key").want(t, cli.ExitOK)
	if err := writeFile(filepath.Join(dir, "more.keys"), r.out); err != nil {
		t.Fatal(err)
	}
	oprc(t, "", "", "tls", "inspect", filepath.Join(dir, "more.keys")).want(t, cli.ExitOK)

	oprc(t, "", "", "tls", "issue", "client", "short", "--dir", dir, "--days", "1").want(t, cli.ExitOK)
	for name, tt := range map[string]struct {
		args []string
		code int
		says string
	}{
		"a node again":  {[]string{"issue", "node", "n1", "--dir", dir}, cli.ExitFailure, "tls renew"},
		"no authority":  {[]string{"issue", "node", "n1", "--dir", t.TempDir()}, cli.ExitFailure, "tls init"},
		"no days":       {[]string{"issue", "client", "x", "--dir", dir, "--days", "0"}, cli.ExitUsage, "--days must be 1 to 3650"},
		"no such file":  {[]string{"inspect", filepath.Join(dir, "none.crt")}, cli.ExitFailure, "none.crt"},
		"what is a key": {[]string{"inspect", filepath.Join(dir, "n1", "node.key")}, cli.ExitUsage, "holds no certificate"},
	} {
		r := oprc(t, "", "", append([]string{"tls"}, tt.args...)...)
		if r.code != tt.code || !strings.Contains(r.err, tt.says) {
			t.Errorf("%s: exit code %d, %s", name, r.code, r.err)
		}
	}
}

// secureNode runs a node with all that is encrypted.
func secureNode(t *testing.T, dir string) (*node.Service, string) {
	t.Helper()
	file := func(name string) string { return filepath.Join(dir, "n1", name) }
	s, _ := startNodeWith(t, func(c *config.Config) {
		c.Storage.Type = config.StorageRaft
		c.Cluster.Name, c.Cluster.Security, c.Cluster.GossipKeysFile = "shop", config.SecurityRequire, file("gossip.keys")
		c.Cluster.TLS = config.NodeTLS{CertFile: file("node.crt"), KeyFile: file("node.key"), CAFile: file("nodes-ca.crt")}
		c.Server.HTTPSAddr = "127.0.0.1:0"
		c.Server.TLS = config.ServerTLS{CertFile: file("api.crt"), KeyFile: file("api.key"), ClientCAFile: file("clients-ca.crt")}
	})
	return s, "https://" + s.Addresses().HTTPSAddr
}

// The command line reaches a node over TLS when it knows the authority, with and without a
// certificate of its own. The node takes a renewed one as it is.
func TestCommandsOverTLS(t *testing.T) {
	t.Parallel()
	dir, strangers := madePKI(t), madePKI(t)
	s, server := secureNode(t, dir)
	ca := filepath.Join(dir, "api-ca.crt")
	cert := func(dir string) []string {
		return []string{"--cert-file", filepath.Join(dir, "ci", "client.crt"), "--key-file", filepath.Join(dir, "ci", "client.key")}
	}
	get := func(args ...string) result {
		t.Helper()
		return oprc(t, server, "", append([]string{"get", "packages"}, args...)...)
	}
	get("--ca-file", ca).want(t, cli.ExitOK)
	get(append(cert(dir), "--ca-file", ca)...).want(t, cli.ExitOK)
	runIn(t.Context(), []string{"OPRC_SERVER=" + server, "OPRC_CA_FILE=" + ca}, "", "get", "packages").want(t, cli.ExitOK)
	contains(t, get().want(t, cli.ExitUnavailable).err, "--ca-file")
	contains(t, get("--ca-file", filepath.Join(strangers, "api-ca.crt")).want(t, cli.ExitUnavailable).err, "unknown authority")
	// Only this failure is retried until the timeout.
	contains(t, get(append(cert(strangers), "--ca-file", ca, "--timeout=15s")...).want(t, cli.ExitUnavailable).err, "tls")
	contains(t, get("--ca-file", filepath.Join(dir, "none")).want(t, cli.ExitUsage).err, "--ca-file")
	contains(t, get("--key-file", ca).want(t, cli.ExitUsage).err, "--cert-file")
	contains(t, oprc(t, "http://"+s.Addresses().HTTPSAddr, "", "get", "packages").want(t, cli.ExitUsage).err, "https://")

	// Replace the files one at a time: a mismatched pair is not loaded.
	for _, name := range []string{"api.crt", "api.key"} {
		data, err := os.ReadFile(filepath.Join(strangers, "n1", name))
		if err != nil {
			t.Fatal(err)
		}
		if err := writeFile(filepath.Join(dir, "n1", name), string(data)); err != nil {
			t.Fatal(err)
		}
		trusted := ca
		if name == "api.key" {
			trusted = filepath.Join(strangers, "api-ca.crt")
		}
		get("--ca-file", trusted).want(t, cli.ExitOK)
	}
}

func TestKeyringAndWarnings(t *testing.T) {
	t.Parallel()
	dir := madePKI(t)
	s, _ := secureNode(t, dir)
	server := "http://" + s.Addresses().HTTPAddr
	shown := oprc(t, "", "", "tls", "inspect", filepath.Join(dir, "gossip.keys")).want(t, cli.ExitOK).out
	fields := strings.Fields(shown)
	print := fields[len(fields)-1]
	r := oprc(t, server, "", "cluster", "keyring").want(t, cli.ExitOK)
	equal(t, r.out, "NAME   SECURITY   SENDS WITH     UNDERSTANDS\ndev    require    "+print+"   "+print+"\n\nAll nodes agree; you can take the next step.\n")
	contains(t, oprc(t, server, "", "cluster", "keyring", "-o", "json").want(t, cli.ExitOK).out, `"security": "require"`, print)
	equal(t, oprc(t, startNode(t), "", "cluster", "keyring").want(t, cli.ExitOK).out, "NAME   SECURITY   SENDS WITH   UNDERSTANDS\ndev    off\n\nAll nodes agree; you can take the next step.\n")
	r = oprc(t, server, "", "cluster", "health").want(t, cli.ExitOK)
	if strings.Contains(r.out, "warning") {
		t.Errorf("nothing is to be warned of:\n%s", r.out)
	}
}

// Fault: a node's certificates end in two weeks.
// Expected: a Warning names both, and another event tells of their renewal.
func TestAnEndingCertificateIsAnEvent(t *testing.T) {
	t.Parallel()
	dir := madePKI(t)
	node := filepath.Join(dir, "n1")
	_, err := pki.Folder{Path: dir, Now: func() time.Time { return time.Now().AddDate(0, 0, -351) }}.Renew(node, nil, pki.CertificateLifetime)
	check(t, err)
	service, _ := secureNode(t, dir)
	s := shops{T: t, server: "http://" + service.Addresses().HTTPAddr}
	s.await("get events --type Warning", "CertificateDue")
	contains(t, s.run(cli.ExitOK, "get events --type Warning -o json"), "for nodes ends on", "for api ends on")
	s.run(cli.ExitOK, "tls renew --dir "+dir+" "+node)
	s.await("get events", "CertificateRenewed")
}
