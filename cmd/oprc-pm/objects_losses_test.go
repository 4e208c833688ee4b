package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/internal/sim/platform"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

const mendLine = "objects restore till --cluster s000 --from-backup lost"

// verdict returns that of till at a site.
func (s *shops) verdict(site string) model.UnitVerdict {
	s.Helper()
	var units []model.UnitStatus
	check(s.T, json.Unmarshal([]byte(exchange(s.T, http.MethodGet, s.server+"/api/v1/clusters/"+site+"/units", "", "")), &units))
	if len(units) != 1 {
		return model.UnitVerdict{Level: model.VerdictChanging}
	}
	return units[0].Verdict()
}

// awaitVerdict waits for a reason, which is "" for a unit that is well.
func (s *shops) awaitVerdict(site, reason string) model.UnitVerdict {
	s.Helper()
	for begun := time.Now(); ; wait.For(s.Context(), 5*time.Second) {
		v := s.verdict(site)
		if v.Reason == reason && v.Level != model.VerdictChanging {
			return v
		}
		if time.Since(begun) > 10*time.Minute {
			s.Fatalf("got the verdict %+v, want the reason %q\n%s", v, reason, s.run(cli.ExitOK, "get events"))
		}
	}
}

// follow runs a command as the program has printed it, and answers its question with yes.
func (s *shops) follow(code int, command string) string {
	s.Helper()
	if command = strings.TrimPrefix(command, "oprc-pm "); strings.Contains(command, "--from-backup lost") {
		command += " --yes"
	}
	return s.run(code, command)
}

// losses returns the open ones of s000, the newest first.
func (s *shops) losses() (open []model.ObjectBackup) {
	s.Helper()
	check(s.T, json.Unmarshal([]byte(exchange(s.T, http.MethodGet, s.server+"/api/v1/deployments/till/backups?cluster=s000", "", "")), &open))
	return slices.DeleteFunc(open, func(b model.ObjectBackup) bool { return !b.IsOpenLoss() })
}

// mount gives the site another disk, or with nil an empty one, and waits until the data grid serves again.
func (a *agentSite) mount(image platform.DiskImage) {
	a.MountDisk(image)
	wait.For(a.t.Context(), time.Minute)
}

func (a *agentSite) copyDisk() platform.DiskImage {
	defer wait.For(a.t.Context(), time.Minute)
	return a.CopyDisk()
}

func (a *agentSite) put(id, value string) {
	a.t.Helper()
	check(a.t, a.Gateway().Put(tillClass, id, []byte(value)))
}

// Fault: A shop sells on an empty disk. One object has an entry of each disk.
// Expected: All views print the same command. That keeps the sales of both disks without a restart, and can be repeated.
func TestAdviceForObjectsLost(t *testing.T) { inBubble(t, testAdviceForObjectsLost) }

func testAdviceForObjectsLost(t *testing.T) {
	s, a := startCollecting(t)
	takings := a.Gateway().Shard(tillClass, 0)
	check(t, takings.ModuleSet("day", "first", []byte("1")))
	a.sell(1, 2)
	a.mount(nil)
	takings = a.Gateway().Shard(tillClass, 0)
	check(t, takings.ModuleSet("day", "second", []byte("2")))
	a.sell(3)
	v := s.awaitVerdict("s000", model.ReasonObjectsLost)
	equal(t, v.Next, "oprc-pm "+mendLine)
	for _, view := range []string{"get deployments", "describe deployment till", "describe site s000", "objects backups till", "get events -o json"} {
		contains(t, s.run(cli.ExitOK, view), v.Next)
	}
	contains(t, s.run(cli.ExitUsage, mendLine), "reaches until", "known again from", "nothing was restored")
	contains(t, s.follow(cli.ExitOK, v.Next), "the missing entries of 3 objects", "recovered: backup")
	s.wantReceipts("", "r-1 r-2 r-3")
	contains(t, s.run(cli.ExitOK, "objects export till --cluster s000"), `{"first":1,"second":2}`) // the same shard still serves
	_, err := takings.ModuleGet("day", "first")
	check(t, err)
	s.awaitVerdict("s000", "")
	contains(t, s.run(cli.ExitOK, mendLine), "s000 has no open loss")
	s.wantReceipts("--from-backup latest", "r-1 r-2 r-3")
	a.keepsToTheRole()
}

