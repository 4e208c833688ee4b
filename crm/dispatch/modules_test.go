package dispatch

import (
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// moduleWorld is a world on a platform, with a server for modules. A shard compiles for compileTime,
// which only the test lets pass.
type moduleWorld struct {
	*world
	platform *sim.Platform
	// server is the URL of the modules.
	server string
	// missing holds the names of the modules that the server lacks.
	missing sync.Map
	// failures is how many of the next downloads fail.
	failures atomic.Int64
	skipped  atomic.Int64
	stop     func()
}

const compileTime = 1000 * time.Second // of the real clock

func newModuleWorld(t *testing.T, access bool) *moduleWorld {
	t.Helper()
	m := &moduleWorld{}
	modules := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, missing := m.missing.Load(r.URL.Path[1:]); missing {
			http.NotFound(w, r)
			return
		}
		if m.failures.Add(-1) >= 0 {
			http.NotFound(w, r)
			return
		}
		_, _ = io.WriteString(w, "\x00asm\x0d\x00\x01\x00")
	})
	m.world = newWorld(t, onPlatform(new(*sim.Platform), access), func(w *world, sims map[string]*sim.Config) {
		w.cfg.WatchedPollInterval = w.cfg.SettledPollInterval // the tests check what repeated looks do
		m.platform = sim.NewPlatform(sim.PlatformConfig{
			SecondLength: 10 * time.Millisecond, Delays: sim.PlatformDelays{Compile: 100 * compileTime},
			Now: func() time.Time { return time.Now().Add(time.Duration(m.skipped.Load())) },
		})
		for _, cfg := range sims {
			cfg.Platform = m.platform
		}
	})
	m.server = m.network.Serve(t, modules)
	m.healthy("a", "b")
	m.stop = m.lead(1)
	return m
}

// use gives the function of a package a module, and stores the package.
func (m *moduleWorld) use(p model.Package, module string) {
	m.t.Helper()
	p.Functions[0].FunctionType = model.FunctionWASM
	p.Functions[0].ProvisionConfig = &model.ProvisionConfig{WasmModuleURL: new(m.server + "/" + module)}
	m.putPackage(p)
}

// unitWith waits for a unit in a cluster that has a phase and a text in its message.
func (m *moduleWorld) unitWith(cluster string, phase model.UnitPhase, text string) (unit model.UnitStatus) {
	m.t.Helper()
	until(m.t, "a unit in "+cluster+" is "+string(phase)+": "+text, func() bool {
		s, _ := m.situation("cart")
		return slices.ContainsFunc(plan.UnitsIn(s.Units, cluster), func(u model.UnitStatus) bool {
			unit = u
			return u.Phase == phase && strings.Contains(u.Message, text)
		})
	})
	return unit
}

// compiles waits until a unit says that it compiles, and lets one shard finish.
func (m *moduleWorld) compiles(cluster, shards string) {
	m.t.Helper()
	m.unitWith(cluster, model.UnitDeploying, "its data grid downloads or compiles modules: "+shards+" shards are open")
	m.skipped.Add(int64(compileTime))
}

// finishes lets every compilation in a cluster end, until its only unit runs. A process that
// began while its module was missing may compile in vain.
func (m *moduleWorld) finishes(cluster string) {
	m.t.Helper()
	until(m.t, "the unit in "+cluster+" runs", func() bool {
		s, _ := m.situation("cart")
		units := plan.UnitsIn(s.Units, cluster)
		if slices.ContainsFunc(units, func(u model.UnitStatus) bool { return u.Modules.State == model.ModulesCompiling }) {
			m.skipped.Add(int64(compileTime))
		}
		return len(units) == 1 && units[0].Phase == model.UnitRunning
	})
}

// answersAtOnce waits until cart runs. Then the first call must answer.
func (m *moduleWorld) answersAtOnce(module string) {
	m.t.Helper()
	m.finishes("a")
	m.running()
	if got, err := m.sims["a"].Gateway().Invoke(cartClass, "o1", "add"); err != nil || got.Image != m.server+"/"+module {
		m.t.Fatalf("the first call: got %+v, %v, want an answer of %s", got, err, module)
	}
}

