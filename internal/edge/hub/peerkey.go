package hub

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"net"
	"net/http"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
)

// PeerKey secures the connections between nodes that store their state in a shared etcd. Unlike Raft nodes, such nodes
// have no port for traffic between nodes, and no certificates for each other. So each node generates a key pair when it
// starts, and publishes the public key in etcd. The nodes then speak TLS with these keys, inside a WebSocket on the
// API's port.
type PeerKey struct {
	// Public is the public key in base64, which the node publishes in etcd.
	Public      string
	certificate tls.Certificate
}

// NewPeerKey generates a key.
func NewPeerKey() (*PeerKey, error) {
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		return nil, err
	}
	certificate, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, public, private)
	return &PeerKey{base64.StdEncoding.EncodeToString(public), tls.Certificate{Certificate: [][]byte{certificate}, PrivateKey: private}}, err
}

// Dial connects to the node whose API is at addr. public is the public key that this peer has published, and Dial
// verifies that the peer owns it.
func (k *PeerKey) Dial(ctx context.Context, addr, public string) (net.Conn, error) {
	socket, err := tunnel.Dial(ctx, &http.Transport{DialContext: new(net.Dialer).DialContext}, "http://"+addr, tunnel.RelayProtocol, nil)
	if err != nil {
		return nil, err
	}
	return handshake(ctx, tls.Client(socket, k.config(func(shown string) bool { return shown == public })))
}

// Accept is the server side of Dial. It succeeds if the caller proves that it owns a key for which published returns
// true. key is the request's Sec-WebSocket-Key.
func (k *PeerKey) Accept(conn net.Conn, key string, published func(public string) bool) (net.Conn, error) {
	socket, err := tunnel.Accept(conn, tunnel.RelayProtocol, key)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), askTimeout)
	defer cancel()
	return handshake(ctx, tls.Server(socket, k.config(published)))
}

func (k *PeerKey) config(accepted func(public string) bool) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{k.certificate}, ClientAuth: tls.RequireAnyClientCert, SessionTicketsDisabled: true,
		InsecureSkipVerify: true, //nolint:gosec // the key itself is checked, in place of a chain
		VerifyConnection: func(state tls.ConnectionState) error {
			if public, is := state.PeerCertificates[0].PublicKey.(ed25519.PublicKey); !is || !accepted(base64.StdEncoding.EncodeToString(public)) {
				return errors.New("the peer's key is not that of a node")
			}
			return nil
		},
	}
}

func handshake(ctx context.Context, conn *tls.Conn) (net.Conn, error) {
	if err := conn.HandshakeContext(ctx); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}
