package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/httpapi/client"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

// Fault: A password stands in config, where every viewer reads it.
// Expected: A dry run without a server names each variable, and no value.
func TestHintAtSecrets(t *testing.T) {
	t.Parallel()
	const container, module = "provision_config: {container_image: i}", `provision_config: {wasm_module_url: "oci://r.example/m:1"}`
	const deployment = "{key: D, package_name: p, class_key: C, target_envs: [a], "
	inPackage := func(function, rest string) string {
		return "{name: p, classes: [{key: C, function_bindings: [{name: f, function_key: f}]}], functions: [{key: f, " + function + "}], deployments: [" + deployment + rest + "}]}"
	}
	const overrides = "env_overrides: {a: {config: {B_TOKEN: hunter2}, functions: [{function_key: f, config: {C_TOKEN: hunter2}}]}}"
	for document, want := range map[string]string{
		inPackage(container+", config: {A_TOKEN: hunter2, MAX_TOKENS: '9'}", ""):                    "A_TOKEN",
		inPackage(container+", config: {A_TOKEN: hunter2, D_TOKEN: hunter2}", overrides):            "A_TOKEN, B_TOKEN, C_TOKEN, D_TOKEN",
		inPackage(module+", config: {A_TOKEN: hunter2}", overrides):                                 "",
		deployment + overrides + "}":                                                                "B_TOKEN, C_TOKEN",
		deployment + "functions: [{function_key: f, " + container + ", config: {token: hunter2}}]}": "token",
	} {
		r := oprc(t, "", document, "apply", "--strict", "--dry-run=client", "-f", "-").want(t, cli.ExitOK)
		keys := strings.Fields(strings.ReplaceAll(want, ",", ""))
		if got := strings.Count(r.err, "credential"); got != len(keys) || strings.Contains(r.err+r.out, "hunter2") {
			t.Errorf("%s: got\n%s%s", document, r.out, r.err)
		}
		for _, key := range keys {
			contains(t, r.err, "("+key+")", "secrets:")
		}
	}
}

func TestExamplesHoldNoCredentials(t *testing.T) {
	t.Parallel()
	valid := 0
	err := fs.WalkDir(os.DirFS("../../deploy/examples"), ".", func(path string, _ fs.DirEntry, err error) error {
		if ext := filepath.Ext(path); ext == ".yml" || ext == ".yaml" {
			r := oprc(t, "", "", "apply", "--dry-run=client", "-f", "../../deploy/examples/"+path)
			if r.code == cli.ExitOK {
				valid++
			}
			if strings.Contains(r.err, "credential") {
				t.Errorf("%s: %s", path, r.err)
			}
		}
		return err
	})
	if err != nil || valid == 0 {
		t.Errorf("%d examples were checked: %v", valid, err)
	}
}

// startTwoPlatformClusters returns a node that may use the Kubernetes of the clusters east and west.
func startTwoPlatformClusters(t *testing.T) (server string, clusters []*sim.Server) {
	t.Helper()
	platform := sim.NewPlatform(sim.PlatformConfig{SecondLength: time.Millisecond})
	dir := t.TempDir()
	node, _ := startNodeWith(t, func(c *config.Config) { c.CRM.SecretsDir = dir })
	server = "http://" + node.Addresses().HTTPAddr
	for _, name := range []string{"east", "west"} {
		s := startSim(t, sim.Config{Name: name, Platform: platform})
		if err := errors.Join(os.Mkdir(filepath.Join(dir, name), 0o700), s.WriteKubeconfig(filepath.Join(dir, name, "kubeconfig"))); err != nil {
			t.Fatal(err)
		}
		oprc(t, server, "", "create", "cluster", name, "--url", s.GRPCURL(), "--kubernetes").want(t, cli.ExitOK)
		clusters = append(clusters, s)
	}
	return server, clusters
}

