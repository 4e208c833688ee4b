package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

// Each way to store a package and its deployment in one step carries a new image with a new policy.
// Only the first wave changes, and the step makes one revision.
func TestNewImageComesWithItsPolicy(t *testing.T) {
	t.Parallel()
	const targets = "target_envs: [edge-1, edge-2, edge-3]"
	const policy = targets + ", rollout: {wave: 1, soak: 1h}"
	whole := strings.Replace(shopWith(policy), "img:1", "img:2", 1)
	dir := t.TempDir()
	deployment, pkg := filepath.Join(dir, "deployment.yml"), filepath.Join(dir, "package.yml")
	for file, text := range map[string]string{
		deployment: "{key: D, package_name: shop, class_key: C, " + policy + "}",
		pkg:        strings.Replace(shopPackage, "img:1", "img:2", 1),
	} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	command := func(args ...string) func(*testing.T, string) {
		return func(t *testing.T, server string) { oprc(t, server, whole, args...).want(t, cli.ExitOK) }
	}
	post := func(path string) func(*testing.T, string) {
		return func(t *testing.T, server string) { postYAML(t, server+path, whole) }
	}
	for name, change := range map[string]func(*testing.T, string){
		"one_file":         command("apply", "-f", "-"),
		"package_first":    command("apply", "-f", pkg, "-f", deployment),
		"deployment_first": command("apply", "-f", deployment, "-f", pkg),
		"folder":           command("apply", "-f", dir),
		"import":           command("import", "-f", "-"),
		"post_apply":       post("/api/v1/apply"),
		"post_package":     post("/api/v1/packages/shop?apply_deployments=true"),
		"gitops":           nil,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := startNode(t)
			edges := []*sim.Server{addSim(t, server, "edge-1"), addSim(t, server, "edge-2"), addSim(t, server, "edge-3")}
			if change == nil {
				k := newKubeAPI(t)
				startGitops(t, k, server)
				k.apply("OPackage/shop", shopWith(targets))
				awaitCondition(t, k, "OPackage/shop", synced)
				oprc(t, server, "", "rollout", "status", "D", "--wait=1m").want(t, cli.ExitOK)
				k.apply("OPackage/shop", whole)
			} else {
				oprc(t, server, shopWith(targets), "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
				change(t, server)
			}
			d := awaitReason(t, server, model.RolloutSoaking)
			if changed := clustersWith(edges, "img:2"); changed != 1 || d.Revision != 2 || d.Condition != model.DeploymentDeploying {
				t.Errorf("got the image in %d clusters, revision %d, %s; want 1, 2, DEPLOYING", changed, d.Revision, d.Condition)
			}
			// The leader may have been too slow to act between two writes. Equal times prove that there was one.
			var stored model.Package
			if err := json.Unmarshal([]byte(oprc(t, server, "", "get", "package", "shop", "-o", "json").want(t, cli.ExitOK).out), &stored); err != nil {
				t.Fatal(err)
			}
			if !stored.UpdatedAt.Equal(*d.UpdatedAt) {
				t.Errorf("the package was stored at %v, and the deployment at %v", stored.UpdatedAt, d.UpdatedAt)
			}
		})
	}
}

// A canary changes alone. Only a resume that names the waiting revision lets the others follow, and the
// approval outlasts an unchanged apply.
func TestCanaryWaitsForItsApproval(t *testing.T) { inBubble(t, testCanaryWaitsForItsApproval) }

