package main

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	api "github.com/oprc/oprc-pm/httpapi/client"
	"github.com/oprc/oprc-pm/model"
)

// soundPackage has a class with objects, and no mistake.
const soundPackage = `name: shop
functions: [{key: F, provision_config: {container_image: 'app:1'}}]
classes: [{key: C, function_bindings: [{name: f, function_key: F}], state_spec: {persistent: false}}]
deployments: [{key: D, class_key: C, target_envs: [oaas-1]}]
`

// mistakenPackages has, for each reason, what replaces a part of soundPackage.
var mistakenPackages = map[string][2]string{
	"field:persistemt":     {"persistent: false", "persistent: false, persistemt: true"},
	"image:G":              {"functions: [", "functions: [{key: G}, "},
	"function:G":           {"class_key: C,", "class_key: C, functions: [{function_key: G, provision_config: {container_image: 'app:1'}}],"},
	"password:DB_PASSWORD": {"key: F, provision", "key: F, config: {DB_PASSWORD: hunter2}, provision"},
	"clusters:D":           {"target_envs: [oaas-1]", "placement: {clusters: 51}"},
	"collection:shop.C":    {"deployments: [", "deployments: [{key: E, class_key: C, target_envs: [oaas-1]}, "},
}

func mistakenPackage(reason string) string {
	return strings.Replace(soundPackage, mistakenPackages[reason][0], mistakenPackages[reason][1], 1)
}

// printedOverride returns the flags at the end of a refusal.
func printedOverride(t *testing.T, refusal string) string {
	t.Helper()
	_, flags, found := strings.Cut(refusal, "If you mean it, add ")
	if !found {
		t.Fatalf("got %q, want an override", refusal)
	}
	return strings.TrimSpace(flags)
}

// sendYAML returns the status and the body of the answer.
func sendYAML(t *testing.T, method, url, text string) (int, string) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Content-Type", "application/yaml")
	answer, err := httpClient(t).Do(request)
	if err != nil {
		t.Fatal(err)
	}
	body, err := io.ReadAll(answer.Body)
	if err := errors.Join(err, answer.Body.Close()); err != nil {
		t.Fatal(err)
	}
	return answer.StatusCode, string(body)
}

// Fault: A file has a mistake, and a script sends it in each way that there is.
// Expected: Each refuses it and stores nothing. The printed override works, and a stored mistake blocks no later change.
func TestEachInterfaceRefusesAMistake(t *testing.T) {
	t.Parallel()
	for reason := range mistakenPackages {
		t.Run(reason, func(t *testing.T) { inBubble(t, func(t *testing.T) { testMistake(t, reason) }) })
	}
}

func testMistake(t *testing.T, reason string) {
	server, file := startNodeOnPlatform(t), mistakenPackage(reason)
	run := commandsAt(t, server)
	code, status := cli.ExitUsage, http.StatusBadRequest
	isTwin, isField := strings.HasPrefix(reason, "collection:"), strings.HasPrefix(reason, "field:")
	if isTwin {
		code, status = cli.ExitConflict, http.StatusConflict
	}
	var override string
	for _, line := range []string{"plan", "diff", "apply --dry-run=server", "apply --force --prune --yes", "apply --allow " + reason + "x", "apply"} {
		said := run(code, file, line+" -f -")
		if override = printedOverride(t, said); override != "--allow "+reason || strings.Contains(said, "hunter2") {
			t.Errorf("%s: got %q, want the override for %s", line, said, reason)
		}
	}
	contains(t, run(code, file, "import -f -"), strings.Split(reason, ":")[1])
	for _, request := range []string{"POST /apply", "PUT /packages/shop?apply_deployments=true", "POST /packages?apply_deployments=true&allow="} {
		method, path, _ := strings.Cut(request, " ")
		if got, body := sendYAML(t, method, server+"/api/v1"+path, file); got != status || !strings.Contains(body, `"subjects":["`+reason+`"]`) {
			t.Errorf("%s: got %d %s, want %d", request, got, body, status)
		}
	}
	if got, body := sendYAML(t, "POST", server+"/api/v1/packages?apply_deployments=true&dry_run=true", file); (got == status) != (isTwin || isField) {
		t.Errorf("as a client of the platform: got %d %s", got, body)
	}
	run(cli.ExitNotFound, "", "get package shop")
	run(cli.ExitOK, file, "apply -f - "+override)
	fix := strings.Replace(file, "app:1", "app:2", 1)
	if isField {
		run(code, fix, "apply -f -") // it is never stored
		return
	}
	run(cli.ExitOK, fix, "apply --strict -f -")
	if got, body := sendYAML(t, "PUT", server+"/api/v1/packages/shop?apply_deployments=true", file); got != http.StatusOK {
		t.Errorf("the put of a stored mistake: got %d %s", got, body)
	}
	exported := oprc(t, server, "", "export").want(t, cli.ExitOK).out
	run(cli.ExitOK, "", "delete package shop --cascade --wait")
	run(cli.ExitOK, exported, "import -f -")
}