// shopInTwo returns a package whose function has the given fields, and its deployment.
func shopInTwo(function, deployment string) string {
	return `name: shop
classes: [{key: C, function_bindings: [{name: f, function_key: f, stateless: true}]}]
functions: [{key: f, provision_config: {container_image: "img:1"}, ` + function + `}]
deployments: [{key: D, class_key: C, target_envs: [east, west], ` + deployment + `}]`
}

// Fault: A user must create a Secret, and knows only its short name.
// Expected: plan, describe and tree give its name in Kubernetes, also if an override adds it.
func TestSecretsAreShown(t *testing.T) { inBubble(t, testSecretsAreShown) }

func testSecretsAreShown(t *testing.T) {
	server, _ := startTwoPlatformClusters(t)
	show := func(args ...string) string {
		t.Helper()
		return strings.Join(strings.Fields(oprc(t, server, "", args...).want(t, cli.ExitOK).out), " ")
	}
	oprc(t, server, shopInTwo("", ""), "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	if got := show("describe", "deployment/D", "package/shop") + show("tree", "D") + show("plan", "D"); strings.Contains(strings.ToLower(got), "secret") {
		t.Errorf("without secrets, got %s", got)
	}
	shop := shopInTwo("secrets: [db], pull_secrets: [hub]", "env_overrides: {west: {secrets: [mail], functions: [{function_key: f, pull_secrets: [mirror]}]}}")
	contains(t, oprc(t, server, shop, "diff", "-f", "-").want(t, cli.ExitFailure).out, "secrets:", "db", "hub", "mail", "mirror")
	contains(t, oprc(t, server, shop, "plan", "-f", "-").want(t, cli.ExitFailure).out,
		"needs the Secret oaas.default.db in east, west\n", "needs the Secret oaas.default.mirror in west\n")
	oprc(t, server, shop, "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	contains(t, show("describe", "package", "shop"), "db oaas.default.db variables f hub oaas.default.hub image pull f")
	contains(t, show("describe", "function", "f"), "secrets: - db", "pull_secrets: - hub")
	contains(t, show("describe", "deployment", "D"), "db oaas.default.db variables f (all)",
		"mail oaas.default.mail variables (all) west", "mirror oaas.default.mirror image pull f west")
	contains(t, show("tree", "D", "-o", "json"), "pods of img:1; secret oaas.default.db; pull secret oaas.default.hub\"",
		"secrets oaas.default.db, oaas.default.mail; pull secrets oaas.default.hub, oaas.default.mirror")
}

// Fault: A Secret does not exist in two clusters.
// Expected: A wait tells so at once, and ends with the clusters and the whole command on a line of
// its own. If the user creates the Secret meanwhile, the wait succeeds.
func TestWaitForMissingSecret(t *testing.T) {
	t.Parallel()
	command := func(cluster string) string {
		return "kubectl -n " + cluster + " create secret generic oaas.default.db --from-literal=KEY=VALUE\n"
	}
	const lacks = ": the Secret oaas.default.db does not exist; to create it, run\n"
	end := "deployment/D in east" + lacks + "    " + command("east") + "  deployment/D in west" + lacks + "    " + command("west")
	for _, c := range []struct {
		name string
		runs bool
		// rollout, if set, ends the rollout once the Secret is known to be missing.
		rollout string
	}{
		{name: "new"},
		{name: "change", runs: true},
		{name: "failed", runs: true, rollout: "rollout: {progress_deadline: 1ms}"},
		{name: "rolled back", runs: true, rollout: "rollout: {progress_deadline: 1ms, on_failure: rollback}"},
	} {
		t.Run(c.name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				server, clusters := startTwoPlatformClusters(t)
				lack := func(names ...string) {
					for _, s := range clusters {
						s.SetFaults(sim.Faults{MissingSecrets: names})
					}
				}
				ends := func(code int, stdin, args string) {
					t.Helper()
					if r := oprc(t, server, stdin, strings.Fields(args)...); r.code != code || !strings.HasSuffix(r.err, end) {
						t.Fatalf("%s: got %+v", args, r)
					}
				}
				if c.runs {
					oprc(t, server, shopInTwo("", ""), "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
				}
				lack("oaas.default.db")
				shop := shopInTwo("secrets: [db]", "")
				var progress buffer
				code := make(chan int, 1)
				go func() {
					code <- runFor(t, strings.Fields("apply -f - --wait=2m"), strings.NewReader(shop), &progress, &progress, []string{"OPRC_SERVER=" + server})
				}()
				waitForText(t, &progress, "in east"+lacks+"  "+command("east"), "in west"+lacks+"  "+command("west"))
				if c.rollout != "" {
					oprc(t, server, shopInTwo("secrets: [db]", c.rollout), "apply", "-f", "-").want(t, cli.ExitOK)
					if got := <-code; got != cli.ExitFailure || !strings.HasSuffix(progress.String(), end) {
						t.Errorf("exit code %d:\n%s", got, progress.String())
					}
					if c.name == "failed" {
						ends(cli.ExitFailure, "", "rollout status D --wait")
					}
					return
				}
				ends(cli.ExitUnavailable, shop, "apply -f - --wait=500ms")
				ends(cli.ExitUnavailable, "", "rollout status D --wait=500ms")
				contains(t, oprc(t, server, "", "tree", "D").want(t, cli.ExitOK).out, "! function f", "  "+command("east"))
				contains(t, oprc(t, server, "", "describe", "deployment", "D").want(t, cli.ExitOK).out, command("west"))
				lack()
				if got := <-code; got != cli.ExitOK {
					t.Errorf("exit code %d:\n%s", got, progress.String())
				}
			})
		})
	}
}

