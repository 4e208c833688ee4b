package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/crm/sim"
	"github.com/oprc/oprc-pm/crm/tunnel"
	"github.com/oprc/oprc-pm/internal/node/backups"
	"github.com/oprc/oprc-pm/internal/objects/grids"
	"github.com/oprc/oprc-pm/internal/objects/objectbackups"
	"github.com/oprc/oprc-pm/internal/objects/publications"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// drawnPrices are written in two rounds, because a guard writes 16 at a time. Each price is the number of its version.
const drawnPrices = 20

// importedPrice is below those of all versions.
const importedPrice = -1

// priceHistory is a node with two sites, to which drawn things happen.
type priceHistory struct {
	*shops
	agents    []*agentSite
	random    *rand.Rand
	version   int
	running   sync.WaitGroup
	sawImport atomic.Bool
}

// Fault: Versions are published amid outages, restores, imports of old prices, and deposed leaders whose messages arrive late.
// Expected: No delivery lowers a price, no site is shown with a version that it lacks, and all end with the last.
func TestDrawnDeliveries(t *testing.T) {
	t.Parallel()
	seeds, _ := strconv.Atoi(os.Getenv("OPRC_HISTORIES"))
	for seed := range max(seeds, 2) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { inBubble(t, func(t *testing.T) { playDeliveries(t, uint64(seed)) }) })
	}
}

func playDeliveries(t *testing.T, seed uint64) {
	h := &priceHistory{random: rand.New(rand.NewPCG(seed, 97))}
	h.shops, h.agents = startTills(t, 2)
	ctx, stop := context.WithCancel(t.Context())
	defer h.running.Wait()
	defer stop()
	h.next()
	h.run(cli.ExitOK, "objects publish till prices --wait")
	for _, a := range h.agents {
		a.SetFaults(sim.Faults{Objects: sim.ObjectFault{Method: "Set", Latency: sim.Duration(2 * time.Second)}})
		h.running.Go(func() { h.observe(ctx, a) })
	}
	for _, step := range h.random.Perm(28) {
		switch a := h.agents[h.random.IntN(len(h.agents))]; step % 7 {
		case 0:
			h.next()
			h.pass(4 * time.Second)
			a.stop()
			h.next()
			h.pass(time.Minute)
			a.start()
		case 1: // a site that is offline or busy refuses these
			oprc(t, h.server, "", "objects", "backups", "till", "--now", "--cluster", a.cfg.Cluster)
			h.next()
			h.pass(10 * time.Second)
			oprc(t, h.server, "", "objects", "restore", "till", "--yes", "--from-backup", "latest", "--cluster", a.cfg.Cluster)
		case 2: // the import meets a delivery, or a site that has the version
			h.next()
			h.pass(10 * time.Second)
			oprc(t, h.server, priceList(drawnPrices, importedPrice), "objects", "import", "till", "--overwrite", "-f", "-", "--cluster", a.cfg.Cluster)
		default:
			h.next()
			h.depose(ctx, a)
			h.pass(10 * time.Second)
			h.next()
		}
		h.pass(40 * time.Second)
	}
	wait.For(ctx, 3*time.Minute)
	h.run(cli.ExitOK, "objects publish till prices --wait")
	for _, a := range h.agents {
		a.wantPrice("p0", h.version)
	}
	contains(t, h.run(cli.ExitOK, "get events --reason ObjectRestoreDone"), "till")
	if !h.sawImport.Load() {
		t.Error("no import has replaced a price")
	}
}

func (h *priceHistory) next() {
	h.version++
	h.publish(cli.ExitOK, "prices", priceList(drawnPrices, h.version))
}

func (h *priceHistory) pass(atMost time.Duration) {
	wait.For(h.Context(), time.Duration(h.random.Int64N(int64(atMost))))
}

