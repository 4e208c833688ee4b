package main

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/relay"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/crm/status"
	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/memory"
)

// healthyProber says that every cluster answers.
type healthyProber struct{ relay.Prober }

func (healthyProber) View(string, model.ClusterHealth, time.Duration) model.ClusterHealth {
	return model.ClusterHealth{Status: model.ClusterHealthy}
}

// startWithoutLeader serves till at the site a. record stores a unit there, with the status that a leader would compute.
func startWithoutLeader(t *testing.T) (_ *shops, record func(model.UnitStatus)) {
	store := memory.New(fsm.NewMachine())
	known := inventory.New(store, slog.New(slog.DiscardHandler), metrics.NewSet())
	server := httpapi.New(httpapi.DefaultConfig(), httpapi.Deps{
		Store: store, Clusters: relay.NewClusters(known, healthyProber{}, func() time.Duration { return 0 }),
		NewMachine: func() storage.Machine { return fsm.NewMachine() },
	})
	listener, err := net.Listen("tcp", sim.Loopback)
	check(t, err)
	var parts sync.WaitGroup
	parts.Go(func() { _ = server.Serve(listener) }) // a failure shows in the next command
	parts.Go(func() { _ = known.Run(t.Context()) })
	t.Cleanup(func() {
		_ = server.Shutdown(context.Background())
		parts.Wait()
		_ = store.Close()
	})
	s := &shops{T: t, server: "http://" + listener.Addr().String()}
	s.run(cli.ExitOK, "create cluster a --url http://a.invalid")
	if status, body := sendYAML(t, http.MethodPut, s.server+"/api/v1/packages/shops?apply_deployments=true", tillFile); status != http.StatusCreated {
		t.Fatalf("got %d %s", status, body) // apply would need a planner
	}
	return s, func(u model.UnitStatus) {
		in := status.Input{
			Records: []model.UnitStatus{u}, Progress: &model.RolloutStatus{Phase: model.RolloutComplete, Generation: 1},
			Desired: status.Desired{Plan: plan.Plan{SiteSelection: "all", Units: []model.DeploymentUnit{{ID: u.ID, TargetCluster: "a"}}}},
			Known:   func(string) bool { return true }, Outage: func(string) *status.Outage { return nil },
			Site: func(string) rollout.Site { return rollout.Site{} }, Capabilities: func(string) plan.Capabilities { return plan.Capabilities{} },
		}
		in.Deployment.Generation = 1
		command := storage.RecordUnitStatus{Deployment: "till", Generation: 1, Put: in.Records, Observed: new(status.Observe(in))}
		_, err := store.Apply(t.Context(), storage.Request{Command: command})
		check(t, err)
		check(t, known.WaitFor(t.Context(), store.Status().AppliedIndex))
	}
}

