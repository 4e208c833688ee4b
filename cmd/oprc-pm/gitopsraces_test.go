package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// startBetween starts a proxy to a node that calls before for each request. before returns the
// status to respond with, or 0 to forward the request.
func startBetween(t *testing.T, server string, before func(r *http.Request, forward http.Handler) int) string {
	t.Helper()
	target, err := url.Parse(server)
	if err != nil {
		t.Fatal(err)
	}
	proxy := relayTo(target)
	proxy.FlushInterval = -1
	between := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if status := before(r, proxy); status != 0 {
			w.WriteHeader(status)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(between.Close)
	return between.URL
}

func awaitNoDeployment(t *testing.T, server, key string) {
	t.Helper()
	c, err := client.New(client.Config{Servers: []string{server}, Timeout: client.DefaultConfig().Timeout})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	waitFor(t, "deployment/"+key+" is gone", func() error {
		d, err := c.GetDeployment(t.Context(), key)
		if client.IsNotFound(err) {
			return nil
		}
		if err != nil {
			return err
		}
		return fmt.Errorf("it is there, asked to go at %v", d.DeletionRequestedAt)
	})
}

// TestGitopsPruneFails: a deployment that could not be deleted at once is not forgotten.
func TestGitopsPruneFails(t *testing.T) {
	t.Parallel()
	server, k := startNode(t), newKubeAPI(t)
	var refused atomic.Bool
	stop := startGitops(t, k, startBetween(t, server, func(r *http.Request, _ http.Handler) int {
		if r.Method == http.MethodDelete && !refused.Swap(true) {
			return http.StatusInternalServerError
		}
		return 0
	}), "--grace", "1ms")
	t.Cleanup(stop)
	k.apply("OPackage/shop", shopWith("target_envs: [oaas-1]"))
	awaitCondition(t, k, "OPackage/shop", synced, running)
	k.apply("OPackage/shop", shopPackage)
	awaitNoDeployment(t, server, "D")
}

// TestGitopsDeletesUnnoted: a document that was written but not recorded in its resource is still
// deleted with the resource, even if the control plane is unreachable at first.
func TestGitopsDeletesUnnoted(t *testing.T) {
	t.Parallel()
	server, k := startNode(t), newKubeAPI(t)
	var away atomic.Bool
	var asked atomic.Int64
	stop := startGitops(t, k, startBetween(t, server, func(r *http.Request, forward http.Handler) int {
		if r.URL.Path == "/api/v1/apply" && !away.Load() {
			forward.ServeHTTP(httptest.NewRecorder(), r)
			away.Store(true)
		}
		if away.Load() {
			asked.Add(1)
			return http.StatusInternalServerError
		}
		return 0
	}))
	t.Cleanup(stop)
	oprc(t, server, shopPackage, "apply", "-f", "-").want(t, cli.ExitOK)
	k.apply("OClassDeployment/d", classDeployment(""))
	awaitCondition(t, k, "OClassDeployment/d", "Synced=Unknown/Unavailable")
	k.delete("OClassDeployment/d")
	before := asked.Load()
	waitFor(t, "the control plane to be asked", func() error {
		if k.get("OClassDeployment/d") != nil && asked.Load() < before+3 {
			return errors.New("it was not")
		}
		return nil
	})
	away.Store(false)
	awaitGone(t, k, "OClassDeployment/d")
	awaitNoDeployment(t, server, "D")
}

// TestGitopsLateWatch: a stale copy of a resource is not mistaken for another resource.
func TestGitopsLateWatch(t *testing.T) {
	t.Parallel()
	server, k := startNode(t), newKubeAPI(t)
	startGitops(t, k, server, "--grace", "1ms")
	k.apply("OPackage/shop", shopWith("target_envs: [oaas-1]"))
	k.apply("OClassDeployment/e", "{key: E, package_name: shop, class_key: C, target_envs: [oaas-1]}")
	awaitCondition(t, k, "OPackage/shop", synced, running)
	awaitCondition(t, k, "OClassDeployment/e", synced, running)
	k.delay(true)
	k.delete("OClassDeployment/e")
	k.apply("OPackage/shop", shopPackage)
	for _, key := range []string{"D", "E"} {
		oprc(t, server, "", "rollout", "pause", key).want(t, cli.ExitOK)
	}
	awaitGone(t, k, "OClassDeployment/e")
	awaitCondition(t, k, "OPackage/shop", synced)
	k.delay(false)
	awaitNoDeployment(t, server, "E")
	awaitNoDeployment(t, server, "D")
}

// TestGitopsMovesDeployment: a deployment that moves from one resource to another one is not deleted
// with the former, although its deletion is known first.
func TestGitopsMovesDeployment(t *testing.T) {
	t.Parallel()
	server, k := startNode(t), newKubeAPI(t)
	t.Cleanup(startGitops(t, k, server, "--grace", "100s"))
	k.apply("OPackage/shop", shopPackage)
	k.apply("OClassDeployment/d", classDeployment(""))
	awaitCondition(t, k, "OClassDeployment/d", synced, running)
	made := deploymentAt(t, server, "D")
	k.delay(true)
	k.apply("OPackage/shop", shopWith("target_envs: [oaas-1]"))
	k.delete("OClassDeployment/d")
	oprc(t, server, "", "rollout", "pause", "D").want(t, cli.ExitOK) // triggers a reconcile of its resource
	awaitCondition(t, k, "OClassDeployment/d", "Synced=False/Deleting")
	k.delay(false)
	awaitGone(t, k, "OClassDeployment/d")
	if d := deploymentAt(t, server, "D"); d.DeletionRequestedAt != nil || !d.CreatedAt.Equal(*made.CreatedAt) {
		t.Errorf("it was deleted and made anew: %+v", d.Meta)
	}
}

// TestGitopsDropsClass: a class and what is deployed of it go in one change.
func TestGitopsDropsClass(t *testing.T) {
	t.Parallel()
	server, k := startNode(t), newKubeAPI(t)
	startGitops(t, k, server, "--grace", "1ms")
	k.apply("OPackage/shop", strings.Replace(shopPackage, "classes: [", "classes: [{key: Old, function_bindings: [{name: f, function_key: F, access_modifier: PUBLIC}]}, ", 1)+
		"deployments: [{key: D, class_key: C, target_envs: [oaas-1]}, {key: E, class_key: Old, target_envs: [oaas-1]}]")
	awaitCondition(t, k, "OPackage/shop", synced, running)
	k.apply("OPackage/shop", shopWith("target_envs: [oaas-1]"))
	awaitNoDeployment(t, server, "E")
	awaitCondition(t, k, "OPackage/shop", synced, running)
}

// TestGitopsBesideRefusal: while one document of a resource is rejected, none is written. Another one stays rolled
// back, and is deleted when the resource drops it.
func TestGitopsBesideRefusal(t *testing.T) {
	t.Parallel()
	server, k := startNode(t), newKubeAPI(t)
	startGitops(t, k, server, "--grace", "1ms")
	oprc(t, server, strings.Replace(shopPackage, "name: shop", "name: office", 1)+"deployments: [{key: E, class_key: C, target_envs: [oaas-1]}]", "apply", "-f", "-").want(t, cli.ExitOK)
	image := func() string { return *deploymentAt(t, server, "D").Functions[0].ProvisionConfig.ContainerImage }
	for _, next := range []string{"img:2", "img:3"} {
		k.apply("OPackage/shop", shopPackage+"deployments: [{key: D, class_key: C, target_envs: [oaas-1], "+imaged(next)+"}]")
		awaitCondition(t, k, "OPackage/shop", synced)
		waitFor(t, next, func() error {
			if d := deploymentAt(t, server, "D"); d.Condition != model.DeploymentRunning || d.ObservedGeneration != d.Generation || image() != next {
				return fmt.Errorf("it is %s, with %s", d.Condition, image())
			}
			return nil
		})
	}
	oprc(t, server, "", "rollout", "undo", "D", "--wait=1m").want(t, cli.ExitOK)
	k.apply("OPackage/shop", shopPackage+"deployments: [{key: D, class_key: C, target_envs: [oaas-1], "+imaged("img:4")+"}, {key: E, class_key: C, target_envs: [oaas-1]}]")
	awaitCondition(t, k, "OPackage/shop", "Synced=False/Refused")
	k.apply("OClassDeployment/other", "{key: F, package_name: shop, class_key: C, target_envs: [oaas-1]}")
	awaitCondition(t, k, "OClassDeployment/other", synced, running)
	if got := image(); got != "img:2" {
		t.Errorf("after the rollback it runs %s", got)
	}
	k.apply("OPackage/shop", shopPackage)
	awaitCondition(t, k, "OPackage/shop", synced)
	awaitNoDeployment(t, server, "D")
	if d := deploymentAt(t, server, "E"); d.DeletionRequestedAt != nil {
		t.Error("what belongs to another package is being deleted")
	}
}

// TestGitopsDropsLast: a resource that describes nothing any more has nothing any more.
func TestGitopsDropsLast(t *testing.T) {
	t.Parallel()
	server, k := startNode(t), newKubeAPI(t)
	startGitops(t, k, server, "--grace", "1ms")
	k.apply("OPackage/shop", shopPackage)
	k.apply("OPackage/deployed", "{name: shop, deployments: [{key: D, class_key: C, target_envs: [oaas-1]}]}")
	awaitCondition(t, k, "OPackage/deployed", synced, running)
	k.apply("OPackage/deployed", "{name: shop, deployments: []}")
	awaitNoDeployment(t, server, "D")
	waitFor(t, "it to be noted", func() error {
		if written := k.get("OPackage/deployed")["status"].(object)["written"]; written != nil {
			return fmt.Errorf("it has %v", written)
		}
		return nil
	})
}

// TestGitopsTakesOverDropped: a younger resource takes over what the older one ceases to describe.
func TestGitopsTakesOverDropped(t *testing.T) {
	t.Parallel()
	server, k := startNode(t), newKubeAPI(t)
	startGitops(t, k, server)
	k.apply("OPackage/shop", shopWith("target_envs: [oaas-1]"))
	awaitCondition(t, k, "OPackage/shop", synced, running)
	k.apply("OClassDeployment/d", classDeployment(imaged("img:2")))
	awaitCondition(t, k, "OClassDeployment/d", "Stalled=True/OwnedByAnother")
	k.apply("OPackage/shop", shopPackage)
	awaitCondition(t, k, "OClassDeployment/d", synced, running)
}

// TestGitopsDeletesOwners: two resources describe one document. If the younger one is deleted
// before its first write, it deletes what the older one wrote.
func TestGitopsDeletesOwners(t *testing.T) {
	t.Parallel()
	server, k := startNode(t), newKubeAPI(t)
	startGitops(t, k, server)
	k.apply("OPackage/shop", shopPackage)
	k.apply("OClassDeployment/old", classDeployment(imaged("img:old")))
	awaitCondition(t, k, "OClassDeployment/old", synced, running)
	k.apply("OClassDeployment/young", "{key: D, package_name: shop, class_key: Missing, target_envs: [oaas-1]}")
	awaitCondition(t, k, "OClassDeployment/young", "Stalled=True/OwnedByAnother")
	k.delete("OClassDeployment/old")
	awaitGone(t, k, "OClassDeployment/old")
	awaitCondition(t, k, "OClassDeployment/young", "Synced=False/Refused")
	k.delete("OClassDeployment/young")
	awaitGone(t, k, "OClassDeployment/young")
	awaitNoDeployment(t, server, "D")
}

// TestGitopsProjectOwners: a resource of another project neither prevents a document from being
// deleted with its own resource, nor changes this project's deployments.
func TestGitopsProjectOwners(t *testing.T) {
	t.Parallel()
	server, k := startWithProject(t), newKubeAPI(t)
	startGitops(t, k, server, "--namespace", "team,shop=retail")
	k.apply("OPackage/shop/office", strings.Replace(shopPackage, "name: shop", "name: office", 1))
	k.apply("OPackage/team/shop", shopPackage)
	k.apply("OClassDeployment/team/d", classDeployment(""))
	awaitCondition(t, k, "OClassDeployment/team/d", synced, running)
	k.apply("OClassDeployment/shop/d", "{key: D, package_name: office, class_key: C, target_envs: [oaas-1]}")
	awaitCondition(t, k, "OClassDeployment/shop/d", "Synced=False/Refused")
	k.delete("OClassDeployment/team/d")
	awaitGone(t, k, "OClassDeployment/team/d")
	awaitCondition(t, k, "OClassDeployment/shop/d", synced, running)
}

// TestGitopsLeavesNewer: if a user reapplies a document that was deleted with its resource, it
// belongs to that user.
func TestGitopsLeavesNewer(t *testing.T) {
	t.Parallel()
	server, k := startNode(t), newKubeAPI(t)
	c, err := client.New(client.Config{Servers: []string{server}, Timeout: client.DefaultConfig().Timeout})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	var again atomic.Bool
	stop := startGitops(t, k, startBetween(t, server, func(r *http.Request, forward http.Handler) int {
		if r.Method != http.MethodDelete || again.Load() {
			return 0
		}
		forward.ServeHTTP(httptest.NewRecorder(), r)
		if _, err := c.PutDeployment(r.Context(), model.Deployment{Key: "D", PackageName: "shop", ClassKey: "C"}, client.WriteOptions{}); err != nil {
			t.Error(err)
		}
		again.Store(true)
		return http.StatusNoContent
	}))
	t.Cleanup(stop)
	oprc(t, server, shopPackage, "apply", "-f", "-").want(t, cli.ExitOK)
	k.apply("OClassDeployment/d", classDeployment(""))
	awaitCondition(t, k, "OClassDeployment/d", synced, running)
	k.delete("OClassDeployment/d")
	awaitGone(t, k, "OClassDeployment/d")
	if d := deploymentAt(t, server, "D"); d.DeletionRequestedAt != nil {
		t.Error("it was deleted again")
	}
}

// TestGitopsEndsNoted: the next run knows about writes that were made during shutdown.
func TestGitopsEndsNoted(t *testing.T) {
	t.Parallel()
	server, k := startNode(t), newKubeAPI(t)
	ctx, cancel := context.WithCancel(t.Context())
	between := startBetween(t, server, func(r *http.Request, _ http.Handler) int {
		if r.URL.Path == "/api/v1/apply" {
			cancel() // the request is under way, so it is completed
		}
		return 0
	})
	k.apply("OPackage/shop", shopWith("target_envs: [oaas-1]"))
	log := &buffer{}
	run(ctx, []string{"gitops", "--kubeconfig", k.kubeconfig, "--server", between}, strings.NewReader(""), log, log, nil)
	deploymentAt(t, server, "D")
	k.apply("OPackage/shop", shopPackage)
	startGitops(t, k, server, "--grace", "1ms")
	awaitNoDeployment(t, server, "D")
}

// TestGitopsSeesNewDocument: a document that was deleted and recreated unobserved is reverted, even
// though its generations restart.
func TestGitopsSeesNewDocument(t *testing.T) {
	t.Parallel()
	server, k := startNode(t), newKubeAPI(t)
	stop := startGitops(t, k, server)
	k.apply("OPackage/shop", shopPackage)
	awaitCondition(t, k, "OPackage/shop", synced)
	stop()
	oprc(t, server, "", "delete", "package", "shop").want(t, cli.ExitOK)
	oprc(t, server, strings.Replace(shopPackage, "img:1", "img:9", 1), "apply", "-f", "-").want(t, cli.ExitOK)
	startGitops(t, k, server)
	awaitEvent(t, k, "shop PutBack: package/shop", "img:9")
}

// TestGitopsNewName: the document of the former name goes, as soon as nothing needs it.
func TestGitopsNewName(t *testing.T) {
	t.Parallel()
	server, k := startNode(t), newKubeAPI(t)
	startGitops(t, k, server, "--grace", "1ms")
	k.apply("OPackage/p", shopPackage)
	k.apply("OCluster/c", `{name: old, base_url: "http://127.0.0.1:1"}`)
	awaitCondition(t, k, "OPackage/p", synced)
	awaitCondition(t, k, "OCluster/c", synced)
	oprc(t, server, classDeployment(""), "apply", "-f", "-").want(t, cli.ExitOK)

	k.apply("OCluster/c", `{name: new, base_url: "http://127.0.0.1:1"}`)
	awaitEvent(t, k, "cluster/old is deleted")
	oprc(t, server, "", "get", "cluster", "old").want(t, cli.ExitNotFound)

	k.apply("OPackage/p", strings.Replace(shopPackage, "name: shop", "name: store", 1))
	contains(t, fmt.Sprint(awaitCondition(t, k, "OPackage/p", "Synced=False/Refused")["status"]), "delete package/shop")
	oprc(t, server, "", "delete", "deployment", "D").want(t, cli.ExitOK)
	awaitCondition(t, k, "OPackage/p", synced)
	oprc(t, server, "", "get", "package", "shop").want(t, cli.ExitNotFound)
	oprc(t, server, "", "get", "package", "store").want(t, cli.ExitOK)
}
