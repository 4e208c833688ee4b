package dispatch

import (
	"fmt"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/dispatch/queue"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

// holdTurns keeps the leader from beginning calls, as other work would, until resume is called.
func (w *world) holdTurns() (resume func()) {
	s := w.leader().running().limiter
	s.AddFreeSlots(-w.cfg.CallSlots)
	return func() { s.AddFreeSlots(w.cfg.CallSlots) }
}

// Fault: A release waits in the leader's queue for longer than its deadline.
// Expected: It says that it is queued, and does not fail. Afterwards a cluster has the whole deadline, and no more.
func TestTheQueueCountsTowardNoDeadline(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, w *world) {
		w.sims["b"].SetFaults(sim.Faults{Condition: "Deploying"})
		w.lead(1)
		resume := w.holdTurns()
		d := cart()
		d.Placement = &model.Placement{Everywhere: true}
		w.put(d)
		want := func(after time.Duration, want string) {
			t.Helper()
			w.pass(after)
			d := w.deployment()
			if got := fmt.Sprint(d.RolloutStatus.Phase, "/", d.RolloutStatus.Cause, ": ", d.Sites()); got != want {
				t.Errorf("got %s (%s), want %s", got, d.RolloutStatus.Message, want)
			}
		}
		want(5*time.Second, "Progressing/Queued: 0 of 2 sites; 2 queued")
		want(time.Hour, "Progressing/Queued: 0 of 2 sites; 2 queued")
		contains(t, w.deployment().RolloutStatus.Message, "queued for 2 clusters")
		resume()
		want(9*time.Minute, "Progressing/: 1 of 2 sites; 1 changing")
		want(2*time.Minute, "Complete/: 1 of 2 sites; 1 failing")
	})
}

// Fault: The leader gets no processor nine tenths of the time, and a unit never runs.
// Expected: The deadline counts only the remaining tenth.
func TestLagCountsTowardNoDeadline(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, w *world) {
		began := time.Now()
		w.lag = func() time.Duration { return time.Since(began) / 10 * 9 }
		w.sims["a"].SetFaults(sim.Faults{Condition: "Deploying"})
		w.lead(1)
		w.put(cart("a"))
		for _, want := range []model.RolloutPhase{model.RolloutProgressing, model.RolloutFailed} {
			if w.pass(90 * time.Minute); w.deployment().RolloutStatus.Phase != want {
				t.Errorf("after %v: got %+v, want %s", time.Since(began), w.deployment().RolloutStatus, want)
			}
		}
	})
}

// Fault: A release is taken back while its calls wait in the queue.
// Expected: Its call is withdrawn, its deletion waits behind no release, and the old unit stays.
func TestAQueuedReleaseIsWithdrawn(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, w *world) {
		w.lead(1)
		w.put(cart("a"))
		w.running()
		before, resume := fmt.Sprint(w.unitsIn("a")), w.holdTurns()
		queued := func(image string) [queue.NumPriorities]int {
			w.putPackage(shop(image))
			w.pass(time.Minute)
			s := w.leader().running().limiter
			return [queue.NumPriorities]int{queue.PriorityRepair: s.Count(queue.PriorityRepair), queue.PriorityNew: s.Count(queue.PriorityNew)}
		}
		if got := queued("img:2"); got != [queue.NumPriorities]int{queue.PriorityNew: 1} {
			t.Errorf("the release: got queued calls %v", got)
		}
		if got := queued("img:1"); got != [queue.NumPriorities]int{queue.PriorityRepair: 1} {
			t.Errorf("the return: got queued calls %v", got)
		}
		resume()
		if w.running(); fmt.Sprint(w.unitsIn("a")) != before {
			t.Errorf("got units %v, want %v", w.unitsIn("a"), before)
		}
	})
}

