package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"syscall"
	"time"

	"github.com/oprc/oprc-pm/cluster/datadir"
	"github.com/oprc/oprc-pm/internal/config"
)

const (
	// lockMargin applies when a restarted node waits for its previous process to release the data directory. The node
	// waits for the shutdown timeout plus lockMargin. A process that was asked to stop has exited by then, so one that
	// still runs is not going to stop.
	lockMargin = 5 * time.Second
	// portMargin is how long a starting node keeps retrying a port that is in use, once no other process holds the data
	// directory. A killed process releases the directory's lock and the port one after the other.
	portMargin = 300 * time.Millisecond
	// portInterval is the time between two attempts to open a port that is in use.
	portInterval = 20 * time.Millisecond
)

// Network opens ports and connections. Tests in synthetic time use an in-memory Network, because their clock stands
// still while a goroutine waits for a real socket.
type Network interface {
	Listen(ctx context.Context, network, addr string) (net.Listener, error)
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
}

// awaitAPI is like listenAPI, but waits while the node's previous process holds the port and the
// data directory. It fails if any other process holds the port.
func awaitAPI(ctx context.Context, network Network, c config.Config, logger *slog.Logger) (net.Listener, error) {
	return awaitPort(ctx, c, logger, func() (net.Listener, error) { return listenAPI(ctx, network, c.Server, logger) })
}

// awaitPort calls listen, and retries while the port is in use and the node's previous process still holds the data
// directory.
func awaitPort(ctx context.Context, c config.Config, logger *slog.Logger, listen func() (net.Listener, error)) (net.Listener, error) {
	listener, err := listen()
	begun := time.Now()
	inUse, told := begun, false
	tick := time.NewTicker(portInterval)
	defer tick.Stop()
	for errors.Is(err, syscall.EADDRINUSE) {
		if datadir.InUse(c.Cluster.DataDir) {
			inUse = time.Now()
			if !told {
				logger.Warn("another process has the data directory and the API's port; this node starts when that process exits", "dir", c.Cluster.DataDir)
				told = true
			}
		}
		if time.Since(inUse) >= portMargin || time.Since(begun) >= c.Server.ShutdownTimeout+lockMargin {
			return nil, err
		}
		select {
		case <-tick.C:
			listener, err = listen()
		case <-ctx.Done():
			return nil, err
		}
	}
	return listener, err
}

// listenAPI opens the port of the API. The host may come from the environment variable SERVER_HOST, which may name a
// Kubernetes Service or another address that is not local, because legacy package managers used it only in URLs. In
// that case the node listens on all addresses.
func listenAPI(ctx context.Context, network Network, c config.Server, logger *slog.Logger) (net.Listener, error) {
	listener, err := ListenOn(ctx, network, c.HTTPAddr)
	host, port, splitErr := net.SplitHostPort(c.HTTPAddr)
	if err == nil || splitErr != nil || c.EnvHost == "" || host != c.EnvHost || !isElsewhere(err) {
		return listener, err
	}
	logger.Warn("the host in SERVER_HOST is not this machine; the API listens on all addresses", "host", host, "err", err)
	return ListenOn(ctx, network, net.JoinHostPort("", port))
}

// isElsewhere reports whether listening failed because the address is not local or does not
// resolve.
func isElsewhere(err error) bool {
	var name *net.DNSError
	return errors.Is(err, syscall.EADDRNOTAVAIL) || errors.As(err, &name)
}

// ListenTCP opens a listener. Its error names the address.
func ListenTCP(ctx context.Context, addr string) (net.Listener, error) {
	return ListenOn(ctx, nil, addr)
}

// ListenOn is like ListenTCP, but uses network unless it is nil.
func ListenOn(ctx context.Context, network Network, addr string) (net.Listener, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
	defer cancel()
	listen := new(net.ListenConfig).Listen
	if network != nil {
		listen = network.Listen
	}
	listener, err := listen(ctx, "tcp", addr)
	if err != nil {
		if op, ok := errors.AsType[*net.OpError](err); ok {
			err = op.Err
		}
		return nil, fmt.Errorf("listen on %s: %w", addr, err)
	}
	return listener, nil
}
