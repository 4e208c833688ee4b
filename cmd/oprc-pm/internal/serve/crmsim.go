package serve

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/auth/secretfile"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/node"
	"github.com/oprc/oprc-pm/internal/sim"
)

// simOptions are the flags of crm-sim.
type simOptions struct {
	cfg                           sim.Config
	listen, grpcListen, controlAt string
	tokenFile, basicFile          string
	tlsCert, tlsKey, clientCA     string
	count                         int
	logLevel, readyFile           string

	// as selects what to simulate; the remaining fields are for the simulated platform.
	as, kubeconfig string
	platform       sim.PlatformConfig
}

// isPlatform reports whether a value of --as simulates the real platform. "field" is its older name.
func isPlatform(as string) bool { return as == "platform" || as == "field" }

func (p commands) crmSimCommand() *cobra.Command {
	o := simOptions{cfg: sim.Config{Version: cli.Version()}}
	cmd := &cobra.Command{
		Use:   "crm-sim --name NAME --listen HOST:PORT",
		Short: "Run a simulated cluster: a CRM that runs nothing",
		Long: `Run a simulated Class Runtime Manager. It implements the HTTP API of a real CRM, and with
--grpc-listen also the gRPC API for the same units. It stores units but runs nothing.
With --state-dir the units and their objects survive a restart.

You can inject faults with PUT /sim/faults, PUT /sim/schedule and other endpoints under
/sim/. They are served on the HTTP port, and at --control-listen, which no fault affects.

With --count it simulates many clusters on one port, named NAME-0001 and so on. The base
URL of each has the form http://HOST:PORT/c/NAME-0001.

With --as platform (or field) it imitates the real platform. The CRM speaks only gRPC, and
units hold objects in memory and can lose them. --listen is then the cluster's Kubernetes API
server, and also serves /sim/objects and /sim/losses. With --count the clusters form one
platform, and each has its own gRPC port, counting up from --grpc-listen. Volumes are
simulated too; the fault "volumes" is one of old-release, old-data-grid, old-role,
no-default-class, never-binds, lost-machine, no-growth, openshift, torn-journal. For
the guards of volumes, there are disk-full, disk-was-full, grid-hangs, guards-silent,
no-root and no-init.`,
		Example: `  oprc-pm crm-sim --name oaas-1 --listen 127.0.0.1:8081
  oprc-pm crm-sim --name oaas-2 --listen 127.0.0.1:8082 --grpc-listen 127.0.0.1:8083
  oprc-pm crm-sim --name slow --listen 127.0.0.1:8084 --latency 500ms --error-rate 0.2
  curl -X PUT 127.0.0.1:8081/sim/faults -d '{"calls":["deploy"],"hang_reply":true}'
  oprc-pm crm-sim --as platform --name edge --count 2 --grpc-listen 127.0.0.1:9001 --kubeconfig kubeconfig
  curl -X PUT 127.0.0.1:8081/c/edge-0001/sim/objects/web.Cart/o1 -d red`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return p.crmSim(cmd.Context(), o) },
	}
	flags := cmd.Flags()
	flags.StringVar(&o.cfg.Name, "name", "", "`NAME` of the cluster")
	flags.StringVar(&o.listen, "listen", "127.0.0.1:8081", "`HOST:PORT` of the API")
	flags.StringVar(&o.grpcListen, "grpc-listen", "", "`HOST:PORT` of gRPC; empty: none")
	flags.StringVar(&o.controlAt, "control-listen", "", "`HOST:PORT` that serves only /sim/ and is not affected by faults; empty: none")
	flags.IntVar(&o.count, "count", 0, "number of clusters to simulate; 0 is a single cluster with its own ports")
	flags.IntVar(&o.cfg.Nodes, "nodes", 3, "number of nodes that it reports")
	flags.DurationVar(&o.cfg.Latency, "latency", 0, "delay of every response")
	flags.Float64Var(&o.cfg.ErrorRate, "error-rate", 0, "share of calls that fail, 0 to 1")
	flags.IntVar(&o.cfg.Capacity, "capacity", 0, "maximum number of units; 0 is unlimited")
	flags.BoolVar(&o.cfg.InPlace, "in-place", false, "accept a changed unit under its existing id")
	flags.DurationVar(&o.cfg.TimeToRunning, "time-to-running", 0, "time from acceptance until a unit runs")
	flags.Float64Var(&o.cfg.Availability, "availability", 0.99, "availability that it reports")
	flags.StringSliceVar(&o.cfg.Unimplemented, "unimplemented", nil, "calls to treat as unimplemented, such as records")
	flags.StringVar(&o.cfg.StateDir, "state-dir", "", "`DIR` to store the units in; empty: they are lost on exit")
	flags.IntVar(&o.cfg.JournalSize, "journal-size", 0, "number of calls to keep in the journal (default 10000, with --count 100 each)")
	flags.StringVar(&o.tokenFile, "token-file", "", "`FILE` with the token that callers must send")
	flags.StringVar(&o.basicFile, "basic-file", "", "`FILE` with the USER:PASSWORD that callers must send")
	flags.StringVar(&o.tlsCert, "tls-cert", "", "`FILE` with the server certificate")
	flags.StringVar(&o.tlsKey, "tls-key", "", "`FILE` with the key of the server certificate")
	flags.StringVar(&o.clientCA, "client-ca", "", "`FILE` with the CAs for client certificates; callers must then present one")
	flags.StringVar(&o.as, "as", "", "platform: behave like the real platform, which can lose objects; empty: an ideal CRM")
	flags.StringVar(&o.kubeconfig, "kubeconfig", "", "`FILE` to write a kubeconfig to, with --as platform")
	flags.DurationVar(&o.platform.SecondLength, "second", time.Second, "real duration of one simulated second, with --as platform")
	flags.BoolVar(&o.platform.DisableCRMStateMachine, "no-fsm", false, "the CRM runs without its state machine, with --as platform")
	flags.BoolVar(&o.platform.ApplyTwice, "surplus", false, "new classes may begin with two data grids, with --as platform")
	flags.StringVar(&o.logLevel, "log-level", "info", "debug, info, warn or error")
	flags.StringVar(&o.readyFile, "ready-file", "", "`FILE` to write the addresses to, as JSON, once they are open")
	return cmd
}

