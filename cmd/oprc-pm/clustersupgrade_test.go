package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/internal/wait"
)

const upgradeAll = "clusters upgrade --all-clusters"

var watcherName = regexp.MustCompile(`oprc-pm-upgrade-\w+`)

func (a *agentSite) hasAgent(image string) bool {
	return regexp.MustCompile(`"image":"` + image + `"[^{}]*"name":"agent"`).MatchString(a.deployments())
}

// wantAgent also checks that nothing is left of an upgrade.
func (a *agentSite) wantAgent(image string) {
	a.t.Helper()
	if all := a.deployments(); !a.hasAgent(image) || watcherName.MatchString(all) {
		a.t.Errorf("%s: got %s, want only an agent with %s", a.cfg.Cluster, all, image)
	}
}

func (a *agentSite) awaitAgent(image string) {
	a.t.Helper()
	for begun := time.Now(); !a.hasAgent(image); <-time.After(time.Second) {
		if time.Since(begun) > 15*time.Minute {
			a.t.Fatalf("the agent has not got %s: %s", image, a.deployments())
		}
	}
}

func (a *agentSite) startWatcher() (stop func()) {
	name := watcherName.FindString(a.deployments())
	return a.runAside(func(ctx context.Context, n *kube.Namespace) { n.WatchUpgrade(ctx, name, a.cfg.Logger) })
}

// beginUpgrade returns a function that waits for the command, and one that is its ^C.
func (s *shops) beginUpgrade() (end func() result, interrupt func()) {
	ctx, cancel := context.WithCancel(s.Context())
	ended := make(chan result, 1)
	go func() {
		var out strings.Builder
		code := runOn(ctx, networkOf(s.Context()), strings.Fields(upgradeAll), strings.NewReader(""), &out, &out, []string{"OPRC_SERVER=" + s.server})
		ended <- result{code: code, out: out.String()}
	}()
	return func() result { return <-ended }, cancel
}

// Fault: A site comes back with an agent that is older than the previous release.
// Expected: The site gets no work and no call, its health names the cure, and that cure works.
func TestAnOutdatedAgentCanOnlyBeUpgraded(t *testing.T) {
	inBubble(t, testAnOutdatedAgentCanOnlyBeUpgraded)
}

func testAnOutdatedAgentCanOnlyBeUpgraded(t *testing.T) {
	s, sites := startTills(t, 1)
	a := sites[0]
	restartAs := func(version string) {
		a.stop()
		a.cfg.Version = version
		a.start()
	}
	restartAs("0.13.2")
	s.await("describe cluster s000", "too old for this release, so it can only be upgraded; run oprc-pm clusters upgrade")
	if r := oprc(t, s.server, "", "objects", "list", "till", "--cluster", "s000"); r.code == cli.ExitOK {
		t.Errorf("the objects were listed through an outdated agent: %s", r.out)
	}
	generations := func() string {
		return fmt.Sprint(regexp.MustCompile(`"generation":\d+`).FindAllString(a.deployments(), -1))
	}
	before := generations()
	s.run(cli.ExitOK, "delete deployment till --yes")
	wait.For(t.Context(), 5*time.Minute)
	if after := generations(); after != before {
		t.Errorf("the site's Deployments were changed through an outdated agent: %s became %s", before, after)
	}
	end, _ := s.beginUpgrade()
	a.awaitAgent("pm:2")
	restartAs("0.14.0-dev+f31d35e4")
	contains(t, end().want(t, cli.ExitOK).out, "cluster/s000 upgraded to pm:2")
	a.wantAgent("pm:2")
	s.awaitConnected(1)
	s.await("get deployments", "no deployments found")
}

// Fault: ten of 200 sites are offline during an upgrade.
// Expected: the command counts the others, and names the ten. The next run changes only those.
func TestAnUpgradeOfManyAgents(t *testing.T) { inBubble(t, testAnUpgradeOfManyAgents) }

