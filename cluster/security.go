package cluster

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/internal/auth/pki"
	"github.com/oprc/oprc-pm/internal/auth/secretfile"
	"github.com/oprc/oprc-pm/internal/config"
)

// security encrypts connections to the cluster port and authenticates nodes. Nodes are identified
// by certificates for their cluster's role, not by addresses, which change. nil means
// that the node uses no certificates.
//
// The dialer alone decides whether a connection is encrypted, based on its own security step. There
// is no fallback to plain text, because a man in the middle could force it.
type security struct {
	step  config.Security
	role  string
	files *secretfile.TLS
	// watched reports when the certificate expires.
	watched *pki.ExpiryMonitor
}

func openSecurity(cfg Config, logger *slog.Logger) (*security, error) {
	if !cfg.Security.UsesCertificates() {
		return nil, nil
	}
	s := &security{step: cfg.Security, role: pki.NodeDNSName(cfg.Name), files: secretfile.NewTLS(secretfile.TLSConfig{
		CAFile: cfg.TLS.CAFile, RequireCA: true, CertFile: cfg.TLS.CertFile, KeyFile: cfg.TLS.KeyFile, RequireClientCert: true,
	}, logger)}
	s.watched = &pki.ExpiryMonitor{Files: s.files, Use: pki.UseNodes, Logger: logger}
	state, err := s.files.State()
	if err == nil {
		err = s.checkRole(state.Config.Certificates[0].Leaf)
	}
	if err != nil {
		return nil, fmt.Errorf("cluster.tls: %w", err)
	}
	return s, nil
}

// sends reports whether this node encrypts its outgoing connections.
func (s *security) sends() bool {
	return s != nil && (s.step == config.SecuritySend || s.step == config.SecurityRequire)
}

// settings returns the TLS configuration for one connection in either direction, from the current
// files.
func (s *security) settings() (*tls.Config, error) {
	state, err := s.files.State()
	if err != nil {
		return nil, err
	}
	c := state.Config.Clone()
	c.MinVersion = tls.VersionTLS13
	c.ServerName = s.role
	c.ClientAuth, c.ClientCAs = tls.RequireAndVerifyClientCert, c.RootCAs
	// A resumed session would outlive the CA that it was established with.
	c.SessionTicketsDisabled = true
	c.VerifyConnection = func(state tls.ConnectionState) error { return s.checkRole(state.PeerCertificates[0]) }
	return c, nil
}

// checkRole requires the exact name; a wildcard does not match.
func (s *security) checkRole(cert *x509.Certificate) error {
	if slices.Contains(cert.DNSNames, s.role) {
		return nil
	}
	return fmt.Errorf("the certificate of %q is for %q, not for %s, a node of this cluster (cluster.name)", cert.Subject.CommonName, cert.DNSNames, s.role)
}

// begin encrypts an outgoing connection, if so configured.
func (s *security) begin(ctx context.Context, c *muxConn) error {
	if !s.sends() {
		return nil
	}
	settings, err := s.settings()
	if err != nil {
		return err
	}
	encrypted := tls.Client(c.raw, settings)
	if err := encrypted.HandshakeContext(ctx); err != nil {
		return err
	}
	c.Conn = encrypted
	return nil
}

const (
	// recordHandshake and recordAlert are the possible first bytes of TLS; a preamble begins with a
	// letter.
	recordHandshake, recordAlert = 0x16, 0x15
	// refusalPatience is how long a refused peer gets to read the refusal.
	refusalPatience = time.Second
)

// plainRefused tells a plain-text peer that this node accepts only encrypted connections. It is a
// TLS alert (fatal, protocol_version), which reveals nothing else.
var plainRefused = []byte{recordAlert, 3, 3, 0, 2, 2, 70}

var (
	errPlainHere = errors.New("the connection is not encrypted, and cluster.security is require here; the other node must be at send or require")
	errTLSHere   = errors.New("the connection is encrypted, and cluster.security is off here; the other node must be at off or accept, or this one at accept")
	errTLSThere  = errors.New("the other node accepts encrypted connections only; cluster.security must be send or require here")
	errPlainPeer = errors.New("the other node does not answer in TLS; its cluster.security must be accept, send or require")
)

// insecureError is the reason for refusing a connection before anything was revealed to the peer.
type insecureError struct{ error }

func (e insecureError) Unwrap() error { return e.error }

// greeted reads the preamble of an incoming connection, which may be encrypted. After an
// insecureError no answer may be sent, because it would go out in plain text.
func (s *security) greeted(ctx context.Context, c *muxConn) (preamble, error) {
	if s == nil {
		return readPreamble(c)
	}
	var first [1]byte
	if _, err := io.ReadFull(c, first[:]); err != nil {
		return preamble{}, insecureError{fmt.Errorf("read preamble: %w", err)}
	}
	if first[0] == recordHandshake {
		if err := s.encrypted(ctx, c, first[:]); err != nil {
			return preamble{}, insecureError{err}
		}
		return readPreamble(c)
	}
	p, err := readPreamble(io.MultiReader(bytes.NewReader(first[:]), c))
	if s.step != config.SecurityRequire {
		return p, err
	}
	if _, werr := c.Write(plainRefused); err == nil {
		err = errors.Join(errPlainHere, werr)
	}
	return p, insecureError{err}
}

// encrypted takes over a connection that begins with TLS.
func (s *security) encrypted(ctx context.Context, c *muxConn, first []byte) error {
	settings, err := s.settings()
	if err != nil {
		return err
	}
	encrypted := tls.Server(&begunConn{Conn: c.raw, begin: first}, settings)
	if err := encrypted.HandshakeContext(ctx); err != nil {
		// Closing a connection with unread data resets it, and the peer would not receive the
		// reason.
		if c.raw.SetDeadline(time.Now().Add(refusalPatience)) == nil {
			_, _ = io.CopyN(io.Discard, c.raw, maxPreambleSize)
		}
		return explained(err)
	}
	c.Conn = encrypted
	return nil
}

// begunConn is a connection whose first bytes were already read.
type begunConn struct {
	net.Conn
	begin []byte
}

func (c *begunConn) Read(b []byte) (int, error) {
	if len(c.begin) > 0 {
		n := copy(b, c.begin)
		c.begin = c.begin[n:]
		return n, nil
	}
	return c.Conn.Read(b)
}

// explained adds advice to the error of a connection that could not be encrypted. It leaves other
// errors unchanged, so that callers can still recognize a peer that is gone.
func explained(err error) error {
	var header tls.RecordHeaderError
	var remote *net.OpError
	switch {
	case errors.As(err, &header):
		return insecureError{errPlainPeer}
	case errors.As(err, &remote) && remote.Op == "remote error":
		return insecureError{fmt.Errorf("the other node does not accept this one's certificate, see its log: %w", err)}
	case errors.Is(err, errTLSThere), errors.As(err, new(*tls.CertificateVerificationError)), errors.As(err, new(x509.HostnameError)):
		return insecureError{err}
	}
	return err
}
