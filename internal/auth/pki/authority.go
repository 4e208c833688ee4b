package pki

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/internal/auth/secretfile"
)

// Use is the purpose of the certificates that an authority signs.
type Use string

const (
	// UseNodes is for the certificates that identify the nodes of the control plane to each other.
	UseNodes Use = "nodes"
	// UseAPI is for the certificates that identify the nodes to API clients.
	UseAPI Use = "api"
	// UseClients is for the certificates that identify API clients to the nodes.
	UseClients Use = "clients"
)

// Uses lists all uses.
var Uses = []Use{UseNodes, UseAPI, UseClients}

const (
	// AuthorityLifetime is the lifetime of authorities.
	AuthorityLifetime = 10 * 365 * 24 * time.Hour
	// CertificateLifetime is the default lifetime of the certificates that an authority signs. Renewal causes no
	// interruption, so it could be shorter; it is a year because some operators renew by hand.
	CertificateLifetime = 365 * 24 * time.Hour
	// skew is how far clocks may differ. Certificates are backdated by this much.
	skew = time.Hour
)

// NodeDNSName returns the DNS name that the certificates of all nodes of a control plane carry. A certificate for any
// other name gives no access to the node-to-node port, even if the same authority signed it.
func NodeDNSName(cluster string) string { return "server." + cluster }

// Pair is a certificate and its key, in PEM.
type Pair struct{ Cert, Key []byte }

// Authority signs certificates.
type Authority struct {
	// Cert is the authority's own certificate.
	Cert *x509.Certificate
	key  crypto.Signer
}

// NewAuthority creates an authority for a control plane.
func NewAuthority(use Use, cluster string, now time.Time) (Pair, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return Pair{}, fmt.Errorf("generate key: %w", err)
	}
	template := &x509.Certificate{
		Subject:   pkix.Name{Organization: []string{cluster}, CommonName: fmt.Sprintf("%s of %s", use, cluster)},
		NotBefore: now.Add(-skew), NotAfter: now.Add(AuthorityLifetime),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true,
		KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}
	return pairOf(template, template, key, key)
}

// LoadAuthority reads an authority created by NewAuthority or by another tool.
func LoadAuthority(pair Pair) (*Authority, error) {
	loaded, err := tls.X509KeyPair(secretfile.PEM(pair.Cert), secretfile.PEM(pair.Key))
	if err != nil {
		return nil, err
	}
	signer, ok := loaded.PrivateKey.(crypto.Signer)
	if !ok || !loaded.Leaf.IsCA {
		return nil, errors.New("the certificate is not an authority's")
	}
	return &Authority{Cert: loaded.Leaf, key: signer}, nil
}

// Cluster returns the name of the control plane that the authority was created for, or "".
func (a *Authority) Cluster() string {
	if len(a.Cert.Subject.Organization) != 1 {
		return ""
	}
	return a.Cert.Subject.Organization[0]
}

// Issue creates a certificate with a new key.
func (a *Authority) Issue(subject Subject, now time.Time, life time.Duration) (Pair, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return Pair{}, fmt.Errorf("generate key: %w", err)
	}
	template := &x509.Certificate{Subject: pkix.Name{CommonName: subject.Name}, KeyUsage: x509.KeyUsageDigitalSignature}
	subject.into(template)
	if err := a.setValidity(template, now, life); err != nil {
		return Pair{}, err
	}
	return pairOf(template, a.Cert, key, a.key)
}

// maxValidityPeriod keeps a renewed certificate's validity period below the 825 days that macOS allows for a server
// certificate.
const maxValidityPeriod = 820 * 24 * time.Hour

