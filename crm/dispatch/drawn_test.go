package dispatch

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/internal/sim/platform"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/backup"
)

// TestDrawnHistories plays histories through the dispatcher, the planner and the simulated platform, and
// judges them by their effects. OPRC_HISTORIES=N plays N seeds.
//
// Fault: A seed draws a fleet, policies, releases, outages, lost units, drains, pauses, undos, restores and
// changes of leader.
// Expected: The rules R1 to R6 and R8 hold, see drawnjudge_test.go.
func TestDrawnHistories(t *testing.T) {
	t.Parallel()
	seeds, _ := strconv.Atoi(os.Getenv("OPRC_HISTORIES"))
	for seed := range cmp.Or(seeds, len(drawnFleets)) {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				p := newPlayer(t, seed)
				for round := range drawnRounds {
					p.play(drawnPlots[(seed*drawnRounds+round+seed/len(drawnFleets))%len(drawnPlots)])
				}
			})
		})
	}
}

const (
	drawnRounds = 3
	drawnSites  = "a b c d"
)

// drawnFleet is a placement, with the place of the objects: volume, memory or nowhere. Cluster d is the
// site that joins, or the spare one.
type drawnFleet struct {
	everywhere, failover bool
	objects              string
}

var drawnFleets = []drawnFleet{
	{everywhere: true, objects: "volume"}, {objects: "nowhere"}, {everywhere: true, objects: "nowhere"}, {failover: true, objects: "memory"},
	{everywhere: true, objects: "memory"}, {failover: true, objects: "volume"},
}

// drawnPlots bring together events that chance would seldom join. Seeds take them in turn, and draw the
// details and accidents. Words with + set the policy and the change of the next release.
var drawnPlots = []string{
	"+check +rollback +throws +rename release wait wait",
	"+canary release wait lose join",
	"+stay +move release wait +rollback +stuck release wait wait",
	"+canary +drop release wait undo",
	"+offline outage release wait wait pause return",
	"backup +rename release settle release settle restore apply",
	"+option release settle undo wait package",
	"+soak +check release pause lose wait +add release",
	"+soak release outage elect wait return drain",
	"+canary +soak release backup release settle restore resume",
	"+offline +rollback +stuck release outage wait wait wait return",
	"+canary +soak release drain wait elect approve",
	"+stay +add release join wait +move release",
	"+check +throws +option release wait lose wait undo pause",
	"+stay +drop release outage wait undo wait return",
	"+canary +check +soak release wait wait approve lose",
	"+soak +stuck +rename release wait wait resume drain release",
	"+offline outage +canary release wait +soak +check release elect wait return",
}

// drawnVersion is the content of a release. Its methods are sorted, and separated by spaces.
type drawnVersion struct{ image, function, methods, option string }

func (v drawnVersion) isBad() bool { return !strings.HasPrefix(v.image, "good") }

// drawnFiles are the user's files. If overrides is set, the deployment names the image.
type drawnFiles struct {
	drawnVersion
	policy           model.Rollout
	moved, overrides bool
}

// player is the user, the network and the other leaders.
type player struct {
	*world
	drawnFleet
	drawnRecord
	random   *rand.Rand
	term     uint64
	stop     func()
	releases int
	wishes   []string
	files    drawnFiles
	// saved is a backup of the store, and savedTrial is what ran then. While savedTrial is set, no accident happens.
	saved      bytes.Buffer
	savedTrial *drawnTrial
}

func newPlayer(t *testing.T, seed int) *player {
	p := &player{drawnFleet: drawnFleets[seed%len(drawnFleets)], random: rand.New(rand.NewPCG(uint64(seed), 72))}
	p.world = newWorld(t, withClusters("c", "d"), onPlatform(new(*sim.Platform), true), func(w *world, sims map[string]*sim.Config) {
		w.cfg = DefaultConfig()
		w.cfg.PollMin, w.cfg.PollMax = 2*time.Second, 10*time.Second
		brief := sim.PlatformConfig{Delays: sim.PlatformDelays{GracePeriod: 6 * time.Second}} // polls of ending pods are costly
		linked := sim.NewPlatform(brief)
		for _, cfg := range sims {
			if cfg.Platform = linked; p.everywhere {
				cfg.Platform = sim.NewPlatform(brief)
			}
		}
	})
	p.drawnRecord = newDrawnRecord()
	t.Cleanup(p.judge)
	p.note("seed %d: %+v", seed, p.drawnFleet)
	for name, cluster := range p.sims {
		cluster.SetFaults(drawnFaults(false))
		p.label(map[bool]string{true: "spare", false: "edge"}[name == "d"], name)
	}
	p.elect()
	p.files = drawnFiles{drawnVersion: drawnVersion{"good:0", "f0", "add m00 m01", "0"}, policy: model.Rollout{Wave: new(model.Share("1"))}}
	p.applyFiles()
	p.settle()
	return p
}

