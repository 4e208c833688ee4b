package pki

import (
	"crypto/x509"
	"fmt"
	"net"
	"strings"
)

// Subject describes the holder of a certificate.
type Subject struct {
	// Name is the certificate's common name. For a client, it is also the name by which the nodes identify that client.
	Name string
	Use  Use
	// Cluster is the control plane that the node belongs to.
	Cluster string
	// Hosts are the names and addresses at which clients reach the node.
	Hosts []string
}

func (s Subject) into(template *x509.Certificate) {
	switch s.Use {
	case UseNodes:
		template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
		template.DNSNames = []string{NodeDNSName(s.Cluster)}
	case UseAPI:
		template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
		s.hostsInto(template)
	case UseClients:
		template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	}
}

// hostsInto sets the template's DNS names and IP addresses to s.Hosts plus localhost and the loopback addresses. These
// are added because a node is administered from its own machine.
func (s Subject) hostsInto(template *x509.Certificate) {
	template.DNSNames, template.IPAddresses = nil, nil
	seen := map[string]bool{}
	for _, host := range append(append([]string(nil), s.Hosts...), "localhost", "127.0.0.1", "::1") {
		switch ip := net.ParseIP(host); {
		case seen[host]:
		case ip != nil:
			template.IPAddresses = append(template.IPAddresses, ip)
		default:
			template.DNSNames = append(template.DNSNames, host)
		}
		seen[host] = true
	}
}

const (
	// maxName is slightly less than the maximum length of a certificate's common name.
	maxName = 63
	// maxHost is the maximum length of a DNS name.
	maxHost = 253
)

// CheckName validates the name of a node, a client or a control plane. The name is also used for a
// folder.
func CheckName(name string) error {
	if !plain(name, maxName) {
		return fmt.Errorf("%q must be 1 to %d letters, digits, -, _ and ., and begin with a letter or digit", name, maxName)
	}
	return nil
}

// CheckHost accepts a name or an address, without a port; a name may begin with "*.".
func CheckHost(host string) error {
	if net.ParseIP(host) == nil && !plain(strings.TrimPrefix(host, "*."), maxHost) {
		return fmt.Errorf("%q is not the name or the address of a host, such as pm.example.com or 10.0.0.1", host)
	}
	return nil
}

func plain(text string, most int) bool {
	if text == "" || len(text) > most || strings.ContainsRune("-_.", rune(text[0])) {
		return false
	}
	return !strings.ContainsFunc(text, func(c rune) bool {
		return (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') && (c < '0' || c > '9') && !strings.ContainsRune("-_.", c)
	})
}
