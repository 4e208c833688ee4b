package crm

import (
	"cmp"
	"log/slog"
	"path/filepath"

	"github.com/oprc/oprc-pm/internal/auth/secretfile"
)

// newTrust returns the TLS settings for connections to one CRM. host is the URL's host without its
// port. Files are checked on each call; newTrust itself does no I/O.
func newTrust(cfg ClusterConfig, host string, logger *slog.Logger) *secretfile.TLS {
	t := secretfile.TLSConfig{
		ServerName: cfg.TLS.ServerName, Insecure: cfg.TLS.Insecure, CAPEM: cfg.TLS.CAPEM,
		CAFile: cfg.TLS.CAFile, CertFile: cfg.TLS.CertFile, KeyFile: cfg.TLS.KeyFile,
		RequireClientCert: cfg.Auth.Type == AuthCertificate,
	}
	t.ServerName = cmp.Or(t.ServerName, host)
	if cfg.SecretsDir != "" {
		if t.CAFile == "" && t.CAPEM == "" {
			t.OptionalCAFile = filepath.Join(cfg.SecretsDir, secretCA)
		}
		if t.CertFile == "" {
			t.OptionalCertFile = filepath.Join(cfg.SecretsDir, secretCert)
			t.OptionalKeyFile = filepath.Join(cfg.SecretsDir, secretKey)
		}
	}
	return secretfile.NewTLS(t, logger.With("host", host))
}
