package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/sim"
)

// Fault: A module compiles for a while, or can't be loaded while the old unit still answers.
// Expected: apply --wait returns when a call answers, or ends with the
// URL and the cause.
func TestWaitForModules(t *testing.T) { inBubble(t, testWaitForModules) }

func testWaitForModules(t *testing.T) {
	platform := sim.NewPlatform(sim.PlatformConfig{SecondLength: time.Millisecond, Delays: sim.PlatformDelays{Compile: 10 * time.Minute}})
	edge := startSim(t, sim.Config{Name: "edge", Platform: platform})
	secrets := t.TempDir()
	if err := errors.Join(os.Mkdir(filepath.Join(secrets, "edge"), 0o700), edge.WriteKubeconfig(filepath.Join(secrets, "edge", "kubeconfig"))); err != nil {
		t.Fatal(err)
	}
	node, _ := startNodeWith(t, func(c *config.Config) { c.CRM.SecretsDir = secrets })
	server := "http://" + node.Addresses().HTTPAddr
	apply := func(code int, module, grid string) string {
		t.Helper()
		r := oprc(t, server, `name: shop
classes: [{key: C, function_bindings: [{name: f, function_key: f, stateless: true}]}]
functions: [{key: f, function_type: WASM, provision_config: {wasm_module_url: "`+module+`"}}]
deployments: [{key: D, class_key: C, target_envs: [edge], odgm: {zenoh_mode: client`+grid+`}}]`, strings.Fields("apply -f - --wait=1m")...).want(t, code)
		return r.out + r.err
	}
	oprc(t, server, "", "create", "cluster", "edge", "--url", edge.GRPCURL(), "--kubernetes").want(t, cli.ExitOK)
	apply(cli.ExitOK, "oci://registry.example/c:1", "")
	if _, err := edge.Gateway().Invoke("shop.C", "o", "f"); err != nil {
		t.Errorf("the first call: %v", err)
	}
	contains(t, apply(cli.ExitFailure, "file:///c.wasm", ""), "deployment/D in edge is down: module file:///c.wasm did not load: failed to read")
	contains(t, apply(cli.ExitOK, "oci://registry.example/c:2", ", log: error"), "warning: deployment/D: in edge, its modules are not verified")

	const pause = "class fail while its new data grid compiles"
	for _, step := range []struct {
		module string
		pauses bool
	}{{"c:1", false}, {"c:1", false}, {"c:2", true}} {
		onVolume := strings.NewReplacer("shop", "disk", "key: D", "key: E", `container_image: "img:1"`, "wasm_module_url: oci://registry.example/"+step.module).Replace(persistentShop)
		if r := oprc(t, server, onVolume, "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK); strings.Contains(r.err, pause) != step.pauses {
			t.Errorf("%+v: got\n%s", step, r.err)
		}
	}
}
