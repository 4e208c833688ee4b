package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/sim"
)

const (
	checksEachSite = "wave: 1, check: {method: ping}, on_failure: rollback"
	checksCanary   = "canary: [a], check: {method: ping}, on_failure: rollback"
)

// saysOnce fails unless the output has each text exactly once.
func saysOnce(t *testing.T, output string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if got := strings.Count(output, text); got != 1 {
			t.Errorf("got %q %d times, want once, in\n%s", text, got, output)
		}
	}
}

// applyStore applies storeFile, and does not wait.
func (s *shops) applyStore(tags, rollout string) {
	s.Helper()
	oprc(s.T, s.server, storeFile(tags, rollout), "apply", "-f", "-").want(s.T, cli.ExitOK)
}

// Fault: One apply releases two deployments with a canary. One passes there, and the other then fails its check.
// Expected: The command fails, and says that the first goes on. It asks for approvals only if both have passed.
func TestAnApprovalHidesNoFailure(t *testing.T) { inBubble(t, testAnApprovalHidesNoFailure) }

func testAnApprovalHidesNoFailure(t *testing.T) {
	s := startShops(t)
	s.releaseStore(cli.ExitOK, "1 1", checksCanary)
	saysOnce(t, s.releaseStore(cli.ExitFailure, "2 throws", checksCanary),
		"error: deployment/stock is being rolled back", "The rollout of deployment/cart is separate, and goes on", "the same rollout.group")
	s.run(cli.ExitOK, "rollout status stock --wait=10m")
	saysOnce(t, s.releaseStore(cli.ExitApproval, "3 3", checksCanary), "cart:3 (revision 3) has passed in a", "stock:3 (revision 4) has passed in a")
}

// Fault: A group's release has a new member that fails its check.
// Expected: Each command follows the whole group, and reports it once. The withdrawn member fails no later wait.
func TestAWaitFollowsAGroup(t *testing.T) { inBubble(t, testAWaitFollowsAGroup) }

func testAWaitFollowsAGroup(t *testing.T) {
	s, policy := startShops(t), "group: shop, "+checksEachSite
	s.releaseStore(cli.ExitOK, "1 1", checksEachSite)
	saysOnce(t, s.releaseStore(cli.ExitOK, "2 1", policy), "group shop (cart, stock) Complete: revision 3 runs in 3 of 3 sites") // 2 is the baseline

	s.applyStore("3 1", policy)
	saysOnce(t, s.run(cli.ExitOK, "rollout status stock --wait=10m"), "group shop (cart, stock) Complete: revision 4 runs in 3 of 3 clusters")

	out := s.releaseStore(cli.ExitFailure, "3 1 throws", policy)
	saysOnce(t, out, "is being rolled back", "error: group shop (cart, prices, stock) is being rolled back", "method ping of prices answered APP_ERROR (1 of")
	if strings.Contains(out, "goes on") {
		t.Errorf("no member goes on, but the output is\n%s", out)
	}
	s.run(cli.ExitOK, "rollout status prices --wait=10m")
	s.run(cli.ExitOK, "rollout resume prices --wait=10m")
	saysOnce(t, s.run(cli.ExitOK, "rollout status cart"), "Complete: revision 6 (", "deployment/prices: Planned is False (Withdrawn)")
	saysOnce(t, s.releaseStore(cli.ExitOK, "3 1 1", policy), "Complete: revision 7 runs in 3 of 3 sites")
}

// Fault: A group waits for an approval, and the next release changes only its second member. Then it waits for a window.
// Expected: The earlier status does not end the wait.
func TestAGroupAsksForOneApproval(t *testing.T) { inBubble(t, testAGroupAsksForOneApproval) }

func testAGroupAsksForOneApproval(t *testing.T) {
	s, policy := startShops(t), "group: shop, "+checksCanary
	first := s.startGroup(checksCanary)
	saysOnce(t, s.releaseStore(cli.ExitApproval, "2 2", policy), "To go on: ", "Sites of cart, stock: ", fmt.Sprintf("cart:2, stock:2 (revision %d) has passed in a", first+1))
	saysOnce(t, s.releaseStore(cli.ExitApproval, "2 3", policy), "To go on: ", fmt.Sprintf("stock:3 (revision %d) has passed in a", first+2))
	saysOnce(t, s.run(cli.ExitApproval, "rollout status stock --wait"), fmt.Sprint("To go on: oprc-pm rollout resume stock --revision ", first+2))

	r := oprc(t, s.server, "", "clusters", "window", time.Now().AddDate(0, 0, 3).Format("Mon")+" 03:00-04:00 UTC", "--all-clusters")
	r.want(t, cli.ExitOK)
	saysOnce(t, s.releaseStore(cli.ExitUnavailable, "2 4", policy), "error: group shop (cart, stock) can't go on before the time to wait is up")
}

// Fault: The members of a group differ in their policies.
// Expected: The wait ends at once, and does not suggest a resume, which would not help.
func TestAWaitEndsIfMembersDisagree(t *testing.T) { inBubble(t, testAWaitEndsIfMembersDisagree) }

func testAWaitEndsIfMembersDisagree(t *testing.T) {
	s := startShops(t)
	s.startGroup("wave: 1")
	file := strings.Replace(storeFile("2 1", "group: shop, wave: 1"), "wave: 1", "wave: 2", 1)
	out := oprc(t, s.server, file, "apply", "-f", "-", "--wait=10m").want(t, cli.ExitFailure).err
	saysOnce(t, out, "error: the rollout of group shop (cart, stock) is paused: deployments cart and stock differ in rollout.wave")
	if out += s.run(cli.ExitFailure, "rollout status stock --wait"); strings.Contains(out, "rollout resume") {
		t.Errorf("the output suggests a resume:\n%s", out)
	}
	saysOnce(t, s.releaseStore(cli.ExitOK, "2 1", "group: shop, wave: 1"), "(cart, stock) Complete: ")
}

// Fault: The new image of one member does not start, and the user follows the other member.
// Expected: The timeout names the member that fails, and why.
func TestATimeoutNamesTheFailingMember(t *testing.T) { inBubble(t, testATimeoutNamesTheFailingMember) }

func testATimeoutNamesTheFailingMember(t *testing.T) {
	s := startShops(t)
	s.startGroup("wave: 1")
	s.sites["a"].SetFaults(sim.Faults{Images: []sim.ImageFault{{Image: "example.com/stock:2", WaitingReason: "CrashLoopBackOff"}}})
	s.applyStore("1 2", "group: shop, wave: 1")
	// The wait is short, because the simulated CRM looks at a failing class 200 times a second.
	for _, verb := range []string{"status", "resume"} {
		_, why, _ := strings.Cut(s.run(cli.ExitUnavailable, "rollout "+verb+" cart --wait=5s"), "error: ")
		saysOnce(t, why, "group shop (cart, stock)", "deployment/stock: ", "container crashed")
	}
}
