package config

import (
	"path/filepath"

	"github.com/oprc/oprc-pm/internal/auth/pki"
)

// impliedDefaults returns the defaults as server.insecure and server.tls_dir of c change them.
func (c *Config) impliedDefaults() Config {
	d := DefaultConfig()
	if c.Server.TLSDir == "" {
		d.Auth.Mode = AuthOff
		// Open ports between the nodes would defeat a written enforce.
		if c.Auth.Mode != AuthEnforce {
			d.Cluster.Security = SecurityOff
		}
		return d
	}
	file := func(name string) string { return filepath.Join(c.Server.TLSDir, name) }
	d.Auth.Mode = AuthEnforce
	d.Cluster.TLS = NodeTLS{CertFile: file(pki.NodeCert), KeyFile: file(pki.NodeKey), CAFile: file(pki.AuthorityCert(pki.Nodes))}
	d.Cluster.GossipKeysFile = file(pki.GossipFile)
	d.Server.TLS = ServerTLS{CertFile: file(pki.APICert), KeyFile: file(pki.APIKey), ClientCAFile: file(pki.AuthorityCert(pki.Clients))}
	d.Server.HTTPSAddr = "0.0.0.0:8443"
	// Nodes over etcd call each other on the plain port.
	if c.Storage.Type != StorageEtcd && !c.NamesOnlyEtcd() {
		d.Server.HTTPAddr = "127.0.0.1:8080"
	}
	return d
}

// NamesOnlyEtcd reports whether the settings name an etcd, but no storage type.
func (c *Config) NamesOnlyEtcd() bool {
	return c.Sources["storage.type"] == "" && c.Sources["storage.etcd.endpoints"] != ""
}

// implySecurity turns auto into require if the node has all that encryption needs.
func (n *Node) implySecurity() {
	if n.Security == SecurityAuto && len(n.missingFiles()) == 0 {
		n.Security = SecurityRequire
		n.SecurityImplied = true
	}
}
