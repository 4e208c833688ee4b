package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/internal/sim/platform"
	"github.com/oprc/oprc-pm/model"
)

// storeFile returns package store, with the first of the persistent classes cart, stock and prices. It has one for each
// tag, and their deployments have these settings in rollout.
func storeFile(tags, rollout string) string {
	var classes, functions, deployments string
	for i, tag := range strings.Fields(tags) {
		key := []string{"cart", "stock", "prices"}[i]
		classes += fmt.Sprintf("  - {key: %s, state_spec: {persistent: true}, function_bindings: [{name: add, function_key: %[1]s}, {name: ping, function_key: %[1]s, stateless: true}]}\n", key)
		functions += fmt.Sprintf("  - {key: %s, provision_config: {container_image: 'example.com/%[1]s:%s'}}\n", key, tag)
		deployments += fmt.Sprintf("  - {key: %s, class_key: %[1]s, placement: {everywhere: true, selector: {tier: edge}}, backup: {interval: 24h, before_change: true}, rollout: {%s}}\n", key, rollout)
	}
	return "name: store\nclasses:\n" + classes + "functions:\n" + functions + "deployments:\n" + deployments
}

// releaseStore applies storeFile, and waits.
func (s *shops) releaseStore(code int, tags, rollout string) string {
	s.Helper()
	r := oprc(s.T, s.server, storeFile(tags, rollout), "apply", "-f", "-", "--wait=10m").want(s.T, code)
	return r.out + r.err
}

// startGroup runs version 1 of cart and stock, which then join group shop. It returns the group's revision.
func (s *shops) startGroup(rollout string) uint64 {
	s.Helper()
	s.releaseStore(cli.ExitOK, "1 1", rollout)
	s.releaseStore(cli.ExitOK, "1 1", "group: shop, "+rollout)
	d, err := model.ParseDeployment([]byte(s.run(cli.ExitOK, "get deployment cart -o json")))
	if err != nil {
		s.Fatal(err)
	}
	return d.Revision
}

// objectsOfStore returns how many objects cart and stock have at each site, as in "1/1 2/2 2/2".
func (s *shops) objectsOfStore() string {
	s.Helper()
	var sites []string
	for _, site := range []string{"a", "b", "c"} {
		count := func(key string) int {
			return strings.Count(s.run(cli.ExitOK, "objects export "+key+" --cluster "+site), `{"id"`)
		}
		sites = append(sites, fmt.Sprintf("%d/%d", count("cart"), count("stock")))
	}
	return strings.Join(sites, " ")
}

// Fault: A release changes one of two members of a group, adds a third, and spoils the objects of the first two.
// Expected: An undo and one restore take it back. The restore leaves a cluster alone in which one of its checks fails.
func TestSeveralDeploymentsAreRestored(t *testing.T) { inBubble(t, testSeveralDeploymentsAreRestored) }

func testSeveralDeploymentsAreRestored(t *testing.T) {
	s := startShops(t)
	write := func(object string) {
		s.run(cli.ExitOK, "invoke cart add --all-clusters --object "+object)
		s.run(cli.ExitOK, "invoke stock add --all-clusters --object "+object)
	}
	before := fmt.Sprint(" --from-backup before-", s.startGroup("wave: 3")+1)
	write("good")
	s.releaseStore(cli.ExitOK, "2 1 1", "group: shop, wave: 3")
	write("spoilt")

	for line, want := range map[string]string{
		"cart cart --all-clusters" + before:                       "only once",
		"cart stock" + before:                                     "name the clusters",
		"cart stock --cluster a --from-backup 20260101T000000Z-0": "the backup of one deployment",
		"cart stock --all-clusters" + before:                      "of deployment/cart, deployment/stock in 3 clusters:\nCLUSTER   DEPLOYMENT   BACKUP",
	} {
		contains(t, s.run(cli.ExitUsage, "objects restore "+line), want)
	}
	contains(t, s.run(cli.ExitFailure, "objects restore cart stock prices --all-clusters --yes"+before),
		`"prices" was no part of group shop before revision`, "restores no deployment in a", "done in 0 of 3 clusters")
	contains(t, s.run(cli.ExitOK, "rollout undo stock --wait=10m"), "group shop (cart, prices, stock) Complete", "warning: deployment/prices: group shop was rolled back")

	// Another restore of stock hangs in c, so cart must stay as it is there.
	s.sites["c"].SetFaults(sim.Faults{Volumes: platform.ClaimsNeverBind})
	s.run(cli.ExitOK, "objects backups stock --cluster c --now")
	followed := make(chan result)
	go func() {
		followed <- oprc(t, s.server, "", strings.Fields("objects restore stock --cluster c --from-backup latest --yes")...)
	}()
	s.await("describe deployment stock", "room for a second claim")
	r := oprc(t, s.server, "yes\n", strings.Fields("objects restore cart deployment/stock --all-clusters"+before)...).want(t, cli.ExitFailure)
	contains(t, r.err, "c: deployment/stock: another restore", "in 2 clusters", "a: deployment/cart: step 1 of 3", "failed: c")
	contains(t, r.out, "deployment/cart: a has the 1 object", "deployment/stock: b has the 1 object")
	equal(t, s.objectsOfStore(), "1/1 1/1 2/2")

	contains(t, s.run(cli.ExitOK, "objects restore cart stock --all-clusters --cancel"), "deployment/stock: the restore in c is canceled")
	(<-followed).want(t, cli.ExitFailure)
	s.sites["c"].SetFaults(sim.Faults{})
	s.run(cli.ExitOK, "objects restore cart stock --cluster c --yes"+before)
	equal(t, s.objectsOfStore(), "1/1 1/1 1/1")

	var done []model.ObjectRestore
	r = oprc(t, s.server, "", strings.Fields("objects restore cart stock --all-clusters -o json")...).want(t, cli.ExitOK)
	if err := json.Unmarshal([]byte(r.out), &done); err != nil || len(done) != 6 {
		t.Errorf("got %s and the error %v, want six restores", r.out, err)
	}
}
