package pki

import (
	"crypto/x509"
	"fmt"
	"slices"
	"time"
)

// File names in Kubernetes mounts, as cert-manager names them.
const (
	mountedCert, mountedKey, mountedCA = "tls.crt", "tls.key", "ca.crt"
)

// Shared is the material that the nodes of a control plane in Kubernetes share. Each part maps file
// names to contents.
type Shared struct {
	// Authorities are only for the component that creates the other parts.
	Authorities map[string]string
	// Nodes and API each hold a certificate, its key and its authority's certificate. Gossip holds
	// the gossip keys.
	Nodes, API, Gossip map[string]string
	// Public is for clients: the authority of the API.
	Public map[string]string
}

// CompleteGossip creates the gossip key if there is none.
func (s Shared) CompleteGossip() {
	if s.Gossip[GossipFile] == "" {
		s.Gossip[GossipFile] = NewGossipKey() + "\n"
	}
}

// Complete creates what is missing and renews what is due. It never replaces a key. Clients reach
// the API at hosts.
func (s Shared) Complete(cluster string, hosts []string, now time.Time) error {
	if err := CheckName(cluster); err != nil {
		return fmt.Errorf("name of the cluster: %w", err)
	}
	for _, host := range hosts {
		if err := CheckHost(host); err != nil {
			return err
		}
	}
	s.CompleteGossip()
	authorities := map[Use]*Authority{}
	for _, use := range Uses {
		orphans := map[Use]string{Nodes: s.Nodes[mountedKey], API: s.API[mountedKey]}[use] != ""
		authority, err := s.authority(use, cluster, orphans, now)
		if err != nil {
			return err
		}
		authorities[use] = authority
	}
	if err := member(s.Nodes, authorities[Nodes], Subject{Name: cluster, Use: Nodes, Cluster: cluster}, now); err != nil {
		return fmt.Errorf("certificate of the nodes: %w", err)
	}
	if err := member(s.API, authorities[API], Subject{Name: cluster, Use: API, Hosts: hosts}, now); err != nil {
		return fmt.Errorf("certificate of the API: %w", err)
	}
	s.Nodes[mountedCA] = s.Authorities[AuthorityCert(Nodes)]
	s.API[mountedCA], s.Public[mountedCA] = s.Authorities[AuthorityCert(API)], s.Authorities[AuthorityCert(API)]
	s.API[AuthorityCert(Clients)] = s.Authorities[AuthorityCert(Clients)]
	return nil
}

// authority reads, renews or creates an authority. It refuses to create one if there are orphans:
// certificates of a lost authority, which a new one could not vouch for.
func (s Shared) authority(use Use, cluster string, orphans bool, now time.Time) (*Authority, error) {
	certName, keyName := AuthorityCert(use), authorityKey(use)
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
	if Due(authority.Cert, now) {
		if pair.Cert, err = authority.Renew(authority.Cert, nil, now, AuthorityLife); err != nil {
			return nil, err
		}
		if authority, err = LoadAuthority(pair); err != nil {
			return nil, err
		}
	}
	s.Authorities[certName], s.Authorities[keyName] = string(pair.Cert), string(pair.Key)
	return authority, nil
}

// member creates a certificate and its key in files, or renews the existing certificate.
func member(files map[string]string, by *Authority, subject Subject, now time.Time) error {
	if (files[mountedCert] == "") != (files[mountedKey] == "") {
		return fmt.Errorf("only one of %s and %s exists; put the other one back", mountedCert, mountedKey)
	}
	if files[mountedCert] == "" {
		pair, err := by.Issue(subject, now, CertificateLife)
		files[mountedCert], files[mountedKey] = string(pair.Cert), string(pair.Key)
		return err
	}
	certs, err := Certificates([]byte(files[mountedCert]))
	if err != nil {
		return err
	}
	if !by.Signed(certs[0]) {
		return fmt.Errorf("it is from another authority, %q: to keep that authority, set tls.source", certs[0].Issuer.CommonName)
	}
	if !Due(certs[0], now) && (len(subject.Hosts) == 0 || sameHosts(certs[0], subject.Hosts)) {
		return nil
	}
	renewed, err := by.Renew(certs[0], subject.Hosts, now, CertificateLife)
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
