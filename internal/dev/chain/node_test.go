package chain

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/control"
	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/relay"
	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/httpapi/client"
	"github.com/oprc/oprc-pm/internal/destination"
	"github.com/oprc/oprc-pm/internal/objects/backup"
	"github.com/oprc/oprc-pm/internal/objects/grids"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// noticeTime is how long the leader may take to notice that a site has failed or recovered.
const noticeTime = 8 * time.Hour

// slowConfig stretches the polls, which would otherwise take nearly all the time of the test.
func (w *world) slowConfig() control.Config {
	cfg := control.DefaultConfig()
	const week = 7 * day
	probe := cmp.Or(w.probeInterval, noticeTime*3/4) // a recovery takes one short and one long interval
	h, d := &cfg.Health, &cfg.Dispatch
	h.Interval, h.OpenTimeout, h.RetryTimeout, h.MaxOpenInterval = probe, probe/6, probe/6, probe/6
	d.ResyncInterval = 100 * 365 * day // a resync would hide a lost wake-up
	d.ReplanInterval, d.SettledPollInterval = day, week
	if time.Since(w.machineChangedAt) < noticeTime {
		d.SettledPollInterval = noticeTime / 2
	}
	if w.pollsEachTick {
		d.SettledPollInterval = 2 * tick
	}
	// No step of a rollout is shorter than a tick, so the judge sees each version that answers.
	d.PollMin, d.PollMax, d.CheckInterval = 2*tick, 2*tick, tick
	d.BackoffLong, d.RefusedRetryInterval, d.InspectDelay, d.CoalesceDelay = time.Hour, noticeTime/2, 0, 10*time.Second
	cfg.Drift.Interval, cfg.Runtimes.Interval, cfg.Failover.RetryInterval = week, week, day
	return cfg
}

// elect replaces the node with one that knows only the store and the backups. It connects the parts as package
// node does, whose real ports would keep synthetic time from passing.
func (w *world) elect() {
	w.depose()
	w.term++
	w.mishaps.hasDied.Store(false)
	ctx, cancel := context.WithCancel(context.Background())
	leading, die := context.WithCancel(ctx)
	w.notef("leader %d begins", w.term)
	set, logger, crmCfg := metrics.NewSet(), slog.New(slog.DiscardHandler), crm.DefaultConfig()
	crmCfg.SecretsDir, crmCfg.Defaults.Dialer = w.secretsDir, w.network
	fleet, err := crm.NewFleet(crmCfg, set, logger)
	w.must(err)
	inv := inventory.New(w.store, logger, set)
	var keeper *backup.Scheduler
	leader, err := control.New(w.slowConfig(), control.Deps{
		Store: mortalStore{w.store, &w.mishaps, die}, Fleet: fleet, Inventory: inv, Logger: logger, Metrics: set,
		Backups: func(d *model.Deployment) (model.BackupStatus, model.Condition) { return keeper.Report(d) },
		BackUpBefore: func(ctx context.Context, key, cluster string, revision uint64) error {
			w.backupsToday.Add(1)
			return keeper.BackUpBeforeChange(ctx, key, cluster, revision)
		},
	})
	w.must(err)
	archive := &backup.Archive{
		Store: w.store, Logger: logger, HealthCheckInterval: 3 * time.Second,
		Destinations: []backup.Destination{{Destination: destination.NewDirectory(w.backupDir), SettingName: "backup.directory", Directory: w.backupDir}},
		TempDir:      func() (string, error) { return w.spoolDir, nil },
		SpareBytes:   func(string) (int64, error) { return 1 << 30, nil },
	}
	asking := relay.New(fleet, inv, relay.DefaultConfig())
	clusters := relay.NewClusters(inv, leader.Monitor(), func() time.Duration { return 0 })
	exports := grids.NewService(w.store, asking, clusters.Spec, set)
	server := httpapi.New(httpapi.DefaultConfig(), httpapi.Deps{
		Store: w.store, Logger: logger, Metrics: set, ObjectBackups: archive, Records: asking, Kubernetes: asking,
		Clusters: clusters, Grids: exports,
		PlanInput: leader.PlanInput, NewMachine: func() storage.Machine { return fsm.NewMachine() },
	})
	keeper = backup.NewScheduler(backup.Deps{
		Archive: archive, Export: exports.ExportScheduled, OnReportChanged: leader.QueueReconcile, Metrics: set, OnBackupStored: func(string, model.ObjectBackup) {},
		ReadChanges: exports.ReadChanges, SiteClocks: leader.Monitor().SiteClocks, WriteMarker: leader.Monitor().WriteMarker,
		IsOffline: func(name string) bool {
			view, exists := inv.Cluster(name)
			return !exists || !plan.Reachable(view.Health)
		},
	})
	listener, err := w.network.Listen(w.Context(), "tcp", sim.Loopback)
	w.must(err)
	w.api, err = client.New(client.Config{Servers: []string{"http://" + listener.Addr().String()}, HTTP: &http.Client{Transport: w.network.Transport()}})
	w.must(err)

	var parts sync.WaitGroup
	parts.Go(func() { _ = server.Serve(listener) }) // a failure shows in the next command
	parts.Go(func() { _ = inv.Run(ctx) })
	parts.Go(func() { leader.RunFleetSync(ctx) })
	parts.Go(func() { leader.Run(leading, w.term) })
	parts.Go(func() { keeper.Lead(leading) })
	w.depose = func() {
		cancel()
		_ = server.Shutdown(context.Background())
		parts.Wait()
		fleet.Close()
	}
}