func (p commands) crmSim(ctx context.Context, o simOptions) (err error) {
	if err := o.secure(); err != nil {
		return err
	}
	if err := o.choose(); err != nil {
		return err
	}
	var platformDir string
	if o.cfg.Platform != nil { // its clusters share one state
		platformDir, o.cfg.StateDir = o.cfg.StateDir, ""
	}
	if err := o.cfg.Validate(); err != nil {
		return cli.Usagef("%v", err)
	}
	if o.count > 0 && !isPlatform(o.as) && (o.grpcListen != "" || o.controlAt != "" || o.cfg.StateDir != "") {
		return cli.Usagef("--count can't be combined with --grpc-listen, --control-listen or --state-dir")
	}
	logger, err := node.NewLog(p.Err, config.Observability{LogLevel: config.LogLevel(o.logLevel), LogFormat: config.LogText})
	if err != nil {
		return err
	}
	o.cfg.Logger = logger.Logger
	if o.cfg.StateDir != "" {
		if err := os.MkdirAll(filepath.Clean(o.cfg.StateDir), 0o700); err != nil {
			return fmt.Errorf("make state directory: %w", err)
		}
	}
	if platformDir != "" {
		save, failed := sim.KeepPlatform(o.cfg.Platform, platformDir, logger.Logger)
		if failed != nil {
			return failed
		}
		defer func() { err = errors.Join(err, save()) }()
	}
	if o.count > 0 && isPlatform(o.as) {
		return o.runPlatform(ctx)
	}
	endpoints, err := o.open(ctx)
	if err != nil {
		return err
	}
	if err := o.announce(endpoints); err != nil {
		return errors.Join(err, closeEndpoints(endpoints))
	}
	if o.count == 0 {
		s := sim.New(o.cfg)
		if o.kubeconfig != "" {
			if err := sim.WriteKubeconfig(o.kubeconfig, s.KubeAccess(o.scheme()+endpoints.HTTP.Addr().String())); err != nil {
				return errors.Join(err, closeEndpoints(endpoints))
			}
		}
		return s.Serve(ctx, endpoints)
	}
	farm := sim.NewFarm(o.cfg)
	for i := range o.count {
		farm.Add(fmt.Sprintf("%s-%04d", o.cfg.Name, i+1))
	}
	return farm.Run(ctx, endpoints.HTTP)
}

// choose creates the platform that --as selects.
func (o *simOptions) choose() error {
	switch {
	case o.as == "" && o.kubeconfig == "":
		return nil
	case o.as == "":
		return cli.Usagef("--kubeconfig needs --as platform")
	case !isPlatform(o.as):
		return cli.Usagef("--as must be platform, or left out")
	case o.grpcListen == "" || o.listen == "":
		return cli.Usagef("--as platform needs --grpc-listen, for its CRM, and --listen")
	case o.count > 0 && o.controlAt != "":
		return cli.Usagef("--count can't be combined with --control-listen")
	}
	if err := o.platform.Validate(); err != nil {
		return cli.Usagef("%v", err)
	}
	o.cfg.Platform = sim.NewPlatform(o.platform)
	return nil
}

func (o *simOptions) scheme() string {
	if o.cfg.TLS != nil {
		return "https://"
	}
	return "http://"
}

