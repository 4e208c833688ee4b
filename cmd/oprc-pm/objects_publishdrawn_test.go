package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/destination"
	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/internal/objects/backup"
	"github.com/oprc/oprc-pm/internal/objects/grids"
	"github.com/oprc/oprc-pm/internal/objects/publications"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// drawnPrices are written in two rounds, because a guard writes 16 at a time. Each price is the number of the
// version that had it first.
const drawnPrices = 20

// importedPrice is below those of all versions.
const importedPrice = -1

// priceHistory is a node with two sites, to which drawn things happen.
type priceHistory struct {
	*shops
	agents []*agentSite
	random *rand.Rand
	// prices has that of each version, from version 1 on. mu guards it.
	mu        sync.Mutex
	prices    []int
	running   sync.WaitGroup
	sawImport atomic.Bool
}

// Fault: Versions are published and undone amid outages, restores, imports of old prices, and deposed leaders whose messages arrive late.
// Expected: No delivery brings an older version, no site is shown with a version that it lacks, and all end with the last.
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
	for _, step := range h.random.Perm(32) {
		switch a := h.agents[h.random.IntN(len(h.agents))]; step % 8 {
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
		case 3:
			h.takeBack(ctx, a)
		default:
			h.next()
			h.depose(ctx, a)
			h.pass(10 * time.Second)
			h.next()
		}
		h.pass(40 * time.Second)
	}
	h.takeBack(ctx, h.agents[0])
	wait.For(ctx, 3*time.Minute)
	h.run(cli.ExitOK, "objects publish till prices --wait")
	for _, a := range h.agents {
		export := h.run(cli.ExitOK, "objects export till --prefix p --cluster "+a.cfg.Cluster)
		if want := regexp.MustCompile(fmt.Sprintf(`"entries":\{"data":%d(,"offer":null)?\}`, h.prices[len(h.prices)-1])); len(want.FindAllString(export, -1)) != drawnPrices {
			t.Errorf("%s has\n%s\nwant %s", a.cfg.Cluster, export, want)
		}
	}
	contains(t, h.run(cli.ExitOK, "get events --reason ObjectRestoreDone"), "till")
	if !h.sawImport.Load() {
		t.Error("no import has replaced a price")
	}
}

// expect notes the price of the next version.
func (h *priceHistory) expect(price int) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.prices = append(h.prices, price)
	return price
}

// versionWith returns the first version from some one on that has a price, or 0.
func (h *priceHistory) versionWith(price, from int) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	for version := max(from, 1); version <= len(h.prices); version++ {
		if h.prices[version-1] == price {
			return version
		}
	}
	return 0
}

func (h *priceHistory) next() {
	h.publish(cli.ExitOK, "prices", priceList(drawnPrices, h.expect(len(h.prices)+1)))
}

// takeBack publishes a wrong version with a further entry. A site gets some of it, and misses the undo, and perhaps more.
func (h *priceHistory) takeBack(ctx context.Context, a *agentSite) {
	right := h.prices[len(h.prices)-1]
	h.publish(cli.ExitOK, "prices", strings.ReplaceAll(priceList(drawnPrices, h.expect(len(h.prices)+1)), "}}", `, "offer": 1}}`))
	h.depose(ctx, h.agents[h.random.IntN(len(h.agents))])
	h.pass(10 * time.Second)
	a.stop()
	h.expect(right)
	h.run(cli.ExitOK, "objects publish till prices --undo")
	for range h.random.IntN(3) {
		h.pass(20 * time.Second)
		h.next()
	}
	a.start()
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
			version := h.versionWith(price, max(highest[n], shown))
			if err == nil && version == 0 && max(highest[n], shown) > 0 {
				h.Errorf("%s serves the price %d; it has served version %d, and is shown with version %d", a.cfg.Cluster, price, highest[n], shown)
				return
			}
			highest[n] = max(highest[n], version)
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
	courier := publications.NewDistributor(publications.Deps{
		Archive: &backup.Archive{
			Destinations: []backup.Destination{{Destination: destination.NewDirectory(dir)}}, Store: old, Logger: slog.New(slog.DiscardHandler),
			TempDir: func() (string, error) { return dir, nil }, SpareBytes: func(string) (int64, error) { return 1 << 30, nil },
		},
		Grids: grids.NewService(h.node.Store(), old, nil, metrics.NewSet()), OnChange: func(string) {}, Metrics: metrics.NewSet(),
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
