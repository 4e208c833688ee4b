package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/cluster"
	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/control"
	"github.com/oprc/oprc-pm/crm/health"
	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/crm/lag"
	"github.com/oprc/oprc-pm/crm/relay"
	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/internal/auth/issuers"
	"github.com/oprc/oprc-pm/internal/classes/modules"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/edge/hub"
	"github.com/oprc/oprc-pm/internal/node/statebackup"
	"github.com/oprc/oprc-pm/internal/node/webhooks"
	"github.com/oprc/oprc-pm/internal/objects/backup"
	"github.com/oprc/oprc-pm/internal/objects/grids"
	"github.com/oprc/oprc-pm/internal/objects/publications"
	"github.com/oprc/oprc-pm/internal/objects/restore"
	"github.com/oprc/oprc-pm/internal/observe/audit"
	"github.com/oprc/oprc-pm/internal/observe/diagnosis"
	"github.com/oprc/oprc-pm/internal/observe/tracing"
	"github.com/oprc/oprc-pm/internal/observe/trend"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Deps are what a node gets from the program that runs it.
type Deps struct {
	Log   *Log
	Build diagnosis.Build
	// Rehearse runs a rehearsal, which simulates a change on a copy of the state, outside the node's process. It gets
	// the settings in effect, and a function that writes a backup of the node's state.
	Rehearse func(ctx context.Context, r httpapi.Rehearsal, cfg config.Config, backup func(io.Writer) error) ([]byte, error)
	// Network is used for the API's plain HTTP port and for the calls to clusters. If it is nil, they use the machine's
	// network, as all other ports and calls do.
	Network Network
	// InProcessSites lists the clusters whose agents run in the node's own process. A new leader briefly waits for
	// these agents to connect, because a backup or a check that is due at such a site would otherwise fail and cause a
	// Warning event.
	InProcessSites []string
}

// Service is a running node: the store, the leader's work and the API. Start starts it, and Run
// keeps it running until it must stop.
type Service struct {
	// cfg holds the settings at startup, and live the current ones (see reconfigure).
	cfg    config.Config
	live   atomic.Pointer[config.Config]
	logger *slog.Logger
	deps   Deps
	// up is true once all components below exist and can serve requests from other nodes.
	up            atomic.Bool
	begun         time.Time
	writeMetrics  func(io.Writer)
	backend       *backend
	fleet         *crm.Fleet
	hub           *hub.Hub
	monitor       *health.Monitor
	backups       *statebackup.Manager
	grids         *grids.Service
	objectBackups *backup.Scheduler
	merger        *backup.Merger
	restorer      *restore.Restorer
	distributor   *publications.Distributor
	webhooks      *webhooks.Manager
	trends        *trend.Recorder
	api           *httpapi.Server
	secure        *secureAPI
	modules       *modules.Store
	// moduleBytes is the total size of this node's modules when they were last measured.
	moduleBytes atomic.Int64
	modulePort  modulePort
	// probes is the port for metrics and probes, or nil if there is none.
	probes *probesPort
	// audit records who did what; it is nil if auditing is off.
	audit *audit.Log
	// tracer creates spans; it is nil if tracing is off.
	tracer *tracing.Tracer
	// apiAddr is where the API listens; advertised is where other nodes and clients reach it.
	apiAddr    net.Addr
	advertised string

	// work cancels the background work: the leader's loops, and the updates of this node's view of the clusters.
	work     context.CancelFunc
	working  sync.WaitGroup
	serving  sync.WaitGroup
	faults   chan error
	stopping chan struct{}

	// waiting holds a string that names what the shutdown is waiting for.
	waiting  atomic.Value
	stopOnce sync.Once
	// stopErr is set by stopOnce.
	stopErr error
}