// runPlatform runs --count clusters of one platform.
func (o *simOptions) runPlatform(ctx context.Context) error {
	host, text, err := net.SplitHostPort(o.grpcListen)
	if err != nil {
		return cli.Usagef("--grpc-listen: %v", err)
	}
	first, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return cli.Usagef("--grpc-listen: %v", err)
	}
	listener, err := node.ListenTCP(ctx, o.listen)
	if err != nil {
		return err
	}
	farm, grpc, access := sim.NewFarm(o.cfg), map[string]net.Listener{}, make([]sim.KubeAccess, o.count)
	addrs := map[string]any{"http_addr": listener.Addr().String()}
	for i := range o.count {
		name, port := fmt.Sprintf("%s-%04d", o.cfg.Name, i+1), first
		if first > 0 {
			port += uint64(i)
		}
		l, err := node.ListenTCP(ctx, net.JoinHostPort(host, strconv.FormatUint(port, 10)))
		if err != nil {
			return errors.Join(err, listener.Close(), closeAll(slices.Collect(maps.Values(grpc))...))
		}
		grpc[name], addrs[name] = l, l.Addr().String()
		access[i] = farm.Add(name).KubeAccess(o.scheme() + listener.Addr().String() + "/c/" + name)
	}
	if o.kubeconfig != "" {
		err = sim.WriteKubeconfig(o.kubeconfig, access...)
	}
	if err == nil {
		err = o.writeReady(addrs)
	}
	if err != nil {
		return errors.Join(err, listener.Close(), closeAll(slices.Collect(maps.Values(grpc))...))
	}
	return farm.RunAll(ctx, listener, grpc)
}

// closeAll closes the listeners that are not nil.
func closeAll(listeners ...net.Listener) error {
	var errs []error
	for _, l := range listeners {
		if l != nil {
			errs = append(errs, l.Close())
		}
	}
	return errors.Join(errs...)
}

// secure loads the credentials that callers must send, and the TLS files.
func (o *simOptions) secure() error {
	token, err := secretFile(o.tokenFile)
	if err != nil {
		return err
	}
	basic, err := secretFile(o.basicFile)
	if err != nil {
		return err
	}
	o.cfg.Auth.Token = token
	o.cfg.Auth.Username, o.cfg.Auth.Password, _ = strings.Cut(basic, ":")
	if o.tlsCert == "" && o.tlsKey == "" {
		if o.clientCA != "" {
			return cli.Usagef("--client-ca needs --tls-cert and --tls-key")
		}
		return nil
	}
	files := secretfile.TLSConfig{CertFile: o.tlsCert, KeyFile: o.tlsKey, RequireClientCert: true}
	state, err := secretfile.NewTLS(files, slog.New(slog.DiscardHandler)).State()
	if err != nil {
		return cli.Usagef("--tls-cert, --tls-key: %v", err)
	}
	o.cfg.TLS = state.Config.Clone()
	if o.clientCA == "" {
		return nil
	}
	authorities, err := os.ReadFile(o.clientCA)
	if err != nil {
		return cli.Usagef("--client-ca: %v", err)
	}
	o.cfg.TLS.ClientCAs = x509.NewCertPool()
	if !o.cfg.TLS.ClientCAs.AppendCertsFromPEM(secretfile.PEM(authorities)) {
		return cli.Usagef("--client-ca: %s holds no certificate", o.clientCA)
	}
	o.cfg.TLS.ClientAuth = tls.VerifyClientCertIfGiven
	o.cfg.Auth.RequireClientCert = true
	return nil
}

func secretFile(path string) (string, error) {
	if path == "" {
		return "", nil
	}
	content, err := os.ReadFile(path)
	if err != nil {
		return "", cli.Usagef("%v", err)
	}
	return secretfile.Text(content), nil
}

func (o *simOptions) open(ctx context.Context) (e sim.Endpoints, err error) {
	for _, at := range []struct {
		addr string
		into *net.Listener
	}{{o.listen, &e.HTTP}, {o.grpcListen, &e.GRPC}, {o.controlAt, &e.Control}} {
		if at.addr == "" || err != nil {
			continue
		}
		var l net.Listener
		if l, err = node.ListenTCP(ctx, at.addr); err == nil {
			*at.into = l
		}
	}
	if err != nil {
		err = errors.Join(err, closeEndpoints(e))
	}
	return e, err
}

func closeEndpoints(e sim.Endpoints) error { return closeAll(e.HTTP, e.GRPC, e.Control) }

// announce reports the addresses of the endpoints.
func (o *simOptions) announce(e sim.Endpoints) error {
	addrs := map[string]any{}
	for name, l := range map[string]net.Listener{"http_addr": e.HTTP, "grpc_addr": e.GRPC, "control_addr": e.Control} {
		if l != nil {
			addrs[name] = l.Addr().String()
		}
	}
	return o.writeReady(addrs)
}

// writeReady writes the ready file atomically.
func (o *simOptions) writeReady(addrs map[string]any) error {
	addrs["pid"] = os.Getpid()
	return writeReadyFile(o.readyFile, addrs)
}