func drawnFaults(offline bool) sim.Faults {
	images := []sim.ImageFault{{Image: "stuck:*", WaitingReason: "ImagePullBackOff"}, {Image: "*", BootTime: sim.Duration(2 * frameTime)}}
	return sim.Faults{Refuse: offline, Images: images, Units: []sim.UnitFault{{Image: "throws:*", MethodsThrow: "it throws"}}}
}

func (p *player) chance(percent int) bool { return p.random.IntN(100) < percent }

func (p *player) oneOf(words string) string {
	list := strings.Fields(words)
	return list[p.random.IntN(len(list))]
}

// wants reports whether the plot asks for a trait of the next release, or chance does.
func (p *player) wants(trait string, percent int) bool {
	return p.chance(percent) || slices.Contains(p.wishes, trait)
}

// play plays a plot. Then nobody acts for a while, and at last all faults end.
func (p *player) play(plot string) {
	for word := range strings.FieldsSeq(plot) {
		if wish, is := strings.CutPrefix(word, "+"); is {
			p.wishes = append(p.wishes, wish)
			continue
		}
		p.act(word)
		if p.savedTrial == nil && p.chance(15) {
			p.act(p.oneOf("elect elect outage return lose join drain pause resume approve undo"))
		}
	}
	p.watch(drawnPatience + 5*frameTime)
	p.settle()
	p.savedTrial, p.wishes = nil, nil
}

func (p *player) act(word string) {
	site := p.oneOf("a b b c")
	map[string]func(){
		"release": p.release, "package": p.changePinnedPackage, "apply": p.applyPresentFiles, "settle": p.settle, "elect": p.elect,
		"pause": p.pause, "resume": p.resume, "approve": p.approve, "undo": p.undo, "backup": p.backUp, "restore": p.restore,
		"wait":   func() { p.watch(time.Minute) },
		"outage": func() { p.connect(site, false) },
		"return": p.reconnect,
		"lose":   func() { p.lose(site) },
		"join":   func() { p.note("d joins"); p.label("edge", "d") },
		"drain":  func() { p.drain(site, true) },
	}[word]()
	p.failOver()
	p.watch(time.Duration(1+p.random.IntN(5)) * frameTime)
}

// release draws a change and a policy, and applies the files. No two releases have the same content, unless
// only the placement changes.
func (p *player) release() {
	p.releases++
	f, n := &p.files, strconv.Itoa(p.releases)
	before, abandoned := f.drawnVersion, f.isBad() || f.drawnVersion != p.update.drawnVersion
	if p.wants("rename", 15) {
		f.function = "f" + n
	}
	methods := strings.Fields(f.methods)
	if p.wants("drop", 10) {
		methods = slices.Delete(methods, 1, 2)
	}
	if p.wants("add", 10) || len(methods) == 1 {
		methods = append(methods, fmt.Sprintf("m%02d", p.releases+1))
	}
	if f.methods = strings.Join(methods, " "); p.wants("option", 10) {
		f.option = n
	}
	if p.savedTrial == nil && p.wants("move", 10) {
		f.moved = !f.moved
	}
	if abandoned || !p.wants("stay", 0) {
		f.image, f.overrides = "good:"+n, p.chance(30)
	}
	for _, kind := range []string{"stuck", "throws"} {
		if p.wants(kind, 0) {
			f.image = kind + ":" + n
		}
	}
	if f.drawnVersion != before {
		f.policy = p.drawPolicy()
	}
	p.wishes = nil
	p.applyFiles()
}

func (p *player) drawPolicy() model.Rollout {
	r := model.Rollout{ProgressDeadline: new(model.Duration("100s"))}
	if soaks := p.wants("soak", 30); soaks || p.chance(80) {
		r.Wave, r.Soak = new(model.Share(p.oneOf("1 1 2"))), new(model.Duration(map[bool]string{true: "40s", false: "0s"}[soaks]))
	}
	if p.wants("offline", 30) {
		r.MaxOffline = new(model.Share(p.oneOf("1 2")))
	}
	if p.wants("canary", 15) {
		r.Canary = &[]string{p.oneOf("a a c")}
	}
	if p.wants("check", 25) {
		r.Check = &model.RolloutCheck{Method: "add"}
	}
	if r.OnFailure = model.RolloutFailureAction(p.oneOf("pause pause continue")); p.wants("rollback", 30) {
		r.OnFailure = model.OnFailureRollback
	}
	return r
}

