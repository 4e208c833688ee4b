package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// startGitops runs the verb until the test ends.
func startGitops(t *testing.T, k *kubeAPI, server string, args ...string) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	log, done := &buffer{}, make(chan int)
	go func() {
		done <- run(ctx, append([]string{"gitops", "--kubeconfig", k.kubeconfig, "--server", server}, args...), strings.NewReader(""), log, log, nil)
	}()
	stopped := false
	stop = func() {
		if stopped {
			return
		}
		stopped = true
		cancel()
		<-done
		if t.Failed() {
			t.Logf("gitops:\n%s", log)
		}
	}
	t.Cleanup(stop)
	return stop
}

// awaitCondition waits until a resource has the conditions (TYPE=STATUS/REASON) for its latest
// generation.
func awaitCondition(t *testing.T, k *kubeAPI, id string, wanted ...string) object {
	t.Helper()
	var resource object
	waitFor(t, id, func() error {
		resource = k.get(id)
		status, _ := resource["status"].(object)
		conditions, _ := status["conditions"].([]any)
		var got []string
		for _, c := range conditions {
			c := c.(object)
			got = append(got, fmt.Sprintf("%s=%s/%s", c["type"], c["status"], c["reason"]))
		}
		for _, want := range wanted {
			if !slices.Contains(got, want) {
				return fmt.Errorf("got %q, want %q: %v", got, want, conditions)
			}
		}
		if slices.Contains(wanted, "Synced=Unknown/Unavailable") {
			return nil
		}
		if generation := resource["metadata"].(object)["generation"]; status["observedGeneration"] != generation {
			return fmt.Errorf("generation %v is observed of %v", status["observedGeneration"], generation)
		}
		return nil
	})
	return resource
}

func awaitGone(t *testing.T, k *kubeAPI, id string) {
	t.Helper()
	waitFor(t, id+" is gone", func() error {
		if resource := k.get(id); resource != nil {
			return fmt.Errorf("%v", resource)
		}
		return nil
	})
}

func awaitEvent(t *testing.T, k *kubeAPI, parts ...string) {
	t.Helper()
	waitFor(t, "an event", func() error {
		k.mu.Lock()
		defer k.mu.Unlock()
		for _, event := range k.events {
			if !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(event, part) }) {
				return nil
			}
		}
		return fmt.Errorf("none has %q: %q", parts, k.events)
	})
}