// Fault: A site goes offline while a release to it waits in the queue, for longer than the deadline.
// Expected: Nothing is rolled back. The site gets the release when it returns, and all keep their objects.
func TestASiteGoesOfflineInTheQueue(t *testing.T) {
	withFleet(t, persistent("img:1"), func(t *testing.T, w *world) {
		w.lead(1)
		w.runWithObjects(atEdge("edge", &model.Rollout{Strategy: model.RolloutParallel, OnFailure: model.OnFailureRollback}))
		resume := w.holdTurns()
		w.putPackage(persistent("img:2"))
		w.settlesAt("DEPLOYING Progressing 0 of 3 sites; 3 queued")
		w.setOffline("c", true)
		w.pass(time.Hour)
		w.settlesAt("DEPLOYING Progressing 0 of 3 sites; 1 offline, 2 queued")
		resume()
		w.settlesAt("RUNNING Complete 2 of 3 sites; 1 offline")
		w.setOffline("c", false)
		w.settlesAt("RUNNING Complete 3 of 3 sites")
		w.haveOwnObjects("img:2", "a", "b", "c")
	})
}

// Fault: A release that fails its check waits in the queue for longer than the deadline, and the leader changes.
// Expected: It is rolled back for its check, and all sites serve the good version.
func TestABadReleaseInTheQueue(t *testing.T) {
	withFleet(t, persistent("img:1"), func(t *testing.T, w *world) {
		stop := w.lead(1)
		w.runWithObjects(atEdge("edge", failsAtFirstSite()))
		w.throwsIn("a")
		w.holdTurns()
		w.putPackage(persistent("img:bad"))
		w.pass(time.Hour)
		w.settlesAt("DEPLOYING Progressing 0 of 3 sites; 3 waiting") // the exam of the first site is what waits
		stop()
		w.lead(2)
		w.settlesAt("RUNNING Complete 3 of 3 sites")
		w.haveOwnObjects("img:1", "a", "b", "c")
		if got := w.countEvents("RolledBack"); got != 1 {
			t.Errorf("got %d rollbacks, want 1: %v", got, w.events("cart"))
		}
	})
}

// Fault: A user pauses a release whose only wave waits in the queue.
// Expected: The wave goes on, as the manual says.
func TestAPauseDoesNotHoldAQueuedWave(t *testing.T) {
	withSites(t, persistent("img:1"), func(t *testing.T, w *world) {
		w.runWithObjects(atEdge("edge", &model.Rollout{Strategy: model.RolloutParallel}))
		resume := w.holdTurns()
		w.putPackage(persistent("img:2"))
		w.settlesAt("DEPLOYING Progressing 0 of 3 sites; 3 queued")
		w.put(atEdge("edge", &model.Rollout{Strategy: model.RolloutParallel, Paused: true}))
		w.pass(time.Minute)
		resume()
		w.pass(5 * time.Minute)
		w.haveOwnObjects("img:2", "a", "b", "c")
	})
}

// Fault: A release to 1,000 sites fills the leader's queue.
// Expected: The first five reconciles, which the first site needs, take seconds. Later ones are rare while the queue lasts.
func TestThePauseOfAFleetGrowsSlowly(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, w *world) {
		w.lead(1)
		resume := w.holdTurns()
		d := cart()
		d.Placement = &model.Placement{Everywhere: true}
		w.put(d)
		w.pass(time.Second)
		r := w.leader().running()
		fleet := decision.Decision{Observed: model.DeploymentObserved{SiteSelection: "all"}, Units: make([]model.UnitStatus, 1000)}
		pauses := func(count int) (sum time.Duration) {
			for range count {
				r.pacer.pace("fleet", decision.Group{{}}, []decision.Decision{fleet})
				began := time.Now()
				for left := r.pacer.pauseLeft("fleet", false); left > 0; left = r.pacer.pauseLeft("fleet", false) {
					w.pass(left)
				}
				sum += time.Since(began)
			}
			return sum
		}
		if got := pauses(4); got > 7*time.Second {
			t.Errorf("got %v for the first four pauses, want at most 7s", got)
		}
		pauses(6)
		if got := pauses(2); got != 20*time.Second {
			t.Errorf("got %v for two later pauses, want 20s", got)
		}
		resume()
		w.pass(time.Minute)
		if got := pauses(1); got != time.Second {
			t.Errorf("got a pause of %v without a queue, want 1s", got)
		}
	}, withClusters("c", "d"), withTurns(1), withConfig(func(c *Config) { c.MinStatusWriteInterval = time.Second }))
}