func testAnUpgradeOfManyAgents(t *testing.T) {
	s, sites := startAgentSites(t, 200)
	for _, a := range sites[:10] {
		a.stop()
	}
	begun := time.Now()
	contains(t, s.run(cli.ExitUnavailable, upgradeAll), "190 agents to upgrade; 10 offline", "cluster/s010 upgraded to pm:2 (1 of 190); it had pm:1", "(190 of 190)",
		"done in 190 of 200 clusters", "offline: s000,s001,s002,s003,s004,s005,s006,s007,s008,s009", "have no priority")
	if took := time.Since(begun); took < 11*time.Minute || took > 22*time.Minute {
		t.Errorf("it took %v, want eleven waves of over a minute", took)
	}
	for _, a := range sites[:10] {
		a.wantAgent("pm:1")
		a.start()
	}
	s.awaitConnected(200)
	patches := sites[10].Counts()["kube-patch"]
	contains(t, s.run(cli.ExitOK, upgradeAll), "10 agents to upgrade; 0 offline", "(10 of 10)", "done in 200 of 200 clusters")
	if got := sites[10].Counts()["kube-patch"]; got != patches || got == 0 {
		t.Errorf("an upgraded site has got %d patches, and %d before the second run", got, patches)
	}
	for _, a := range sites {
		a.wantAgent("pm:2")
	}
}

// Fault: the new image is missing, crashes, or never shows that it could connect.
// Expected: no agent changes, and the command says why. It stops after three sites.
func TestABadImageReplacesNoAgent(t *testing.T) { inBubble(t, testABadImageReplacesNoAgent) }

func testABadImageReplacesNoAgent(t *testing.T) {
	s, sites := startAgentSites(t, 4)
	for why, fault := range map[string]sim.ImageFault{
		"cannot be pulled": {WaitingReason: "ImagePullBackOff"}, "crashed": {WaitingReason: "CrashLoopBackOff"}, "does not connect": {BootTime: sim.Duration(time.Hour)},
	} {
		fault.Image = "pm:2"
		for _, a := range sites {
			a.SetFaults(sim.Faults{Images: []sim.ImageFault{fault}})
		}
		contains(t, s.run(cli.ExitFailure, upgradeAll), "the agent was not changed", why, "3 well clusters have failed", "not tried: s003")
		for _, a := range sites {
			a.wantAgent("pm:1")
		}
	}
}

// Fault: the new image passes its proof, and then never connects as the agent. The watcher restarts meanwhile.
// Expected: the site goes back without the control plane, and the command says so.
func TestASiteGoesBackToItsFormerAgent(t *testing.T) { inBubble(t, testASiteGoesBackToItsFormerAgent) }

func testASiteGoesBackToItsFormerAgent(t *testing.T) {
	s, sites := startAgentSites(t, 2)
	a := sites[0]
	end, _ := s.beginUpgrade()
	a.awaitAgent("pm:2")
	a.stop()
	stopWatcher := a.startWatcher()
	<-time.After(2 * time.Minute)
	stopWatcher()
	a.startWatcher()
	a.awaitAgent("pm:1")
	a.start()
	contains(t, end().want(t, cli.ExitFailure).out, "went back to pm:1, because pm:2 was not confirmed", "not tried: s001")
	a.wantAgent("pm:1")
	sites[1].wantAgent("pm:1")
	a.keepsToTheRole()
}

// Fault: the command is interrupted between any two steps, and runs again at once or after the site has gone back.
// Expected: the second run finishes, and the watcher takes nothing back afterwards.
func TestASecondRunFinishesAnUpgrade(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ after, pause time.Duration }{{time.Second, 0}, {6 * time.Second, 0}, {6 * time.Second, 6 * time.Minute}, {30 * time.Second, 0}, {30 * time.Second, 11 * time.Minute}} {
		t.Run(fmt.Sprint(c.after, c.pause), func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				s, sites := startAgentSites(t, 1)
				end, interrupt := s.beginUpgrade()
				time.AfterFunc(c.after, interrupt)
				end().want(t, cli.ExitInterrupted)
				sites[0].startWatcher()
				<-time.After(c.pause)
				if out := s.run(cli.ExitOK, upgradeAll); strings.Contains(out, "went back") != (c.pause > 10*time.Minute) {
					t.Errorf("after a pause of %v: %s", c.pause, out)
				}
				<-time.After(11 * time.Minute)
				sites[0].wantAgent("pm:2")
			})
		})
	}
}

func TestGuardsGetOnlyAConfirmedImage(t *testing.T) { inBubble(t, testGuardsGetOnlyAConfirmedImage) }

func testGuardsGetOnlyAConfirmedImage(t *testing.T) {
	s, sites := startAgentSites(t, 1)
	s.release(cli.ExitOK, "1", "")
	end, interrupt := s.beginUpgrade()
	sites[0].awaitAgent("pm:2")
	interrupt()
	end()
	sites[0].stop()
	s.awaitConnected(0)
	sites[0].start()
	s.awaitConnected(1)
	contains(t, s.run(cli.ExitOK, restartIfDue), "no restart is due")
	s.run(cli.ExitOK, upgradeAll)
	<-time.After(2 * time.Minute) // the leader asks for the vitals once a minute
	s.await("describe cluster s000", "pm:1 due: pm:2")
	contains(t, s.run(cli.ExitOK, restartIfDue), "has restarted")
	contains(t, s.run(cli.ExitOK, restartIfDue), "no restart is due")
}

