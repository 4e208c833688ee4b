package node

import (
	"context"
	"io"
	"log/slog"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/internal/config"
)

// probesPort serves metrics and health probes on observability.metrics_port. A failure to open that port never keeps a
// node from starting. The port number can come from an environment variable, which may be meant for another program, or
// be shared by several nodes on one machine.
type probesPort struct {
	server *httpapi.Probes
	stop   context.CancelFunc
	work   sync.WaitGroup
}

const (
	// probesInterval is how often to retry a port that is in use.
	probesInterval = time.Second
	// probesShutdownTimeout is how long shutdown waits for requests in progress.
	probesShutdownTimeout = time.Second
)

// openProbes opens the port, or keeps retrying. It returns nil if there is no port to open.
func openProbes(cfg config.Config, set *metrics.Set, logger *slog.Logger) *probesPort {
	port := cfg.Observability.MetricsPort
	if port == 0 {
		return nil
	}
	addr := net.JoinHostPort("", strconv.Itoa(port))
	for key, other := range map[string]string{
		"server.http_addr": cfg.Server.HTTPAddr, "cluster.cluster_addr": cfg.Cluster.ClusterAddr, "cluster.gossip_addr": cfg.Cluster.GossipAddr,
	} {
		if _, taken, err := net.SplitHostPort(other); err == nil && taken == strconv.Itoa(port) {
			logger.Warn("observability.metrics_port is not opened: another setting has this port", "port", port, "setting", key)
			return nil
		}
	}
	ctx, stop := context.WithCancel(context.Background())
	p := &probesPort{stop: stop, server: httpapi.NewProbes(cfg.Cluster.NodeName, func(w io.Writer) { writeMetrics(w, set) }, logger)}
	listener, err := ListenTCP(ctx, addr)
	if err != nil {
		logger.Warn("metrics and probes have no port yet; retrying", "setting", "observability.metrics_port", "err", err)
	}
	p.work.Go(func() {
		for err != nil {
			select {
			case <-time.After(probesInterval):
				listener, err = ListenTCP(ctx, addr)
			case <-ctx.Done():
				return
			}
		}
		defer context.AfterFunc(ctx, func() { _ = listener.Close() })() // which stops Serve
		logger.Info("metrics and probes have a port", "addr", listener.Addr().String())
		if err := p.server.Serve(listener); err != nil && ctx.Err() == nil {
			logger.Error("the port for metrics and probes was lost", "err", err)
		}
	})
	return p
}

// attach makes the probes report the state of the API.
func (p *probesPort) attach(api *httpapi.Server) {
	if p != nil {
		p.server.Attach(api)
	}
}

// close closes the port. It may be called more than once.
func (p *probesPort) close() {
	if p == nil {
		return
	}
	p.stop()
	p.work.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), probesShutdownTimeout)
	defer cancel()
	_ = p.server.Shutdown(ctx) // remaining clients are cut off when the process exits
}
