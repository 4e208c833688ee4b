package node

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"

	"github.com/oprc/oprc-pm/internal/auth/ownersocket"
	"github.com/oprc/oprc-pm/internal/config"
)

// listenOwner creates the Unix socket that gives the owner of the data directory admin rights. A failure is an error
// only if auth.mode is observe or enforce. In other modes, the node starts without the socket, and the returned
// listener is nil. So it is on an in-memory network, where a real socket would stop the clock.
func listenOwner(network Network, c config.Config, logger *slog.Logger) (net.Listener, error) {
	if network != nil {
		return nil, nil
	}
	dir, needed := c.Cluster.DataDir, c.Auth.Mode == config.AuthObserve || c.Auth.Mode == config.AuthEnforce
	if _, err := os.Stat(dir); err != nil && !needed {
		return nil, nil // a node that keeps nothing on disk
	}
	err := os.MkdirAll(dir, 0o700)
	var l net.Listener
	if err == nil {
		l, err = ownersocket.Listen(context.Background(), dir)
	}
	switch {
	case err == nil:
		return l, nil
	case needed:
		return nil, fmt.Errorf("create the admin socket: %w", err)
	}
	logger.Warn("there is no socket for the owner of this node", "err", err)
	return nil, nil
}

// warnOfOpenAccess logs a warning if anyone who reaches the API has full access. If the API is protected, it warns if
// anyone who reaches etcd may have full access.
func warnOfOpenAccess(c config.Config, logger *slog.Logger) {
	if c.Auth.Mode.RequiresRemoteCredentials() {
		if why := etcdExposure(c.Storage); why != "" {
			logger.Warn("anyone who reaches etcd may be able to do everything", "why", why, "endpoints", c.Storage.Etcd.Endpoints)
		}
		return
	}
	if c.Server.ListensBeyondLoopback() {
		logger.Warn("anyone who reaches the API may do everything; docs/security.md says how to close it", "http_addr", c.Server.HTTPAddr, "auth_mode", c.Auth.Mode)
	}
}