// Fault: three sites can't pull an image that the last site has already.
// Expected: that site counts as passed, so the command goes on.
func TestAnUpgradedAgentCountsAsPassed(t *testing.T) { inBubble(t, testAnUpgradedAgentCountsAsPassed) }

func testAnUpgradedAgentCountsAsPassed(t *testing.T) {
	s, sites := startAgentSites(t, 5)
	for _, a := range sites[:3] {
		a.refusePulls("pm:2")
	}
	sites[4].applyAgent("pm:2")
	contains(t, s.run(cli.ExitFailure, upgradeAll), "done in 2 of 5 clusters", "failed: s000,s001,s002\n")
	sites[3].wantAgent("pm:2")
}

// Fault: two agents are newer than agents.image. The image of one has no version in its name.
// Expected: only --image replaces them.
func TestNoAgentIsDowngradedUnasked(t *testing.T) { inBubble(t, testNoAgentIsDowngradedUnasked) }

func testNoAgentIsDowngradedUnasked(t *testing.T) {
	s, sites := startAgentSites(t, 3, func(c *config.Config) { c.Agents.Image = "pm:1.2.2" })
	sites[0].applyAgent("registry:5000/pm:v1.2.10")
	sites[1].applyAgent("pm:1.2.2-rc.1")
	sites[2].stop()
	s.awaitConnected(2)
	sites[2].cfg.Version = "1.3.0"
	sites[2].start()
	s.awaitConnected(3)
	contains(t, s.run(cli.ExitOK, upgradeAll), "s000 keeps registry:5000/pm:v1.2.10", "(1 of 1); it had pm:1.2.2-rc.1", "s002 keeps pm:1")
	contains(t, s.run(cli.ExitOK, upgradeAll+" --image pm:1.2.2"), "(1 of 2); it had registry:5000/pm:v1.2.10")
	sites[0].wantAgent("pm:1.2.2")
}

// Fault: a GitOps tool puts the former image of an agent back.
// Expected: that site fails without a second try, and the next one is upgraded.
func TestARevertedImageFailsItsSite(t *testing.T) { inBubble(t, testARevertedImageFailsItsSite) }

func testARevertedImageFailsItsSite(t *testing.T) {
	s, sites := startAgentSites(t, 2)
	end, _ := s.beginUpgrade()
	sites[0].awaitAgent("pm:2")
	sites[0].applyAgent("pm:1")
	contains(t, end().want(t, cli.ExitFailure).out, "has taken pm:2 from the agent again", "failed: s000\n")
	if all := sites[0].deployments(); !sites[0].hasAgent("pm:1") || strings.Contains(all, "candidate") {
		t.Errorf("got %s, want the former agent, and no watcher", all)
	}
	sites[1].wantAgent("pm:2")
	s.run(cli.ExitOK, upgradeAll)
	sites[0].wantAgent("pm:2")
}

// Fault: a LimitRange refuses a watcher that requests less than the agent.
// Expected: the watcher gets the agent's requests in place of its priority, and the upgrade succeeds.
func TestAWatcherFitsALimitRange(t *testing.T) { inBubble(t, testAWatcherFitsALimitRange) }

func testAWatcherFitsALimitRange(t *testing.T) {
	s, sites := startAgentSites(t, 1)
	a := sites[0]
	exchange(t, http.MethodPatch, a.deploymentsURL()+"/agent?fieldManager=admin", "application/apply-patch+yaml", `{"spec": {"template": {"spec": {
		"priorityClassName": "critical", "containers": [{"name": "agent", "resources": {"requests": {"memory": "64Mi"}}}]}}}}`)
	a.SetFaults(sim.Faults{Images: []sim.ImageFault{{Image: "pm:2", WaitingReason: "FailedCreate", Message: "minimum memory usage per Container is 64Mi"}}})
	<-time.After(time.Minute) // the agent's pod is replaced
	end, _ := s.beginUpgrade()
	waitFor(t, "two more containers with the agent's requests, and without its priority", func() error {
		if all := a.deployments(); strings.Count(all, `"requests":{"memory":"64Mi"}`) != 3 || strings.Count(all, `"critical"`) != 1 {
			return errors.New(all)
		}
		return nil
	})
	a.SetFaults(sim.Faults{})
	end().want(t, cli.ExitOK)
	a.wantAgent("pm:2")
}