func testCanaryWaitsForItsApproval(t *testing.T) {
	server := startNode(t)
	edges := []*sim.Server{addSim(t, server, "edge-1"), addSim(t, server, "edge-2"), addSim(t, server, "edge-3")}
	first := shopWith("target_envs: [edge-1, edge-2, edge-3], rollout: {canary: [edge-2]}")
	oprc(t, server, first, "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)

	second := strings.Replace(first, "img:1", "img:2", 1)
	contains(t, oprc(t, server, second, "apply", "-f", "-", "--wait=1m").want(t, cli.ExitApproval).err, "rollout resume D")
	contains(t, oprc(t, server, "", "tree", "deployment", "D").out, "deployment D: NEEDS APPROVAL")
	oprc(t, server, "", "rollout", "resume", "D", "--revision=1").want(t, cli.ExitConflict)
	oprc(t, server, "", "rollout", "resume", "D", "--revision=").want(t, cli.ExitUsage)
	postYAML(t, server+"/api/v1/deployments/D/resume", "")
	oprc(t, server, "", "rollout", "pause", "D").want(t, cli.ExitOK)
	oprc(t, server, "", "rollout", "resume", "D").want(t, cli.ExitOK)
	oprc(t, server, "", "rollout", "status", "D", "--wait=1m").want(t, cli.ExitApproval)
	if all, canary := clustersWith(edges, "img:2"), clustersWith(edges[1:2], "img:2"); all != 1 || canary != 1 {
		t.Fatalf("got the image in %d clusters and %d canaries, want it only in the canary", all, canary)
	}

	equal(t, oprc(t, server, "", "rollout", "resume", "D").want(t, cli.ExitOK).out, "deployment/D revision 2 approved\n")
	contains(t, oprc(t, server, second, "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK).out, "deployment/D unchanged")
	if all := clustersWith(edges, "img:2"); all != 3 {
		t.Errorf("got the image in %d clusters, want 3", all)
	}

	oprc(t, server, strings.Replace(first, "img:1", "img:3", 1), "apply", "-f", "-", "--wait=1m").want(t, cli.ExitApproval)
	oprc(t, server, "", "rollout", "undo", "D", "--wait=1m").want(t, cli.ExitOK)
	if rejected := clustersWith(edges, "img:3"); rejected != 0 {
		t.Errorf("after undo, %d clusters have the rejected image", rejected)
	}
}

func TestCheckOfAMissingMethodIsRefused(t *testing.T) {
	inBubble(t, testCheckOfAMissingMethodIsRefused)
}

func testCheckOfAMissingMethodIsRefused(t *testing.T) {
	server := startNode(t)
	for check, want := range map[string]string{"{method: ping}": "class C has no method", "{method: f}": "method f needs an object"} {
		text := shopWith("target_envs: [oaas-1], rollout: {check: " + check + "}")
		contains(t, oprc(t, server, text, "apply", "-f", "-").want(t, cli.ExitUsage).err, want)
	}
}

// Fault: a cluster gives no access to its Kubernetes, so the check can't reach the method.
// Expected: apply warns, and nothing is rolled back. The rollout ends when the check is removed.
func TestUnreachableCheckIsNoFailure(t *testing.T) { inBubble(t, testUnreachableCheckIsNoFailure) }

func testUnreachableCheckIsNoFailure(t *testing.T) {
	server := startNode(t)
	addSim(t, server, "edge-1")
	plain := shopWith("target_envs: [edge-1], rollout: {on_failure: rollback}")
	oprc(t, server, plain, "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)

	plain = strings.Replace(plain, "img:1", "img:2", 1)
	checked := strings.Replace(plain, "on_failure", "check: {method: f, object: probe}, on_failure", 1)
	contains(t, oprc(t, server, checked, "apply", "-f", "-").want(t, cli.ExitOK).err, "edge-1", "Kubernetes")
	awaitReason(t, server, model.RolloutCheckUnreachable)

	oprc(t, server, plain, "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	if d := deploymentAt(t, server, "D"); d.Revision != 2 || d.Condition != model.DeploymentRunning {
		t.Errorf("got revision %d, %s; want 2, RUNNING", d.Revision, d.Condition)
	}
}

func postYAML(t *testing.T, url, text string) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Content-Type", "application/yaml")
	answer, err := httpClient(t).Do(request)
	if err != nil {
		t.Fatal(err)
	}
	if err := answer.Body.Close(); err != nil || answer.StatusCode != http.StatusOK {
		t.Fatalf("POST %s: %s, %v", url, answer.Status, err)
	}
}

// awaitReason waits until the rollout of D has a reason.
func awaitReason(t *testing.T, server string, reason model.RolloutReason) (d model.Deployment) {
	t.Helper()
	waitFor(t, "the reason "+string(reason), func() error {
		if d = deploymentAt(t, server, "D"); d.RolloutStatus == nil || d.RolloutStatus.Reason != reason {
			return fmt.Errorf("got %+v", d.RolloutStatus)
		}
		return nil
	})
	return d
}

// clustersWith counts the clusters that have a unit with an image.
func clustersWith(clusters []*sim.Server, image string) (count int) {
	for _, cluster := range clusters {
		var images []string
		for _, unit := range cluster.Units() {
			images = append(images, *unit.Unit.Functions[0].ProvisionConfig.ContainerImage)
		}
		if slices.Contains(images, image) {
			count++
		}
	}
	return count
}