// Fault: A release to 1,000 sites fills the leader's queue, and a user changes the deployment or its package.
// Expected: The leader acts on the change within a second, although other news waits for the end of the long pause.
func TestAUsersChangeEndsThePauseOfAFleet(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, w *world) {
		w.lead(1)
		defer w.holdTurns()()
		d := cart()
		d.Placement = &model.Placement{Everywhere: true}
		w.put(d)
		r := w.leader().running()
		fleet := decision.Decision{Observed: model.DeploymentObserved{SiteSelection: "all"}, Units: make([]model.UnitStatus, 1000)}
		for _, c := range []struct {
			name   string
			change func()
			wanted bool
		}{
			{"other news", func() { w.leader().QueueReconcile(d.Key) }, false},
			{"the deployment", func() { d.Rollout = &model.Rollout{OnFailure: model.OnFailureRollback}; w.put(d) }, true},
			{"other news after a change", func() { w.leader().QueueReconcile(d.Key) }, false},
			{"the package", func() { w.putPackage(shop("img:2")) }, true},
		} {
			w.pass(20 * time.Second)
			for range 10 {
				r.pacer.pace(d.Key, decision.Group{{Stored: decision.Stored{Deployment: d}}}, []decision.Decision{fleet})
			}
			before := r.metrics.reconciles.Get()
			c.change()
			w.pass(time.Second + time.Millisecond)
			if got := r.metrics.reconciles.Get() > before; got != c.wanted {
				t.Errorf("%s: got a reconcile within a second: %v, want %v", c.name, got, c.wanted)
			}
		}
	}, withClusters("c", "d"), withTurns(1), withConfig(func(c *Config) { c.MinStatusWriteInterval = time.Second }))
}

// Fault: The last calls of a release to 1,000 sites wait only for their own cluster, and many routine looks wait.
// Expected: The long pause ends within a second, so that the release does not wait for those looks.
func TestRoutineLooksDelayNoEndOfARelease(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, w *world) {
		w.lead(1)
		resume := w.holdTurns()
		r := w.leader().running()
		hung := make(chan struct{})
		defer close(hung)
		for range 100 { // most of them are parked, once their cluster hangs
			r.limiter.Submit(&queue.Ticket{Limit: queue.LimitKey{Cluster: "a"}, Priority: queue.PriorityInProgress, Call: func() { <-hung }})
		}
		for i := range 1000 {
			r.limiter.Submit(&queue.Ticket{Limit: queue.LimitKey{Cluster: fmt.Sprint(i)}, Priority: queue.PriorityRoutine, Call: func() { <-hung }})
		}
		fleet := decision.Decision{Observed: model.DeploymentObserved{SiteSelection: "all"}, Units: make([]model.UnitStatus, 1000)}
		for range 10 {
			r.pacer.pace("releasing", decision.Group{{}}, []decision.Decision{fleet})
			r.pacer.pace("resting", decision.Group{{}}, []decision.Decision{fleet})
		}
		w.pass(2 * time.Second)
		if got := r.pacer.pauseLeft("releasing", true); got != time.Second {
			t.Errorf("got a wait of %v while a call of a release waits, want 1s", got)
		}
		resume()
		w.pass(5 * time.Second)
		if releasing, resting := r.pacer.pauseLeft("releasing", true), r.pacer.pauseLeft("resting", false); releasing > 0 || resting <= 0 {
			t.Errorf("got waits of %v with a release and %v without, want only the second", releasing, resting)
		}
	}, withTurns(1), withConfig(func(c *Config) { c.MinStatusWriteInterval = time.Second }))
}
