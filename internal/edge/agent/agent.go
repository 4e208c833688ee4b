// Package agent runs at a site, and dials out to the control plane. It forwards the control plane's requests to the
// site's CRM and Kubernetes, and caches WebAssembly modules. It plans nothing and decides nothing. Package tunnel
// defines the protocol.
package agent

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/internal/wait"
)

// The time between the starts of two connection attempts grows by a quarter each time, from minPause to maxPause. It
// grows this slowly so that after an outage of 30 s, the agent reconnects before the leader marks the site as
// unhealthy. Even with jitter, the time stays below 30 s.
const minPause, maxPause, jitter = 250 * time.Millisecond, 24 * time.Second, 0.25

// backoffResetAfter is how long a connection must last for the reconnect backoff to go back to minPause.
const backoffResetAfter = 5 * time.Second

// Config holds the settings and the dependencies of an agent.
type Config struct {
	Cluster, Version string
	// Servers are URLs of the control plane. They are tried in turn.
	Servers []string
	Token   string
	// ReadToken rereads the token, which may have been rotated. It may be nil.
	ReadToken func() (string, error)
	// Authorities holds CA certificates in PEM form, which are trusted in addition to the system's. It may be empty.
	Authorities []byte
	// CRMAddr is the CRM's HOST:PORT.
	CRMAddr    string
	Kubernetes *kube.Namespace
	// Dir is the directory for the cached modules, the CA certificates received from the control plane, and the last
	// working token. ModuleListener is where data grids download modules from the agent.
	Dir            string
	ModuleListener net.Listener
	Logger         *slog.Logger
	// Dial opens the connections for the tunnel and to the CRM. If it is nil, the machine's network is used.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
}

type agent struct {
	Config
	process string
	trust   *trust
	cache   *cache
	// serverIndex counts the connection attempts. Modulo the number of Servers, it selects the server to use.
	serverIndex atomic.Int64
	// isConfirmed matters if an upgrade of the agent has started this process. It is set once that upgrade is known to
	// have been confirmed, that is, made final.
	isConfirmed atomic.Bool
	// accepted is the token with which the last tunnel was opened, or nil.
	accepted atomic.Pointer[string]
}

// Run keeps the site connected and serves its modules, until ctx ends. It fails only at the start, or if it can't serve
// the modules any more. It closes cfg.Kubernetes and cfg.ModuleListener, and returns when all its requests have ended.
//
// Nobody may be at the site to restart a stuck agent, so a panic must end the process, and Kubernetes then starts
// another. That is why no deferred call here waits for a goroutine.
func Run(ctx context.Context, cfg Config) error {
	defer cfg.ModuleListener.Close()
	defer cfg.Kubernetes.Close()
	parts, ctx := errgroup.WithContext(ctx)
	a := &agent{Config: cfg, process: rand.Text()}
	proxy, err := cfg.Kubernetes.Proxy(ctx)
	if err != nil {
		return err
	}
	if a.cache, err = openCache(cfg.Dir, a.download, cfg.Logger); err != nil {
		return err
	}
	a.trust = openTrust(cfg.Dir, cfg.Authorities, cfg.Logger)
	downloads, joinDownloads := tunnel.TrackRequests(a.cache)
	server := &http.Server{Handler: downloads, ReadHeaderTimeout: time.Minute, IdleTimeout: time.Minute}
	parts.Go(func() error {
		if err := server.Serve(cfg.ModuleListener); !errors.Is(err, http.ErrServerClosed) {
			return fmt.Errorf("serve the modules: %w", err)
		}
		return nil
	})
	parts.Go(func() error {
		a.cache.run(ctx, cfg.Kubernetes.Summarize)
		return nil
	})
	a.stayConnected(ctx, proxy)
	_ = server.Close() // Serve reports what matters
	joinDownloads()
	return parts.Wait()
}

