package pki

import (
	"context"
	"crypto/x509"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/internal/auth/secretfile"
)

const (
	// fileCheckInterval is the interval at which certificate files are checked, even without new
	// connections.
	fileCheckInterval = 10 * time.Second
	// warnInterval is the interval between warnings that a certificate needs renewal.
	warnInterval = 24 * time.Hour
)

// ExpiryMonitor watches the files of a certificate in use and of its authorities, and warns before they expire.
type ExpiryMonitor struct {
	Files  *secretfile.TLS
	Use    Use
	Logger *slog.Logger

	// ending is the certificate that expires first, as of the last check.
	ending atomic.Pointer[x509.Certificate]
}

// checkExpiry rereads the files, and stores in the field ending whichever expires first: the certificate in use, or the
// longest-lived of the trusted authorities' certificates.
func (w *ExpiryMonitor) checkExpiry() {
	state, err := w.Files.State()
	if err != nil {
		return // the files have never been usable
	}
	first := state.Config.Certificates[0].Leaf
	if authorities, err := ParseCertificates(state.Authorities); err == nil && len(authorities) > 0 {
		last := slices.MaxFunc(authorities, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
		if !last.NotAfter.After(first.NotAfter) {
			first = last
		}
	}
	w.ending.Store(first)
}

// Warning returns a warning if the certificate is due for renewal, and otherwise "". It does no
// I/O.
func (w *ExpiryMonitor) Warning() string {
	now, cert := time.Now(), w.ending.Load()
	if cert == nil || !NeedsRenewal(cert, now) {
		return ""
	}
	ends := "ends"
	if cert.NotAfter.Before(now) {
		ends = "ended"
	}
	return fmt.Sprintf("the certificate of %q for %s %s on %s; renew it (oprc-pm tls renew)", cert.Subject.CommonName, w.Use, ends, day(cert.NotAfter))
}

// Run watches the files until ctx ends, and warns before the certificate expires.
func (w *ExpiryMonitor) Run(ctx context.Context, set *metrics.Set) {
	w.checkExpiry()
	set.GetOrCreateGauge(fmt.Sprintf(`oprc_tls_expiry_seconds{use=%q}`, w.Use), func() float64 {
		cert := w.ending.Load()
		if cert == nil {
			return 0
		}
		return time.Until(cert.NotAfter).Seconds()
	})
	tick := time.NewTicker(fileCheckInterval)
	defer tick.Stop()
	var warned time.Time
	for {
		if warning := w.Warning(); warning != "" && (warned.IsZero() || time.Since(warned) >= warnInterval) {
			warned = time.Now()
			w.Logger.Warn("certificate is due", "warning", warning)
		}
		select {
		case <-tick.C:
			w.checkExpiry()
		case <-ctx.Done():
			return
		}
	}
}