// Fault: A disk dies, the next one after a sale, and a third one after it has only got its prices. The fourth dies just
// after the mend.
// Expected: There are two losses. The newest is restored, and the other imported. The last death loses nothing either.
func TestSeveralDisksDie(t *testing.T) { inBubble(t, testSeveralDisksDie) }

func testSeveralDisksDie(t *testing.T) {
	s, a := startCollecting(t)
	s.publish(cli.ExitOK, "prices --yes --wait", priceList(3, 100))
	a.sell(1, 2)
	a.mount(nil)
	a.sell(3)
	for range 2 {
		a.mount(nil)
		a.sell()
	}
	if got := s.losses(); len(got) != 2 {
		t.Fatalf("got the losses %+v, want two", got)
	}
	contains(t, s.follow(cli.ExitOK, mendLine), "by a restore, and got the missing entries of 2 objects")
	s.wantReceipts("", "r-1 r-2 r-3")
	a.mount(nil)
	s.awaitVerdict("s000", model.ReasonObjectsLost)
	s.follow(cli.ExitOK, mendLine)
	s.wantReceipts("", "r-1 r-2 r-3")
	s.awaitVerdict("s000", "")
}

// Fault: A disk is missing while the shop sells. It returns with a sale and a count that it has not sent.
// Expected: Its loss closes by itself, and the loss that stays is that of the empty disk.
func TestAMissingDiskReturns(t *testing.T) { inBubble(t, testAMissingDiskReturns) }

func testAMissingDiskReturns(t *testing.T) {
	s, a := startCollecting(t)
	a.put("count", "2")
	a.sell(1, 2)
	a.stop()
	a.put("count", "3")
	a.sell(3)
	disk := a.copyDisk()
	a.mount(nil)
	a.start()
	a.sell(4)
	s.awaitVerdict("s000", model.ReasonObjectsLost)
	a.mount(disk)
	a.sell()
	if got := s.losses(); len(got) != 1 || got[0].Objects != 1 {
		t.Fatalf("got the losses %+v, want that of one sale", got)
	}
	contains(t, s.follow(cli.ExitOK, mendLine), "the missing entries of 1 object")
	s.wantReceipts("", "r-1 r-2 r-3 r-4")
	s.awaitVerdict("s000", "")
}

// Fault: The missing disk returns only after a restore has set its claim aside. A later restore needs that claim's name.
// Expected: It saves the claim again, and the unsent sale becomes a loss.
func TestADiskReturnsUnderAReplacedClaim(t *testing.T) {
	inBubble(t, testADiskReturnsUnderAReplacedClaim)
}

func testADiskReturnsUnderAReplacedClaim(t *testing.T) {
	s, a := startCollecting(t)
	a.sell(1)
	a.stop()
	a.sell(2)
	missing := a.copyDisk()
	a.mount(nil)
	a.start()
	s.follow(cli.ExitOK, s.awaitVerdict("s000", model.ReasonObjectsLost).Next)
	both := a.copyDisk()
	for claim, files := range missing {
		both[claim] = files
	}
	a.mount(both)
	s.run(cli.ExitOK, "objects restore till --cluster s000 --from-backup latest --yes")
	s.follow(cli.ExitOK, s.awaitVerdict("s000", model.ReasonObjectsLost).Next)
	s.wantReceipts("", "r-1 r-2")
}

// Fault: A shop starts from an old image, and sells offline. Both sides have changed a counter, and the lost side has an
// id that no import can write.
// Expected: The receipts come back. The command names the rest, and its last lines work.
func TestAnOldImageHasConflicts(t *testing.T) { inBubble(t, testAnOldImageHasConflicts) }

