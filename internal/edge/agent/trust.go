package agent

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/internal/namedfile"
	"github.com/oprc/oprc-pm/model"
)

// dialTimeout limits the wait for a node, or a proxy, to accept a connection.
const dialTimeout = 10 * time.Second

// trust decides which certificates of the control plane an agent accepts.
type trust struct {
	file  string
	given []byte

	// mu guards learned and its file.
	mu      sync.Mutex
	learned tunnel.Trust
}

func openTrust(dir string, given []byte, logger *slog.Logger) *trust {
	t := &trust{file: filepath.Join(dir, "trust.json"), given: given}
	content, err := os.ReadFile(t.file)
	if err == nil {
		err = json.Unmarshal(content, &t.learned)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // the given authorities may suffice
		logger.Warn("cannot read the certificate authorities that the agent has learned", "file", t.file, "err", err)
	}
	return t
}

// learn stores the CA certificates and the time that a node has sent, in place of the earlier ones. If the node sends
// no certificates, perhaps because it can't read their file, the agent keeps those that it has.
func (t *trust) learn(told tunnel.Trust) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.learned.Time = told.Time; told.Authorities != "" {
		t.learned.Authorities = told.Authorities
	}
	content, err := json.Marshal(t.learned)
	if err != nil {
		return err
	}
	return namedfile.Write(t.file, 0o600, namedfile.Bytes(content))
}

// discardWrongTime is called with the error of a failed connection. If a certificate was rejected as expired although
// it is valid by the local clock, the time that a node has sent must be wrong, so discardWrongTime forgets that time
// (see transport). One node with a wrong clock would otherwise lock its agents out for good.
func (t *trust) discardWrongTime(failure error) {
	invalid, is := errors.AsType[x509.CertificateInvalidError](failure)
	if is && invalid.Reason == x509.Expired && time.Now().After(invalid.Cert.NotBefore) && time.Now().Before(invalid.Cert.NotAfter) {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.learned.Time = time.Time{}
	}
}

// transport returns the settings for one connection to a URL of the control plane.
func (t *trust) transport(server string) *http.Transport {
	t.mu.Lock()
	learned := t.learned
	t.mu.Unlock()
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	roots.AppendCertsFromPEM(t.given)
	roots.AppendCertsFromPEM([]byte(learned.Authorities))
	// A machine without a clock battery boots with an old time, and would reject each certificate as not yet valid. So
	// certificates are checked against the later of the local time and the last time that a node has sent.
	now := func() time.Time { return time.Now().Add(max(0, time.Until(learned.Time))) }
	transport := &http.Transport{
		DialContext: (&net.Dialer{Timeout: dialTimeout}).DialContext, DisableKeepAlives: true, DisableCompression: true,
		TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots, Time: now},
	}
	useProxy(transport, server, http.ProxyFromEnvironment)
	return transport
}

// CheckReachable connects to a URL as an agent with these CA certificates would, but sends no token. It returns nil if
// the WebSocket request reached a node.
func CheckReachable(ctx context.Context, server string, authorities []byte) error {
	conn, err := tunnel.Dial(ctx, (&trust{given: authorities}).transport(server), server, tunnel.AgentProtocol, nil)
	if err == nil {
		return errors.Join(errors.New("the server is not a node: it asks for no token"), conn.Close())
	}
	if model.CodeOf(err) == model.CodeUnauthenticated {
		return nil
	}
	return err
}
