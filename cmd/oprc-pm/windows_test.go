package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

func TestReleaseAtNight(t *testing.T) { inBubble(t, testReleaseAtNight) }

func testReleaseAtNight(t *testing.T) {
	node, _ := startNodeWith(t, func(*config.Config) {})
	run := func(code int, stdin string, words ...string) string {
		t.Helper()
		r := oprc(t, "http://"+node.Addresses().HTTPAddr, stdin, append(strings.Fields(words[0]), words[1:]...)...).want(t, code)
		return r.out + r.err
	}
	shop := func(tag int) string {
		return fmt.Sprintf(`{name: shop, classes: [{key: C, function_bindings: [{name: f, function_key: f, stateless: true}]}],
  functions: [{key: f, provision_config: {container_image: "till:%d"}}],
  deployments: [{key: till, class_key: C, target_envs: [shop-1, shop-2, shop-3], rollout: {canary: [shop-1]}}]}`, tag)
	}
	opens := time.Now().UTC().Add(6 * time.Hour).Truncate(time.Hour)
	night := fmt.Sprintf("%02d:00-%02[1]d:30 UTC", opens.Hour())
	for name, window := range map[string]string{"shop-1": night, "shop-2": night, "shop-3": model.WindowNever} {
		run(cli.ExitOK, "", "create cluster "+name+" --wait --url "+startSim(t, sim.Config{Name: name}).URL())
		run(cli.ExitOK, run(cli.ExitOK, "", "get cluster "+name+" -o yaml")+"window: "+window+"\n", "apply -f -")
	}
	for _, line := range []string{"get clusters", "describe cluster shop-1"} {
		contains(t, run(cli.ExitOK, "", line), night+" (opens "+model.WindowTime(opens)+")")
	}
	contains(t, run(cli.ExitUsage, "", "clusters join shop-4 --window", "01:00-05:00 CET"), "Europe/Berlin", model.WindowExample)
	contains(t, run(cli.ExitUsage, "", "clusters join shop-4 --window="), "--window is empty")
	run(cli.ExitOK, shop(1), "apply -f - --wait=1m")

	waves := "1. shop-1 at " + model.WindowTime(opens) + " (canary)"
	contains(t, run(cli.ExitFailure, shop(2), "plan -f -"), waves, "held in shop-3: it is frozen")
	contains(t, run(cli.ExitUnavailable, shop(2), "apply -f - --wait=1h"), "shop-1 waits for its window, which opens "+model.WindowTime(opens))
	contains(t, run(cli.ExitUnavailable, "", "rollout status till --wait=1h"), "can't go on before")
	contains(t, run(cli.ExitOK, "", "rollout status till"), waves, "expected to end")

	contains(t, run(cli.ExitOK, "", "rollout resume till --now"), "revision 2 changes clusters outside their windows")
	run(cli.ExitApproval, "", "rollout status till --wait=1m")
	run(cli.ExitOK, "", "rollout resume till --now")
	run(cli.ExitApproval, "", "rollout status till --wait=1m")
	run(cli.ExitOK, "", "rollout resume till")
	contains(t, run(cli.ExitOK, "", "rollout status till --wait=1m"), "runs in 2 of 3 clusters: frozen, and behind: shop-3")

	run(cli.ExitUnavailable, shop(3), "apply -f - --wait=1h")
	run(cli.ExitOK, "", "rollout undo till --wait=1m")
}
