package main

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/sim"
)

// besideAPerson is a proxy to a server. faster maps METHOD PATH to commands, which run once, just
// before that request is forwarded.
func besideAPerson(t *testing.T, server string) (front string, faster *sync.Map) {
	t.Helper()
	faster = new(sync.Map)
	return startBetween(t, server, func(r *http.Request, _ http.Handler) int {
		if commands, meant := faster.LoadAndDelete(r.Method + " " + r.URL.Path); meant {
			for _, line := range commands.([]string) {
				if r := oprc(t, server, "", strings.Fields(line)...); r.code != cli.ExitOK {
					t.Errorf("%s: exit code %d: %s", line, r.code, r.err)
				}
			}
		}
		return 0
	}), faster
}

// A switch that a user sets or clears during an apply is kept.
func TestApplyBesideAPerson(t *testing.T) {
	t.Parallel()
	server := startNode(t)
	front, faster := besideAPerson(t, server)
	far := startSim(t, sim.Config{Name: "far"})
	text := func(weight int, image string) string {
		return fmt.Sprintf("clusters:\n  - {name: far, url: %q, weight: %d}\n---\n", far.URL(), weight) +
			shopWith("target_envs: [oaas-1], functions: [{function_key: F, provision_config: {container_image: \""+image+"\"}}]")
	}
	oprc(t, server, text(1, "img:1"), "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	faster.Store("POST /api/v1/apply", []string{"cordon far", "rollout pause D"})
	r := oprc(t, front, text(2, "img:2"), "apply", "-f", "-").want(t, cli.ExitOK)
	equal(t, r.out, "cluster/far updated\npackage/shop unchanged\ndeployment/D updated\n")
	contains(t, r.err, "cluster/far stays cordoned", "deployment/D stays paused")
	contains(t, oprc(t, server, "", "get", "cluster", "far", "-o", "yaml").want(t, cli.ExitOK).out, "weight: 2", "cordoned: true")
	contains(t, oprc(t, server, "", "get", "deployment", "D", "-o", "yaml").want(t, cli.ExitOK).out, "img:2", "paused: true")

	faster.Store("POST /api/v1/apply", []string{"uncordon far", "rollout resume D"})
	oprc(t, front, text(3, "img:3"), "apply", "-f", "-").want(t, cli.ExitOK)
	out := oprc(t, server, "", "get", "cluster", "far", "-o", "yaml").want(t, cli.ExitOK).out
	if contains(t, out, "weight: 3"); strings.Contains(out, "cordoned: true") {
		t.Errorf("it is cordoned again:\n%s", out)
	}
	if d := deploymentAt(t, server, "D"); d.Rollout != nil && d.Rollout.Paused {
		t.Error("it is paused again")
	}
}
