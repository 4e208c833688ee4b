package secretfile

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"

	"github.com/oprc/oprc-pm/internal/shell"
)

// TLSConfig sets the authorities that a client or a server trusts, and the certificate that it
// presents.
type TLSConfig struct {
	// ServerName is the name expected in a server's certificate. If empty, the connecting library
	// chooses it.
	ServerName string
	// Insecure trusts any server.
	Insecure bool
	// CAFile, CertFile and KeyFile must exist if they are set. Without KeyFile, CertFile also holds
	// the key.
	CAFile, CertFile, KeyFile string
	// RequireCA makes it an error if CAFile contains no certificate. Otherwise an empty file, which some certificate
	// issuers produce, means that the system's authorities are trusted.
	RequireCA bool
	// OptionalCAFile, OptionalCertFile and OptionalKeyFile need not exist. They are used if CAFile, CertFile and
	// KeyFile are not set.
	OptionalCAFile, OptionalCertFile, OptionalKeyFile string
	// CAPEM holds trusted authorities in PEM. It is used if no file provides authorities. If CAPEM is empty too, the
	// system's authorities are used.
	CAPEM string
	// RequireClientCert makes it an error if there is no certificate to present.
	RequireClientCert bool
}

// TLS builds connection settings from files that may be replaced. A change yields a new *TLSState,
// which new connections then use.
type TLS struct {
	cfg    TLSConfig
	logger *slog.Logger

	ca, cert, key          *File
	optCA, optCert, optKey *File

	current atomic.Pointer[TLSState]
	// refused is the newest set of unusable files. It prevents repeated warnings about the same
	// files.
	refused atomic.Pointer[tlsFiles]
}

// tlsFiles are the contents that a TLSState was built from. nil means that there is no such file.
type tlsFiles struct{ ca, cert, key *Content }

// TLSState holds usable settings. It is immutable: clone Config to change it.
type TLSState struct {
	files  tlsFiles
	Config *tls.Config
	// Authorities are the authorities that Config trusts, in PEM. If empty, it trusts the system's.
	Authorities []byte
}

// NewTLS returns a TLS for the files that cfg names. It does not read them yet.
func NewTLS(cfg TLSConfig, logger *slog.Logger) *TLS {
	t := &TLS{
		cfg: cfg, logger: logger,
		ca: New(cfg.CAFile), cert: New(cfg.CertFile), key: New(cfg.KeyFile),
		optCA: New(cfg.OptionalCAFile), optCert: New(cfg.OptionalCertFile), optKey: New(cfg.OptionalKeyFile),
	}
	if t.key == nil {
		t.key = t.cert
	}
	return t
}

// State returns the settings for the current files. If the files are unusable, for example in the
// middle of a replacement, the last usable settings stay in effect.
func (t *TLS) State() (*TLSState, error) {
	current := t.current.Load()
	files, err := t.read()
	if err != nil {
		return t.orLast(current, tlsFiles{}, err)
	}
	if current != nil && current.files == files {
		t.refused.Store(nil)
		return current, nil
	}
	fresh, err := t.build(files)
	if err != nil {
		return t.orLast(current, files, err)
	}
	t.refused.Store(nil)
	if !t.current.CompareAndSwap(current, fresh) {
		return t.current.Load(), nil // another goroutine was faster; use its state
	}
	if current != nil {
		t.logger.Info("tls material replaced")
	}
	return fresh, nil
}

// Server returns settings for a listener. Each connection uses the files as they are at that time.
// The authorities, if any, verify client certificates, which are optional.
func (t *TLS) Server() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS12, GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		state, err := t.State()
		if err != nil {
			return nil, err
		}
		c := state.Config.Clone()
		c.NextProtos = []string{"http/1.1"}
		if c.RootCAs != nil {
			c.ClientCAs, c.ClientAuth = c.RootCAs, tls.VerifyClientCertIfGiven
			// Disable session resumption. A resumed session would keep a client authenticated after the authority of
			// its certificate has been removed from the file.
			c.SessionTicketsDisabled = true
		}
		return c, nil
	}}
}

func (t *TLS) orLast(current *TLSState, files tlsFiles, err error) (*TLSState, error) {
	if current == nil {
		return nil, err
	}
	if refused := t.refused.Swap(&files); refused == nil || *refused != files {
		t.logger.Warn("tls material cannot be used, the previous material stays in force", "err", err)
	}
	return current, nil
}

func (t *TLS) read() (files tlsFiles, err error) {
	for _, one := range []struct {
		into               **Content
		configured, option *File
		what               string
	}{
		{&files.ca, t.ca, t.optCA, "the authority's certificate"},
		{&files.cert, t.cert, t.optCert, "the certificate"},
		{&files.key, t.key, t.optKey, "its key"},
	} {
		if one.configured != nil {
			*one.into, err = one.configured.Read()
		} else {
			*one.into, err = one.option.ReadOptional()
		}
		if err != nil {
			return files, fmt.Errorf("read %s: %w", one.what, err)
		}
	}
	return files, nil
}

func (t *TLS) build(files tlsFiles) (*TLSState, error) {
	config := &tls.Config{
		MinVersion: tls.VersionTLS12,
		ServerName: t.cfg.ServerName,
		// The user has explicitly turned verification off for this server.
		InsecureSkipVerify: t.cfg.Insecure, //nolint:gosec // see above
	}
	authorities, from := PEM([]byte(t.cfg.CAPEM)), "the authority's certificate"
	if files.ca != nil {
		authorities, from = files.ca.PEM(), files.ca.path
	}
	if len(authorities) > 0 || t.cfg.RequireCA && files.ca != nil {
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(authorities) {
			return nil, fmt.Errorf("%s holds no certificate", from)
		}
	}
	switch {
	case files.cert != nil && files.key != nil:
		certificate, err := tls.X509KeyPair(files.cert.PEM(), files.key.PEM())
		if err != nil {
			return nil, pairError(files.cert, files.key, err)
		}
		config.Certificates = []tls.Certificate{certificate}
	case files.cert != nil || files.key != nil:
		return nil, errors.New("the certificate or its key is missing")
	case t.cfg.RequireClientCert:
		return nil, errors.New("no client certificate is known on this node")
	}
	return &TLSState{files: files, Config: config, Authorities: authorities}, nil
}

// pairError returns an error that names the files of an unusable certificate and key.
func pairError(cert, key *Content, err error) error {
	if bytes.Contains(key.Data, []byte("ENCRYPTED")) {
		return fmt.Errorf("read the certificate's key: %s is encrypted: write it without a passphrase (openssl pkey -in %s)", key.path, shell.Quote(key.path))
	}
	reason := strings.TrimPrefix(err.Error(), "tls: ")
	if cert.path == key.path {
		return fmt.Errorf("read the certificate and its key in %s: %s", cert.path, reason)
	}
	return fmt.Errorf("read the certificate in %s with the key in %s: %s", cert.path, key.path, reason)
}
