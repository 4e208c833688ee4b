//go:build !quick

package node

import (
	"context"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/server/v3/embed"

	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/dev/testetcd"
	"github.com/oprc/oprc-pm/internal/dev/testtls"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/etcd"
	"github.com/oprc/oprc-pm/storage/storagetest"
)

func TestEtcdConfig(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	ca := testtls.NewCA(t)
	authority := ca.WriteCA(t, dir, "ca.pem")
	cert, key := testtls.WritePair(t, dir, "client", ca.Client(t, "pm"))
	empty := filepath.Join(dir, "empty.pem")
	if err := os.WriteFile(empty, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	base := config.DefaultConfig()
	base.Cluster.NodeName = "n1"
	base.Storage.Etcd = config.Etcd{
		Endpoints: []string{"a:2379", "b:2379"}, KeyPrefix: "/x", Username: "u", Password: "p", Timeout: time.Second,
		SessionTTL: 5 * time.Second, MaxTxnOps: 64, MaxRequestBytes: 1 << 20,
	}
	ec, err := EtcdConfig(base, "n1:8080", "v1", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	if err := ec.Validate(); err != nil {
		t.Error(err)
	}
	if ec.TLS != nil || ec.Prefix != "/x" || ec.Password != "p" || ec.MaxOps != 64 || ec.MaxBytes != 1<<20 ||
		ec.SessionTTL != 5*time.Second || ec.Node.Name != "n1" || ec.Node.HTTPAddr != "n1:8080" || ec.Node.Version == "" {
		t.Errorf("got %+v", ec)
	}
	for name, test := range map[string]struct {
		change func(*config.Etcd)
		err    string
	}{
		"ok_enabled":      {change: func(e *config.Etcd) { e.TLS.Enabled = true }},
		"ok_by_endpoint":  {change: func(e *config.Etcd) { e.Endpoints = []string{"https://a:2379"} }},
		"ok_by_authority": {change: func(e *config.Etcd) { e.TLS.CACertPath = authority }},
		"ok_pair":         {change: func(e *config.Etcd) { e.TLS.ClientCertPath, e.TLS.ClientKeyPath = cert, key }},
		"err_no_file":     {func(e *config.Etcd) { e.TLS.CACertPath = dir + "/nothing" }, "storage.etcd.tls: read the authority's certificate"},
		"err_no_pem":      {func(e *config.Etcd) { e.TLS.CACertPath = key }, "holds no certificate"},
		"err_empty":       {func(e *config.Etcd) { e.TLS.CACertPath = empty }, "holds no certificate"},
		"err_pair":        {func(e *config.Etcd) { e.TLS.ClientCertPath, e.TLS.ClientKeyPath = cert, authority }, "read the certificate"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := base
			test.change(&c.Storage.Etcd)
			ec, err := EtcdConfig(c, "n1:8080", "v1", slog.New(slog.DiscardHandler))
			switch {
			case test.err == "" && (err != nil || ec.TLS == nil):
				t.Errorf("got TLS %t, %v, want it", ec.TLS != nil, err)
			case test.err != "" && (err == nil || !strings.Contains(err.Error(), test.err)):
				t.Errorf("got error %v, want %q", err, test.err)
			}
		})
	}
}

// TestOpenEtcdWarns: protecting the API is of little use if anyone can write to its etcd.
func TestOpenEtcdWarns(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		change func(c *config.Config)
		want   string
	}{
		"open":                {func(*config.Config) {}, "neither a user nor a certificate"},
		"a password in clear": {func(c *config.Config) { c.Storage.Etcd.Username = "pm" }, "is not encrypted"},
		"user, encrypted": {func(c *config.Config) {
			c.Storage.Etcd.Username, c.Storage.Etcd.Endpoints = "pm", []string{"https://etcd-1:2379"}
		}, ""},
		"certificate":     {func(c *config.Config) { c.Storage.Etcd.TLS.ClientCertPath = "client.pem" }, ""},
		"on this machine": {func(c *config.Config) { c.Storage.Etcd.Endpoints = []string{"localhost:2379", "http://127.0.0.1:2379"} }, ""},
		"no etcd":         {func(c *config.Config) { c.Storage.Type = config.StorageRaft }, ""},
		"an open API":     {func(c *config.Config) { c.Auth.Mode = config.AuthObserve }, "anyone who reaches the API"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := config.DefaultConfig()
			c.Auth.Mode, c.Storage.Type, c.Storage.Etcd.Endpoints = config.AuthEnforce, config.StorageEtcd, []string{"etcd-1:2379"}
			test.change(&c)
			var log strings.Builder
			warnOfOpenAccess(c, slog.New(slog.NewTextHandler(&log, nil)))
			if got := log.String(); !strings.Contains(got, test.want) || (got == "") != (test.want == "") {
				t.Errorf("logged %q, want %q", got, test.want)
			}
		})
	}
}

// TestEtcdCertificatesAreRenewed replaces the certificates of a node and of etcd on disk, with
// the authorities that each of them trusts. Etcd refuses the old ones, as when they have
// expired. The node goes on by itself.
func TestEtcdCertificatesAreRenewed(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	renew := func() (serverCert, serverKey, clientCert, clientKey, servers, clients string) {
		vouchForServers, vouchForClients := testtls.NewCA(t), testtls.NewCA(t)
		serverCert, serverKey = testtls.WritePair(t, dir, "server", vouchForServers.Server(t, "127.0.0.1"))
		clientCert, clientKey = testtls.WritePair(t, dir, "client", vouchForClients.Client(t, "pm"))
		return serverCert, serverKey, clientCert, clientKey, vouchForServers.WriteCA(t, dir, "servers.pem"), vouchForClients.WriteCA(t, dir, "clients.pem")
	}
	settings := config.DefaultConfig()
	settings.Cluster.NodeName = "n1"
	e := &settings.Storage.Etcd
	var serverCert, serverKey, clients string
	serverCert, serverKey, e.TLS.ClientCertPath, e.TLS.ClientKeyPath, e.TLS.CACertPath, clients = renew()
	server := testetcd.Start(t, 1, func(cfg *embed.Config) {
		u := cfg.ListenClientUrls[0]
		u.Scheme = "https"
		cfg.ListenClientUrls, cfg.AdvertiseClientUrls = []url.URL{u}, []url.URL{u}
		info := &cfg.ClientTLSInfo
		info.CertFile, info.KeyFile, info.TrustedCAFile, info.ClientCertAuth = serverCert, serverKey, clients, true
		cfg.EnableGRPCGateway = false
	})
	e.Endpoints = server.Endpoints()
	logger := slog.New(slog.NewTextHandler(t.Output(), nil))
	ec, err := EtcdConfig(settings, "n1:8080", "v1", logger)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	node, err := etcd.Open(ctx, ec, etcd.Deps{Machine: fsm.NewMachine(), Logger: logger})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := node.Close(); err != nil {
			t.Errorf("close: %v", err)
		}
	}()
	server.Stop(0)
	renew()
	server.Restart(0)
	if _, err := node.Apply(ctx, storage.Request{Command: storagetest.PutRegister("p", "1")}); err != nil {
		t.Errorf("write with the renewed certificates: %v", err)
	}
}