func testAnOldImageHasConflicts(t *testing.T) {
	s, a := startCollecting(t)
	a.sell(1)
	image := a.copyDisk()
	a.put("counter", "7")
	check(t, a.Gateway().Shard(tillClass, 0).ModuleSet("Capital", "k", []byte("1")))
	a.sell(2)
	a.stop()
	a.mount(image)
	a.put("counter", "8")
	a.sell(3)
	a.start()
	said := s.follow(cli.ExitFailure, s.awaitVerdict("s000", model.ReasonObjectsLost).Next)
	contains(t, said, "2 conflicts", "counter, entry data: lost 7, and the site has 8", "Capital, entry k: lost 1, and no import can write")
	s.wantReceipts("", "r-1 r-2 r-3")
	equal(t, s.verdict("s000").Reason, model.ReasonObjectsLost)
	commands := regexp.MustCompile(`oprc-pm objects .*`).FindAllString(said, -1)
	if len(commands) != 2 {
		t.Fatalf("got %q, want two commands", said)
	}
	contains(t, s.follow(cli.ExitOK, commands[0]), `"id":"counter","entries":{"data":7}`)
	s.follow(cli.ExitOK, commands[1])
	s.awaitVerdict("s000", "")
	s.run(cli.ExitNotFound, "objects backups till --dismiss 20000101T000000Z-00000000")
	s.run(cli.ExitUsage, "objects backups till --dismiss=")
	s.run(cli.ExitUsage, "objects export till --cluster s000 --from-backup lost")
}

// Fault: Without changes, a disk dies twice. The first time, the operator types what the manual of release 0.13 said.
// Expected: That still works, and closes the loss. So does the new command, and an empty disk that had only prices leaves none.
func TestALossWithoutChanges(t *testing.T) { inBubble(t, testALossWithoutChanges) }

func testALossWithoutChanges(t *testing.T) {
	s, sites := startTills(t, 1)
	a := sites[0]
	s.publish(cli.ExitOK, "prices --yes --wait", priceList(3, 100))
	s.run(cli.ExitOK, "objects backups till --cluster s000 --now")
	a.mount(nil)
	s.await("get events", model.ReasonStartedEmpty)
	s.awaitVerdict("s000", "")

	a.sell(1)
	s.run(cli.ExitOK, "objects backups till --cluster s000 --now")
	a.mount(nil)
	a.sell(2)
	s.awaitVerdict("s000", model.ReasonObjectsLost)
	s.run(cli.ExitOK, "objects restore till --cluster s000 --from-backup latest --yes")
	a.sell()
	if got := s.losses(); len(got) != 1 || !got[0].Replaced {
		t.Fatalf("got the losses %+v, want that of the replaced objects", got)
	}
	s.run(cli.ExitOK, "objects import till --cluster s000 --from-backup replaced --prefix r-")
	s.awaitVerdict("s000", "")

	a.mount(nil)
	a.sell(3)
	s.follow(cli.ExitOK, s.awaitVerdict("s000", model.ReasonObjectsLost).Next)
	s.wantReceipts("", "r-1 r-2 r-3")
	s.awaitVerdict("s000", "")
}

// Fault: Twenty of 23 sites lose their disks, and half of those sell on. One of the others is offline.
// Expected: The printed command mends them all, and neither waits for the other sites nor touches them.
func TestOneCommandMendsAFleet(t *testing.T) { inBubble(t, testOneCommandMendsAFleet) }

func testOneCommandMendsAFleet(t *testing.T) {
	s, sites := startAgentSites(t, 23)
	s.feed(cli.ExitOK, "apply --wait", collectedTill)
	for _, a := range sites {
		a.put("r-1", "1")
	}
	wait.For(t.Context(), time.Minute+collectTime/2)
	for _, a := range sites[:20] {
		a.MountDisk(nil)
	}
	sites[22].stop()
	wait.For(t.Context(), time.Minute)
	for _, a := range sites[:10] {
		a.put("r-2", "2")
	}
	s.await("get deployments", "and 10 more")
	command := regexp.MustCompile(`oprc-pm objects .*`).FindString(s.run(cli.ExitOK, "get deployments"))
	contains(t, s.follow(cli.ExitOK, command), "that 20 clusters lost", "done in 23 of 23")
	for i, a := range sites[:20] {
		want := []string{"r-1", "r-2"}[:2-i/10]
		if got, err := a.Gateway().List(tillClass); !slices.Equal(got, want) {
			t.Errorf("%s has %v (%v), want %v", a.cfg.Cluster, got, err, want)
		}
		s.awaitVerdict(a.cfg.Cluster, "")
	}
	if got := strings.Count(exchange(t, http.MethodGet, s.server+"/api/v1/deployments/till/restores", "", ""), `"mends"`); got != 20 {
		t.Errorf("got %d mends, want 20", got)
	}
}

