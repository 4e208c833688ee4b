package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"regexp"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

// waitForTree waits until the tree of D has all texts, and returns it.
func waitForTree(t *testing.T, server string, texts ...string) (out string) {
	t.Helper()
	waitFor(t, "the tree", func() error {
		out = oprc(t, server, "", "tree", "D").want(t, cli.ExitOK).out
		for _, text := range texts {
			if !strings.Contains(out, text) {
				return fmt.Errorf("%q is not in:\n%s", text, out)
			}
		}
		return nil
	})
	return out
}

// The tree follows a rollout in waves, and the cluster that it calls next is the one that the
// dispatcher takes next.
func TestTreeFollowsARollout(t *testing.T) { inBubble(t, testTreeFollowsARollout) }

func testTreeFollowsARollout(t *testing.T) {
	server := startNode(t)
	broken := sim.Faults{Units: []sim.UnitFault{{Image: "img:2", Condition: "Down", Message: "image img:2 not found"}}}
	edges := map[string]*sim.Server{}
	for _, name := range []string{"edge-1", "edge-2", "edge-3"} {
		edges[name] = addSim(t, server, name)
		edges[name].SetFaults(broken)
	}
	text := shopWith("target_envs: [edge-3, edge-1, edge-2], rollout: {wave: 1}")
	oprc(t, server, text, "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	if out := waitForTree(t, server, "deployment D: running (revision 1)", "function F: running (pods of img:1)"); strings.ContainsAny(out, "!") || strings.Contains(out, "Rollout") {
		t.Errorf("a healthy deployment has a mark or a rollout:\n%s", out)
	}

	oprc(t, server, strings.Replace(text, "img:1", "img:2", 1), "apply", "-f", "-").want(t, cli.ExitOK)
	out := waitForTree(t, server, "Rollout of D, revision 2", "failing    1", "next       1", "old        1", "! function F: DOWN (pods of img:2)", "running (pods of img:1)")
	contains(t, out, "├─ ! cluster edge-", "image img:2 not found")
	var root model.ResourceNode
	if err := json.Unmarshal([]byte(oprc(t, server, "", "tree", "deployment/D", "-o", "json").want(t, cli.ExitOK).out), &root); err != nil {
		t.Fatal(err)
	}
	failed, next, old := root.Rollout.Steps[0].Cluster, root.Rollout.Steps[1].Cluster, root.Rollout.Steps[2].Cluster
	edges[failed].SetFaults(sim.Faults{})
	waitForTree(t, server, "new        1  "+failed, "failing    1  "+next, "next       1  "+old)
}

// On the platform a change happens in place. The old pods go on serving, so the unit is never down; the
// tree must still lead to the function whose new pods can't start.
func TestTreeOfAChangeInPlace(t *testing.T) { inBubble(t, testTreeOfAChangeInPlace) }

func testTreeOfAChangeInPlace(t *testing.T) {
	edge := startSim(t, sim.Config{Name: "edge", Platform: sim.NewPlatform(sim.PlatformConfig{SecondLength: time.Millisecond})})
	secrets := t.TempDir()
	if err := errors.Join(os.Mkdir(filepath.Join(secrets, "edge"), 0o700), edge.WriteKubeconfig(filepath.Join(secrets, "edge", "kubeconfig"))); err != nil {
		t.Fatal(err)
	}
	node, _ := startNodeWith(t, func(c *config.Config) { c.CRM.SecretsDir = secrets })
	server := "http://" + node.Addresses().HTTPAddr
	oprc(t, server, "", "create", "cluster", "edge", "--url", edge.GRPCURL()).want(t, cli.ExitOK)
	oprc(t, server, persistentShop, "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	waitForTree(t, server, "function f: running 1/1 (pods of img:1)", "data grid: running\n", "volume d-", "objects (on the volume)")
	if out := oprc(t, server, "", "describe", "deployment/D").want(t, cli.ExitOK).out; !regexp.MustCompile(`Replicas:\n.*READY\n +edge +\S+ +f +1/1\n`).MatchString(out) {
		t.Errorf("describe has no replicas:\n%s", out)
	}
	for waiting, why := range map[string]string{
		"ImagePullBackOff": "cannot be pulled", "CrashLoopBackOff": "container crashed", "Unschedulable": "no node has room", "FailedCreate": "exceeded quota",
	} {
		image := "img:" + strings.ToLower(waiting)
		edge.SetFaults(sim.Faults{Images: []sim.ImageFault{{Image: image, WaitingReason: waiting, Message: why}}})
		oprc(t, server, strings.Replace(persistentShop, "img:1", image, 1), "apply", "-f", "-").want(t, cli.ExitOK)
		waitForTree(t, server, "failing    1  edge", "! function f: FAILING 1/1 (pods of "+image+")", why)
	}
}

func TestTreeNames(t *testing.T) { inBubble(t, testTreeNames) }

func testTreeNames(t *testing.T) {
	server := startNode(t)
	oprc(t, server, shopWith("target_envs: [oaas-1]"), "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	for _, name := range []string{"shop", "package/shop", "package shop"} {
		out := oprc(t, server, "", append([]string{"tree"}, strings.Fields(name)...)...).want(t, cli.ExitOK).out
		contains(t, out, "package shop: running (1 deployment)\n└─ class C: running", "deployment D: running", "cluster oaas-1: healthy")
	}
	contains(t, oprc(t, server, "", "tree", "none").want(t, cli.ExitNotFound).err, `there is no deployment and no package "none"`)
	contains(t, oprc(t, server, "", "tree", "deployment/shop").want(t, cli.ExitNotFound).err, `deployment "shop" does not exist`)
	contains(t, oprc(t, server, "", "tree", "cluster/oaas-1").want(t, cli.ExitUsage).err, "name one deployment or one package")
}
