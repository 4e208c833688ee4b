package pki

import (
	"crypto/x509"
	"time"
)

// Described summarizes a certificate.
type Described struct {
	// For is its use, in words. Name identifies its holder.
	For, Name string
	// Names are the names that a peer verifies.
	Names []string
	Ends  time.Time
	// Due is true if it should be renewed.
	Due bool
}

// Describe summarizes a certificate.
func Describe(cert *x509.Certificate, now time.Time) Described {
	d := Described{Name: cert.Subject.CommonName, Ends: cert.NotAfter, Names: append([]string(nil), cert.DNSNames...), Due: Due(cert, now)}
	for _, ip := range cert.IPAddresses {
		d.Names = append(d.Names, ip.String())
	}
	use, known := UseOf(cert)
	switch {
	case cert.IsCA:
		d.For = "authority"
	case known:
		d.For = map[Use]string{Nodes: "node", API: "API", Clients: "client"}[use]
	}
	return d
}

// dueBefore is how long before its expiry a certificate should be renewed. It leaves people enough
// time.
const dueBefore = 30 * 24 * time.Hour

// Due reports whether a certificate should be renewed: it expires in less than 30 days, and has
// less than a third of its lifetime left. The second condition keeps short-lived certificates from
// always being due.
func Due(cert *x509.Certificate, now time.Time) bool {
	return cert.NotAfter.Sub(now) < min(dueBefore, cert.NotAfter.Sub(cert.NotBefore)/3)
}