// newMachine replaces a site by a join with replace, and returns the new one before its agent starts.
func (s *shops) newMachine(old *agentSite) *agentSite {
	old.stop()
	wait.For(s.Context(), 10*time.Minute)
	a := &agentSite{Server: startSim(s.T, sim.Config{Name: "s000", Platform: sim.NewPlatform(sim.PlatformConfig{Seed: 2})}), t: s.T, kubeconfig: old.kubeconfig + "-new", cfg: old.cfg}
	check(s.T, a.WriteKubeconfig(a.kubeconfig))
	ticket := exchange(s.T, http.MethodPost, s.server+"/api/v1/clusters/s000/agent", "application/json", `{"replace": true}`)
	contains(s.T, ticket, `"restores":[{"deployment":"till","until":"`)
	a.cfg.Token, a.cfg.Dir, a.cfg.CRMAddr = agentToken.FindString(ticket), s.TempDir(), strings.TrimPrefix(a.GRPCURL(), "http://")
	a.applyAgent("pm:1")
	return a
}

// Fault: A shop gets a new machine, and its till sells as soon as it finds a price.
// Expected: The join is the only command. The first price comes with the receipts.
func TestANewMachineGetsItsObjectsFirst(t *testing.T) {
	inBubble(t, testANewMachineGetsItsObjectsFirst)
}

func testANewMachineGetsItsObjectsFirst(t *testing.T) {
	s, old := startCollecting(t)
	s.publish(cli.ExitOK, "prices --yes --wait", priceList(3, 100))
	old.sell(1, 2)
	a := s.newMachine(old)
	s.publish(cli.ExitOK, "prices --yes", priceList(3, 110))
	a.start()
	for begun := time.Now(); a.price("p0") == 0; wait.For(t.Context(), time.Second) {
		if time.Since(begun) > 5*time.Minute {
			t.Fatal(s.run(cli.ExitOK, "describe deployment till"))
		}
	}
	a.wantPrice("r-2", 2)
	contains(t, s.run(cli.ExitOK, "objects restore till --cluster s000"), "by a restore")
	s.awaitVerdict("s000", "")
	wait.For(t.Context(), collectTime)
	a.wantPrice("p0", 110)
	if got := s.verdict("s000"); got.Level != model.VerdictWell {
		t.Errorf("got %+v after the mend", got)
	}
}

// Fault: A site gets a new machine, on which the unit of a complete rollout takes long to start.
// Expected: rollout status --wait ends only when that unit runs.
func TestTheStatusWaitsForANewMachine(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s, old := startCollecting(t)
		old.sell(1)
		a := s.newMachine(old)
		a.SetFaults(sim.Faults{Volumes: platform.ClaimsNeverBind})
		a.start()
		s.awaitConnected(1) // the record may still say RUNNING
		s.run(cli.ExitUnavailable, "rollout status till --wait=1s")
		s.await("get deployments till", "DEPLOYING")
		s.run(cli.ExitUnavailable, "rollout status till --wait=5s")
		a.SetFaults(sim.Faults{})
		s.run(cli.ExitOK, "rollout status till --wait=20m")
	})
}

// Fault: The node needs longer than a request's usual timeout to list the backups, as with a distant bucket.
// Expected: The join waits for its answer.
func TestAJoinWaitsForASlowListing(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s, old := startCollecting(t)
		old.sell(1)
		old.stop()
		s.await("get clusters s000", model.ClusterUnhealthy)
		slow := proxyInBubble(t, s.server, func(_ http.ResponseWriter, r *http.Request) bool {
			return r.Method == http.MethodPost && !wait.For(r.Context(), model.MaxJoinListingTime-time.Second)
		})
		contains(t, commandsAt(t, slow)(cli.ExitOK, "", "clusters join s000 --replace --public-url "+s.server), "deployment/till gets its objects until")
	})
}