// Start starts a node. The order matters:
//
//  0. The probe port, if there is one, answers first, so that a slow start does not
//     get the process killed.
//  1. The API's port is opened next, because this step fails most often (a second
//     start on one machine) and must fail before the data directory is touched.
//     Peers also need the actual address, even for port 0. If the previous process
//     still holds both port and directory, this one waits for it.
//  2. The store is opened, which recovers the node's state.
//  3. The cluster view and the leader's work follow. They need the store and the
//     CRMs, but the API does not wait for them.
//  4. The API serves last, when everything that it depends on exists.
func Start(ctx context.Context, cfg config.Config, deps Deps) (_ *Service, err error) {
	logger := deps.Log.Logger
	crmCfg, err := CRMConfig(cfg)
	if err != nil {
		return nil, err
	}
	crmCfg.Defaults.Dialer = deps.Network
	set := metrics.NewSet()
	probes := openProbes(cfg, set, logger)
	defer func() {
		if err != nil {
			probes.close()
		}
	}()
	listener, err := awaitAPI(ctx, deps.Network, cfg, logger)
	if err != nil {
		return nil, fmt.Errorf("open the API: %w", config.ListenError("server.http_addr", err))
	}
	secure, err := openSecureAPI(ctx, cfg, logger)
	if err != nil {
		return nil, errors.Join(err, listener.Close())
	}
	modulePort, err := openModulePort(ctx, cfg, logger)
	if err != nil {
		return nil, errors.Join(err, listener.Close(), secure.close())
	}
	defer func() {
		if err != nil {
			modulePort.close()
		}
	}()
	s := &Service{
		cfg: cfg, logger: logger, deps: deps, begun: time.Now(), secure: secure, probes: probes, apiAddr: listener.Addr(), advertised: advertisedHTTP(cfg, listener.Addr()),
		modulePort: modulePort, work: func() {}, faults: make(chan error, 2), stopping: make(chan struct{}),
	}
	s.live.Store(&cfg)
	s.modules = s.newModules()
	s.exposeModules(set)
	s.writeMetrics = func(w io.Writer) { writeMetrics(w, set) }
	if s.tracer, err = newTracer(cfg, deps.Build.Version, logger, set); err != nil {
		return nil, errors.Join(err, listener.Close(), secure.close())
	}
	if s.backend, err = openBackend(ctx, cfg, s.advertised, deps.Build.Version, cluster.Deps{
		Logger: logger, Metrics: set, Warnings: s.warnings, Inspect: s.inspected, Modules: s.modules.Serve, Sites: s.serveSites, Tracer: s.tracer,
	}); err != nil {
		return nil, errors.Join(fmt.Errorf("open the node: %w", err), listener.Close(), secure.close(), closeTracer(s.tracer))
	}
	if err := s.startParts(crmCfg, listener, set); err != nil {
		return nil, errors.Join(err, listener.Close(), secure.close(), s.backend.close(ctx), closeTracer(s.tracer))
	}
	s.up.Store(true)
	return s, nil
}

