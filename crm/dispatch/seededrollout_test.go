package dispatch

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/sim"
	"github.com/oprc/oprc-pm/model"
)

// Fault: A seed draws a fleet, policies, outages, bad versions, undos and changes of leader.
// Expected: No wave starts before the one before it has passed or was excused. No approval and no check
// is skipped. A rollback reaches every cluster that is online. All converge when all return.
//
// The test judges by the calls that reach the clusters, not by the marks that the dispatcher keeps.
func TestSeededRollouts(t *testing.T) {
	t.Parallel()
	for seed := range uint64(60) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(seed, 53))
			names := []string{"a", "b", "c", "d", "e", "f"}[:3+random.IntN(4)]
			inBubble(t, func(_ *testing.T, w *world) {
				f := &seededFleet{w: w, random: random, names: names, cut: map[string]bool{}, offline: map[string]bool{}}
				for _, name := range names {
					f.connect(name, true)
				}
				f.elect()
				f.release("good:1", nil)
				f.converge()
				for number := 2; number <= 4 && !w.t.Failed(); number++ {
					f.round(number)
				}
			}, withClusters(names...), withConfig(func(c *Config) { c.PollMin, c.PollMax = seededStart/5, seededStart/3 }))
		})
	}
}

const (
	// seededStart is how long a unit takes to run. seededStep is the time between two accidents.
	seededStart = 15 * time.Second
	seededStep  = 11 * time.Second
)

// seededFleet plays the user, the network and the judge.
type seededFleet struct {
	w      *world
	random *rand.Rand
	names  []string
	term   uint64
	stop   func()
	// good is the image of the last complete rollout.
	good string
	// offline holds the clusters that are recorded as unreachable. That follows a cut one step later.
	offline map[string]bool

	mu  sync.Mutex // guards the fields below, which the dispatcher's calls use
	cut map[string]bool
	now seededRelease
}

// seededRelease is what has happened to the newest image.
type seededRelease struct {
	image    string
	policy   model.Rollout
	approved bool
	// sent is the time of the first deploy call to each cluster. okay holds the clusters in which the
	// check has succeeded, and lost those that were cut off after that call. excused holds those of them
	// that were then recorded as unreachable, which ends their wave however young it is.
	sent                map[string]time.Time
	okay, lost, excused map[string]bool
}

func (f *seededFleet) chance(percent int) bool { return f.random.IntN(100) < percent }

func (f *seededFleet) anyCluster() string { return f.names[f.random.IntN(len(f.names))] }

// round releases one image among accidents, and then lets all clusters return.
func (f *seededFleet) round(number int) {
	policy := &model.Rollout{ProgressDeadline: new(model.Duration("3m")), MaxOffline: new(model.Share(fmt.Sprint(f.random.IntN(3))))}
	if f.chance(80) {
		policy.Wave, policy.Soak = new(model.Share(fmt.Sprint(1+f.random.IntN(2)))), new(model.Duration(fmt.Sprint(40*f.random.IntN(2), "s")))
	}
	if f.chance(40) {
		policy.Canary = &[]string{f.anyCluster()}
	}
	if f.chance(50) {
		policy.OnFailure = model.OnFailureRollback
	}
	kinds := []string{"good", "good", "stuck"}
	if f.chance(60) {
		policy.Check, kinds = &model.RolloutCheck{Method: "add"}, append(kinds, "throws")
	}
	if f.chance(40) {
		f.connect(f.anyCluster(), false)
		f.step()
	}
	f.release(fmt.Sprint(kinds[f.random.IntN(len(kinds))], ":", number), policy)
	for range 40 {
		f.step()
		f.accident()
	}
	if f.pinnedTo() != 0 || !f.complete() && f.chance(50) {
		f.rollBack()
	}
	f.converge()
}

func (f *seededFleet) accident() {
	switch d := f.w.deployment(); {
	case f.chance(8):
		name := f.anyCluster()
		f.connect(name, f.offline[name])
	case f.chance(8):
		f.elect()
	case d.AwaitsApproval() && f.chance(40):
		f.approve()
	case d.PinnedTo() == 0 && !f.complete() && f.chance(1):
		f.undo()
	}
}