func (m *moduleWorld) fails(cluster, module string) model.UnitStatus {
	m.t.Helper()
	return m.unitWith(cluster, model.UnitDown, "module "+m.server+"/"+module+" did not load: HTTP 404 Not Found;")
}

func (m *moduleWorld) kill(unit model.UnitStatus) {
	m.t.Helper()
	m.must(m.sims["a"].DeleteObject("pods", strings.Split(unit.GridPod, "/")[0]))
}

// calls counts the calls to cluster a that have a name and an object with a suffix.
func (m *moduleWorld) calls(name, suffix string) (n int) {
	for _, call := range m.sims["a"].Calls(0) {
		if call.Name == name && strings.HasSuffix(call.Object, suffix) {
			n++
		}
	}
	return n
}

// polled waits for many more status calls: enough for any backoff to end.
func (m *moduleWorld) polled() {
	m.t.Helper()
	before := m.calls("kube-list", "pods")
	until(m.t, "the unit is polled", func() bool { return m.calls("kube-list", "pods") > before+12 })
}

func inMemoryAndOnVolume(t *testing.T, test func(m *moduleWorld, p model.Package, onVolume bool)) {
	for name, p := range map[string]model.Package{"in memory": twoRoutes(""), "on a volume": persistent("")} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				test(newModuleWorld(t, true), p, p.Classes[0].IsPersistent())
			})
		})
	}
}

// Fault: A data grid is ready while it compiles, at first and after each restart.
// Expected: The unit runs only when a call answers. Each shard is progress for the rollout.
func TestRunningMeansThatItAnswers(t *testing.T) {
	t.Parallel()
	inMemoryAndOnVolume(t, func(m *moduleWorld, p model.Package, onVolume bool) {
		m.use(p, "v1")
		m.put(withGrid(model.ODGMDataSpec{PartitionCount: new(uint32(2))}, "a"))
		m.unitWith("a", model.UnitDeploying, "0 of 2")
		since := m.deployment().RolloutStatus.Since
		m.compiles("a", "0 of 2")
		m.unitWith("a", model.UnitDeploying, "1 of 2")
		if got := m.deployment().RolloutStatus.Since; !got.After(since) {
			m.t.Errorf("the deadline counts from %v, want that the open shard moves it", got)
		}
		m.compiles("a", "1 of 2")
		m.answersAtOnce("v1")
		reads := m.calls("kube-get", "/log")
		m.polled()
		if got := m.calls("kube-get", "/log"); got != reads || !onVolume && got != 1 {
			m.t.Errorf("the log was read %d times, then %d times, want once", reads, got)
		}
		for _, restart := range []func(model.UnitStatus){
			m.kill,
			func(u model.UnitStatus) { m.must(m.sims["a"].EvictGrid(u.ID)) },
			func(u model.UnitStatus) { m.must(m.sims["a"].CrashGrid(u.ID)) },
		} {
			restart(m.unitIn("a"))
			m.compiles("a", "0 of 2")
			m.compiles("a", "1 of 2")
			m.answersAtOnce("v1")
		}
		m.stop()
		if m.gate.failed["a"] != 0 {
			m.t.Errorf("the cluster counted as failing %d times", m.gate.failed["a"])
		}
	})
}

// Fault: A data grid takes too long to count its objects while it compiles.
// Expected: That proves nothing. The unit runs when reads show that its shards are open.
func TestSlowStatsProveNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newModuleWorld(t, true)
		m.sims["a"].SetFaults(sim.Faults{SlowStats: true})
		m.use(persistent(""), "v1")
		m.put(cart("a"))
		m.compiles("a", "0 of 1")
		m.answersAtOnce("v1")
	})
}