// Renew creates a certificate with the content and the key of an earlier one, and a new validity
// period. hosts, if any, replace the earlier hosts.
func (a *Authority) Renew(earlier *x509.Certificate, hosts []string, now time.Time, life time.Duration) ([]byte, error) {
	template := &x509.Certificate{
		Subject: earlier.Subject, KeyUsage: earlier.KeyUsage, ExtKeyUsage: earlier.ExtKeyUsage,
		DNSNames: earlier.DNSNames, IPAddresses: earlier.IPAddresses, URIs: earlier.URIs, EmailAddresses: earlier.EmailAddresses,
		IsCA: earlier.IsCA, BasicConstraintsValid: earlier.BasicConstraintsValid, MaxPathLenZero: earlier.MaxPathLenZero,
	}
	if len(hosts) > 0 {
		Subject{Hosts: hosts}.hostsInto(template)
	}
	if earlier.IsCA {
		template.NotBefore, template.NotAfter = now.Add(-skew), now.Add(life)
	} else if err := a.setValidity(template, now, life); err != nil {
		return nil, err
	}
	// Keep the earlier certificate's NotBefore if possible, so that a site with a slow clock that accepted it also
	// accepts the new certificate. For a leaf certificate, limit this backdating: Apple's systems refuse long validity
	// periods, and a short-lived certificate would always be due for renewal.
	further := template.NotBefore.Sub(earlier.NotBefore)
	if !earlier.IsCA {
		further = min(further, life, maxValidityPeriod-life-skew)
	}
	template.NotBefore = template.NotBefore.Add(-max(0, further))
	return certificate(template, a.Cert, earlier.PublicKey, a.key)
}

// IsOwnCertificate reports whether a certificate is the authority's own: the current one, or one from before a renewal.
// Both have the authority's public key.
func (a *Authority) IsOwnCertificate(cert *x509.Certificate) bool {
	return bytes.Equal(cert.RawSubjectPublicKeyInfo, a.Cert.RawSubjectPublicKeyInfo)
}

// Signed reports whether the authority signed a certificate.
func (a *Authority) Signed(cert *x509.Certificate) bool {
	return cert.CheckSignatureFrom(a.Cert) == nil
}

// setValidity sets the validity period of a certificate, which never outlasts its authority.
func (a *Authority) setValidity(template *x509.Certificate, now time.Time, life time.Duration) error {
	if !now.Before(a.Cert.NotAfter) {
		return fmt.Errorf("the authority %q expired on %s; renew it first", a.Cert.Subject.CommonName, day(a.Cert.NotAfter))
	}
	template.NotBefore, template.NotAfter = now.Add(-skew), now.Add(life)
	if template.NotAfter.After(a.Cert.NotAfter) {
		template.NotAfter = a.Cert.NotAfter
	}
	return nil
}

func pairOf(template, parent *x509.Certificate, key *ecdsa.PrivateKey, signer crypto.Signer) (Pair, error) {
	cert, err := certificate(template, parent, key.Public(), signer)
	if err != nil {
		return Pair{}, err
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return Pair{}, fmt.Errorf("encode key: %w", err)
	}
	return Pair{Cert: cert, Key: pem.EncodeToMemory(&pem.Block{Type: pemKey, Bytes: der})}, nil
}

const (
	pemCertificate = "CERTIFICATE"
	pemKey         = "PRIVATE KEY"
)

func certificate(template, parent *x509.Certificate, public crypto.PublicKey, signer crypto.Signer) ([]byte, error) {
	der, err := x509.CreateCertificate(rand.Reader, template, parent, public, signer)
	if err != nil {
		return nil, fmt.Errorf("create certificate: %w", err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: pemCertificate, Bytes: der}), nil
}

// ParseCertificates reads all certificates of a file in PEM.
func ParseCertificates(data []byte) ([]*x509.Certificate, error) {
	var found []*x509.Certificate
	for block, rest := pem.Decode(secretfile.PEM(data)); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != pemCertificate {
			continue
		}
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("certificate %d: %w", len(found)+1, err)
		}
		found = append(found, cert)
	}
	if len(found) == 0 {
		return nil, errors.New("holds no certificate")
	}
	return found, nil
}

// UseOf returns the use of a certificate, or false if it has none of this package's uses.
func UseOf(cert *x509.Certificate) (Use, bool) {
	server, client := slices.Contains(cert.ExtKeyUsage, x509.ExtKeyUsageServerAuth), slices.Contains(cert.ExtKeyUsage, x509.ExtKeyUsageClientAuth)
	switch {
	case server && client:
		return UseNodes, true
	case server:
		return UseAPI, true
	case client:
		return UseClients, true
	}
	return "", false
}

// day formats a time as a date in UTC, without the time of day.
func day(t time.Time) string { return t.UTC().Format(time.DateOnly) }