func deploymentAt(t *testing.T, server, key string) model.Deployment {
	t.Helper()
	c, err := client.New(client.Config{Servers: []string{server}, Timeout: client.DefaultConfig().Timeout, Dial: dialOf(t.Context())})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	d, err := c.GetDeployment(t.Context(), key)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

const (
	running = "Ready=True/Running"
	synced  = "Synced=True/Synced"
)

func classDeployment(more string) string {
	return "{key: D, package_name: shop, class_key: C, target_envs: [oaas-1], " + more + "}"
}

func imaged(image string) string {
	return "functions: [{function_key: F, provision_config: {container_image: \"" + image + "\"}}]"
}

// TestGitopsRuns: resources can be applied in any order, and report their status.
func TestGitopsRuns(t *testing.T) {
	t.Parallel()
	server, k := startNode(t), newKubeAPI(t)
	k.conflicts = 2
	startGitops(t, k, server)
	k.apply("OClassDeployment/d", classDeployment(""))
	awaitCondition(t, k, "OClassDeployment/d", "Synced=False/Refused", "Ready=False/Refused", "Stalled=False/Refused")
	k.apply("OPackage/shop", shopPackage)
	awaitCondition(t, k, "OPackage/shop", synced, "Ready=True/Synced", "Stalled=False/Synced")
	status := awaitCondition(t, k, "OClassDeployment/d", synced, running)["status"].(object)
	if status["class"] != "shop.C" || status["clusters"] != "oaas-1" || status["revision"] != 1.0 {
		t.Errorf("got %v", status)
	}

	// Interrupted watches miss nothing, even if the history has expired.
	k.interrupt()
	k.apply("OClassDeployment/d", classDeployment(imaged("img:2")))
	waitFor(t, "the change", func() error {
		if d := deploymentAt(t, server, "D"); len(d.Functions) == 0 {
			return errors.New("it is as before")
		}
		return nil
	})
	awaitCondition(t, k, "OClassDeployment/d", synced, running)

	k.apply("OClassDeployment/d", classDeployment("replicas: {min: 3, max: 1}"))
	status = awaitCondition(t, k, "OClassDeployment/d", "Synced=False/Invalid", "Stalled=True/Invalid")["status"].(object)
	contains(t, fmt.Sprint(status["conditions"]), "replicas.max: is 1, less than min")
}

// TestGitopsWins: manual edits are reverted, but manually set switches are kept.
func TestGitopsWins(t *testing.T) {
	t.Parallel()
	server, k := startNode(t), newKubeAPI(t)
	startGitops(t, k, server)
	k.apply("OPackage/shop", shopWith("target_envs: [oaas-1]"))
	awaitCondition(t, k, "OPackage/shop", synced, running)

	oprc(t, server, shopWith("target_envs: [oaas-2]"), "apply", "-f", "-").want(t, cli.ExitOK)
	awaitEvent(t, k, "shop PutBack: deployment/D", "+  - oaas-2")
	waitFor(t, "the edit to be put back", func() error {
		if d := deploymentAt(t, server, "D"); !slices.Equal(d.TargetEnvs, []string{"oaas-1"}) {
			return fmt.Errorf("it goes to %q", d.TargetEnvs)
		}
		return nil
	})
	oprc(t, server, "", "delete", "deployment", "D").want(t, cli.ExitOK)
	awaitEvent(t, k, "shop PutBack: deployment/D", "somebody deleted it")
	awaitCondition(t, k, "OPackage/shop", synced, running)

	oprc(t, server, "", "rollout", "pause", "D").want(t, cli.ExitOK)
	oprc(t, server, strings.Replace(shopPackage, "img:1", "img:9", 1), "apply", "-f", "-").want(t, cli.ExitOK)
	awaitEvent(t, k, "shop PutBack: package/shop", "img:9")
	if d := deploymentAt(t, server, "D"); d.Rollout == nil || !d.Rollout.Paused {
		t.Error("the pause was ended")
	}
	k.apply("OPackage/shop", shopWith("target_envs: [oaas-1], rollout: {paused: false}"))
	waitFor(t, "the pause to end, as the resource says", func() error {
		if d := deploymentAt(t, server, "D"); d.Rollout != nil && d.Rollout.Paused {
			return errors.New("it goes on")
		}
		return nil
	})
}

// TestGitopsAfterRollback: a rollback stays until the resource changes.
func TestGitopsAfterRollback(t *testing.T) {
	t.Parallel()
	server, k := startNode(t), newKubeAPI(t)
	stop := startGitops(t, k, server)
	k.apply("OPackage/shop", shopPackage)
	for _, image := range []string{"img:2", "img:3"} {
		k.apply("OClassDeployment/d", classDeployment(imaged(image)))
		awaitCondition(t, k, "OClassDeployment/d", synced, running)
	}
	image := func() string { return *deploymentAt(t, server, "D").Functions[0].ProvisionConfig.ContainerImage }
	oprc(t, server, "", "rollout", "undo", "D", "--wait=1m").want(t, cli.ExitOK)
	awaitCondition(t, k, "OClassDeployment/d", "Synced=False/RolledBack", "Ready=False/RolledBack", "Stalled=True/RolledBack")
	// Another run knows it from the resource.
	stop()
	startGitops(t, k, server)
	k.apply("OClassDeployment/other", "{key: E, package_name: shop, class_key: C, target_envs: [oaas-1]}")
	awaitCondition(t, k, "OClassDeployment/other", synced, running)
	if got := image(); got != "img:2" {
		t.Errorf("after the rollback it runs %s", got)
	}
	k.apply("OClassDeployment/d", classDeployment(imaged("img:4")))
	awaitCondition(t, k, "OClassDeployment/d", synced, running)
	if got := image(); got != "img:4" {
		t.Errorf("after the change it runs %s", got)
	}
}

// TestGitopsOwners: if two resources describe one document, the older one wins. The other takes
// over when the older one is deleted.
func TestGitopsOwners(t *testing.T) {
	t.Parallel()
	server, k := startNode(t), newKubeAPI(t)
	startGitops(t, k, server)
	k.apply("OPackage/shop", shopPackage)
	k.apply("OClassDeployment/old", classDeployment(imaged("img:old")))
	awaitCondition(t, k, "OClassDeployment/old", synced, running)
	k.apply("OClassDeployment/young", classDeployment(imaged("img:young")))
	status := awaitCondition(t, k, "OClassDeployment/young", "Stalled=True/OwnedByAnother", "Synced=False/OwnedByAnother")["status"]
	contains(t, fmt.Sprint(status), "OClassDeployment team/old, which is older, describes deployment/D")
	before := deploymentAt(t, server, "D")
	k.delete("OClassDeployment/old")
	awaitGone(t, k, "OClassDeployment/old")
	awaitCondition(t, k, "OClassDeployment/young", synced, running)
	if d := deploymentAt(t, server, "D"); *d.Functions[0].ProvisionConfig.ContainerImage != "img:young" || !d.CreatedAt.Equal(*before.CreatedAt) {
		t.Errorf("it is %+v", d)
	}
	// A resource that never wrote the document does not delete it.
	k.apply("OClassDeployment/third", classDeployment(""))
	awaitCondition(t, k, "OClassDeployment/third", "Stalled=True/OwnedByAnother")
	k.delete("OClassDeployment/third")
	awaitGone(t, k, "OClassDeployment/third")
	if d := deploymentAt(t, server, "D"); d.DeletionRequestedAt != nil {
		t.Error("it was deleted")
	}
}

// TestGitopsDeletes: by default, deleting a resource deletes its documents.
func TestGitopsDeletes(t *testing.T) {
	t.Parallel()
	server, k := startNode(t), newKubeAPI(t)
	stop := startGitops(t, k, server, "--grace", "1ms")
	k.apply("OPackage/shop", shopWith("target_envs: [oaas-1]"))
	for _, key := range []string{"a", "b", "c", "e"} {
		k.apply("OClassDeployment/"+key, "{key: "+key+", package_name: shop, class_key: C, target_envs: [oaas-1]}")
		awaitCondition(t, k, "OClassDeployment/"+key, synced, running)
	}
	// All at once: the package waits for what is deployed of it.
	k.annotate("OClassDeployment/a", "pm.oaas.io/on-delete", "keep")
	k.delete("OClassDeployment/a")
	k.delete("OClassDeployment/b")
	awaitGone(t, k, "OClassDeployment/a")
	awaitGone(t, k, "OClassDeployment/b")
	oprc(t, server, "", "get", "deployment", "a").want(t, cli.ExitOK)
	oprc(t, server, "", "get", "deployment", "b").want(t, cli.ExitNotFound)

	// A document that the package no longer describes is deleted.
	k.apply("OPackage/shop", shopPackage)
	awaitEvent(t, k, "shop Deleted: deployment/D")
	oprc(t, server, "", "get", "deployment", "D").want(t, cli.ExitNotFound)

	// Without the definition all resources go, and nothing else.
	k.mu.Lock()
	k.undefined = true
	k.mu.Unlock()
	k.delete("OClassDeployment/c")
	awaitGone(t, k, "OClassDeployment/c")
	oprc(t, server, "", "get", "deployment", "c").want(t, cli.ExitOK)

	// If the program is gone, a resource that waits for it can be released by hand.
	stop()
	k.delete("OClassDeployment/e")
	r := oprc(t, "", "", "gitops", "release", "--kubeconfig", k.kubeconfig).want(t, cli.ExitOK)
	equal(t, r.out, "OClassDeployment team/e released\n")
	if k.get("OClassDeployment/e") != nil || k.get("OPackage/shop") == nil {
		t.Error("the wrong resources are there")
	}
	oprc(t, server, "", "get", "deployment", "e").want(t, cli.ExitOK)
	equal(t, oprc(t, "", "", "gitops", "release", "--kubeconfig", k.kubeconfig).want(t, cli.ExitOK).out, "no resource waits\n")
}

// TestGitopsWithoutControlPlane: what is applied meanwhile is there when it is back, and nothing
// looks broken.
func TestGitopsWithoutControlPlane(t *testing.T) {
	t.Parallel()
	server, k := startNode(t), newKubeAPI(t)
	target, err := url.Parse(server)
	if err != nil {
		t.Fatal(err)
	}
	var away atomic.Bool
	proxy := relayTo(target)
	proxy.FlushInterval = -1
	between := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if away.Load() {
			panic(http.ErrAbortHandler)
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(between.Close)
	stop := startGitops(t, k, between.URL)
	t.Cleanup(stop) // before the proxy closes, which waits for the watch
	k.apply("OPackage/shop", shopWith("target_envs: [oaas-1]"))
	awaitCondition(t, k, "OPackage/shop", synced, running)
	away.Store(true)
	between.CloseClientConnections()
	k.apply("OPackage/shop", shopWith("target_envs: [oaas-2]"))
	awaitCondition(t, k, "OPackage/shop", "Synced=Unknown/Unavailable", running)
	away.Store(false)
	awaitCondition(t, k, "OPackage/shop", synced, running)
	if d := deploymentAt(t, server, "D"); !slices.Equal(d.TargetEnvs, []string{"oaas-2"}) {
		t.Errorf("it goes to %q", d.TargetEnvs)
	}
}

// TestGitopsBesideAPerson: a switch that a user sets while a resource is being written is kept.
func TestGitopsBesideAPerson(t *testing.T) {
	t.Parallel()
	server, k := startNode(t), newKubeAPI(t)
	between, faster := besideAPerson(t, server)
	t.Cleanup(startGitops(t, k, between)) // before the proxy closes, which waits for the watch
	k.apply("OPackage/shop", shopWith("target_envs: [oaas-1]"))
	awaitCondition(t, k, "OPackage/shop", synced, running)
	k.apply("OCluster/far", "{name: far, url: \"http://127.0.0.1:1\"}")
	awaitCondition(t, k, "OCluster/far", synced)

	faster.Store("POST /api/v1/apply", []string{"rollout pause D"})
	k.apply("OPackage/shop", shopWith("target_envs: [oaas-2]"))
	waitFor(t, "the change", func() error {
		if d := deploymentAt(t, server, "D"); !slices.Equal(d.TargetEnvs, []string{"oaas-2"}) {
			return fmt.Errorf("it goes to %q", d.TargetEnvs)
		}
		return nil
	})
	if d := deploymentAt(t, server, "D"); d.Rollout == nil || !d.Rollout.Paused {
		t.Error("the pause was ended")
	}
	faster.Store("POST /api/v1/apply", []string{"cordon far"})
	k.apply("OCluster/far", "{name: far, url: \"http://127.0.0.1:1\", weight: 7}")
	waitFor(t, "the change", func() error {
		if out := oprc(t, server, "", "get", "cluster", "far", "-o", "yaml").out; !strings.Contains(out, "weight: 7") {
			return errors.New(out)
		}
		return nil
	})
	contains(t, oprc(t, server, "", "get", "cluster", "far", "-o", "yaml").want(t, cli.ExitOK).out, "cordoned: true")
}

// TestGitopsRenamesClass: a class gets another name in one resource and is deployed by another one.
func TestGitopsRenamesClass(t *testing.T) {
	t.Parallel()
	server, k := startNode(t), newKubeAPI(t)
	startGitops(t, k, server)
	k.apply("OPackage/shop", shopPackage)
	k.apply("OClassDeployment/d", classDeployment(""))
	awaitCondition(t, k, "OClassDeployment/d", synced, running)
	k.apply("OPackage/shop", strings.Replace(shopPackage, "key: C,", "key: Cart,", 1))
	k.apply("OClassDeployment/d", "{key: D, package_name: shop, class_key: Cart, target_envs: [oaas-1]}")
	awaitCondition(t, k, "OPackage/shop", synced)
	awaitCondition(t, k, "OClassDeployment/d", synced, running)
	if d := deploymentAt(t, server, "D"); d.ClassKey != "Cart" {
		t.Errorf("it deploys %s", d.ClassKey)
	}
}

func TestGitopsFlags(t *testing.T) {
	t.Parallel()
	k := newKubeAPI(t)
	for _, namespaces := range []string{"a=", "=b", "a=x,a=y"} {
		r := oprc(t, "", "", "gitops", "--kubeconfig", k.kubeconfig, "--namespace", namespaces).want(t, cli.ExitUsage)
		contains(t, r.err, "NAMESPACE=PROJECT")
	}
}

// startWithProject starts a node with a project retail besides the default one.
func startWithProject(t *testing.T) (server string) {
	t.Helper()
	node, _ := startNodeWith(t, func(*config.Config) {})
	retail, err := storage.NewProjectRecord(model.Project{Name: "retail"})
	if err == nil {
		_, err = node.Store().Apply(t.Context(), storage.Request{Command: storage.PutAccess{Records: []storage.AccessRecord{retail}}})
	}
	if err != nil {
		t.Fatal(err)
	}
	return "http://" + node.Addresses().HTTPAddr
}

// TestGitopsProjects: a namespace reaches its project and no other one.
func TestGitopsProjects(t *testing.T) {
	t.Parallel()
	server, k := startWithProject(t), newKubeAPI(t)
	startGitops(t, k, server, "--namespace", "team,shop=retail")
	k.apply("OPackage/shop/shop", shopPackage)
	awaitCondition(t, k, "OPackage/shop/shop", synced)
	k.apply("OPackage/team/mail", "{name: mail, version: '1'}")
	awaitCondition(t, k, "OPackage/team/mail", synced)
	oprc(t, server, "{name: office, version: '1'}", "apply", "-f", "-").want(t, cli.ExitOK)
	k.apply("OPackage/shop/office", "{name: office, version: '2'}")
	awaitCondition(t, k, "OPackage/shop/office", "Synced=False/Refused")
	k.delete("OPackage/shop/office")
	awaitGone(t, k, "OPackage/shop/office")
	for name, want := range map[string]string{"shop": "retail", "mail": "", "office": ""} {
		var p model.Package
		r := oprc(t, server, "", "get", "package", name, "-o", "json").want(t, cli.ExitOK)
		if err := json.Unmarshal([]byte(r.out), &p); err != nil || strings.TrimPrefix(p.Project, model.DefaultProject) != want {
			t.Errorf("%s is in project %q, want %q (%v)", name, p.Project, want, err)
		}
	}
}