// startParts starts the components that use the open store.
func (s *Service) startParts(crmCfg crm.Config, listener net.Listener, set *metrics.Set) error {
	logger := s.logger.With("component", "crm")
	sites, err := s.newHub()
	if err != nil {
		return err
	}
	s.hub, crmCfg.Defaults.Sites = sites, &crm.SiteAccess{Tunnels: sites, StoredModuleID: s.ownModule, AgentImage: s.agentImage}
	fleet, err := crm.NewFleet(crmCfg, set, logger)
	if err != nil {
		return fmt.Errorf("make CRM clients: %w", err)
	}
	s.fleet, s.trends = fleet, trend.NewRecorder(time.Now())
	destinations, err := backupDestinations(s.cfg.Backup)
	if err != nil {
		return err
	}
	s.backups = newBackups(s.cfg, destinations, s.deps.Build.Version, artifactBase(s.cfg, s.advertised), s.backend, s.modules, s.logger, set, s.noteBackup)
	archive := s.newArchive(destinations)
	s.merger = backup.NewMerger(archive, s.mergesAtLeader)
	s.webhooks = webhooks.New(s.cfg.Webhooks, webhooks.Deps{
		Store: s.backend.store, Logger: s.logger.With("component", "webhooks"), Metrics: set, UserAgent: "oprc-pm/" + s.deps.Build.Version,
	})
	inv := inventory.New(s.backend.store, logger, set)
	var orchestrator *control.Control
	sharing := s.newSharing(archive, func(key string) { orchestrator.QueueReconcile(key) })
	orchestrator, err = control.New(ControlConfig(s.cfg, crmCfg.LocalClusters()), control.Deps{
		Store: countedStore{s.backend.store, s.trends}, Fleet: fleet, Inventory: inv, Logger: logger, Metrics: set, Tracer: s.tracer,
		AllUpgraded: s.backend.allUpgraded, MissingModule: s.modules.CheckAvailable, AgentStatus: sites.AgentStatus, LagMeter: &lag.Meter{},
		Backups:        func(d *model.Deployment) (model.BackupStatus, model.Condition) { return s.objectBackups.Report(d) },
		BackupFailures: func(key string) map[string]string { return s.objectBackups.Failures(key) },
		AddLosses:      func(key string, units []model.UnitStatus) { s.objectBackups.AddLosses(key, units) },
		AddDeliveries:  func(key string, units []model.UnitStatus) { s.distributor.AddDeliveryStatus(key, units) },

		BackupDestinationProblem: sharing.ProblemReason,
		BackUpFullVolume: func(ctx context.Context, key, cluster string) (string, error) {
			return s.objectBackups.BackUpAfterFullVolume(ctx, key, cluster)
		},
		BackUpBefore: func(ctx context.Context, key, cluster string, revision uint64) error {
			return s.objectBackups.BackUpBeforeChange(ctx, key, cluster, revision)
		},
	})
	if err != nil {
		return fmt.Errorf("make orchestration: %w", err)
	}
	if s.cfg.Audit.Dir != "" {
		if s.audit, err = audit.Open(audit.Config{Audit: s.cfg.Audit, Node: s.cfg.Cluster.NodeName}, s.logger, set); err != nil {
			return err
		}
	}
	believed := issuers.New(s.cfg.Auth.Issuers, s.logger)
	httpCfg := httpConfig(s.cfg)
	httpCfg.Scripts.ArtifactBaseURL = artifactBase(s.cfg, s.advertised)
	asking := relay.New(fleet, inv, relay.DefaultConfig())
	clusters := relay.NewClusters(inv, orchestrator.Monitor(), func() time.Duration { return s.backend.store.Status().LastContact })
	s.grids = grids.NewService(s.backend.store, asking, clusters.Spec, set)
	s.api = httpapi.New(httpCfg, httpapi.Deps{
		Store: s.backend.store, Members: s.backend.members, Admin: s.backend.admin, Logger: s.logger, Metrics: set,
		Snapshots: s.backups, NotReady: s.backups.NotReadyReason, ObjectBackups: archive, Merger: s.merger,
		Clusters: clusters, Records: asking, Kubernetes: asking, Grids: s.grids, Sites: sites,
		IsClusterConfigured: func(cluster string) bool {
			_, named := crmCfg.Clusters[cluster]
			return named
		},
		PlanInput: orchestrator.PlanInput, AllUpgraded: s.backend.allUpgraded,
		NewMachine: func() storage.Machine { return fsm.NewMachine() },
		Modules:    s.modules, CheckModuleURLs: s.checkModuleURLs,
		WriteMetrics: s.writeMetrics, Inspect: s.inspect, Rehearse: s.rehearse, Trends: s.trends,
		Version: s.deps.Build.Version, NodeName: s.cfg.Cluster.NodeName, Audit: s.audit, Tracer: s.tracer, Issuers: believed,
	})
	s.objectBackups, s.restorer = s.newScheduler(archive, inv, orchestrator, set), s.newRestorer(archive, inv, orchestrator, asking)
	s.distributor = publications.NewDistributor(publications.Deps{Archive: archive, Grids: s.grids, OnChange: orchestrator.QueueReconcile, Metrics: set})
	s.monitor = orchestrator.Monitor()
	s.probes.attach(s.api)

	owner, err := listenOwner(s.deps.Network, s.cfg, s.logger)
	if err != nil {
		return err
	}
	if owner != nil {
		s.serving.Go(func() {
			if err := s.api.ServeOwner(owner); err != nil {
				s.Fail(err)
			}
		})
	}
	warnOfOpenAccess(s.cfg, s.logger)
	work, stopWork := context.WithCancel(context.Background())
	s.work = stopWork
	context.AfterFunc(work, s.merger.Close)
	s.startOrchestration(work, inv, orchestrator)
	s.working.Go(func() { sharing.Run(work) })
	if s.audit != nil {
		s.working.Go(func() { s.recordAuditHashes(work) })
	}
	if s.cfg.Auth.Mode != config.AuthOff {
		s.working.Go(func() { believed.Run(work) })
	}
	s.startServing(work, listener, set)
	return nil
}