// rollBack expects a complete rollback to the good image in every cluster that is online, while the others stay away.
func (f *seededFleet) rollBack() {
	if f.pinnedTo() == 0 {
		f.undo()
	}
	online := func(name string) bool { return !f.offline[name] }
	lacks := func(name string) bool { return online(name) && !slices.Equal(f.w.images(name), []string{f.good}) }
	for range 3*len(f.names) + 2 { // too few for a soak in each wave
		if f.step(); !slices.ContainsFunc(f.names, lacks) && (f.complete() || !slices.ContainsFunc(f.names, online)) {
			return
		}
	}
	f.failf("the rollback to %s is not complete, or has not reached all clusters that are online", f.good)
}

// converge lets all clusters return, answers what the rollout asks, and expects one image everywhere.
func (f *seededFleet) converge() {
	for _, name := range f.names {
		f.connect(name, true)
	}
	for range 200 {
		f.step()
		d := f.w.deployment()
		switch status := d.RolloutStatus; {
		case f.complete() && d.Condition == model.DeploymentRunning && status.Behind == nil &&
			!slices.ContainsFunc(f.names, func(name string) bool { return !slices.Equal(f.w.images(name), []string{f.good}) }):
			f.w.converged()
			return
		case d.AwaitsApproval():
			f.approve()
		case status.Phase != model.RolloutFailed && status.Reason != model.RolloutClustersLost:
		case d.PinnedTo() == 0 && !strings.HasPrefix(f.now.image, "good"):
			f.undo()
		default: // as resume does
			f.edit(func(r *model.Rollout) { r.Paused = true })
			f.edit(func(r *model.Rollout) { r.Paused = false })
		}
	}
	f.failf("the clusters have not converged on %s", f.good)
}

// step lets time pass, judges a rollout that has completed meanwhile, and records the cuts.
func (f *seededFleet) step() {
	f.w.pass(seededStep)
	if f.complete() && f.pinnedTo() == 0 && f.good != f.now.image {
		f.good = f.now.image
		f.judgeComplete()
	}
	for _, name := range f.names {
		if f.cut[name] && !f.offline[name] {
			f.offline[name] = true
			f.mu.Lock()
			f.now.excused[name] = f.now.lost[name]
			f.mu.Unlock()
			f.w.unhealthy(name)
		}
	}
}

func (f *seededFleet) pinnedTo() uint64 { return new(f.w.deployment()).PinnedTo() }

func (f *seededFleet) complete() bool {
	d := f.w.deployment()
	return d.RolloutStatus != nil && d.RolloutStatus.Generation == d.Generation && d.RolloutStatus.Phase == model.RolloutComplete
}

func (f *seededFleet) judgeComplete() {
	f.mu.Lock()
	defer f.mu.Unlock()
	behind, policy := f.w.deployment().RolloutStatus.BehindClusters(), f.now.policy
	if !strings.HasPrefix(f.now.image, "good") || len(behind) > policy.MaxOffline.AtMost(len(f.names)) {
		f.failf("the rollout of %s is complete, with %v behind", f.now.image, behind)
	}
	for _, name := range f.names {
		switch {
		case slices.Contains(behind, name):
		case !slices.Equal(f.w.images(name), []string{f.now.image}):
			f.failf("the rollout is complete, and %s runs %v", name, f.w.images(name))
		case policy.Check != nil && !f.now.okay[name]:
			f.failf("the rollout is complete, and the check was skipped in %s", name)
		}
	}
}

// judgeDeploy judges the first call that gives the newest image to a cluster.
func (f *seededFleet) judgeDeploy(name, image string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	r := &f.now
	if _, again := r.sent[name]; again || image != r.image {
		return
	}
	r.sent[name], r.lost[name] = time.Now(), f.cut[name]
	if r.policy.Canary != nil && !r.approved && !r.policy.IsCanary(name, nil) {
		f.failf("%s got %s without an approval", name, image)
	}
	if r.policy.Wave == nil || f.complete() {
		return
	}
	together := 0
	for other, at := range r.sent {
		passed := !strings.HasPrefix(image, "stuck") && time.Since(at) >= seededStart+r.policy.Soak.Value() && (r.policy.Check == nil || r.okay[other])
		switch {
		case r.excused[other] && *r.policy.MaxOffline != "0":
		case time.Since(at) < time.Second:
			together++
		case !passed && (!r.lost[other] || *r.policy.MaxOffline == "0"):
			f.failf("%s got %s before %s had passed", name, image, other)
		}
	}
	if together > r.policy.Wave.Of(len(f.names), 1, 1) {
		f.failf("%d clusters got %s in one wave", together, image)
	}
}