const lacksDB = "f: the Secret oaas.shop.db does not exist; to create it, run kubectl -n oaas create secret generic oaas.shop.db --from-literal=KEY=VALUE"

// Fault: A deployment lists a function to scale it, and so drops the Secrets that its package names.
// Expected: apply warns once, whether the package is in the files or stored. It refuses nothing.
func TestOwnFunctionWithoutSecrets(t *testing.T) { inBubble(t, testOwnFunctionWithoutSecrets) }

func testOwnFunctionWithoutSecrets(t *testing.T) {
	server, _ := startTwoPlatformClusters(t)
	const own = `functions: [{function_key: f, provision_config: {container_image: "img:1", min_scale: 2}`
	const alone = "{key: E, package_name: shop, class_key: C, target_envs: [east], "
	for _, c := range []struct {
		document string
		warnings int
	}{
		{shopInTwo("", own+"}]"), 0},
		{shopInTwo("pull_secrets: [hub]", own+"}]"), 1},
		{shopInTwo("secrets: [db]", own+"}]"), 1},
		{alone + own + "}]}", 1},
		{alone + own + ", secrets: [staging]}]}", 0},
		{alone + own + "}], env_overrides: {east: {secrets: [staging]}}}", 0},
		{alone + own + "}], rollout: {return_to: 1}}", 0},
		{alone + "env_overrides: {east: {functions: [{function_key: f, config: {A: b}}]}}}", 0},
	} {
		r := oprc(t, server, c.document, "apply", "--strict", "-f", "-").want(t, cli.ExitOK)
		if got := strings.Count(r.err, "without the secrets"); got != c.warnings {
			t.Errorf("%s: got %d warnings, want %d:\n%s", c.document, got, c.warnings, r.err)
		}
	}
	// The node warns too, because other programs don't check.
	c, err := client.New(client.Config{Servers: []string{server}, HTTP: httpClient(t)})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	result, err := c.Deployments.Put(t.Context(), model.Deployment{Key: "F", PackageName: "shop", ClassKey: "C", Functions: []model.FunctionDeploymentSpec{{FunctionKey: "f"}}}, client.Allow("image:f"))
	if err != nil {
		t.Fatal(err)
	}
	contains(t, strings.Join(result.Warnings, "\n"), "without the secrets")
}
