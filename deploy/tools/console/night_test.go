package main

import (
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// The sites at which a bad night leaves its traces.
const (
	failedSite, missedSite, frozenSite, fullSite, emptySite = "f-3", "f-7", "f-9", "f-10", "f-11"

	checkFailure = "revision 2 failed its check in " + failedSite + ": method ping answered APP_ERROR"
)

// newFactories is a platform with healthy sites f-1, f-2 and so on. Their windows open in some hours.
func newFactories(t testing.TB, sites int) *platform {
	t.Helper()
	names := make([]string, sites)
	for i := range names {
		names[i] = fmt.Sprintf("f-%d", i+1)
	}
	return newSitesNamed(t, names...)
}

func newSitesNamed(t testing.TB, names ...string) *platform {
	t.Helper()
	p := newPlatform(t, nil)
	p.addPackages()
	for i, name := range names {
		opens := (time.Now().UTC().Hour() + 14 + i%2) % 24
		c := model.Cluster{Name: name, BaseURL: "http://" + name + ".invalid", ManagedBy: model.ManagedByAPI}
		c.SetDefaults()
		command, err := storage.NewPutCluster(c, storage.Create, 0)
		p.apply(command, err)
		p.clusters = append(p.clusters, model.ClusterInfo{
			Name: c.Name, Window: fmt.Sprintf("%02d:00-%02d:50 UTC", opens, opens), Units: 3, Capacity: pointer(uint32(10)),
			Health: model.ClusterHealth{ClusterName: c.Name, Status: model.ClusterHealthy, Since: pointer(ago(90 * time.Hour))},
		})
	}
	slices.SortFunc(p.clusters, func(a, b model.ClusterInfo) int { return strings.Compare(a.Name, b.Name) }) // as the server does
	return p
}

func (p *platform) site(name string) *model.ClusterInfo {
	return &p.clusters[slices.IndexFunc(p.clusters, func(c model.ClusterInfo) bool { return c.Name == name })]
}

// release adds a deployment that runs everywhere, with a revision for each tag. The sites have the last one,
// except those in stays.
func (p *platform) release(key string, rollout model.Rollout, status model.RolloutStatus, stays map[string]uint64, tags ...string) {
	p.Helper()
	d := model.Deployment{Key: key, PackageName: "shop", ClassKey: "Cart", Placement: &model.Placement{Everywhere: true}, Rollout: &rollout}
	d.SetDefaults()
	command, err := storage.NewPutDeployment(d, storage.Create, 0)
	p.apply(command, err)
	for i, tag := range tags {
		r := model.Revision{Revision: uint64(i + 1), DeploymentKey: key, Generation: 1, CreatedAt: ago(8 * time.Hour), Deployment: d}
		r.Deployment.Functions = []model.FunctionDeploymentSpec{functionOf(key, tag)}
		p.apply(storage.RecordUnitStatus{Deployment: key, Generation: 1, Revision: &r}, nil)
	}
	last, total, behind := uint64(len(tags)), uint32(len(p.clusters)), uint32(len(status.BehindClusters()))
	var units []model.UnitStatus
	for _, c := range p.clusters {
		unit := model.UnitStatus{ID: key + "-" + c.Name, DeploymentKey: key, Cluster: c.Name, Generation: 1, Revision: last, Phase: model.UnitRunning, LastTransitionTime: ago(6 * time.Hour)}
		if revision, ok := stays[c.Name]; ok {
			unit.Revision = revision
		}
		units = append(units, unit)
	}
	observed, _ := observedAs(model.StateRunning, nil)
	status.Phase, status.Generation, status.Revision, status.Updated, status.Total = model.RolloutComplete, 1, last, total-behind, total
	observed.Revision, observed.RolloutStatus = last, &status
	observed.Status.Sites = &model.SiteCounts{Total: total, Serving: total, Running: total - behind, Waiting: behind}
	at := slices.IndexFunc(observed.Conditions, func(c model.Condition) bool { return c.Type == model.ConditionProgressing })
	observed.Conditions[at].Message, observed.Conditions[at].LastTransitionTime = status.Message, ago(5*time.Hour)
	p.apply(storage.RecordUnitStatus{Deployment: key, Generation: 1, Put: units, Observed: &observed}, nil)
}

// tellOf records the same event for some deployments, so many hours ago.
func (p *platform) tellOf(hours int, e model.Event, keys ...string) {
	p.Helper()
	for _, key := range keys {
		e.At, e.Kind, e.Name = ago(time.Duration(hours)*time.Hour), model.EventAboutDeployment, key
		p.apply(storage.RecordEvents{Events: []model.Event{e}}, nil)
	}
}

func (p *platform) tellComplete(revision, sites int, keys ...string) {
	p.Helper()
	message := fmt.Sprintf("revision %d runs in %d of %d sites", revision, sites, len(p.clusters))
	p.tellOf(5, model.Event{Type: model.EventNormal, Reason: "RolloutComplete", Message: message}, keys...)
}

// tellAway records that sites were off for two hours.
func (p *platform) tellAway(names ...string) {
	p.Helper()
	for _, name := range names {
		p.site(name).Health.Since = pointer(ago(2 * time.Hour))
		p.apply(storage.RecordEvents{Events: []model.Event{
			{At: ago(4 * time.Hour), Type: model.EventWarning, Kind: model.EventAboutCluster, Name: name, Cluster: name, Reason: "ClusterUnhealthy", Message: "Unhealthy, was Healthy"},
			{At: ago(2 * time.Hour), Type: model.EventNormal, Kind: model.EventAboutCluster, Name: name, Cluster: name, Reason: "ClusterRecovered", Message: "Healthy, was Unhealthy"},
		}}, nil)
	}
}

// newBadNight has a group that was rolled back, and a release that two sites lack. Afterwards a third of the
// sites were off for a while, which in a large fleet gives more events than the page follows.
func newBadNight(t testing.TB, sites int) *platform {
	t.Helper()
	p := newFactories(t, sites)
	p.site(frozenSite).Window = model.WindowNever
	p.site(fullSite).Health.Vitals = &model.SiteVitals{At: ago(time.Minute), DiskLow: true, Attention: "the disk of claim till is 85 % full: raise its size at the site, with kubectl edit pvc till"}
	members := []string{"stock", "till"}
	for _, key := range members {
		back := model.AutomaticRollback{Revision: 2, At: ago(6 * time.Hour), Cause: checkFailure, Cluster: failedSite}
		p.release(key, model.Rollout{Group: "shop", ReturnTo: 1}, model.RolloutStatus{Group: "shop", Members: &members, RolledBack: back}, map[string]uint64{"f-2": 1, frozenSite: 1}, "1.4", "1.5", "1.4")
	}
	p.release("prices", model.Rollout{}, model.RolloutStatus{
		Behind: &[]string{missedSite, frozenSite}, Missed: &[]string{missedSite},
		Message: "offline in their window, and behind until the next one: " + missedSite + "; frozen, and behind: " + frozenSite,
	}, map[string]uint64{missedSite: 1, frozenSite: 1}, "2.0", "2.1")
	p.tellOf(6, model.Event{Type: model.EventWarning, Reason: "RolledBack", Message: checkFailure}, members...)
	p.tellComplete(3, sites, members...)
	p.tellComplete(2, sites-2, "prices")
	p.loseObjects()
	p.tellAway(missedSite)
	for i := 12; i <= sites; i += 3 {
		p.tellAway(fmt.Sprintf("f-%d", i))
	}
	return p
}

// loseObjects records an open loss of till at emptySite.
func (p *platform) loseObjects() {
	p.Helper()
	p.site(emptySite).Health.Trouble = model.ClusterTrouble{State: model.ClusterWarning, Why: "1 deployment lost objects"}
	unit := model.UnitStatus{
		ID: "till-" + emptySite, DeploymentKey: "till", Cluster: emptySite, Generation: 1, Revision: 3, Phase: model.UnitRunning, LastTransitionTime: ago(6 * time.Hour),
		UnitProtection: model.UnitProtection{Losses: 1},
	}
	p.apply(storage.RecordUnitStatus{Deployment: "till", Generation: 1, Put: []model.UnitStatus{unit}}, nil)
}

// seeRow waits for a row of a table, or an item of a list, that has all the texts in their order.
func (b *tab) seeRow(texts ...string) {
	b.Helper()
	patterns := make([]string, len(texts))
	for i, text := range texts {
		patterns[i] = regexp.QuoteMeta(text)
	}
	b.wait(fmt.Sprintf("a row with %q", texts), `[...document.querySelectorAll("tr, li")].some(row => new RegExp(`+quoted(strings.Join(patterns, ".*"))+`, "s").test(row.innerText))`)
}

// fits checks that a page fits a wide and a narrow screen. With -pictures it saves both.
func (b *tab) fits(name string) {
	b.Helper()
	for _, screen := range [][2]int64{{360, 1700}, {1280, 900}} {
		if got := eval[int64](b.size(screen[0], screen[1]), "document.documentElement.scrollWidth"); got > screen[0] {
			b.Errorf("%s: got a page of %d pixels, want at most %d", name, got, screen[0])
		}
		if *pictures != "" {
			b.shoot(filepath.Join(*pictures, fmt.Sprintf("%s-%d.png", name, screen[0])))
		}
	}
}

// TestBadNight: the first page has each trace of the night, with its site, its cause and the next step.
func TestBadNight(t *testing.T) {
	t.Parallel()
	for _, sites := range []int{12, 30, 1_000} {
		t.Run(strconv.Itoa(sites), func(t *testing.T) {
			b, p, name := newTab(t), newBadNight(t, sites), fmt.Sprintf("night-bad-%d-", sites)
			b.open(p.url)
			b.see("4 items need attention")
			b.seeRow("Rolled back", "shop (stock, till)", checkFailure, "Ship the fix")
			b.seeRow("Behind", missedSite, "offline in the window", "revision 2 of prices", "in 1", "oprc-pm rollout resume prices --now")
			b.seeRow("Frozen", frozenSite, "revision 2 of prices", "oprc-pm clusters window previous --cluster "+frozenSite)
			b.see("2 rolled back")
			b.seeRow("Disk fills", fullSite, "85 % full", "kubectl edit pvc till")
			b.seeRow("Warning", emptySite, "1 deployment lost objects")
			b.seeRow("Was offline", "f-7 f-12")
			told := eval[[]string](b, `[...document.querySelectorAll("[aria-label='The last 24 hours'] td.state")].map(cell => cell.innerText.trim())`)
			if got, want := strings.Join(told, ", "), "Rolled back, Released, Behind, Frozen, Was offline"; got != want {
				t.Errorf("got the rows %q, want %q", got, want)
			}
			if sites == 30 {
				b.loadAxe()
				b.accessible("overview")
			}
			b.fits(name + "overview")

			b.click("prices")
			b.seeRow("prices:2.0 in 2 sites", "earlier", "Next window in 1", missedSite, "Frozen: "+frozenSite)
			if sites == 30 {
				b.accessible("versions")
			}
			b.fits(name + "deployment")
			b.goTo("#/deployments/till")
			b.seeRow("till:1.4 in ", "current; revisions 1, 3", "f-2 f-4 f-6 f-8 f-10")
			b.goTo("#/clusters/" + emptySite)
			b.see(model.ObjectsLostText, model.MendCommand("till", emptySite))
			b.fits(name + "site")
			b.goTo("#/clusters?q=" + missedSite)
			b.seeRow(missedSite, "yes", "behind")
			for page, row := range map[string][]string{"deployments": {"Rolled back", "stock"}, "clusters": {"Healthy", "f-2", "yes", "current"}, "events": {"Normal", "was Unhealthy"}} {
				b.goTo("#/" + page)
				b.seeRow(row...)
				b.fits(name + page)
			}

			b.goTo("#/")
			p.tellOf(0, model.Event{Type: model.EventNormal, Reason: model.ReasonRestoreDone, Cluster: emptySite, Message: "backup b-1 is restored"}, "stock", "till")
			b.seeRow("Restored", emptySite)
		})
	}
}

// TestGoodNight: a release and a site that was off are news, but no reason to worry.
func TestGoodNight(t *testing.T) {
	t.Parallel()
	b, p := newTab(t), newFactories(t, 30)
	members := []string{"stock", "till"}
	for _, key := range members {
		p.release(key, model.Rollout{Group: "shop"}, model.RolloutStatus{Group: "shop", Members: &members}, nil, "1.4", "1.5")
	}
	p.tellOf(100, model.Event{Type: model.EventWarning, Reason: "DataGridStartedEmpty", Cluster: emptySite}, "till")
	p.tellComplete(2, 30, members...)
	p.tellAway("f-20")
	b.open(p.url)
	b.seeRow("Released", "group shop", "revision 2 runs in 30 of 30 sites")
	b.seeRow("Was offline", "f-20")
	if got, want := eval[string](b, `document.querySelector("h1").innerText`), "All is well"; got != want {
		t.Errorf("got the heading %q, want %q", got, want)
	}
	b.fits("night-good-30-overview")
	b.goTo("#/clusters")
	b.wait("the names as people count", `[...document.querySelectorAll("td.name > a")].every((a, i) => a.innerText === "f-" + (i + 1)) && document.querySelector("td.name")`)
}

// TestASickNight: a site whose classes are down has one state on all pages, and each release of the night has a row.
func TestASickNight(t *testing.T) {
	t.Parallel()
	b, p := newTab(t), newFactories(t, 12)
	sick := p.site(failedSite)
	sick.Health.Trouble = model.WorstTrouble(sick.Name, sick.Health, []string{model.ReasonSecretMissing, model.ReasonSecretMissing})
	p.release("till", model.Rollout{}, model.RolloutStatus{Behind: &[]string{failedSite}, Excused: &[]string{failedSite}}, nil, "1.4", "1.5")
	const begins, ends = "RolloutStarted", "RolloutComplete"
	for _, reason := range []string{begins, ends, "RolloutUndone", begins, ends, begins, begins, "RolledBack", begins, ends, begins, ends} {
		p.tellOf(5, model.Event{Type: model.EventNormal, Reason: reason, Message: "a revision"}, "till")
	}
	b.open(p.url)
	b.seeRow("Failing", failedSite, "2 deployments not working: SecretMissing")
	b.seeRow("Behind", failedSite, "already failing before the release")
	b.wait("one failing tile", `document.querySelectorAll(".map .tile.Failing").length === 1`)
	told := eval[[]string](b, `[...document.querySelectorAll("[aria-label='The last 24 hours'] td.state")].map(cell => cell.innerText.trim())`)
	if got, want := strings.Join(told, ", "), "Released, Rolled back, Replaced, Rolled back, Released, Behind"; got != want {
		t.Errorf("got the rows %q, want %q", got, want)
	}
	down := model.UnitStatus{ID: "till-" + failedSite, DeploymentKey: "till", Cluster: failedSite, Generation: 1, Revision: 2, Phase: model.UnitDown, UnitCall: model.UnitCall{Served: true}}
	p.apply(storage.RecordUnitStatus{Deployment: "till", Generation: 1, Put: []model.UnitStatus{down}}, nil)
	b.goTo("#/clusters")
	b.seeRow("Failing", failedSite, "no")
	b.goTo("#/deployments/till")
	b.wait("the failing site under its own mark", `document.querySelector(".versions .is-failed + span")?.innerText.includes(`+quoted(failedSite)+`)`)
	b.fits("night-sick-deployment")
}

// TestAnAutomaticRollback: with the real program, the first page tells once that a group has gone back, and why.
func TestAnAutomaticRollback(t *testing.T) {
	t.Parallel()
	b, p := newTab(t), newProgram(t, "--as", "platform")
	const file = `{name: shop, functions: [{key: f, provision_config: {container_image: "till:1"}}],
  classes: [
    {key: A, function_bindings: [{name: ping, function_key: f, stateless: true}]},
    {key: B, function_bindings: [{name: ping, function_key: f, stateless: true}]}],
  deployments: [
    {key: till, class_key: A, placement: {everywhere: true}, rollout: {group: shop, canary: [oaas-2], check: {method: ping}, on_failure: rollback}},
    {key: stock, class_key: B, placement: {everywhere: true}, rollout: {group: shop, canary: [oaas-2], check: {method: ping}, on_failure: rollback}}]}`
	p.send(http.MethodPost, p.url+"/api/v1/apply", "application/yaml", file)
	b.open(p.url)
	b.see("3 running") // with the example
	p.until("the first revision is good", func() error {
		if answer := p.send(http.MethodGet, p.url+"/api/v1/deployments/till/revisions", "", ""); !strings.Contains(answer, `"good_since"`) {
			return fmt.Errorf("the revisions are %s", answer)
		}
		return nil
	})
	p.send(http.MethodPost, p.url+"/api/v1/apply", "application/yaml", strings.Replace(file, "till:1", "till:throws", 1))
	b.seeRow("Rolled back", "shop (stock, till)", "oaas-2", "Ship the fix")
	b.seeRow("Rolled back", "group shop", "oaas-2")
	b.fits("rollback-overview")
	b.goTo("#/deployments/till")
	b.seeRow("till:1 in 2 sites", "current; revisions 1, 3")
	b.fits("rollback-deployment")
}
