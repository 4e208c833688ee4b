package main

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/internal/sim/platform"
	"github.com/oprc/oprc-pm/internal/wait"
)

const tillClass = "shops.Till"

func startTills(t *testing.T, count int) (*shops, []*agentSite) {
	t.Helper()
	s, sites := startAgentSites(t, count)
	s.release(cli.ExitOK, "1", "")
	return s, sites
}

// priceList has the objects p0 and so on. Each has the price in the entry that the simulator's gateway reads.
func priceList(count, price int) string {
	var lines strings.Builder
	for n := range count {
		fmt.Fprintf(&lines, `{"id": "p%d", "entries": {"data": %d}}`+"\n", n, price)
	}
	return lines.String()
}

// feed is run with a file on standard input.
func (s *shops) feed(code int, line, file string) string {
	s.Helper()
	r := oprc(s.T, s.server, file, strings.Fields(line+" -f -")...).want(s.T, code)
	return r.out + r.err
}

func (s *shops) publish(code int, arguments, file string) string {
	s.Helper()
	return s.feed(code, "objects publish till "+arguments, file)
}

// price returns 0 if the gateway does not return the object.
func (a *agentSite) price(id string) int {
	data, _ := a.Gateway().Get(tillClass, id)
	price, _ := strconv.Atoi(string(data))
	return price
}

func (a *agentSite) wantPrice(id string, want int) {
	a.t.Helper()
	if got := a.price(id); got != want {
		a.t.Errorf("%s has the price %d for %s, want %d", a.cfg.Cluster, got, id, want)
	}
}

// replaceDisk gives the data grid an empty claim with the same name.
func (a *agentSite) replaceDisk() {
	root := a.URL() + "/api/v1/namespaces/" + a.cfg.Cluster
	pods := exchange(a.t, http.MethodGet, root+"/pods?labelSelector=oprc-pm/guard", "", "")
	claim := regexp.MustCompile(`"claimName":"([^"]+)"`).FindStringSubmatch(pods)[1]
	check(a.t, a.DeleteObject("persistentvolumeclaims", claim))
	check(a.t, a.DeleteObject("pods", regexp.MustCompile(`"name":"([^"]+)","namespace"`).FindStringSubmatch(pods)[1]))
	wait.For(a.t.Context(), time.Minute)
	exchange(a.t, http.MethodPost, root+"/persistentvolumeclaims", "application/json",
		`{"metadata": {"name": "`+claim+`"}, "spec": {"accessModes": ["ReadWriteOncePod"], "resources": {"requests": {"storage": "10Gi"}}}}`)
}

func (s *shops) publishedFiles() []string {
	files, err := filepath.Glob(filepath.Join(s.node.Settings().Backup.Directory, "publications", "till", "*", "*"))
	check(s.T, err)
	return files
}

// Fault: A site misses three versions. Another one has its own entries and triggers, and has deleted a product.
// Expected: Both end with the last version, and keep what is theirs.
func TestPricesReachEveryShop(t *testing.T) { inBubble(t, testPricesReachEveryShop) }