// stayConnected opens one tunnel after another, until ctx ends. Only then does it wait for the requests of earlier
// tunnels, because a request that hangs on a dying disk must not keep the site offline.
func (a *agent) stayConnected(ctx context.Context, proxy http.Handler) {
	var tunnels sync.WaitGroup
	for pause := minPause; ctx.Err() == nil; pause = min(maxPause, pause*5/4) {
		began, token := time.Now(), a.givenToken()
		if conn, at, err := a.connect(ctx); err == nil {
			a.Logger.Info("connected to the control plane", "server", a.server(), "cluster", a.Cluster)
			wait.Wake(a.cache.wake)
			connected, end := context.WithCancel(ctx)
			watched := tunnel.NewCloseNotifyConn(conn)
			tunnels.Go(func() { a.followToken(connected, token, end) })
			tunnels.Go(func() { tunnel.Serve(connected, watched, conn.Pace(connected, a.routes(proxy, at))) })
			<-watched.Closed
			end()
			a.Logger.Info("the connection to the control plane has ended", "dur", time.Since(began))
			if a.serverIndex.Add(1); time.Since(began) > backoffResetAfter {
				began, pause = time.Now(), minPause
			}
		} else if ctx.Err() == nil {
			a.Logger.Warn("cannot connect to the control plane, will retry", "server", a.server(), "err", err)
			a.serverIndex.Add(1)
			a.trust.discardWrongTime(err)
		}
		wait.For(ctx, wait.Jitter(pause, jitter)-time.Since(began))
	}
	tunnels.Wait()
}

func (a *agent) server() string { return a.Servers[a.serverIndex.Load()%int64(len(a.Servers))] }

// place describes where and with which image an agent runs.
type place struct {
	// modulesURL is where data grids reach the agent.
	modulesURL string
	// name is the name of the agent's Kubernetes Deployment, and of its PersistentVolumeClaim. If the agent runs
	// outside a pod, name is empty, and so is image unless the site is simulated.
	name  string
	image tunnel.GuardImage
	// formerGuard is set if an upgrade of the agent was still unconfirmed when the tunnel was opened. It is the image
	// that guards (the sidecars in data grids' pods, which run the agent's image) had before that upgrade.
	formerGuard *tunnel.GuardImage
}

// connect opens a tunnel.
func (a *agent) connect(ctx context.Context) (_ *tunnel.Socket, at place, _ error) {
	namespace := a.Kubernetes.Name()
	found, err := a.Kubernetes.Summarize(ctx)
	switch {
	case err != nil:
		return nil, at, errors.Join(fmt.Errorf("read namespace %s: %w", namespace, err), a.report(ctx, err.Error()))
	case found.AgentDeployment == "":
		at.modulesURL, at.image = "http://"+a.ModuleListener.Addr().String(), found.Image
	case found.AgentCluster == a.Cluster:
		at = place{"http://" + found.AgentDeployment + "." + namespace + ".svc", found.AgentDeployment, found.Image, found.FormerGuard}
	default:
		return nil, at, fmt.Errorf("namespace %s belongs to the agent of cluster %s (Deployment %s): was kubectl's --context wrong?", namespace, found.AgentCluster, found.AgentDeployment)
	}
	at.image.ServesObjects, at.image.WatchesUpgrades = at.image.Image != "", at.name != ""
	hello := tunnel.Hello{NamespaceUID: found.UID, Units: found.Runtimes[:min(len(found.Runtimes), tunnel.MaxHelloUnits)]}
	conn, token, err := a.withFallback(func(token string) (*tunnel.Socket, error) { return a.dial(ctx, tunnel.AgentProtocol, token, hello) })
	if err == nil {
		a.keepToken(token)
	}
	return conn, at, err
}

// report authenticates with a node without opening a tunnel. It passes on trouble, which says why the agent can't read
// its Kubernetes, and may be empty.
func (a *agent) report(ctx context.Context, trouble string) error {
	hello := tunnel.Hello{KubernetesError: fmt.Sprintf("%.200s", trouble)}
	conn, _, err := a.withFallback(func(token string) (*tunnel.Socket, error) { return a.dial(ctx, tunnel.ReportProtocol, token, hello) })
	if err == nil {
		_ = conn.Close() // the node has closed it too
	}
	return err
}

// dial fills in the agent's identity in hello, and opens a WebSocket to a node, with hello in a header.
func (a *agent) dial(ctx context.Context, protocol, token string, hello tunnel.Hello) (*tunnel.Socket, error) {
	hello.Cluster, hello.Version, hello.ProcessID, hello.Namespace = a.Cluster, a.Version, a.process, a.Kubernetes.Name()
	text, err := json.Marshal(hello)
	if err != nil {
		return nil, err
	}
	header := http.Header{"Authorization": {"Bearer " + token}, tunnel.HelloHeader: {string(text)}, "User-Agent": {"oprc-pm-agent/" + a.Version}}
	server := a.server()
	transport := a.trust.transport(server)
	if a.Dial != nil {
		transport.DialContext = a.Dial
	}
	return tunnel.Dial(ctx, transport, server, protocol, header)
}
