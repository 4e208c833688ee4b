package config

import (
	"path/filepath"

	"github.com/oprc/oprc-pm/internal/auth/pki"
)

// impliedDefaults returns the default settings as changed by server.tls_dir, if c sets that, and otherwise as changed
// by server.insecure. Call it only if c sets one of the two.
func (c *Config) impliedDefaults() Config {
	d := DefaultConfig()
	if c.Server.TLSDir == "" {
		d.Auth.Mode = AuthOff
		// If auth.mode is explicitly enforce, keep the default of cluster.security, because unprotected ports between
		// the nodes would defeat the access control.
		if c.Auth.Mode != AuthEnforce {
			d.Cluster.Security = SecurityOff
		}
		return d
	}
	file := func(name string) string { return filepath.Join(c.Server.TLSDir, name) }
	d.Auth.Mode = AuthEnforce
	d.Cluster.TLS = NodeTLS{CertFile: file(pki.NodeCert), KeyFile: file(pki.NodeKey), CAFile: file(pki.AuthorityCertFile(pki.UseNodes))}
	d.Cluster.GossipKeysFile = file(pki.GossipFile)
	d.Server.TLS = ServerTLS{CertFile: file(pki.APICert), KeyFile: file(pki.APIKey), ClientCAFile: file(pki.AuthorityCertFile(pki.UseClients))}
	d.Server.HTTPSAddr = "0.0.0.0:8443"
	// Limit plain HTTP to loopback, except with etcd storage, where the nodes call each other on that port.
	if c.Storage.Type != StorageEtcd && !c.HasEtcdWithoutStorageType() {
		d.Server.HTTPAddr = "127.0.0.1:8080"
	}
	return d
}

// HasEtcdWithoutStorageType reports whether storage.etcd.endpoints was set, but storage.type was not.
func (c *Config) HasEtcdWithoutStorageType() bool {
	return c.Sources["storage.type"] == "" && c.Sources["storage.etcd.endpoints"] != ""
}

// implySecurity changes Security from auto to require if all files that encryption needs are configured.
func (n *Node) implySecurity() {
	if n.Security == SecurityAuto && len(n.missingFiles()) == 0 {
		n.Security = SecurityRequire
		n.SecurityImplied = true
	}
}
