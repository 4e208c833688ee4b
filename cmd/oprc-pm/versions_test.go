package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/storage"
)

// webWith returns package web with an image. Each further text is a deployment of its class.
func webWith(image string, deployments ...string) string {
	return fmt.Sprintf(`name: web
classes: [{key: Page, function_bindings: [{name: f, function_key: f}]}]
functions: [{key: f, provision_config: {container_image: "web:%s"}}]
deployments: [%s]
`, image, strings.Join(deployments, ", "))
}

const (
	webDev  = "{key: web-dev, class_key: Page, target_envs: [oaas-1]}"
	webProd = "{key: web-prod, class_key: Page, target_envs: [oaas-2]}"
)

func wantPin(t *testing.T, server, key, version string) {
	t.Helper()
	if got := deploymentAt(t, server, key).PackageVersion; got != version {
		t.Fatalf("%s has the pin %q, want %q", key, got, version)
	}
}

// Fault: Input names a version that does not exist, or is wrong in another way.
// Expected: The error names the field, and nothing is stored.
func TestBadInputAboutVersions(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		server := startNode(t)
		run := commandsAt(t, server)
		run(cli.ExitOK, webWith("1", webDev, webProd), "apply -f - --version 1.0.0 --wait")
		run(cli.ExitOK, "{name: web, classes: [{key: Other}]}", "apply -f - --version 0.9.0")
		run(cli.ExitOK, "name: lib", "apply -f -")
		before := exportOf(t, server)
		deployment := func(fields string) string {
			return "{key: web-dev, package_name: web, class_key: Page, " + fields + "}"
		}
		for _, bad := range []struct {
			file, line string
			code       int
			says       string
		}{
			{deployment("package_version: 7.0.0"), "apply -f -", cli.ExitNotFound, "package_version: version 7.0.0"},
			{deployment(""), "apply -f - --version 7.0.0", cli.ExitNotFound, "package_version: version 7.0.0"},
			{"", "promote web --to web-prod --version 7.0.0", cli.ExitNotFound, "package_version: version 7.0.0"},
			{deployment("package_version: '^1.0'"), "apply -f -", cli.ExitUsage, "package_version: must be one exact version"},
			{deployment("package_version: 0.9.0"), "apply -f -", cli.ExitUsage, "class_key: "},
			{"", "promote web --to web-prod --version 0.9.0", cli.ExitUsage, "class_key: "},
			{deployment("package_version: 1.0.0"), "apply -f - --version 0.9.0", cli.ExitUsage, "package_version: is 1.0.0"},
			{deployment("functions: [{function_key: f, provision_config: {container_image: x}}]"), "apply -f -", cli.ExitUsage, "env_overrides"},
			{deployment("package_version: latest, protected: true"), "apply -f -", cli.ExitUsage, "package_version: a protected deployment must be pinned"},
			{deployment("protected: "), "apply -f -", cli.ExitUsage, "protected: must be true or false"},
			{"{name: app, dependencies: ['lib@^^1']}", "apply -f -", cli.ExitUsage, "dependencies[0]: "},
			{"{name: app, dependencies: ['lib@']}", "apply -f -", cli.ExitUsage, "dependencies[0]: "},
			{webWith("2", webDev), "apply -f - --version=", cli.ExitUsage, "--version"},
			{webWith("2", webDev), "apply -f - --version latest", cli.ExitUsage, "version"},
			{"", "promote web --from web-dev --to web-prod --version=", cli.ExitUsage, "--version"},
			{"", "promote web --from web-dev --to nowhere", cli.ExitUsage, `to: "nowhere"`},
			{"", "promote web --from web-dev --to oaas-1", cli.ExitUsage, "both a source and a target"},
			{"", "promote none --from a --to b", cli.ExitNotFound, `package "none" does not exist`},
			{webWith("2", webDev), "apply -f - --version 1.0.0", cli.ExitConflict, "version: 1.0.0"},
			{webWith("2", webDev), "apply -f -", cli.ExitConflict, "--allow pinned:web-dev"},
			{"{key: web-new, package_name: web, class_key: Page}", "apply -f -", cli.ExitConflict, "--allow unpinned:web-new"},
		} {
			r := oprc(t, server, bad.file, strings.Fields(bad.line)...)
			if r.code != bad.code || !strings.Contains(r.err, bad.says) {
				t.Errorf("%s with %s: got exit code %d and %s; want %d and %q", bad.line, bad.file, r.code, r.err, bad.code, bad.says)
			}
			equal(t, exportOf(t, server), before)
		}
	})
}