func testPricesReachEveryShop(t *testing.T) {
	s, sites := startTills(t, 2)
	const own = `"stock":7},"triggers":{"func_trigger":{"sell":{"on_error":[{"cls_id":"a.B",`
	s.feed(cli.ExitOK, "objects import till --cluster s000", `{"id":"p0","entries":{`+own+`"fn_id":"f"}]}}}}`)
	contains(t, s.publish(cli.ExitOK, "prices --dry-run", priceList(4, 1)), "version 1 of prices would go to 2 sites: 4 objects, 4 new, 0 changed")
	contains(t, s.publish(cli.ExitOK, "prices --wait", priceList(4, 1)), "version 1 of prices is at 2 of 2 sites")
	contains(t, s.run(cli.ExitOK, "objects get till p0 --cluster s000"), `"data":1,`+own)

	sites[1].stop()
	s.await("get deployments", "1 offline")
	check(t, sites[0].Gateway().Delete(tillClass, "p2"))
	s.publish(cli.ExitOK, "prices", priceList(5, 2))
	s.publish(cli.ExitOK, "prices", priceList(5, 3))
	contains(t, s.publish(cli.ExitUnavailable, "prices --wait --allow dropped:prices", priceList(3, 4)), "3 objects, 0 new, 3 changed", "at the sites: p3, p4", "the class has deleted: p2")
	s.await("describe deployment till", "s001 prices 1 the site is offline")
	contains(t, s.feed(cli.ExitUnavailable, "objects import till --all-clusters", `{"id":"x"}`), "oprc-pm objects publish till")
	sites[1].start()
	s.await("objects publish till", "2 of 2")
	for id, want := range map[string]int{"p0": 4, "p3": 1, "p4": 0} {
		sites[1].wantPrice(id, want)
	}
	export := oprc(t, s.server, "", "objects", "export", "till", "--cluster", "s000", "--prefix", "x").want(t, cli.ExitOK).out
	contains(t, s.feed(cli.ExitUsage, "objects import till --all-clusters", export), "is the export of one site, and 2 sites would get")

	// A later write of the class outlasts a restart and the same file.
	check(t, sites[1].Gateway().Put(tillClass, "p0", []byte("99")))
	s.run(cli.ExitOK, "rollout restart till --cluster s001 --wait")
	contains(t, s.publish(cli.ExitOK, "prices --wait", "\n"+priceList(3, 4)), "version 4 of prices is unchanged")
	equal(t, fmt.Sprint(len(s.publishedFiles())), "4")
	s.run(cli.ExitOK, "objects publish till prices --remove")
	equal(t, fmt.Sprint(s.publishedFiles()), "[]")
	sites[1].wantPrice("p0", 99)
	s.publish(cli.ExitOK, "prices --wait", priceList(3, 4))
	sites[1].wantPrice("p0", 4)
	sites[1].keepsToTheRole()

	s.run(cli.ExitOK, "delete deployment till --wait")
	s.release(cli.ExitOK, "1", "")
	contains(t, s.run(cli.ExitOK, "objects publish till"), "has no publications")
	s.publish(cli.ExitOK, "prices --wait", priceList(3, 5))
	sites[1].wantPrice("p0", 5)
}

func TestPublishRefuses(t *testing.T) { inBubble(t, testPublishRefuses) }

func testPublishRefuses(t *testing.T) {
	s := startShops(t)
	for file, want := range map[string]string{
		`{"id":"a","entries":{"price":1,}}`: "line 3", `{"id":"P1"}`: "already on line 2", `{"id":"a","partition":1}`: "only 1 partition",
		`{"id":"a","collection":"x"}`: "no collection", `{"id":"a","triggers":{"func_trigger":{"f":{"on_error":[{"cls_id":"c","fn_id":"f"}]}}}}`: "line 3: the object \"a\" has triggers",
		`{"id":"a","text":{"t":"` + strings.Repeat("x", 4<<20) + `"}}`: "a published one may have", strings.Repeat(" ", 64<<20): "split it",
	} {
		contains(t, s.publish(cli.ExitUsage, "prices", priceList(2, 1)+file), want)
	}
	s.publish(cli.ExitUsage, "prices", "")
	for _, arguments := range []string{"", "Prices", "p --selector=", "p -l tier!=", "p -l ((", "p --remove", "p --wait --dry-run"} {
		s.publish(cli.ExitUsage, arguments, priceList(1, 1))
	}
	s.run(cli.ExitUsage, "objects publish till p --remove --dry-run")
	s.run(cli.ExitNotFound, "objects publish till p --remove")
	s.run(cli.ExitNotFound, "objects publish typo")
	equal(t, fmt.Sprint(s.publishedFiles()), "[]")

	contains(t, s.publish(cli.ExitFailure, "p0 --wait", `{"id":0}`), "no guard that takes deliveries", "rollout restart till --cluster a")
	for n := 1; n < 20; n++ {
		s.publish(cli.ExitOK, fmt.Sprint("p", n), fmt.Sprintf(`{"id":%d}`, n))
	}
	contains(t, s.publish(cli.ExitConflict, "p20", `{"id":20}`), "has 20 publications")
}

