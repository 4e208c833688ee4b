package node

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"

	"github.com/oprc/oprc-pm/internal/auth/pki"
	"github.com/oprc/oprc-pm/internal/auth/secretfile"
	"github.com/oprc/oprc-pm/internal/config"
)

// secureAPI is the API's TLS listener, which exists in addition to the plain one. A nil *secureAPI means that TLS is
// off.
type secureAPI struct {
	net.Listener
	watched *pki.ExpiryMonitor
}

// openSecureAPI opens the port of server.https_addr, if that is set.
func openSecureAPI(ctx context.Context, c config.Config, logger *slog.Logger) (*secureAPI, error) {
	if c.Server.HTTPSAddr == "" {
		return nil, nil
	}
	logger = logger.With("component", "http")
	files := secretfile.NewTLS(secretfile.TLSConfig{
		CertFile: c.Server.TLS.CertFile, KeyFile: c.Server.TLS.KeyFile, RequireClientCert: true,
		CAFile: c.Server.TLS.ClientCAFile, RequireCA: true,
	}, logger)
	if _, err := files.State(); err != nil {
		return nil, config.Unusablef("server.tls: %w", err)
	}
	listener, err := awaitPort(ctx, c, logger, func() (net.Listener, error) { return ListenTCP(ctx, c.Server.HTTPSAddr) })
	if err != nil {
		return nil, fmt.Errorf("open the API: %w", config.ListenError("server.https_addr", err))
	}
	return &secureAPI{tls.NewListener(listener, files.Server()), &pki.ExpiryMonitor{Files: files, Use: pki.UseAPI, Logger: logger}}, nil
}

// addr returns the listening address, or "".
func (a *secureAPI) addr() string {
	if a == nil {
		return ""
	}
	return a.Addr().String()
}

// close releases the port if the node fails to start.
func (a *secureAPI) close() error {
	if a == nil {
		return nil
	}
	return a.Close()
}

// warnings returns a warning for operators if a certificate of the TLS listener expires soon.
func (a *secureAPI) warnings() []string {
	if a == nil {
		return nil
	}
	if text := a.watched.Warning(); text != "" {
		return []string{text}
	}
	return nil
}