func TestAllViewsShowOneVerdict(t *testing.T) {
	t.Parallel()
	s, record := startWithoutLeader(t)
	for _, c := range []struct {
		level, words string
		unit         model.UnitStatus
	}{
		{"Well", "", model.UnitStatus{}},
		{"Failing", "volume is full", model.UnitStatus{UnitProtection: model.UnitProtection{Disk: model.UnitDisk{Full: model.FullNow}}}},
		{"Failing", "volume was full", model.UnitStatus{UnitProtection: model.UnitProtection{Disk: model.UnitDisk{Full: model.FullEarlier}}}},
		{"Failing", "has not answered", model.UnitStatus{UnitProtection: model.UnitProtection{Disk: model.UnitDisk{GridHangs: true}, BackupFailure: "it is a lesser cause"}}},
		{"Failing", "fails the rollout", model.UnitStatus{UnitRollout: model.UnitRollout{FailsCheck: true}}},
		{"Failing", "no image", model.UnitStatus{Phase: model.UnitDeploying, UnitCall: model.UnitCall{Stuck: true, Message: "no image"}}},
		{"Failing", "it is lost", model.UnitStatus{Phase: model.UnitPending, UnitRollout: model.UnitRollout{Trouble: "it is lost"}}},
		{"Failing", "it compiles; before that, out of memory", model.UnitStatus{
			Phase: model.UnitDeploying, UnitCall: model.UnitCall{Served: true, Message: "it compiles"}, UnitRollout: model.UnitRollout{Trouble: "out of memory"},
		}},
		{"Failing", "ping fails", model.UnitStatus{UnitRollout: model.UnitRollout{CheckFailure: model.CheckFailure{Message: "ping fails"}}}},
		{"Failing", "no route", model.UnitStatus{UnitCall: model.UnitCall{GatewayFailure: "no route"}}},
		{"Warning", "empty volume", model.UnitStatus{UnitProtection: model.UnitProtection{StartedEmpty: true}}},
		{"Warning", "without its guard", model.UnitStatus{UnitProtection: model.UnitProtection{Disk: model.UnitDisk{Reason: model.ReasonGuardDropped, Message: "no image"}}}},
		{"Warning", "lacks publication", model.UnitStatus{UnitProtection: model.UnitProtection{Delivery: model.DeliveryTrouble{Stuck: true}}}},
		{"Warning", "no bucket", model.UnitStatus{UnitProtection: model.UnitProtection{BackupFailure: "no bucket"}}},
		{"Warning", "lose an update", model.UnitStatus{UnitCall: model.UnitCall{Reason: model.ReasonCallsOverlap, Message: "calls can lose an update"}}},
		{"Warning", "timed out", model.UnitStatus{UnitCall: model.UnitCall{LastError: "timed out"}}},
		{"Warning", "is older", model.UnitStatus{UnitProtection: model.UnitProtection{NotBackedUp: model.ReasonBackupNotSet}}},
		{"Warning", "the nodes have", model.UnitStatus{UnitProtection: model.UnitProtection{NotBackedUp: model.ReasonNoBackupDestination}}},
		{"Warning", "not all nodes", model.UnitStatus{UnitProtection: model.UnitProtection{NotBackedUp: model.ReasonDestinationNotShared}}},
		{"Warning", "could not get", model.UnitStatus{UnitStorage: model.UnitStorage{LacksVolume: true}}},
		{"Warning", "its data grid", model.UnitStatus{UnitProtection: model.UnitProtection{NotBackedUp: model.ReasonBackupNeedsGuard}}},
	} {
		u := c.unit
		u.ID, u.CRMID, u.DeploymentKey, u.Cluster = "u", "u", "till", "a"
		if u.Phase == "" {
			u.Phase = model.UnitRunning
		}
		record(u)
		view := func(line string) string { return strings.Join(strings.Fields(s.run(cli.ExitOK, line)), " ") }
		contains(t, view("get units -o json"), `"level": "`+c.level+`"`, c.words)
		contains(t, view("describe site a"), "till "+c.level, c.words)
		contains(t, view("get units"), c.words)
		contains(t, view("tree till"), c.words, map[string]string{"Warning": "unit u: WARNING"}[c.level])
		for line, mark := range map[string]string{"get units": "(failing)", "get sites": "Healthy,failing", "get deployments": "1 failing"} {
			if got := view(line); strings.Contains(got, mark) != (c.level == "Failing") {
				t.Errorf("%s, %s: %s says %s", c.level, c.words, line, got)
			}
		}
	}
}

// Fault: The check begins to fail at one site, and then new prices arrive. Another site is offline.
// Expected: The description of each site tells its own state, prices and backup, and nothing of the other.
func TestASiteTellsOfItself(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s, sites := startAgentSites(t, 2)
		s.release(cli.ExitOK, "1", "rollout: {check: {method: total}}")
		s.publish(cli.ExitOK, "prices --wait", priceList(3, 1))
		s.await("describe site s001", "till Well till:1 (revision 1) prices v1")
		sites[1].stop()
		<-time.After(10 * time.Minute)
		sites[0].SetFaults(sim.Faults{Units: []sim.UnitFault{{MethodsThrow: "no such price"}}})
		s.publish(cli.ExitOK, "prices", priceList(3, 2))
		<-time.After(time.Minute)
		describe := func(site string) string {
			return strings.Join(strings.Fields(s.run(cli.ExitOK, "describe site "+site)), " ")
		}
		contains(t, describe("s000"), "till Failing till:1 (revision 1) prices v2", " ago, ", "; run oprc-pm invoke till total --cluster s000")
		contains(t, describe("s001"), "till Offline till:1 (revision 1) prices v1 (lacks v2)")
		if got := describe("s001"); strings.Contains(got, "check fails") {
			t.Errorf("s001 tells of the other site: %s", got)
		}
	})
}