// startServing serves the API on its ports. It calls Fail if a listener or the store fails.
func (s *Service) startServing(work context.Context, listener net.Listener, set *metrics.Set) {
	s.serving.Go(func() {
		if err := s.api.Serve(listener); err != nil {
			s.Fail(err)
		}
	})
	if s.modulePort.Listener != nil {
		s.serving.Go(func() {
			if err := s.api.ServeModules(s.modulePort.Listener); err != nil {
				s.Fail(err)
			}
		})
	}
	if s.secure != nil {
		s.serving.Go(func() {
			if err := s.api.Serve(s.secure); err != nil {
				s.Fail(err)
			}
		})
		s.working.Go(func() { s.secure.watched.Run(work, set) })
	}
	set.GetOrCreateGauge("oprc_writes_refused", func() float64 {
		if s.backend.store.Status().WhyNoWrites() != "" {
			return 1
		}
		return 0
	})
	expiring := set.GetOrCreateGauge(`oprc_tokens_expiring`, nil)
	s.working.Go(func() { s.countExpiringTokens(work, expiring) })
	s.serving.Go(func() {
		select {
		case <-s.backend.faulted:
			s.Fail(s.backend.fault())
		case <-s.stopping:
		}
	})
}

func (s *Service) rehearse(ctx context.Context, r httpapi.Rehearsal) ([]byte, error) {
	return s.deps.Rehearse(ctx, r, s.Settings(), func(w io.Writer) error { return s.backups.Save(ctx, w, storage.Stale, nil) })
}

// noteBackup writes an audit record for a backup that this node created, on schedule or on request.
func (s *Service) noteBackup(b model.StoredBackup) {
	if s.audit != nil {
		s.audit.Append(audit.Record{Event: audit.Backup, Principal: "node", Name: b.Name, Index: b.Index})
	}
}

// warnings returns this node's warnings for operators, in addition to those of its store.
func (s *Service) warnings() []string {
	all := s.secure.warnings()
	if s.up.Load() {
		all = append(all, s.webhooks.Warnings()...)
	}
	return slices.DeleteFunc(append(all, s.missingModulesWarning(), s.moduleSpaceWarning()), func(warning string) bool { return warning == "" })
}

func writeMetrics(w io.Writer, set *metrics.Set) {
	set.WritePrometheus(w)
	metrics.WriteProcessMetrics(w)
}

// startOrchestration starts the leader's work, and the work of every node: tracking the clusters,
// so that the API can answer from memory and call CRMs.
func (s *Service) startOrchestration(work context.Context, inv *inventory.Inventory, orchestrator *control.Control) {
	s.working.Go(func() {
		if err := inv.Run(work); err != nil && work.Err() == nil {
			s.Fail(fmt.Errorf("follow the clusters: %w", err))
		}
	})
	s.working.Go(func() { orchestrator.RunFleetSync(work) })
	s.working.Go(func() { s.hub.Run(work) })
	s.working.Go(func() { s.modules.Run(work, s.backend.store) })
	s.working.Go(func() { s.watchWarnings(work) })
	s.working.Go(func() { s.sampleTrends(work, inv) })
	s.working.Go(func() { s.followVitals(work, inv) })
	s.working.Go(func() {
		if err := s.backend.store.Lead(work, s.lead(orchestrator)); err != nil && work.Err() == nil {
			s.Fail(fmt.Errorf("stand for leadership: %w", err))
		}
	})
	s.working.Go(func() { s.backups.RunInitialRestore(work) })
	s.working.Go(func() { s.backups.RunWarningUpdates(work) })
}