func TestANewPasswordIsANewMistake(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		run, file := commandsAt(t, startNode(t)), mistakenPackage("password:DB_PASSWORD")
		run(cli.ExitOK, file, "apply -f - --allow password:DB_PASSWORD")
		contains(t, run(cli.ExitOK, file, "apply -f -"), "warning: package/shop: config seems to hold a credential (DB_PASSWORD)")
		run(cli.ExitUsage, strings.Replace(file, "hunter2", "hunter3", 1), "apply -f -")
		const other = "{key: E, package_name: shop, class_key: C, target_envs: [oaas-2], env_overrides: {oaas-2: {config: {%s: x}}}}"
		contains(t, run(cli.ExitUsage, fmt.Sprintf(other, "API_TOKEN"), "apply -f -"), "--allow password:API_TOKEN")
		run(cli.ExitOK, fmt.Sprintf(other, "COLOUR"), "apply -f -")
	})
}

// Fault: The key of a deployment is changed in its file.
// Expected: That is refused, unless the old one is pruned and has its objects in memory.
func TestARenamedDeploymentIsASecondDataGrid(t *testing.T) {
	t.Parallel()
	for persistent, pruned := range map[string]int{"false": cli.ExitOK, "true": cli.ExitConflict} {
		t.Run(persistent, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				server := startNodeOnPlatform(t)
				run, file := commandsAt(t, server), strings.Replace(soundPackage, "false", persistent, 1)
				run(cli.ExitOK, file, "apply -f - --wait=2m")
				renamed := strings.Replace(file, "key: D", "key: E", 1)
				contains(t, run(cli.ExitConflict, renamed, "apply -f -"), "deployment D serves the collection shop.C in cluster oaas-1")
				const twin = "{key: E, package_name: shop, class_key: C, target_envs: [oaas-1]}"
				if got, body := sendYAML(t, "POST", server+"/api/v1/deployments", twin); got != http.StatusConflict {
					t.Errorf("as a client of the platform: got %d %s", got, body)
				}
				run(cli.ExitOK, strings.Replace(renamed, "oaas-1", "oaas-2", 1), "apply -f - --dry-run=server")
				run(pruned, renamed, "apply -f - --prune --yes")
			})
		})
	}
}