// Fault: Two regions have other prices for the same products. A site changes its region, and later is in both.
// Expected: It gets the prices of its present region. In both, it gets neither, and holds up no other site.
func TestPublicationsFollowLabels(t *testing.T) { inBubble(t, testPublicationsFollowLabels) }

func testPublicationsFollowLabels(t *testing.T) {
	s, sites := startTills(t, 2)
	s.run(cli.ExitOK, "label clusters s000 s001 north=yes")
	s.publish(cli.ExitOK, "north -l north --wait", priceList(2, 1))
	contains(t, s.publish(cli.ExitConflict, "south", priceList(1, 2)), "publication north has some of the same ids, and also goes to s000")
	contains(t, s.publish(cli.ExitFailure, "south -l south --wait", priceList(1, 2)), "no site matches")
	for i, move := range []string{"south=yes north-", "north=yes south-"} {
		s.run(cli.ExitOK, "label clusters s000 "+move)
		s.run(cli.ExitOK, "objects publish till --wait "+move[:5])
		sites[0].wantPrice("p0", 2-i)
	}
	s.run(cli.ExitOK, "label clusters s000 south=yes")
	contains(t, s.publish(cli.ExitFailure, "north --wait", priceList(2, 3)), "2 sites with north", "also matches publication south")
	sites[0].wantPrice("p0", 1)
	sites[1].wantPrice("p0", 3)
	contains(t, s.run(cli.ExitOK, "objects publish till south --remove"), "add -l south")
	s.run(cli.ExitOK, "objects publish till north --wait")
}

// Fault: One volume is full, and the file vanishes from the destination meanwhile. Another site is offline.
// Expected: After ten minutes, only the first site needs attention. The same file mends that.
func TestAStuckDeliveryNeedsAttention(t *testing.T) { inBubble(t, testAStuckDeliveryNeedsAttention) }

func testAStuckDeliveryNeedsAttention(t *testing.T) {
	s, sites := startTills(t, 2)
	sites[0].SetFaults(sim.Faults{Volumes: platform.DiskFull})
	sites[1].stop()
	wait.For(t.Context(), 2*time.Minute)
	contains(t, s.publish(cli.ExitFailure, "prices --wait", priceList(1, 1)), "the volume is full")
	check(t, os.Remove(s.publishedFiles()[0]))
	sites[0].SetFaults(sim.Faults{})
	wait.For(t.Context(), 9*time.Minute)
	s.await("objects publish till", "s000 prices - the file of publication prices cannot be read")
	wait.For(t.Context(), 2*time.Minute)
	s.await("objects publish till", "s000 prices - STUCK: the file")
	s.await("get deployments", "RUNNING (delivery stuck)")
	s.await("get clusters", "published objects do not arrive")
	contains(t, exchange(t, http.MethodGet, s.server+"/metrics", "", ""), "oprc_object_deliveries_stuck 1\n")

	contains(t, s.publish(cli.ExitUnavailable, "prices --wait", priceList(1, 1)), "former version cannot be read")
	s.await("get events", "DeliveryRecovered")
	equal(t, fmt.Sprint(strings.Count(s.run(cli.ExitOK, "get events"), "DeliveryStuck")), "1")
}

// Fault: A site with few sales and many prices loses its disk, and gets the prices again before its next backup.
// Expected: The backup with the sales is pinned, and latest is refused. Its restore ends with the newest prices.
func TestPricesHideNoLostDisk(t *testing.T) { inBubble(t, testPricesHideNoLostDisk) }