// lead returns the function that runs while this node is the leader. That function first waits until any initial
// restore from a backup has finished.
func (s *Service) lead(orchestrator *control.Control) func(ctx context.Context, term uint64) {
	return func(ctx context.Context, term uint64) {
		if !s.backups.WaitForInitialState(ctx) || !s.hub.WaitForTunnels(ctx, s.deps.InProcessSites) {
			return
		}
		var parts sync.WaitGroup
		defer parts.Wait()
		parts.Go(func() { s.backups.Lead(ctx, term) })
		parts.Go(func() { s.objectBackups.Lead(ctx) })
		parts.Go(func() { s.restorer.Lead(ctx, term) })
		parts.Go(func() { s.distributor.Lead(ctx) })
		parts.Go(func() { s.keepGrants(ctx, term) })
		parts.Go(func() { s.webhooks.Lead(ctx, term) })
		orchestrator.Run(ctx, term)
	}
}

// Fail reports a fault, which makes Run stop the node. It never blocks, and drops the error if two are already queued.
func (s *Service) Fail(err error) {
	select {
	case s.faults <- err:
	default:
	}
}

// Stop stops the node within timeout. The order matters:
//
//  1. The node reports not ready, so load balancers send new requests elsewhere.
//  2. It transfers leadership while everything still works, so that the other
//     nodes need not wait for an election timeout.
//  3. The API drains: accepted requests get their responses. Their writes are
//     forwarded to the new leader, so the node must still be up.
//  4. The leader's work and the cluster view stop, and calls to CRMs are canceled.
//  5. The store closes only now, because all of the above use it.
//  6. The remaining traces are sent, if the collector accepts them within a second.
//
// Stop may be called more than once; only the first call has an effect.
func (s *Service) Stop(timeout time.Duration) error {
	s.stopOnce.Do(func() { s.stopErr = s.stopWithin(timeout) })
	return s.stopErr
}

func (s *Service) stopWithin(timeout time.Duration) error {
	begun := time.Now()
	deadline, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	s.logger.Info("stopping", "timeout", timeout)
	s.api.SetDraining()
	finished := make(chan error, 1)
	go func() { finished <- s.stopParts(deadline, timeout) }()
	impatience := time.NewTicker(stopLogInterval)
	defer impatience.Stop()
	for {
		select {
		case err := <-finished:
			s.logger.Info("stopped", "dur", time.Since(begun))
			return err
		case <-impatience.C:
			s.logger.Warn("still stopping", "waits_for", s.waitsFor())
		case <-deadline.Done():
			// The timeout has passed. After this return, the caller exits the process, which also stops whatever hangs.
			// That is safe, because acknowledged writes are on disk. The error names what did not stop.
			return fmt.Errorf("the node did not stop within %v: it waited for %s", timeout, s.waitsFor())
		}
	}
}

// stopLogInterval is how often a slow shutdown logs what it is waiting for.
const stopLogInterval = 2 * time.Second

// waits records what the shutdown waits for next.
func (s *Service) waits(what string) { s.waiting.Store(what) }

func (s *Service) waitsFor() string {
	what, _ := s.waiting.Load().(string)
	if closing := s.backend.closing; closing != nil && closing() != "" {
		what += ": " + closing()
	}
	return what
}

// stopParts runs the steps of Stop from step 2 on. Each step waits for what it stops. The leadership transfer and the
// API's drain depend on other parties, so each gets only a quarter of the timeout, which leaves time for the rest.
func (s *Service) stopParts(deadline context.Context, timeout time.Duration) error {
	s.waits("another node to lead")
	handOver, done := context.WithTimeout(deadline, timeout/4)
	if err := s.backend.handOver(handOver); err != nil {
		s.logger.Debug("leadership was not handed over", "err", err)
	}
	done()

	s.waits("requests to be answered")
	drain, done := context.WithTimeout(deadline, timeout/4)
	defer done()
	err := s.api.Shutdown(drain)
	if errors.Is(err, context.DeadlineExceeded) {
		s.logger.Warn("requests were cut off", "err", err)
		err = nil
	}
	s.waits("the leader's work to end")
	s.work()
	s.working.Wait()
	s.fleet.Close()
	s.waits("a backup to end")
	s.backups.Close()
	close(s.stopping)
	s.serving.Wait()
	if s.audit != nil {
		s.waits("the audit record to be written")
		err = errors.Join(err, s.audit.Close())
	}
	s.probes.close() // metrics are read from the store
	s.waits("the store to close")
	err = errors.Join(err, s.backend.close(deadline))
	s.waits("traces to be sent")
	return errors.Join(err, closeTracer(s.tracer))
}