// observe checks a site twice a second. Like a till, it writes a counter, which only a restore takes back.
func (h *priceHistory) observe(ctx context.Context, a *agentSite) {
	var highest [drawnPrices]int
	for counter := 0; !h.Failed() && wait.For(ctx, time.Second/2); {
		shown, isRestored := h.shownAt(a.cfg.Cluster), a.price("counter") != counter
		if a.Gateway().Put(tillClass, "counter", []byte(strconv.Itoa(counter+1))) != nil {
			continue
		}
		if counter++; isRestored {
			clear(highest[:])
		}
		for n := range highest {
			data, err := a.Gateway().Get(tillClass, fmt.Sprint("p", n))
			price, _ := strconv.Atoi(string(data))
			if price == importedPrice && (shown == 0 || h.shownAt(a.cfg.Cluster) == 0) {
				h.sawImport.Store(true)
				continue
			}
			if err == nil && price < max(highest[n], shown) {
				h.Errorf("%s serves version %d; it has served version %d, and is shown with version %d", a.cfg.Cluster, price, highest[n], shown)
				return
			}
			highest[n] = max(highest[n], price)
		}
	}
}

// shownAt returns the version that the API would show for a site.
func (h *priceHistory) shownAt(cluster string) int {
	var all []model.PublicationStatus
	if _, err := h.node.Store().View(h.Context(), storage.ReadOptions{}, func(r storage.Reader) (err error) {
		all, err = publications.List(r, "till", "")
		return err
	}); err != nil {
		h.Error(err)
		return 0
	}
	if i := slices.IndexFunc(all[0].Lacking, func(site model.LackingSite) bool { return site.Cluster == cluster }); i >= 0 {
		return int(all[0].Lacking[i].Version)
	}
	return int(all[0].Version)
}

// depose leaves a second leader behind, which has the present file, reaches one site, and notices no later change.
func (h *priceHistory) depose(ctx context.Context, a *agentSite) {
	dir := h.TempDir()
	check(h.T, os.CopyFS(dir+"/publications", os.DirFS(h.node.Settings().Backup.Directory+"/publications")))
	n, err := kube.Open(kube.Config{Kubeconfig: a.kubeconfig, Dial: a.cfg.Dial, NoProxy: true})
	check(h.T, err)
	old := &deposedLeader{Store: h.node.Store(), since: time.Now(), cluster: a.cfg.Cluster, namespace: n, freezeAt: h.random.IntN(8)}
	courier := publications.NewCourier(publications.Deps{
		Archive: &objectbackups.Archive{
			Destinations: []objectbackups.Destination{{Destination: backups.NewDirectory(dir)}}, Store: old, Logger: slog.New(slog.DiscardHandler),
			TempDir: func() (string, error) { return dir, nil }, Spare: func(string) (int64, error) { return 1 << 30, nil },
		},
		Grids: grids.NewService(h.node.Store(), old, nil, metrics.NewSet()), Changed: func(string) {}, Metrics: metrics.NewSet(),
	})
	h.running.Go(func() {
		defer n.Close()
		ctx, stop := context.WithTimeout(ctx, time.Minute)
		defer stop()
		courier.Lead(ctx)
	})
}

// deposedLeader is the store and the connection of such a leader. It freezes once: before it connects, or before one of
// its writes.
type deposedLeader struct {
	storage.Store
	grids.Kubernetes
	since     time.Time
	cluster   string
	namespace *kube.Namespace
	freezeAt  int
}

var errDeposed = errors.New("the deposed leader is cut off")

// View passes a linearizable read on to the new leader, as Raft does.
func (d *deposedLeader) View(ctx context.Context, opts storage.ReadOptions, read func(storage.Reader) error) (storage.ReadInfo, error) {
	if opts.Consistency == storage.Stale && time.Since(d.since) > 0 {
		return storage.ReadInfo{}, errDeposed
	}
	return d.Store.View(ctx, opts, read)
}

func (d *deposedLeader) RunningGrid(ctx context.Context, unit model.UnitStatus) (model.RunningGrid, error) {
	if unit.Cluster != d.cluster {
		return model.RunningGrid{}, errDeposed
	}
	return d.namespace.RunningGrid(ctx, unit.CRMID)
}

func (d *deposedLeader) DialGuard(ctx context.Context, grid model.RunningGrid) (net.Conn, tunnel.GuardReport, error) {
	d.step()
	conn, report, err := kube.DialGuard(ctx, d.namespace, grid.Pod)
	return freezingConn{conn, d}, report, err
}

func (d *deposedLeader) step() {
	if d.freezeAt--; d.freezeAt == -1 {
		<-time.After(25 * time.Second)
	}
}

type freezingConn struct {
	net.Conn
	of *deposedLeader
}

func (c freezingConn) Write(p []byte) (int, error) {
	c.of.step()
	return c.Conn.Write(p)
}