func testPricesHideNoLostDisk(t *testing.T) {
	s, sites := startTills(t, 1)
	s.publish(cli.ExitOK, "prices --wait", priceList(20, 1))
	check(t, sites[0].Gateway().Put(tillClass, "sale", []byte("5")))
	withSales := regexp.MustCompile(`\d{8}T\w+-\w+`).FindString(s.run(cli.ExitOK, "objects backups till --cluster s000 --now"))
	s.publish(cli.ExitOK, "prices --wait", priceList(20, 2))
	sites[0].replaceDisk()
	s.run(cli.ExitOK, "objects publish till prices --wait")
	sites[0].wantPrice("p0", 2)
	contains(t, s.run(cli.ExitOK, "get events"), "has only 0 objects, so backup "+withSales)
	s.run(cli.ExitOK, "objects backups till --cluster s000 --now")
	const restore = "objects restore till --cluster s000 --yes --from-backup "
	contains(t, s.run(cli.ExitConflict, restore+"latest"), withSales, "has 20, of which up to 20 are published")
	contains(t, s.run(cli.ExitOK, restore+withSales), "the newest version of prices is delivered again")
	s.run(cli.ExitOK, "objects publish till prices --wait")
	sites[0].wantPrice("p0", 2)
	sites[0].wantPrice("sale", 5)
}

// Fault: The control plane is restored to a time with older prices.
// Expected: The site keeps the newer ones, until a file is published again.
func TestARestoredStateDeliversNothing(t *testing.T) { inBubble(t, testARestoredStateDeliversNothing) }

func testARestoredStateDeliversNothing(t *testing.T) {
	s, sites := startTills(t, 1)
	backup := filepath.Join(t.TempDir(), "state")
	s.publish(cli.ExitOK, "prices --wait", priceList(1, 1))
	s.run(cli.ExitOK, "cluster snapshot save "+backup)
	contains(t, s.run(cli.ExitOK, "export"), "lacks the publications of till")
	s.publish(cli.ExitOK, "prices --wait", priceList(1, 2))
	s.run(cli.ExitOK, "cluster snapshot restore --force --yes "+backup)
	wait.For(t.Context(), 2*time.Minute)
	contains(t, s.run(cli.ExitFailure, "objects publish till prices --wait"), "0 of 1; suspended", "publish the newest file again")
	sites[0].wantPrice("p0", 2)
	s.publish(cli.ExitOK, "prices --wait", priceList(1, 3))
	sites[0].wantPrice("p0", 3)
}

// Fault: Each version comes before a slow site has got more than the first partition of the last one.
// Expected: The site needs attention.
func TestAnOvertakenSiteIsStuck(t *testing.T) { inBubble(t, testAnOvertakenSiteIsStuck) }

func testAnOvertakenSiteIsStuck(t *testing.T) {
	s, sites := startAgentSites(t, 1)
	s.release(cli.ExitOK, "1", "odgm: {partition_count: 2}")
	sites[0].SetFaults(sim.Faults{Objects: sim.ObjectFault{Method: "Set", Latency: sim.Duration(90 * time.Second)}})
	for price := range 6 {
		s.publish(cli.ExitOK, "prices", priceList(1, price)+`{"id":"last","partition":1}`)
		wait.For(t.Context(), 2*time.Minute)
	}
	contains(t, s.run(cli.ExitOK, "objects publish till"), "STUCK")
}

// Fault: Prices are published while a release waits for an approval, is paused, is undone, and waits for a window.
// Expected: Each version reaches both sites.
func TestNoRolloutHoldsPrices(t *testing.T) { inBubble(t, testNoRolloutHoldsPrices) }

func testNoRolloutHoldsPrices(t *testing.T) {
	s, sites := startTills(t, 2)
	deliver := func(price int) {
		t.Helper()
		s.publish(cli.ExitOK, "prices --wait", priceList(1, price))
		for _, a := range sites {
			a.wantPrice("p0", price)
		}
	}
	s.release(cli.ExitApproval, "2", "rollout: {canary: [s000]}")
	deliver(1)
	s.run(cli.ExitOK, "rollout pause till")
	deliver(2)
	s.run(cli.ExitOK, "rollout undo till")
	deliver(3)
	s.run(cli.ExitOK, "rollout status till --wait")
	oprc(t, s.server, "", "clusters", "window", "Wed 03:00-04:00 UTC", "--all-clusters").want(t, cli.ExitOK)
	s.release(cli.ExitUnavailable, "3", "")
	deliver(4)
}