func (p *player) packageOf(f drawnFiles) model.Package {
	pkg := shop(map[bool]string{true: "unused:0", false: f.image}[f.overrides])
	class := &pkg.Classes[0]
	pkg.Functions[0].Key, class.FunctionBindings, class.Options = f.function, nil, map[string]string{"drawn": f.option}
	for name := range strings.FieldsSeq(f.methods) {
		class.FunctionBindings = append(class.FunctionBindings, model.FunctionBinding{Name: name, FunctionKey: f.function, Stateless: true})
	}
	if p.objects != "nowhere" {
		class.StateSpec = &model.StateSpecification{Persistent: new(p.objects == "volume")}
	}
	pkg.SetDefaults()
	return pkg
}

func (p *player) deploymentOf(f drawnFiles) model.Deployment {
	d := cart("a", "b", map[bool]string{true: "d", false: "c"}[f.moved])
	d.ODGM.ReplicaCount = new(uint32(3)) // the check can't call a cluster that holds no shard
	d.ODGM.ZenohMode = new("client")     // a gateway goes on asking a peer that was replaced
	switch {
	case p.objects == "volume" && f.moved:
		d = cart("b")
	case p.everywhere && f.moved:
		d = atEdge("edge", nil)
		d.TargetEnvs = []string{"a", "b", "d"}
	case p.everywhere:
		d = atEdge("edge", nil)
	case p.objects == "volume":
		d = cart("a")
	}
	if d.Rollout = &f.policy; p.failover {
		d.Failover = &model.Failover{Enabled: true}
	}
	if f.overrides {
		d.Functions = []model.FunctionDeploymentSpec{{FunctionKey: f.function, ProvisionConfig: &model.ProvisionConfig{ContainerImage: &f.image}}}
	}
	return d
}

// applyFiles stores the package and the deployment in one write, as apply does. A pause stays.
func (p *player) applyFiles() {
	pkg, d := p.packageOf(p.files), p.deploymentOf(p.files)
	d.Rollout.Paused = p.paused
	policy, err := json.Marshal(d.Rollout)
	p.must(err)
	p.note("apply %v, targets %v, everywhere %t, image in the deployment %t, %s", p.files.drawnVersion, d.TargetEnvs, d.Placement != nil, p.files.overrides, policy)
	packageDocument, err := model.EncodePackage(pkg)
	p.must(err)
	document, err := model.EncodeDeployment(d)
	p.must(err)
	_, _, classes := pkg.IndexTerms()
	p.apply(storage.Together{Commands: []storage.Command{
		storage.PutPackage{Name: pkg.Name, Document: packageDocument, Classes: classes},
		storage.PutDeployment{Key: d.Key, Document: document, Package: d.PackageName, Class: d.ClassKey, Environments: d.Environments()},
	}})
	if p.pinnedTo = 0; p.update == nil || p.update.drawnVersion != p.files.drawnVersion {
		p.update = &drawnTrial{drawnVersion: p.files.drawnVersion, policy: p.files.policy, unjudged: p.update == nil}
	}
}

// changePinnedPackage changes only the package of a pinned deployment, which must not follow it.
func (p *player) changePinnedPackage() {
	if p.pinnedTo != 0 {
		p.note("the package changes under the pin")
		p.putPackage(p.packageOf(drawnFiles{drawnVersion: drawnVersion{"unused:1", "other", "add other", "other"}}))
	}
}

func (p *player) editRollout(change func(*model.Rollout)) {
	d := p.deployment()
	d.ChangeRollout(change)
	p.put(d)
}

func (p *player) pause() {
	p.note("pause")
	p.paused = true
	p.editRollout(func(r *model.Rollout) { r.Paused = true })
}

// resume stores what the API's resume stores. After a restore, it begins a revision that is not good.
func (p *player) resume() {
	p.note("resume")
	if p.restored {
		p.restored, p.update = false, &drawnTrial{drawnVersion: p.update.drawnVersion, policy: *p.deployment().Rollout}
	}
	if d := p.deployment(); d.ClustersDiffer() && !d.Rollout.Paused {
		p.editRollout(func(r *model.Rollout) { r.Approved = d.Override() })
	}
	p.paused = false
	p.editRollout(func(r *model.Rollout) { r.Paused = true })
	p.editRollout(func(r *model.Rollout) { r.Paused = false })
}

func (p *player) approve() {
	if d, revisions := p.deployment(), p.revisions(); d.AwaitsApproval() {
		p.note("approve")
		p.approved = p.update
		p.editRollout(func(r *model.Rollout) { r.Approved = revisions[len(revisions)-1].Approval() })
	}
}

// undo stores what the API's rollback stores. It returns to the newest other revision that passed and is not
// rejected.
func (p *player) undo() {
	d := p.deployment()
	for _, r := range slices.Backward(p.revisions()) {
		to := p.trials[r.Revision]
		if r.GoodSince == nil || to == p.update || p.rejected[to.drawnVersion] {
			continue
		}
		if p.pinnedTo == 0 {
			p.note("undo")
			p.put(r.Restore(&d))
			p.paused = false
			p.rollBack(r.Revision)
		}
		return
	}
}