// Fault: A drained site gets a new machine.
// Expected: The join is refused until the drain has ended, because the drain would cancel the restore.
func TestAJoinPromisesADrainedSiteNothing(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s, old := startCollecting(t)
		old.sell(1)
		old.stop()
		s.await("get clusters s000", model.ClusterUnhealthy)
		s.run(cli.ExitOK, "drain s000")
		join := "clusters join s000 --replace --public-url " + s.server
		contains(t, s.run(cli.ExitConflict, join), "is being drained", "oprc-pm uncordon s000")
		s.run(cli.ExitOK, "uncordon s000")
		contains(t, s.run(cli.ExitOK, join), "deployment/till gets its objects until")
	})
}

// Fault: While a recovery waits for its offline site, somebody dismisses the loss.
// Expected: That is refused, and the objects come back.
func TestALossIsNotDismissedUnderItsRecovery(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s, a := startCollecting(t)
		a.sell(1)
		a.mount(nil)
		a.sell(2)
		s.awaitVerdict("s000", model.ReasonObjectsLost)
		a.stop()
		exchange(t, http.MethodPost, s.server+"/api/v1/deployments/till/restores?cluster=s000&backup=lost", "", "")
		wait.For(t.Context(), 5*time.Second)
		contains(t, s.run(cli.ExitConflict, "objects backups till --dismiss "+s.losses()[0].ID), "are being recovered", "--cancel")
		described, _, _ := strings.Cut(s.run(cli.ExitOK, "describe deployment till"), "Events:") // those tell the past
		if strings.Contains(described, "--from-backup lost") || !strings.Contains(described, "a recovery runs") {
			t.Errorf("the advice is not to wait for the recovery:\n%s", described)
		}
		a.start()
		contains(t, s.run(cli.ExitOK, "objects restore till --cluster s000"), "recovered: backup")
		s.wantReceipts("", "r-1 r-2")
	})
}

// Fault: A site is restored twice, so the name replaced no longer means the objects that the first restore replaced.
// Expected: The second restore names their backup, and so does a use of that name.
func TestASecondRestoreNamesWhatTheFirstReplaced(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s, a := startCollecting(t)
		a.sell(1)
		const restore = "objects restore till --cluster s000 --from-backup latest --yes"
		first := regexp.MustCompile(`replaced objects are in backup ([\w-]+)`).FindStringSubmatch(s.run(cli.ExitOK, restore))
		if first == nil {
			t.Fatal("the restore names no backup")
		}
		for _, command := range []string{restore, "objects export till --cluster s000 --from-backup replaced"} {
			contains(t, s.run(cli.ExitOK, command), "an earlier restore has replaced are in backup ", first[1])
		}
	})
}

// Fault: The new machine has no room for a second claim.
// Expected: The verdict says that the prices wait. Its command lets them go, and the loss stays open.
func TestAdviceForObjectRestoreStuck(t *testing.T) { inBubble(t, testAdviceForObjectRestoreStuck) }

func testAdviceForObjectRestoreStuck(t *testing.T) {
	s, old := startCollecting(t)
	s.publish(cli.ExitOK, "prices --yes --wait", priceList(3, 100))
	old.sell(1)
	a := s.newMachine(old)
	a.start()
	s.await("get events", model.ReasonStartedEmpty)
	a.SetFaults(sim.Faults{Volumes: platform.ClaimsNeverBind})
	v := s.awaitVerdict("s000", model.ReasonRestoreStuck)
	if a.wantPrice("p0", 0); !v.Fails() {
		t.Errorf("got %+v, want a failure", v)
	}
	contains(t, s.follow(cli.ExitOK, v.Next), "its losses stay open")
	s.awaitVerdict("s000", model.ReasonObjectsLost)
	waitFor(t, "the prices", func() error {
		if a.price("p0") != 100 {
			return fmt.Errorf("got the price %d", a.price("p0"))
		}
		return nil
	})
}