// A release before 1.0 can open the state until somebody uses a version, a constraint or a protection.
func TestOnlyVersionsRaiseTheFormat(t *testing.T) {
	t.Parallel()
	for name, use := range map[string][2]string{
		"a version":    {webWith("2", webDev), "apply -f - --version 1.1.0"},
		"a constraint": {"{name: app, dependencies: ['web@^1']}", "apply -f -"},
		"a protection": {"", "clusters protect --cluster spare"},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				node, _ := startNodeWith(t, func(*config.Config) {})
				server := "http://" + node.Addresses().HTTPAddr
				run := commandsAt(t, server)
				usesVersions := func() (isUsed bool) {
					_, err := node.Store().View(t.Context(), storage.ReadOptions{}, func(r storage.Reader) (err error) {
						isUsed, err = storage.UsesVersions(r)
						return err
					})
					check(t, err)
					return isUsed
				}
				addSim(t, server, "spare", "--protected=false")
				run(cli.ExitOK, webWith("1", "{key: web-dev, class_key: Page, target_envs: [oaas-1], package_version: latest, protected: false}")+"version: 1.0.0", "apply -f - --wait")
				run(cli.ExitOK, "", "promote web --to web-dev --version latest")
				run(cli.ExitOK, "", "clusters protect --cluster spare --off")
				if usesVersions() {
					t.Fatal("the format was raised before any use")
				}
				if run(cli.ExitOK, use[0], use[1]); !usesVersions() {
					t.Error("the format was not raised")
				}
			})
		})
	}
}

// A follower is promoted under the version of the latest, and a job for it alone is told of the other followers.
func TestFromFollowersToPins(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		server := startNode(t)
		run := commandsAt(t, server)
		run(cli.ExitOK, webWith("1", webDev, webProd)+"version: '1.10'", "apply -f - --wait")
		contains(t, run(cli.ExitConflict, webWith("2", webDev), "apply -f -"), "not in the files: web-prod", "--allow followers:web")
		contains(t, run(cli.ExitOK, webWith("2", webDev), "apply -f - --version 2.0 --wait"), "the latest stays as it is, because deployment web-prod follows it")

		// The first pin takes a snapshot of what runs, and restarts nothing. YAML would read this version as 1.1.
		run(cli.ExitOK, "key: web-prod\npackage_name: web\nclass_key: Page\ntarget_envs: [oaas-2]\npackage_version: 1.10\n", "apply -f - --wait")
		if d := deploymentAt(t, server, "web-prod"); d.PackageVersion != "1.10" || d.Revision != 1 {
			t.Errorf("got the pin %q and revision %d, want 1.10 and 1", d.PackageVersion, d.Revision)
		}
		contains(t, run(cli.ExitOK, "", "promote web --to web-dev --version latest --wait"), "follows the latest")
		run(cli.ExitOK, webWith("3")+"version: '1.10'", "apply -f - --wait")
		contains(t, run(cli.ExitConflict, "", "promote web --from web-dev --to web-prod"), "differs from the stored version 1.10")
		run(cli.ExitOK, webWith("3")+"version: '3.0'", "apply -f - --wait")
		run(cli.ExitOK, "", "promote web --from oaas-1 --to oaas-2 --wait")
		wantPin(t, server, "web-prod", "3.0")
		contains(t, run(cli.ExitOK, "", "get units"), "3.0: web:3")
	})
}

