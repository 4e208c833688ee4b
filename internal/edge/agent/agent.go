// Package agent runs at a site, and dials out to the control plane. It is a pipe to the site's CRM and
// Kubernetes, and a cache of modules. It plans nothing and decides nothing. Package tunnel has the protocol.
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

// The time between the starts of two attempts grows by a quarter, from minPause to maxPause. So after an outage of 30 s, the
// agent is back within the leader's patience. With its jitter, the time stays below 30 s.
const minPause, maxPause, jitter = 250 * time.Millisecond, 24 * time.Second, 0.25

// steady is how long a connection must last for the pause to start over.
const steady = 5 * time.Second

// Config holds the settings and the dependencies of an agent.
type Config struct {
	Cluster, Version string
	// Servers are URLs of the control plane. They are tried in turn.
	Servers []string
	Token   string
	// ReadToken reads the token again. It may be nil.
	ReadToken func() (string, error)
	// Authorities, in PEM form, are trusted in addition to the system's. They may be empty.
	Authorities []byte
	// CRM is the CRM's HOST:PORT.
	CRM        string
	Kubernetes *kube.Namespace
	// Dir keeps the modules, the learned authorities and the last token. Modules is where data grids download from.
	Dir     string
	Modules net.Listener
	Logger  *slog.Logger
	// Dial opens the tunnel, and the connections to the CRM. It is nil for the machine's network.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
}

type agent struct {
	Config
	process string
	trust   *trust
	cache   *cache
	// turn counts the attempts, and so selects one of the Servers.
	turn atomic.Int64
	// isConfirmed means that the upgrade which started this process has ended.
	isConfirmed atomic.Bool
	// accepted is the token of the last tunnel, or nil.
	accepted atomic.Pointer[string]
}

// Run keeps the site connected and serves its modules, until ctx ends. It fails only at the start, and if it can't
// serve the modules any more. It closes Kubernetes and Modules, and returns when all its requests have ended.
//
// Nobody can walk to an agent, so a panic must end the process, and Kubernetes then starts another. That is why no
// deferred call here waits for a goroutine.
func Run(ctx context.Context, cfg Config) error {
	defer cfg.Modules.Close()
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
	downloads, joinDownloads := tunnel.Joinable(a.cache)
	server := &http.Server{Handler: downloads, ReadHeaderTimeout: time.Minute, IdleTimeout: time.Minute}
	parts.Go(func() error {
		if err := server.Serve(cfg.Modules); !errors.Is(err, http.ErrServerClosed) {
			return fmt.Errorf("serve the modules: %w", err)
		}
		return nil
	})
	parts.Go(func() error {
		a.cache.run(ctx, cfg.Kubernetes.Survey)
		return nil
	})
	a.stayConnected(ctx, proxy)
	_ = server.Close() // Serve reports what matters
	joinDownloads()
	return parts.Wait()
}

// stayConnected opens one tunnel after the other, until ctx ends. Only then does it wait for their requests: one that
// hangs on a dying disk must not keep the site offline.
func (a *agent) stayConnected(ctx context.Context, proxy http.Handler) {
	var tunnels sync.WaitGroup
	for pause := minPause; ctx.Err() == nil; pause = min(maxPause, pause*5/4) {
		began, token := time.Now(), a.givenToken()
		if conn, at, err := a.connect(ctx); err == nil {
			a.Logger.Info("connected to the control plane", "server", a.server(), "cluster", a.Cluster)
			wait.Wake(a.cache.wake)
			connected, end := context.WithCancel(ctx)
			watched := tunnel.Watch(conn)
			tunnels.Go(func() { a.followToken(connected, token, end) })
			tunnels.Go(func() { tunnel.Serve(connected, watched, conn.Pace(connected, a.routes(proxy, at))) })
			<-watched.Closed
			end()
			a.Logger.Info("the connection to the control plane has ended", "dur", time.Since(began))
			if a.turn.Add(1); time.Since(began) > steady {
				began, pause = time.Now(), minPause
			}
		} else if ctx.Err() == nil {
			a.Logger.Warn("cannot connect to the control plane, will retry", "server", a.server(), "err", err)
			a.turn.Add(1)
			a.trust.doubtTime(err)
		}
		wait.For(ctx, wait.Jitter(pause, jitter)-time.Since(began))
	}
	tunnels.Wait()
}

func (a *agent) server() string { return a.Servers[a.turn.Load()%int64(len(a.Servers))] }

// place says where an agent runs.
type place struct {
	// modulesURL is where data grids reach the agent.
	modulesURL string
	// name is that of its Deployment and its claim. Outside a pod, name is empty, and only a simulator gives an image.
	name  string
	image tunnel.GuardImage
	// formerGuard is kube.Survey.FormerGuard at the time of the connection.
	formerGuard *tunnel.GuardImage
}

// connect opens a tunnel.
func (a *agent) connect(ctx context.Context) (_ *tunnel.Socket, at place, _ error) {
	namespace := a.Kubernetes.Name()
	found, err := a.Kubernetes.Survey(ctx)
	switch {
	case err != nil:
		return nil, at, errors.Join(fmt.Errorf("read namespace %s: %w", namespace, err), a.report(ctx, err.Error()))
	case found.Agent == "":
		at.modulesURL, at.image = "http://"+a.Modules.Addr().String(), found.Image
	case found.Holder == a.Cluster:
		at = place{"http://" + found.Agent + "." + namespace + ".svc", found.Agent, found.Image, found.FormerGuard}
	default:
		return nil, at, fmt.Errorf("namespace %s belongs to the agent of cluster %s (Deployment %s): was kubectl's --context wrong?", namespace, found.Holder, found.Agent)
	}
	at.image.ServesObjects, at.image.WatchesUpgrades = at.image.Image != "", at.name != ""
	hello := tunnel.Hello{NamespaceUID: found.UID, Units: found.Runtimes[:min(len(found.Runtimes), tunnel.MaxHelloUnits)]}
	conn, token, err := a.withFallback(func(token string) (*tunnel.Socket, error) { return a.dial(ctx, tunnel.AgentProtocol, token, hello) })
	if err == nil {
		a.keepToken(token)
	}
	return conn, at, err
}

// report shows a node the token without opening a tunnel. trouble may be empty.
func (a *agent) report(ctx context.Context, trouble string) error {
	hello := tunnel.Hello{Trouble: fmt.Sprintf("%.200s", trouble)}
	conn, _, err := a.withFallback(func(token string) (*tunnel.Socket, error) { return a.dial(ctx, tunnel.ReportProtocol, token, hello) })
	if err == nil {
		_ = conn.Close() // the node has closed it too
	}
	return err
}

// dial completes a Hello, and opens a WebSocket with it.
func (a *agent) dial(ctx context.Context, protocol, token string, hello tunnel.Hello) (*tunnel.Socket, error) {
	hello.Cluster, hello.Version, hello.Process, hello.Namespace = a.Cluster, a.Version, a.process, a.Kubernetes.Name()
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
