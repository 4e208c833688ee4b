//go:build !quick

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/dev/testetcd"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// drawnRules are the required terms of deployments. Each refers to an earlier deployment, so they have no cycles.
type drawnRules struct {
	keys []string
	// near and apart hold the other deployment by key. Apart is also known for the deployment that has no term itself.
	near, apart map[string]string
	file        strings.Builder
}

func drawRules(seed uint64, deployments int) *drawnRules {
	random, r := rand.New(rand.NewPCG(seed, 1)), &drawnRules{near: map[string]string{}, apart: map[string]string{}}
	r.file.WriteString("name: p\nfunctions: [{key: F, provision_config: {container_image: 'app:1'}}]\n" +
		"classes: [{key: C, function_bindings: [{name: f, function_key: F, stateless: true}]}]\ndeployments:\n")
	add := func(key, field, other string) {
		term := ""
		if field != "" {
			term = fmt.Sprintf(", %s: [{deployment: %s, required: true}]", field, other)
		}
		r.keys = append(r.keys, key)
		fmt.Fprintf(&r.file, "- {key: %s, class_key: C, failover: {enabled: true, toleration: 1s}, placement: {clusters: 1%s}}\n", key, term)
	}
	for i := range deployments / 2 {
		a, b := fmt.Sprintf("d%d-a", i), fmt.Sprintf("d%d-b", i)
		switch random.IntN(4) {
		case 0:
			add(a, "", "")
			add(b, "affinity", a)
			r.near[b] = a
		case 1:
			add(a, "", "")
			add(b, "anti_affinity", a)
			r.apart[a], r.apart[b] = b, a
		default:
			add(a, "anti_affinity", b)
			add(b, "anti_affinity", a)
			r.apart[a], r.apart[b] = b, a
		}
	}
	return r
}

// placementJudge replays the committed changes of units, and checks each new one against those before it.
type placementJudge struct {
	*drawnRules
	capacity map[string]int
	// units holds the keys of the deployments that have a unit, by cluster. ever also holds those that had one.
	units, ever map[string][]string
}

func (j *placementJudge) see(change client.Change) error {
	key, rest, _ := strings.Cut(change.Key, "/")
	cluster, _, _ := strings.Cut(rest, "/")
	there := j.units[cluster]
	unit, err := model.ParseUnit(change.Document)
	switch {
	case change.Type == storage.EventDelete, err == nil && unit.Phase == model.UnitDeleting:
		j.units[cluster] = slices.DeleteFunc(there, func(other string) bool { return other == key })
		return nil
	case err != nil, slices.Contains(there, key):
		return err
	case len(there) >= j.capacity[cluster]:
		return fmt.Errorf("%s is placed in %s, which already has its %d units", key, cluster, len(there))
	case slices.Contains(there, j.apart[key]):
		return fmt.Errorf("%s is placed in %s, beside %s", key, cluster, j.apart[key])
	case j.near[key] != "" && !slices.Contains(j.ever[cluster], j.near[key]): // the other may leave at any time
		return fmt.Errorf("%s is placed in %s, without %s", key, cluster, j.near[key])
	}
	j.units[cluster], j.ever[cluster] = append(there, key), append(j.ever[cluster], key)
	return nil
}

// Fault: Hundreds of deployments with required affinity terms are placed side by side in clusters with little room.
// Then one cluster is drained while another fails.
// Expected: No committed placement breaks a rule or a capacity, and all deployments move that have a place to go.
func TestPlacementRulesHoldUnderConcurrency(t *testing.T) {
	t.Parallel()
	for seed, driver := range []string{"raft", "etcd"} {
		t.Run(driver, func(t *testing.T) {
			environ := []string{"CRM_CLUSTERS_JSON={}"}
			if driver == "etcd" {
				environ = append(environ, "ETCD_ENDPOINTS="+testetcd.Start(t, 1).Endpoints()[0])
			}
			dir := t.TempDir()
			inBackground(t, environ, serverArgs(dir, "--storage", driver, "--config",
				tempFile(t, "node.yml", "crm: {health_check_interval: 200ms, failover: {max_evictions_per_minute: 100000}}"))...)
			playPlacementRules(t, awaitReady(t, dir), uint64(seed))
		})
	}
}

func playPlacementRules(t *testing.T, server string, seed uint64) {
	t.Helper()
	run := commandsAt(t, server)
	// The small clusters fill up. The large ones make sure that every pair has a place.
	judge := &placementJudge{drawnRules: drawRules(seed, 200), units: map[string][]string{}, ever: map[string][]string{},
		capacity: map[string]int{"drained": 30, "lost": 30, "small": 5, "tiny": 1, "large-1": 200, "large-2": 200}}
	sims := map[string]*sim.Server{}
	for name, capacity := range judge.capacity {
		sims[name] = startSim(t, sim.Config{Name: name})
		run(cli.ExitOK, "", fmt.Sprintf("create cluster %s --url %s --capacity %d --wait=1m", name, sims[name].URL(), capacity))
	}
	c, err := client.New(client.Config{Servers: []string{server}})
	if err != nil {
		t.Fatal(err)
	}
	_, meta, err := c.GetRaw(t.Context(), client.APIPath(client.Packages), nil)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	defer cancel()
	stream := c.Watch(ctx, meta.Index, storage.KindUnit)
	defer stream.Close()
	judgeUntil := func(what string, isDone func() bool) {
		t.Helper()
		for !isDone() {
			change, err := stream.Next()
			if err == nil {
				err = judge.see(change)
			}
			if err != nil {
				t.Fatalf("seed %d, until %s: %v", seed, what, err)
			}
		}
	}
	// A deployment that must run beside another has no place if the other's cluster is full.
	allIn := func(clusters ...string) func() bool {
		return func() bool {
			return !slices.ContainsFunc(judge.keys, func(key string) bool {
				return judge.near[key] == "" && !slices.ContainsFunc(clusters, func(c string) bool { return slices.Contains(judge.units[c], key) })
			})
		}
	}
	run(cli.ExitOK, judge.file.String(), "apply -f -")
	judgeUntil("all are placed", allIn("drained", "lost", "small", "tiny", "large-1", "large-2"))
	if len(judge.units["drained"]) == 0 || len(judge.units["lost"]) == 0 {
		t.Fatal("the clusters that are to be left have no units")
	}
	sims["lost"].SetFaults(sim.Faults{Refuse: true})
	run(cli.ExitOK, "", "drain drained")
	judgeUntil("all have moved", allIn("small", "tiny", "large-1", "large-2"))
}