// Fault: The URL of a module gives 404, and the leader changes.
// Expected: The unit is down with URL and cause, and runs by itself once the module is there.
func TestMissingModuleHeals(t *testing.T) {
	t.Parallel()
	inMemoryAndOnVolume(t, func(m *moduleWorld, p model.Package, _ bool) {
		m.missing.Store("v1", true)
		m.use(p, "v1")
		m.put(cart("a"))
		contains(m.t, m.fails("a", "v1").Message, "the data grid restarts until it loads")
		m.stop()
		m.lead(2)
		until(m.t, "the pod was replaced twice", func() bool { return m.unitIn("a").Modules.Retries >= 2 })
		if slices.Contains(m.events("cart"), "DeploymentRunning") {
			m.t.Error("it counted as running")
		}
		m.missing.Clear()
		m.compiles("a", "0 of 1")
		m.answersAtOnce("v1")
		if blind := m.sims["a"].Gateway().UnreachableClasses(); len(blind) > 0 {
			m.t.Errorf("the gateway has lost %v", blind)
		}
	})
}

// Fault: A class with state has a wrong URL from the start, which its developer corrects.
// Expected: The correction does not wait for permission to lose objects.
func TestWrongURLIsCorrected(t *testing.T) {
	t.Parallel()
	inMemoryAndOnVolume(t, func(m *moduleWorld, p model.Package, _ bool) {
		m.missing.Store("typo", true)
		m.use(p, "typo")
		m.put(cart("a"))
		m.fails("a", "typo")
		m.use(p, "v1")
		m.compiles("a", "0 of 1")
		m.answersAtOnce("v1")
	})
}

// Fault: The new module of a rollout in waves is missing for a while.
// Expected: The rollout goes no further than the first cluster, and goes on once the module is there.
func TestMissingModuleHoldsARollout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newModuleWorld(t, true)
		m.use(shop(""), "v1")
		d := cart("a", "b")
		d.ODGM.ZenohMode = new("client") // gateways lose a class if a peer stops beside its successor
		d.Rollout = &model.Rollout{Strategy: model.RolloutWaves}
		m.put(d)
		m.unitWith("b", model.UnitDeploying, "0 of 1")
		m.compiles("a", "0 of 1")
		m.answersAtOnce("v1")
		old := m.unitIn("b")
		m.missing.Store("v2", true)
		m.use(shop(""), "v2")
		m.fails("a", "v2")
		m.polled()
		if got := m.unitIn("b"); got.ID != old.ID || got.Phase != model.UnitRunning {
			t.Fatalf("cluster b has %+v, want only its old unit", got)
		}
		m.missing.Clear()
		m.compiles("a", "0 of 1")
		m.finishes("a")
		m.finishes("b")
		m.answersAtOnce("v2")
	})
}

// Fault: The module is gone when the data grid of a unit that ran restarts.
// Expected: On a volume it heals with all objects. In memory the pod stays once somebody has
// written to it, and the unit names the remedy.
func TestModuleIsGoneAtARestart(t *testing.T) {
	t.Parallel()
	inMemoryAndOnVolume(t, func(m *moduleWorld, p model.Package, onVolume bool) {
		m.use(p, "v1")
		m.put(cart("a"))
		m.compiles("a", "0 of 1")
		m.answersAtOnce("v1")
		m.fill("a", volumeObjects)
		m.missing.Store("v1", true)
		m.stop()
		m.must(m.sims["a"].CrashGrid(m.unitIn("a").ID))
		if !onVolume {
			until(m.t, "a caller writes to the new process", func() bool {
				if response, err := (&http.Client{Transport: m.network.Transport()}).Get(m.sims["a"].URL() + "/api/v1/namespaces/a/pods"); err == nil { // the simulator downloads during a call
					_ = response.Body.Close()
				}
				return m.sims["a"].Gateway().Put(cartClass, "late", nil) == nil
			})
		}
		m.lead(2)
		down := m.fails("a", "v1")
		m.missing.Clear()
		if !onVolume {
			m.polled()
			contains(m.t, down.Message, "methods that fail: add, drop;")
			contains(m.t, down.Message, "oprc-pm objects export, run kubectl -n a delete pod "+strings.Split(down.GridPod, "/")[0])
			if m.calls("kube-delete", "") > 0 || !slices.Contains(m.events("cart"), "DataGridRestarted") {
				m.t.Fatalf("got events %v and %d deletions, want the restart told and no deletion", m.events("cart"), m.calls("kube-delete", ""))
			}
			m.kill(down)
		}
		m.compiles("a", "0 of 1")
		m.answersAtOnce("v1")
		if onVolume {
			m.hasAllObjects()
		}
	})
}

