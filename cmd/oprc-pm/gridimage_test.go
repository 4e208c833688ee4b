package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/sim"
)

const (
	restartIfDue = "rollout restart till --all-clusters --if-due"
	// crmImage is the image that a simulated CRM gives each data grid.
	crmImage  = "ghcr.io/pawissanutt/oaas-rs/odgm:latest"
	withCheck = "rollout: {check: {method: total}}"
)

// startOlderGrids runs till with one object at each site, on data grids whose image odgm:old is no longer the CRM's.
func startOlderGrids(t *testing.T, count int) (*shops, []*agentSite) {
	t.Helper()
	s, sites := startAgentSites(t, count)
	s.release(cli.ExitOK, "1", withCheck)
	oprc(t, s.server, "", "objects", "import", "till", "--all-clusters", "-f", tempFile(t, "o.jsonl", `{"id": "sale", "entries": {"n": 1}}`)).want(t, cli.ExitOK)
	for _, a := range sites {
		grid := regexp.MustCompile(`till-[\w-]+-odgm`).FindString(a.deployments())
		a.applyDeployment(grid, `{"spec": {"paused": false, "template": {"spec": {"containers": [{"name": "odgm", "image": "odgm:old"}]}}}}`)
		s.await("describe cluster "+a.cfg.Cluster, "till odgm:old")
	}
	s.run(cli.ExitOK, "rollout status till --wait")
	return s, sites
}

// wantGrid checks the image of a site's data grid, and that the class answers and has its object.
func (s *shops) wantGrid(site, image string) {
	s.Helper()
	contains(s.T, strings.Join(strings.Fields(s.run(cli.ExitOK, "describe cluster "+site)), " "), "RESTART till "+image)
	s.run(cli.ExitOK, "invoke till total --data 1 --cluster "+site)
	contains(s.T, s.run(cli.ExitOK, "objects list till --cluster "+site), "sale")
}

// Fault: the CRM has got an image for data grids that can't be pulled.
// Expected: a change in place, a new unit and a restore all keep the running image, and a restart stops nothing.
func TestOnlyARestartChangesTheImage(t *testing.T) { inBubble(t, testOnlyARestartChangesTheImage) }

func testOnlyARestartChangesTheImage(t *testing.T) {
	s, sites := startOlderGrids(t, 1)
	sites[0].SetFaults(sim.Faults{Images: []sim.ImageFault{{Image: crmImage, WaitingReason: "ImagePullBackOff"}}})
	s.release(cli.ExitOK, "2", withCheck)
	s.wantGrid("s000", "odgm:old")
	s.run(cli.ExitOK, "objects backups till --cluster s000 --now")
	s.run(cli.ExitOK, "objects restore till --cluster s000 --from-backup latest --yes")
	s.wantGrid("s000", "odgm:old")
	s.release(cli.ExitOK, "2", "odgm: {options: {a: b}}")
	s.wantGrid("s000", "odgm:old")
	s.await("get units -o wide", "due: "+crmImage)

	contains(t, s.run(cli.ExitFailure, restartIfDue), "keeps running as it is", "cannot be pulled")
	s.wantGrid("s000", "odgm:old")
	sites[0].keepsToTheRole()
}

// Fault: the new image of the data grids crashes.
// Expected: the first site gets its former image back, and no other site is touched. The mended image reaches all.
func TestADataGridGetsItsFormerImageBack(t *testing.T) {
	inBubble(t, testADataGridGetsItsFormerImageBack)
}

func testADataGridGetsItsFormerImageBack(t *testing.T) {
	s, sites := startOlderGrids(t, 3)
	sites[0].SetFaults(sim.Faults{Images: []sim.ImageFault{{Image: crmImage, WaitingReason: "CrashLoopBackOff"}}})
	contains(t, s.run(cli.ExitFailure, restartIfDue+" --wave 3"), "from before the new image", "serves with odgm:old again: container crashed", "not tried: s001,s002")
	s.wantGrid("s000", "odgm:old pm:1 failed with "+crmImage)
	s.wantGrid("s001", "odgm:old")

	sites[0].SetFaults(sim.Faults{})
	s.run(cli.ExitOK, restartIfDue+" --wave 3")
	for _, a := range sites {
		s.wantGrid(a.cfg.Cluster, crmImage)
		if all := a.deployments(); strings.Contains(all, "odgm:old") || strings.Contains(all, "pulls-for") {
			t.Errorf("a later crash could still go back, or the pull is left: %s", all)
		}
	}
	if out := s.run(cli.ExitOK, restartIfDue); strings.Count(out, "no restart is due") != 3 {
		t.Errorf("a second run: %s", out)
	}
	sites[0].keepsToTheRole()
}

// Fault: the first site fails its check already, and the second one begins to fail with its restart.
// Expected: the first proves nothing, so the second restarts alone, and stops the command and its next run.
func TestARestartStopsAtAFailedCheck(t *testing.T) { inBubble(t, testARestartStopsAtAFailedCheck) }

func testARestartStopsAtAFailedCheck(t *testing.T) {
	s, sites := startOlderGrids(t, 3)
	throws := sim.Faults{Units: []sim.UnitFault{{Image: "example.com/till:1", MethodsThrow: "it does not fit"}}}
	sites[0].SetFaults(throws)
	var errOut strings.Builder
	out := cli.WriterFunc(func(line []byte) (int, error) {
		if strings.Contains(string(line), "s001: its data grid has restarted") {
			sites[1].SetFaults(throws)
		}
		return len(line), nil
	})
	code := runOn(t.Context(), networkOf(t.Context()), strings.Fields(restartIfDue+" --wave 3"), strings.NewReader(""), out, &errOut, []string{"OPRC_SERVER=" + s.server})
	contains(t, result{code: code, err: errOut.String()}.want(t, cli.ExitFailure).err,
		"s000 fails its check total, as it did before", "s001: its check total fails since the restart", "it does not fit", "not tried: s002")
	contains(t, s.run(cli.ExitFailure, restartIfDue), "s002: not restarted, because every cluster that has been changed so far is failing: s000, s001")
	s.wantGrid("s002", "odgm:old")
}
