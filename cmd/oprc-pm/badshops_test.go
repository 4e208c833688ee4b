package main

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/sim"
)

func (a *agentSite) refusePulls(images ...string) {
	var faults sim.Faults
	for _, image := range images {
		faults.Images = append(faults.Images, sim.ImageFault{Image: image, WaitingReason: "ImagePullBackOff"})
	}
	a.SetFaults(faults)
}

// crashTill makes the function of till crash at a site, in its first two releases.
func (s *shops) crashTill(a *agentSite) {
	s.Helper()
	a.SetFaults(sim.Faults{Images: []sim.ImageFault{
		{Image: "example.com/till:1", WaitingReason: "CrashLoopBackOff"}, {Image: "example.com/till:2", WaitingReason: "CrashLoopBackOff"},
	}})
	pods := a.URL() + "/api/v1/namespaces/" + a.cfg.Cluster + "/pods"
	var list struct {
		Items []struct{ Metadata struct{ Name string } }
	}
	check(s.T, json.Unmarshal([]byte(exchange(s.T, http.MethodGet, pods, "", "")), &list))
	for _, pod := range list.Items {
		if name := pod.Metadata.Name; strings.HasPrefix(name, "till-") && !strings.Contains(name, "odgm") {
			exchange(s.T, http.MethodDelete, pods+"/"+name, "", "")
		}
	}
	s.await("get units --cluster "+a.cfg.Cluster, "DOWN")
}

// Fault: of 30 shops, the first is down, and the second and the tenth can't pull.
// Expected: each command reaches the other 27 in one run, and names those three.
func TestThreeBadShopsStopNoOther(t *testing.T) { inBubble(t, testThreeBadShopsStopNoOther) }

func testThreeBadShopsStopNoOther(t *testing.T) {
	s, sites := startOlderGrids(t, 30)
	s.crashTill(sites[0])
	for _, a := range []*agentSite{sites[1], sites[9]} {
		a.refusePulls(crmImage, "pm:2", "example.com/till:2")
	}
	well := slices.Concat(sites[2:9], sites[10:])

	next := strings.Replace(tillFile, "till:1", "till:2", 1) + "    rollout: {check: {method: total}, on_failure: rollback, progress_deadline: 30s}\n"
	contains(t, s.feed(cli.ExitOK, "apply --wait=5m", next), "s000 is failing", "s001 is waiting: it keeps its version", "s009 is waiting: it keeps its version")
	for _, a := range well {
		contains(t, s.run(cli.ExitOK, "invoke till total --data 1 --cluster "+a.cfg.Cluster), "till:2")
	}

	contains(t, s.run(cli.ExitFailure, restartIfDue+" --wave 10 --wait=1m"), "done in 27 of 30 clusters", "failed: s000,s001,s009\n")
	for _, a := range well {
		s.wantGrid(a.cfg.Cluster, crmImage)
	}

	// The first shop's agent works, so it gets the image too.
	contains(t, s.run(cli.ExitFailure, upgradeAll), "cluster/s000 fails before its upgrade", "done in 28 of 30 clusters", "failed: s001,s009\n")
	for _, a := range well {
		a.wantAgent("pm:2")
	}
}

// Fault: three shops are down, and the fourth can pull only in a second run.
// Expected: they don't stop the first run. Nor do they stop the second, because their images work at the last shop.
func TestSickShopsStopNoRestart(t *testing.T) { inBubble(t, testSickShopsStopNoRestart) }

func testSickShopsStopNoRestart(t *testing.T) {
	s, sites := startOlderGrids(t, 5)
	for _, a := range sites[:3] {
		s.crashTill(a)
	}
	sites[3].refusePulls(crmImage)
	contains(t, s.run(cli.ExitFailure, restartIfDue+" --wait=1m"), "s000: it was not running before", "done in 1 of 5 clusters")
	sites[3].SetFaults(sim.Faults{})
	contains(t, s.run(cli.ExitOK, restartIfDue), "s000 fails: it is not running", "s003: its data grid has restarted")
}
