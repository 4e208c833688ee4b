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

func TestAClassAtEverySite(t *testing.T) { inBubble(t, testAClassAtEverySite) }

func testAClassAtEverySite(t *testing.T) {
	secrets := t.TempDir()
	node, _ := startNodeWith(t, func(c *config.Config) { c.CRM.SecretsDir = secrets })
	run := func(code int, stdin, line string) string {
		t.Helper()
		r := oprc(t, "http://"+node.Addresses().HTTPAddr, stdin, strings.Fields(line)...).want(t, code)
		return r.out + r.err
	}
	for _, name := range []string{"shop-1", "shop-2"} {
		site := startSim(t, sim.Config{Name: name, Platform: sim.NewPlatform(sim.PlatformConfig{SecondLength: time.Millisecond})})
		if err := errors.Join(os.Mkdir(filepath.Join(secrets, name), 0o700), site.WriteKubeconfig(filepath.Join(secrets, name, "kubeconfig"))); err != nil {
			t.Fatal(err)
		}
		run(cli.ExitOK, "", "create cluster "+name+" --kubernetes --label tier=edge --wait --url "+site.GRPCURL())
	}
	example, err := os.ReadFile("../../deploy/examples/everywhere.yml")
	if err != nil {
		t.Fatal(err)
	}
	file := strings.Replace(string(example), "# selector", "selector", 1)
	for field, more := range map[string]string{
		"placement.clusters": "      clusters: 2\n", "placement.spread": "      spread: [{label: zone}]\n",
		"failover.enabled": "    failover: {enabled: true}\n", "odgm.shard_type": "    odgm: {shard_type: mst}\n",
	} {
		contains(t, run(cli.ExitUsage, strings.Replace(file, "    rollout:", more+"    rollout:", 1), "apply -f -"), "placement.everywhere", field)
	}
	contains(t, run(cli.ExitOK, file, "apply -f - --wait=1m"), "routers must not be linked", "2 of 2 sites")
	for _, line := range []string{"get deployments", "describe deployment meter", "tree meter"} {
		contains(t, run(cli.ExitOK, "", line), "2 of 2 sites")
	}
	for _, line := range []string{"invoke meter echo --object o", "objects list meter", "objects export meter -f -"} {
		contains(t, run(cli.ExitUsage, "", line), "--cluster")
	}
	for _, site := range []string{"shop-1", "shop-2"} {
		contains(t, run(cli.ExitOK, "", "invoke meter echo --object o --cluster "+site), `"calls":1`)
	}
	contains(t, run(cli.ExitConflict, "", "rollout restart meter"), "at each site")
	contains(t, run(cli.ExitFailure, strings.Replace(file, "tier: edge", "tier: egde", 1), "apply -f - --wait=1m"), "shop-1, shop-2", "--lose-objects")
	run(cli.ExitOK, file, "apply -f - --wait=1m")
	run(cli.ExitOK, "", "drain shop-2 --wait=1m")
	contains(t, run(cli.ExitOK, "", "invoke meter echo --object o --cluster shop-1"), `"calls":2`)
}