// Fault: After a power cut, a data grid in memory starts before its module can be downloaded.
// Expected: Nobody has written to it, so its pod is replaced and it answers again.
func TestEmptyDataGridHealsAfterAPowerCut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newModuleWorld(t, true)
		m.use(twoRoutes(""), "v1")
		m.put(cart("a"))
		m.compiles("a", "0 of 1")
		m.answersAtOnce("v1")
		m.missing.Store("v1", true)
		m.must(m.sims["a"].CrashGrid(m.unitIn("a").ID))
		m.fails("a", "v1")
		m.missing.Clear()
		m.compiles("a", "0 of 1")
		m.answersAtOnce("v1")
	})
}

// Fault: Only the first download fails, and it is that of the route which the CRM adds for a function.
// Expected: The unit runs, and keeps its pod.
func TestSpareRouteWithoutItsModule(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newModuleWorld(t, true)
		p := twoRoutes("")
		p.Functions[0].Key = "a-function" // the simulator tries the routes in the order of their names
		for i := range p.Classes[0].FunctionBindings {
			p.Classes[0].FunctionBindings[i].FunctionKey = p.Functions[0].Key
		}
		m.failures.Store(1)
		m.use(p, "v1")
		m.put(cart("a"))
		m.compiles("a", "0 of 1")
		m.answersAtOnce("v1")
		if got := m.calls("kube-delete", ""); got > 0 || m.failures.Load() >= 0 {
			t.Errorf("got %d deletions, want none after a download that failed", got)
		}
	})
}

// Fault: A class on a volume gets a new module, then one that is missing, then the first again.
// Expected: No object is lost.
func TestModulesChangeOnAVolume(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newModuleWorld(t, true)
		m.missing.Store("v3", true)
		for i, module := range []string{"v1", "v2", "v1", "v3", "v1"} {
			m.use(persistent(""), module)
			if i == 0 {
				m.put(cart("a"))
			}
			if module == "v3" {
				m.fails("a", module)
				continue
			}
			m.compiles("a", "0 of 1")
			m.answersAtOnce(module)
			if i == 0 {
				m.fill("a", volumeObjects)
			}
			m.hasAllObjects()
		}
	})
}

// Fault: Release 0.7 recorded a unit as running whose module did not load.
// Expected: The unit is down and names the remedy. Its pod stays.
func TestUpgradeRestartsNoPod(t *testing.T) {
	t.Parallel()
	inMemoryAndOnVolume(t, func(m *moduleWorld, p model.Package, onVolume bool) {
		m.use(p, "v1")
		m.put(cart("a"))
		m.compiles("a", "0 of 1")
		m.answersAtOnce("v1")
		m.missing.Store("v1", true)
		m.stop()
		unit := m.unitIn("a")
		m.must(m.sims["a"].CrashGrid(unit.ID))
		unit.Modules, unit.GridPod = model.UnitModules{}, strings.TrimSuffix(unit.GridPod, "0")+"1"
		m.apply(storage.RecordUnitStatus{Deployment: "cart", Generation: m.deployment().Generation, Put: []model.UnitStatus{unit}})
		m.lead(2)
		remedy := map[bool]string{false: "delete pod", true: "oprc-pm rollout restart"}[onVolume]
		contains(m.t, m.fails("a", "v1").Message, remedy)
		m.polled()
		if got := m.calls("kube-delete", ""); got > 0 {
			m.t.Errorf("got %d deletions, want none", got)
		}
	})
}

