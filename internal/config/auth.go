package config

import (
	"net"
	"net/netip"
)

// Auth configures access to the API (docs/security.md).
type Auth struct {
	// With enforce, a request without the required role is refused. With off, every request is
	// allowed. With observe, every request is allowed too, but those that enforce would refuse are
	// counted and logged. With auto, a caller on loopback is treated as under off, and every other
	// caller as under enforce; so is every caller if server.public_url or server.trusted_proxies is
	// set. Each node has its own mode, so that you can secure a running control plane node by node.
	Mode AuthMode `yaml:"mode" default:"auto" must:"auto|off|observe|enforce" flag:"auth-mode" usage:"auto, off, observe or enforce: access control for the API" protects:"true"`
	// This file lists grants and tokens, such as those of the first admin. The leader keeps them in
	// sync with the file. Give it to all nodes.
	GrantsFile string `yaml:"grants_file" default:"" protects:"true"`
	// These are the identity providers, each under a name of your choice: a provider's user ann is
	// NAME:ann here. The environment variable OPRC_AUTH_ISSUERS (JSON) replaces this map.
	Issuers map[string]Issuer `yaml:"issuers"`
}

// AuthMode is how a node handles requests that lack the required role.
type AuthMode string

// The values of AuthMode. The comment of Auth.Mode describes them.
const (
	AuthAuto    AuthMode = "auto"
	AuthOff     AuthMode = "off"
	AuthObserve AuthMode = "observe"
	AuthEnforce AuthMode = "enforce"
)

// RequiresRemoteCredentials reports whether callers on other machines need credentials.
func (m AuthMode) RequiresRemoteCredentials() bool { return m == AuthAuto || m == AuthEnforce }

// NodePortsProtected reports whether the node-to-node ports are protected from outsiders, by required encryption or by
// listening only on loopback. Anyone who can use these ports can write under any identity. security is the value of
// cluster.security.
func NodePortsProtected(security string, ports ...string) bool {
	if Security(security) == SecurityRequire || Security(security) == SecurityAuto {
		return true
	}
	for _, address := range ports {
		if !OnLoopback(address) {
			return false
		}
	}
	return true
}

// OnLoopback reports whether a HOST:PORT address is reachable only from this machine.
func OnLoopback(address string) bool {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return false
	}
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && ip.Unmap().IsLoopback()
}