func TestTheGoClientRefusesAMistake(t *testing.T) {
	t.Parallel()
	c, err := api.New(api.Config{Servers: []string{startNode(t)}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	pkg := model.Package{Name: "shop", Functions: []model.Function{{Key: "G", FunctionType: model.FunctionCustom}}}
	_, created := c.Packages.Create(t.Context(), pkg)
	_, put := c.Packages.Put(t.Context(), pkg)
	_, applied := c.Apply(t.Context(), []byte(mistakenPackage("image:G")))
	for _, err := range []error{created, put, applied} {
		if err == nil || !strings.Contains(err.Error(), "--allow image:G") {
			t.Errorf("got %v, want a refusal", err)
		}
	}
	if _, err := c.Packages.Create(t.Context(), pkg, api.Allow("image:G")); err != nil {
		t.Error(err)
	}
}

func TestGitopsRefusesAMistakeUntilItsAnnotationAllowsIt(t *testing.T) {
	t.Parallel()
	server, k := startNode(t), newKubeAPI(t)
	startGitops(t, k, server)
	k.apply("OPackage/shop", mistakenPackage("password:DB_PASSWORD"))
	status := fmt.Sprint(awaitCondition(t, k, "OPackage/shop", "Synced=False/Refused")["status"])
	contains(t, status, `add "password:DB_PASSWORD" to the annotation pm.oaas.io/allow`)
	oprc(t, server, "", "get", "package", "shop").want(t, cli.ExitNotFound)
	k.annotate("OPackage/shop", "pm.oaas.io/allow", "password:DB_PASSWORD")
	awaitCondition(t, k, "OPackage/shop", synced, running)
}

// Fault: One commit renames a class and its deployment, and adds a mistake.
// Expected: The old deployment is not pruned, because its successor is refused.
func TestGitopsPrunesNothingForARefusedResource(t *testing.T) {
	t.Parallel()
	server, k := startNode(t), newKubeAPI(t)
	startGitops(t, k, server)
	k.apply("OPackage/shop", soundPackage)
	awaitCondition(t, k, "OPackage/shop", synced, running)
	k.apply("OPackage/shop", strings.NewReplacer("key: C", "key: C2", "key: D", "key: D2").Replace(mistakenPackage("password:DB_PASSWORD")))
	awaitCondition(t, k, "OPackage/shop", "Synced=False/Refused")
	contains(t, commandsAt(t, server)(cli.ExitOK, "", "get deployment D"), "RUNNING")
}

// Fault: A commit removes a function from the package, and its unchanged deployment still lists that.
// Expected: GitOps refuses it, as apply does.
func TestGitopsJudgesAPackageWithItsDeployments(t *testing.T) {
	t.Parallel()
	server, k, lacking := startNode(t), newKubeAPI(t), mistakenPackage("function:G")
	startGitops(t, k, server)
	k.apply("OPackage/shop", strings.Replace(lacking, "functions: [", "functions: [{key: G, provision_config: {container_image: 'app:1'}}, ", 1))
	awaitCondition(t, k, "OPackage/shop", synced)
	k.apply("OPackage/shop", lacking)
	contains(t, fmt.Sprint(awaitCondition(t, k, "OPackage/shop", "Synced=False/Refused")["status"]), "function:G")
}

func TestTwoDataGridsAreRefusedInAClusterOfTheSameFile(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		file := "{kind: Cluster, name: new, url: 'http://127.0.0.1:1', protocol: grpc}\n---\n" + strings.ReplaceAll(mistakenPackage("collection:shop.C"), "oaas-1", "new")
		contains(t, commandsAt(t, startNode(t))(cli.ExitConflict, file, "apply -f -"), "--allow collection:shop.C")
	})
}

// Fault: A persistent class is deployed to two clusters, where it can have no volume.
// Expected: Only the platform's clients, and those who allow it, get it in memory.
func TestAPersistentClassInSeveralClustersIsRefused(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		server, file := startNodeOnPlatform(t), strings.NewReplacer("false", "true", "[oaas-1]", "[oaas-1, oaas-2]").Replace(soundPackage)
		run := commandsAt(t, server)
		override := printedOverride(t, run(cli.ExitUsage, file, "apply -f -"))
		equal(t, override, "--allow memory:D")
		run(cli.ExitOK, file, "apply --dry-run=server -f - "+override)
		if got, body := sendYAML(t, "POST", server+"/api/v1/packages?apply_deployments=true", file); got >= 300 {
			t.Errorf("as a client of the platform: got %d %s", got, body)
		}
		run(cli.ExitOK, strings.Replace(file, "app:1", "app:2", 1), "apply -f -")
	})
}

// Fault: A client of the platform reads a package, and writes it back with false for the absent persistent.
// Expected: The default volume stays. From any other client, false is a held change.
func TestThePlatformsFalseKeepsADefaultVolume(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		server := startNodeOnPlatform(t)
		run := commandsAt(t, server)
		run(cli.ExitOK, strings.Replace(soundPackage, "persistent: false", "", 1), "apply -f - --wait=2m")
		for _, step := range []struct {
			method string
			stays  bool
		}{{"POST", true}, {"PUT", false}} {
			got, body := sendYAML(t, step.method, server+"/api/v1/packages/shop", soundPackage)
			if stored := run(cli.ExitOK, "", "get package shop -o yaml"); got != http.StatusOK || strings.Contains(stored, "persistent") == step.stays {
				t.Errorf("%s: got %d %s, and stored\n%s", step.method, got, body, stored)
			}
		}
	})
}