// Fault: Nothing can tell whether the modules loaded.
// Expected: The unit runs, and says why its modules are not verified.
func TestModulesThatCannotBeVerified(t *testing.T) {
	t.Parallel()
	for why, log := range map[string]string{"there is no access": "warn", "the right to get pods/log": "warn", "the data grid logs no warnings": "error"} {
		t.Run(why, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				m := newModuleWorld(t, why != "there is no access")
				if strings.Contains(why, "right") {
					m.sims["a"].SetFaults(sim.Faults{Volumes: "old-role"})
				}
				m.missing.Store("v1", true)
				m.use(twoRoutes(""), "v1")
				m.put(withGrid(model.ODGMDataSpec{Log: &log}, "a"))
				m.unitWith("a", model.UnitRunning, "its modules are not verified: "+why)
			})
		})
	}
}

func TestReplacementsBackOff(t *testing.T) {
	t.Parallel()
	r := (&Dispatcher{cfg: DefaultConfig()}).newRun(t.Context(), 1)
	for retries, wait := range map[uint32]time.Duration{0: 10 * time.Second, 2: 40 * time.Second, 100: 5 * time.Minute} {
		record := model.UnitStatus{UnitCall: model.UnitCall{Modules: model.UnitModules{State: model.ModulesFailed, GridPod: "p/0", DeadMethods: "all", NeverRan: true, Retries: retries}}}
		cache, now := &unitCache{}, time.Now()
		if r.replacementDue(cache, record, now) || r.replacementDue(cache, record, now.Add(wait-1)) || !r.replacementDue(cache, record, now.Add(wait)) {
			t.Errorf("after %d retries: want the next after %v", retries, wait)
		}
	}
}

// Fault: Kubernetes fails every port-forward, as it does when it can't reach a machine's kubelet.
// Expected: The unit waits for a while. Then it runs, and says that its modules are not verified.
func TestModulesBehindABrokenPortForward(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newModuleWorld(t, true)
		m.sims["a"].SetFaults(sim.Faults{Calls: []string{"kube-forward"}, Status: http.StatusServiceUnavailable})
		m.use(twoRoutes(""), "v1")
		m.put(cart("a"))
		m.unitWith("a", model.UnitRunning, "its modules are not verified: the Kubernetes API")
		if got := m.calls("kube-forward", ""); got < 2 {
			t.Errorf("got %d port-forwards, want that one failure decides nothing", got)
		}
	})
}

// Fault: A unit is older than its record, as after an adoption, and a module did not load. So it
// never counts as running, and its revision is given up.
// Expected: The unit stays, because it may hold objects.
func TestRollbackKeepsAUnitWhoseStartNobodySaw(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newModuleWorld(t, true)
		m.missing.Store("v1", true)
		m.use(twoRoutes(""), "v1")
		m.put(cart("a"))
		m.fails("a", "v1")
		m.stop()
		unit := m.unitIn("a")
		unit.Modules, unit.Phase, unit.Message = model.UnitModules{}, model.UnitDeploying, ""
		m.apply(storage.RecordUnitStatus{Deployment: "cart", Generation: m.deployment().Generation, Put: []model.UnitStatus{unit}})
		m.lead(2)
		m.unitWith("a", model.UnitDown, "delete pod")
		d := cart("a")
		d.Rollout = &model.Rollout{OnFailure: model.OnFailureRollback, ProgressDeadline: length("10ms")}
		m.put(d)
		until(t, "the revision is given up", func() bool { return m.deployment().RolloutStatus.Phase == model.RolloutRolledBack })
		if s, _ := m.situation("cart"); len(s.Units) != 1 || s.Units[0].Phase != model.UnitDown {
			t.Fatalf("got %+v, want the unit to stay", s.Units)
		}
	})
}