// Twenty other versions are kept. A pruned one keeps its digest, and a kept one keeps its dependencies.
func TestVersionsArePruned(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		run := commandsAt(t, startNode(t))
		run(cli.ExitOK, "name: lib", "apply -f -")
		run(cli.ExitOK, webWith("0", webProd), "apply -f - --version 1.0.0 --wait")
		run(cli.ExitOK, webWith("1")+"dependencies: [lib]", "apply -f - --version 1.1.0")
		for i := 2; i <= 21; i++ {
			contains(t, run(cli.ExitConflict, "", "delete package lib"), "web")
			run(cli.ExitOK, webWith(fmt.Sprint(i)), fmt.Sprintf("apply -f - --version 1.%d.0", i))
		}
		if listed := run(cli.ExitOK, "", "get versions web"); strings.Count(listed, "\n1.") != 21 || strings.Contains(listed, "1.1.0") {
			t.Errorf("want the pinned 1.0.0 and the 20 newest, got:\n%s", listed)
		}
		run(cli.ExitConflict, webWith("other"), "apply -f - --version 1.1.0")
		run(cli.ExitOK, "", "delete package lib")
		run(cli.ExitOK, "", "delete package web --cascade --yes --wait")
		run(cli.ExitOK, webWith("other"), "apply -f - --version 1.1.0")
	})
}

// An incompatible change: the dependent is released first, and each cluster gets the dependency first.
func TestADependentWaitsForItsDependency(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := startStages(t)
		const newCodec = "apply -f codec/codec.yml -f codec/dev.yml --version 2.0.0 --image codec=codec:2 --wait"
		contains(t, s.as(s.dev, cli.ExitConflict, newCodec), "would run codec 2.0.0 in dev-1", "needs codec ^1.2")
		next := s.file("thumbs.yml", "^1.2", "^2", "resize:1.3", "resize:2")
		const waits = "thumbs 2.0.0 needs codec ^2, and deployment codec-dev runs 1.2.0"
		planned := s.feed(s.dev, cli.ExitFailure, next, "plan -f - -f dev.yml --version 2.0.0")
		contains(t, planned.out+planned.err, waits, "may briefly run beside a version that does not fit")
		waited := s.feed(s.dev, cli.ExitUnavailable, next, "apply -f - -f dev.yml --version 2.0.0 --wait=1h")
		contains(t, waited.err, "no stored version of codec satisfies ^2", "dev-1", waits)
		s.wantImage("resize", "1.3", "dev-1")
		// The two classes that the release leaves unchanged do not make dev count for the new version.
		equal(t, s.as(s.dev, cli.ExitOK, "get versions thumbs -o jsonpath={.items[0].runs_in}{.items[1].runs_in[*].environment}"), "[]dev staging")
		s.as(s.dev, cli.ExitOK, newCodec)
		s.as(s.dev, cli.ExitOK, "rollout status resize-dev --wait")
		s.wantImage("resize", "2", "dev-1")

		// A rollback never waits, and the verdict tells of the mismatch.
		s.as(s.dev, cli.ExitOK, "rollout undo resize-dev --wait")
		contains(t, s.as(s.dev, cli.ExitOK, "describe site dev-1"), "Warning", "thumbs 1.3.2 needs codec ^1.2, and deployment codec-dev runs 2.0.0")
		contains(t, s.as(s.dev, cli.ExitOK, "describe deployment resize-dev"), "in dev-1, thumbs 1.3.2 needs codec ^1.2")
	})
}

