package pki

import (
	"crypto/x509"
	"fmt"
	"slices"
	"time"
)

// These are the file names in a mounted Kubernetes TLS Secret, the same as cert-manager uses.
const (
	mountedCert, mountedKey, mountedCA = "tls.crt", "tls.key", "ca.crt"
)

// KubernetesSecrets holds the certificates and keys that the nodes of a control plane in Kubernetes share. Each field
// maps file names to contents.
type KubernetesSecrets struct {
	// Authorities holds the certificate authorities with their private keys. Only the program that calls Ensure needs
	// them; the nodes do not.
	Authorities map[string]string
	// Nodes and API each hold a certificate, its key and its authority's certificate. Gossip holds
	// the gossip keys.
	Nodes, API, Gossip map[string]string
	// Public holds what clients need: the certificate of the API's authority.
	Public map[string]string
}

// EnsureGossipKey creates the gossip key if there is none.
func (s KubernetesSecrets) EnsureGossipKey() {
	if s.Gossip[GossipFile] == "" {
		s.Gossip[GossipFile] = NewGossipKey() + "\n"
	}
}

// Ensure creates the authorities, certificates and keys that are missing, and renews the certificates that expire soon.
// It never replaces a key. hosts are the names at which clients reach the API.
func (s KubernetesSecrets) Ensure(cluster string, hosts []string, now time.Time) error {
	if err := CheckName(cluster); err != nil {
		return fmt.Errorf("name of the cluster: %w", err)
	}
	for _, host := range hosts {
		if err := CheckHost(host); err != nil {
			return err
		}
	}
	s.EnsureGossipKey()
	authorities := map[Use]*Authority{}
	for _, use := range Uses {
		orphans := map[Use]string{UseNodes: s.Nodes[mountedKey], UseAPI: s.API[mountedKey]}[use] != ""
		authority, err := s.authority(use, cluster, orphans, now)
		if err != nil {
			return err
		}
		authorities[use] = authority
	}
	if err := member(s.Nodes, authorities[UseNodes], Subject{Name: cluster, Use: UseNodes, Cluster: cluster}, now); err != nil {
		return fmt.Errorf("certificate of the nodes: %w", err)
	}
	if err := member(s.API, authorities[UseAPI], Subject{Name: cluster, Use: UseAPI, Hosts: hosts}, now); err != nil {
		return fmt.Errorf("certificate of the API: %w", err)
	}
	s.Nodes[mountedCA] = s.Authorities[AuthorityCertFile(UseNodes)]
	s.API[mountedCA], s.Public[mountedCA] = s.Authorities[AuthorityCertFile(UseAPI)], s.Authorities[AuthorityCertFile(UseAPI)]
	s.API[AuthorityCertFile(UseClients)] = s.Authorities[AuthorityCertFile(UseClients)]
	return nil
}

// authority reads, renews or creates an authority. orphans is true if certificates for this use already exist. A
// missing authority is then an error, because those certificates would not verify against a new one.
func (s KubernetesSecrets) authority(use Use, cluster string, orphans bool, now time.Time) (*Authority, error) {
	certName, keyName := AuthorityCertFile(use), authorityKey(use)
	pair := Pair{Cert: []byte(s.Authorities[certName]), Key: []byte(s.Authorities[keyName])}
	if len(pair.Cert) == 0 && len(pair.Key) == 0 {
		if orphans {
			return nil, fmt.Errorf("the authority for %s is gone, but its certificates remain: put %s and %s back, or delete these certificates too, and then restart all nodes",
				use, certName, keyName)
		}
		made, err := NewAuthority(use, cluster, now)
		if err != nil {
			return nil, err
		}
		pair = made
	}
	authority, err := LoadAuthority(pair)
	if err != nil {
		return nil, fmt.Errorf("%s and %s: %w", certName, keyName, err)
	}
	if NeedsRenewal(authority.Cert, now) {
		if pair.Cert, err = authority.Renew(authority.Cert, nil, now, AuthorityLifetime); err != nil {
			return nil, err
		}
		if authority, err = LoadAuthority(pair); err != nil {
			return nil, err
		}
	}
	s.Authorities[certName], s.Authorities[keyName] = string(pair.Cert), string(pair.Key)
	return authority, nil
}

// member puts a new certificate and its key into the map files. If a certificate is already there, it is renewed when
// it expires soon or its hosts have changed.
func member(files map[string]string, by *Authority, subject Subject, now time.Time) error {
	if (files[mountedCert] == "") != (files[mountedKey] == "") {
		return fmt.Errorf("only one of %s and %s exists; put the other one back", mountedCert, mountedKey)
	}
	if files[mountedCert] == "" {
		pair, err := by.Issue(subject, now, CertificateLifetime)
		files[mountedCert], files[mountedKey] = string(pair.Cert), string(pair.Key)
		return err
	}
	certs, err := ParseCertificates([]byte(files[mountedCert]))
	if err != nil {
		return err
	}
	if !by.Signed(certs[0]) {
		return fmt.Errorf("it is from another authority, %q: to keep that authority, set tls.source", certs[0].Issuer.CommonName)
	}
	if !NeedsRenewal(certs[0], now) && (len(subject.Hosts) == 0 || sameHosts(certs[0], subject.Hosts)) {
		return nil
	}
	renewed, err := by.Renew(certs[0], subject.Hosts, now, CertificateLifetime)
	if err == nil {
		files[mountedCert] = string(renewed)
	}
	return err
}

// sameHosts reports whether a certificate covers the same names as a new one for these hosts would.
func sameHosts(cert *x509.Certificate, hosts []string) bool {
	var wanted x509.Certificate
	Subject{Hosts: hosts}.hostsInto(&wanted)
	return slices.Equal(hostsOf(cert), hostsOf(&wanted))
}

func hostsOf(cert *x509.Certificate) []string {
	hosts := slices.Clone(cert.DNSNames)
	for _, address := range cert.IPAddresses {
		hosts = append(hosts, address.String())
	}
	slices.Sort(hosts)
	return hosts
}
