//go:build !quick

package main

import (
	"fmt"
	"path/filepath"
	"sync"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/dev/testetcd"
)

// checkApplyRacesPromote applies a file without a pin again and again, while promotions change the pin.
func checkApplyRacesPromote(t *testing.T, server string) {
	run := commandsAt(t, server)
	done := make(chan struct{})
	var applying sync.WaitGroup
	applying.Go(func() {
		for i := 0; ; i++ {
			select {
			case <-done:
				return
			default:
			}
			file := fmt.Sprintf("{key: web-prod, package_name: web, class_key: Page, target_envs: [oaas-2], rollout: {wave: %d}}", 1+i%2)
			if r := oprc(t, server, file, "apply", "-f", "-"); r.code != cli.ExitOK && r.code != cli.ExitConflict {
				t.Errorf("apply: exit code %d: %s", r.code, r.err)
			}
		}
	})
	defer applying.Wait()
	defer close(done)
	for i := range 20 {
		version := []string{"2.0.0", "1.0.0"}[i%2]
		run(cli.ExitOK, "", "promote web --to web-prod --version "+version)
		for range 3 {
			wantPin(t, server, "web-prod", version)
		}
	}
}

// Versions and pins are the same after an import and after a restore, and no apply undoes a promotion, with each driver.
func TestVersionsWithEachDriver(t *testing.T) {
	t.Parallel()
	first, endpoint := startServer(t, "raft"), testetcd.Start(t, 1).Endpoints()[0]
	others := []string{startServer(t, "memory"), startServer(t, "raft"), startServer(t, "etcd", "ETCD_ENDPOINTS="+endpoint)}
	run := commandsAt(t, first)
	run(cli.ExitOK, "name: lib", "apply -f - --version 1.2.0")
	run(cli.ExitOK, webWith("1", webProd)+"dependencies: ['lib@^1']", "apply -f - --version 1.0.0")
	run(cli.ExitOK, webWith("2", "{key: web-test, class_key: Page, protected: true, target_envs: [oaas-3]}"), "apply -f - --version 2.0.0")
	run(cli.ExitOK, webWith("3", "{key: web-dev, class_key: Page, package_version: latest, target_envs: [oaas-1]}")+"version: 2.0.0", "apply -f -")
	versionsAt := func(server string) string {
		r := oprc(t, server, "", "get", "versions", "web", "-o", "jsonpath={range .items[*]}{.version} {.digest} {.latest} {.pinned_by};{end}")
		return r.want(t, cli.ExitOK).out
	}
	exported, versions, file := exportOf(t, first), versionsAt(first), filepath.Join(t.TempDir(), "backup")
	contains(t, versions, `2.0.0 `, `false ["web-test"];1.0.0 `, `false ["web-prod"];`)
	run(cli.ExitOK, "", "cluster snapshot save "+file)
	for _, server := range others {
		for _, move := range []string{"import -f -", "cluster snapshot restore --force --yes " + file} {
			commandsAt(t, server)(cli.ExitOK, exported, move)
			equal(t, exportOf(t, server), exported)
			equal(t, versionsAt(server), versions)
			wantPin(t, server, "web-dev", "")
			commandsAt(t, server)(cli.ExitConflict, webWith("other"), "apply -f - --version 1.0.0")
			checkApplyRacesPromote(t, server)
		}
	}
}

// GitOps keeps a pin that a resource omits, and writes protected deployments only for the namespaces of releasers.
func TestGitopsAndPins(t *testing.T) {
	t.Parallel()
	server, k := startNode(t), newKubeAPI(t)
	run := commandsAt(t, server)
	run(cli.ExitOK, webWith("1"), "apply -f - --version 1.0.0")
	run(cli.ExitOK, webWith("2"), "apply -f - --version 2.0.0")
	startGitops(t, k, server, "--namespace", "team,release", "--releasers", "release")
	resource := func(key, fields string) string {
		return "{key: " + key + ", package_name: web, class_key: Page, " + fields + "}"
	}
	const dev, prod = "OClassDeployment/team/dev", "OClassDeployment/release/prod"
	k.apply(dev, resource("web-dev", "target_envs: [oaas-1], package_version: 9.0.0"))
	awaitCondition(t, k, dev, "Stalled=True/Refused")
	k.apply(dev, resource("web-dev", "target_envs: [oaas-1], package_version: 1.0.0"))
	awaitCondition(t, k, dev, synced, running)
	run(cli.ExitOK, "", "promote web --to web-dev --version 2.0.0")
	awaitEvent(t, k, "dev PutBack: deployment/web-dev", "package_version")
	k.apply(dev, resource("web-dev", "target_envs: [oaas-1]"))
	awaitCondition(t, k, dev, synced, running)
	wantPin(t, server, "web-dev", "1.0.0")
	run(cli.ExitOK, "", "promote web --to web-dev --version 2.0.0 --wait")
	k.apply(dev, resource("web-dev", "target_envs: [oaas-1], rollout: {wave: 1}"))
	awaitCondition(t, k, dev, synced, running)
	wantPin(t, server, "web-dev", "2.0.0")

	// A rollback stays, although the resource states the pin that it has undone.
	k.apply(prod, resource("web-prod", "target_envs: [oaas-2], protected: true, package_version: 1.0.0"))
	awaitCondition(t, k, prod, synced, running)
	k.apply(prod, resource("web-prod", "target_envs: [oaas-2], protected: true, package_version: 2.0.0"))
	awaitCondition(t, k, prod, synced, running)
	run(cli.ExitOK, "", "rollout undo web-prod --wait")
	awaitCondition(t, k, prod, "Stalled=True/RolledBack")
	wantPin(t, server, "web-prod", "1.0.0")

	// The team's namespace can neither create a protected deployment, nor change one that exists.
	run(cli.ExitOK, resource("web-other", "target_envs: [oaas-2], protected: true, package_version: 1.0.0"), "apply -f -")
	for key, fields := range map[string]string{"web-new": "protected: true", "web-other": "protected: false"} {
		k.apply("OClassDeployment/team/"+key, resource(key, "target_envs: [oaas-2], package_version: 2.0.0, "+fields))
		contains(t, fmt.Sprint(awaitCondition(t, k, "OClassDeployment/team/"+key, "Synced=False/Refused")["status"]), "releaser")
		k.delete("OClassDeployment/team/" + key)
	}
	awaitGone(t, k, "OClassDeployment/team/web-new")
	run(cli.ExitNotFound, "", "get deployment web-new")
	if d := deploymentAt(t, server, "web-other"); d.PackageVersion != "1.0.0" || !d.IsProtected() || d.DeletionRequestedAt != nil {
		t.Errorf("the team's namespace has changed the protected deployment: %+v", d)
	}
}