func (p *player) connect(site string, online bool) {
	p.note("%s is online: %t", site, online)
	p.offline[site] = !online
	p.gate.set(site, !online)
	p.sims[site].SetFaults(drawnFaults(!online))
	p.health(map[bool]string{true: model.ClusterHealthy, false: model.ClusterUnhealthy}[online], site)
}

func (p *player) reconnect() {
	for site := range strings.FieldsSeq(drawnSites) {
		if p.offline[site] {
			p.connect(site, true)
		}
	}
}

func (p *player) drain(site string, draining bool) {
	if p.specs[site].Draining != draining {
		p.note("%s is drained: %t", site, draining)
		p.edit(site, func(c *model.Cluster) { c.Cordoned, c.Draining = draining, draining })
	}
}

// lose deletes the ClassRuntimes of a site. Objects in memory may go with them.
func (p *player) lose(site string) {
	p.note("%s loses its unit", site)
	for _, id := range p.unitsIn(site) {
		p.must(p.sims[site].DeleteObject("classruntimes", platform.ResourceName(id)))
	}
	if p.losses[site]++; p.objects == "memory" {
		maps.DeleteFunc(p.stored, func(at, _ string) bool { return at == site || !p.everywhere })
	}
}

// failOver asks the dispatcher what package failover would ask.
func (p *player) failOver() {
	for site := range strings.FieldsSeq(drawnSites) {
		switch {
		case !p.failover:
		case p.specs[site].Draining:
			p.leader().Evict("cart", site, model.AvoidDrain, "drained")
		case p.offline[site]:
			p.leader().Evict("cart", site, model.AvoidFailover, "lost")
		default:
			p.leader().Readmit("cart", site)
		}
	}
}

// elect replaces the leader with one that has nothing in memory.
func (p *player) elect() {
	if p.stop != nil {
		p.note("another leader")
		p.stop()
	}
	p.term++
	p.stop = p.lead(p.term)
}

func (p *player) backUp() {
	p.settle()
	p.note("back up the store")
	p.saved.Reset()
	p.savedTrial = p.update
	_, err := backup.Save(p.t.Context(), p.store, &p.saved, backup.SaveOptions{Dir: p.t.TempDir(), At: time.Now()})
	p.must(err)
}

// restore restores the backup. Until a person acts, no revision is good, and no cluster may change.
func (p *player) restore() {
	p.watch(20 * time.Second) // the pods of the last release end
	p.note("restore the backup")
	p.stop()
	_, _, err := backup.Restore(p.t.Context(), p.store, bytes.NewReader(p.saved.Bytes()), backup.RestoreOptions{Force: true})
	p.must(err)
	d := p.deployment()
	p.restored, p.update, p.good, p.revision, p.pinnedTo = true, p.savedTrial, nil, d.Revision, d.PinnedTo()
	maps.DeleteFunc(p.trials, func(number uint64, _ *drawnTrial) bool { return number > d.Revision })
	events := len(p.eventList("cart"))
	p.expectSamePods(func() { p.elect(); p.watch(time.Minute) })
	warns := slices.ContainsFunc(p.eventList("cart")[events:], func(e model.Event) bool { return e.Type == model.EventWarning })
	if !warns || p.deployment().RolloutStatus.Phase != model.RolloutPaused {
		p.breaks("R1", len(p.frames)-1, "the clusters differ from the backup, and there is no pause with a Warning")
	}
}

// applyPresentFiles applies the files that match what ran before the restore.
func (p *player) applyPresentFiles() {
	p.expectSamePods(func() {
		p.applyFiles()
		p.restored, p.update.unjudged = false, true
		p.watch(time.Minute)
	})
}

// settle ends all faults, and answers what the rollout asks until all clusters run one revision.
func (p *player) settle() {
	p.expectObjects()
	p.reconnect()
	for site := range strings.FieldsSeq(drawnSites) {
		p.drain(site, false)
	}
	for range 60 {
		p.failOver()
		p.watch(5 * frameTime)
		switch d := p.deployment(); {
		case p.update.isBad() && p.chance(60):
			p.undo()
		case p.update.isBad(), needsFormerPackage(d):
			p.release()
		case p.paused, d.RolloutStatus.Phase == model.RolloutFailed, d.RolloutStatus.Reason == model.RolloutClustersLost:
			p.resume()
		case d.AwaitsApproval():
			p.approve()
		case objectsAtStake(d):
			p.expectObjects()
			p.note("allow the loss of objects")
			clear(p.stored)
			p.allow()
		case p.unsettled() == "":
			p.expectObjects()
			p.storeObjects()
			return
		}
	}
	p.breaks("R8", len(p.frames)-1, "all faults have ended and a person has answered, but %s", p.unsettled())
	p.t.FailNow()
}