// Fault: A deployment is rolled back to a revision from before its first pin.
// Expected: Its file does not end that rollback, a promotion does, and the messages say so.
func TestARollbackToBeforeTheFirstPin(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		server := startNode(t)
		run := commandsAt(t, server)
		const protected = "{key: web-prod, class_key: Page, target_envs: [oaas-2], protected: true}"
		run(cli.ExitOK, webWith("1", webProd), "apply -f - --wait")
		run(cli.ExitOK, webWith("2", protected), "apply -f - --version 2.0.0 --wait")
		undone := run(cli.ExitOK, "", "rollout undo web-prod --wait")
		if contains(t, undone, "web:2 → web:1", "until you promote or apply a version"); strings.Contains(undone, "not set") {
			t.Errorf("the pin and the protection stay, but undo prints:\n%s", undone)
		}
		run(cli.ExitOK, webWith("2", protected)+"version: 2.0.0", "apply -f - --wait")
		contains(t, run(cli.ExitOK, "", "describe deployment web-prod"), "which had no pin", "web:1")
		run(cli.ExitOK, webWith("3")+"version: 3.0.0", "apply -f -")
		contains(t, run(cli.ExitNotFound, "", "promote web --to web-prod --version 3.0.0"), "store it with apply --version first")
		run(cli.ExitOK, webWith("3"), "apply -f - --version 3.0.0")
		contains(t, run(cli.ExitOK, "", "promote web --to web-prod --version 3.0.0 --wait"), "ends its rollback")
		contains(t, run(cli.ExitOK, "", "get units"), "3.0.0: web:3")

		// The field disabled belongs to the package, so it is stored also if the latest stays.
		for _, disabled := range []string{"true", "false"} {
			run(cli.ExitOK, webWith("2")+"disabled: "+disabled, "apply -f - --version 2.0.0")
			equal(t, run(cli.ExitOK, "", "get package web -o jsonpath={.version}:{.disabled}"), "3.0.0:"+strings.TrimSuffix(disabled, "false"))
		}
	})
}

// Fault: A rollback closes a cycle of dependencies through a pinned version, which a promotion may not do.
// Expected: The export can still be imported and rehearsed.
func TestAnExportWithACycleThroughAPin(t *testing.T) {
	t.Parallel()
	server := startNode(t)
	run := commandsAt(t, server)
	run(cli.ExitOK, "name: lib", "apply -f -")
	run(cli.ExitOK, webWith("1", webProd)+"dependencies: [lib]", "apply -f - --version 1.0.0 --wait")
	contains(t, run(cli.ExitUsage, "{name: lib, dependencies: [web]}", "apply -f -"), "cycle")
	run(cli.ExitOK, webWith("2", webProd), "apply -f - --version 2.0.0 --wait")
	run(cli.ExitOK, "{name: lib, dependencies: [web]}", "apply -f -")
	contains(t, run(cli.ExitUsage, "", "promote web --to web-prod --version 1.0.0"), "cycle")
	run(cli.ExitOK, "", "rollout undo web-prod --wait")
	run(cli.ExitOK, "{name: web, deployments: ["+webProd+"]}", "apply -f -")
	exported, other := exportOf(t, server), startNode(t)
	commandsAt(t, other)(cli.ExitOK, exported, "import -f -")
	wantPin(t, other, "web-prod", "1.0.0")
	addSim(t, server, "oaas-9") // an export lacks the clusters of the settings
	run(cli.ExitOK, "", "rehearse --lose oaas-9 --from-export "+writeBelow(t, t.TempDir(), "export.yml", exportOf(t, server)))
}

// A wait for a dependency has no deadline, so a rehearsal does not wait for its end, and calls it no harm.
func TestARehearsalBesideAWaitForADependency(t *testing.T) {
	t.Parallel()
	run := commandsAt(t, startNode(t))
	run(cli.ExitOK, strings.NewReplacer("web", "lib", "Page", "Lib").Replace(webWith("1", webProd)), "apply -f - --version 1.0.0 --wait")
	run(cli.ExitOK, webWith("1", webProd)+"dependencies: ['lib@^1']", "apply -f - --version 1.0.0 --wait")
	run(cli.ExitOK, webWith("2", webProd)+"dependencies: ['lib@^2']", "apply -f - --version 2.0.0")
	contains(t, run(cli.ExitOK, "", "rehearse --lose oaas-1"), "no unit changes", "web 2.0.0 needs lib ^2")
}