func (f *seededFleet) failf(format string, args ...any) {
	f.w.t.Helper()
	policy, _ := model.EncodeDeployment(model.Deployment{Rollout: &f.now.policy})
	f.w.t.Errorf("%s\ncut off: %v\nstatus: %+v\npolicy: %s", fmt.Sprintf(format, args...), f.cut, f.w.deployment().RolloutStatus, policy)
}

func (f *seededFleet) release(image string, policy *model.Rollout) {
	f.mu.Lock()
	f.now = seededRelease{image: image, sent: map[string]time.Time{}, okay: map[string]bool{}, lost: map[string]bool{}, excused: map[string]bool{}}
	if policy != nil {
		f.now.policy = *policy
	}
	f.mu.Unlock()
	d := cartOf(image, f.names...)
	d.Rollout = policy
	f.w.put(d)
}

func (f *seededFleet) edit(change func(*model.Rollout)) {
	d := f.w.deployment()
	d.ChangeRollout(change)
	f.w.put(d)
}

func (f *seededFleet) approve() {
	f.mu.Lock()
	f.now.approved = true
	f.mu.Unlock()
	revisions := f.w.revisions()
	f.edit(func(r *model.Rollout) { r.Approved = revisions[len(revisions)-1].Approval() })
}

// undo stores what the API's rollback stores.
func (f *seededFleet) undo() {
	d, good := f.w.deployment(), revisionHistory{revisions: f.w.revisions()}.good()
	back := good.Deployment.WithPolicyOf(&d)
	back.MarkReturn(good.Revision)
	f.w.put(back)
}

// connect cuts a cluster off, or lets it return.
func (f *seededFleet) connect(name string, online bool) {
	faults := sim.Faults{Units: []sim.UnitFault{{Image: "stuck:*", Condition: "Pending"}, {Image: "*", TimeToRunning: sim.Duration(seededStart)}}}
	f.mu.Lock()
	f.cut[name] = !online
	if _, sent := f.now.sent[name]; sent && !online {
		f.now.lost[name] = true
	}
	f.mu.Unlock()
	if !online {
		faults.Status = 503
	}
	f.w.sims[name].SetFaults(faults)
	if online && f.offline[name] {
		f.offline[name] = false
		f.w.healthy(name)
	}
}

// elect replaces the leader with one that has nothing in memory.
func (f *seededFleet) elect() {
	if f.stop != nil {
		f.stop()
	}
	f.term++
	d := f.w.dispatcher(metrics.NewSet())
	d.deps.Fleet = f
	f.w.store.term.Store(f.term)
	f.stop = f.w.start(d, f.term)
}

func (f *seededFleet) Concurrency(string) int { return 4 }

func (f *seededFleet) Client(name string) (crm.Client, bool) {
	client, known := within{f.w}.Client(name)
	return seededClient{Client: client, fleet: f, name: name}, known
}

// seededClient shows the calls of one cluster to the judge, and answers those of the check.
type seededClient struct {
	crm.Client
	crm.Pods // the dispatcher opens no shard here
	fleet    *seededFleet
	name     string
}

func (c seededClient) Deploy(ctx context.Context, from crm.Origin, unit model.DeploymentUnit) (model.CRMResponse, error) {
	c.fleet.judgeDeploy(c.name, *unit.Functions[0].ProvisionConfig.ContainerImage)
	return c.Client.Deploy(ctx, from, unit)
}

func (c seededClient) RunningGrid(_ context.Context, id string) (model.RunningGrid, error) {
	return model.RunningGrid{Pod: id, Collections: []model.GridCollection{{Methods: map[string]model.GridMethod{"add": {Stateless: true}}}}}, nil
}

func (c seededClient) Invoke(_ context.Context, grid model.RunningGrid, _ string, _ model.Call) (model.CallResult, error) {
	f := c.fleet
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, unit := range f.w.sims[c.name].Units() {
		switch image := *unit.Unit.Functions[0].ProvisionConfig.ContainerImage; {
		case f.cut[c.name], unit.Unit.ID != grid.Pod:
		case strings.HasPrefix(image, "throws"):
			return model.CallResult{Status: model.CallAppError}, nil
		default:
			f.now.okay[c.name] = f.now.okay[c.name] || image == f.now.image
			return model.CallResult{Status: model.CallOkay}, nil
		}
	}
	return model.CallResult{}, errors.New("the data grid does not answer")
}
