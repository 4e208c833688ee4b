package pki

import (
	"crypto/x509"
	"time"
)

// CertificateSummary summarizes a certificate.
type CertificateSummary struct {
	// Purpose is what the certificate is for: "authority", "node", "API" or "client". Name is its common name.
	Purpose, Name string
	// Names are the DNS names and IP addresses that the certificate is valid for.
	Names     []string
	ExpiresAt time.Time
	// NeedsRenewal is true if the certificate expires soon and should be renewed.
	NeedsRenewal bool
}

// Describe summarizes a certificate.
func Describe(cert *x509.Certificate, now time.Time) CertificateSummary {
	d := CertificateSummary{Name: cert.Subject.CommonName, ExpiresAt: cert.NotAfter, Names: append([]string(nil), cert.DNSNames...), NeedsRenewal: NeedsRenewal(cert, now)}
	for _, ip := range cert.IPAddresses {
		d.Names = append(d.Names, ip.String())
	}
	use, known := UseOf(cert)
	switch {
	case cert.IsCA:
		d.Purpose = "authority"
	case known:
		d.Purpose = map[Use]string{UseNodes: "node", UseAPI: "API", UseClients: "client"}[use]
	}
	return d
}

// dueBefore is how long before its expiry a certificate should be renewed. It is long enough for operators who renew by
// hand.
const dueBefore = 30 * 24 * time.Hour

// NeedsRenewal reports whether a certificate should be renewed: it expires in less than 30 days, and has
// less than a third of its lifetime left. The second condition keeps short-lived certificates from
// always being due.
func NeedsRenewal(cert *x509.Certificate, now time.Time) bool {
	return cert.NotAfter.Sub(now) < min(dueBefore, cert.NotAfter.Sub(cert.NotBefore)/3)
}
