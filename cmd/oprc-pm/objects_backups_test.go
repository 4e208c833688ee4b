package main

import (
	"encoding/json"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
)

const backedUpShop = `name: store
classes: [{key: Cart, state_spec: {persistent: false}, function_bindings: [{name: put, function_key: image}]}]
functions: [{key: image, provision_config: {container_image: "cart:1"}}]
deployments:
  - key: cart
    class_key: Cart
    target_envs: [edge]
`

const nightly = "    backup: {interval: 24h, keep: 2}\n"

func TestObjectsAreBackedUpAndRestored(t *testing.T) { inBubble(t, testObjectsAreBackedUpAndRestored) }

func testObjectsAreBackedUpAndRestored(t *testing.T) {
	dir := t.TempDir()
	server, _ := startCallable(t, func(c *config.Config) { c.Backup.Directory = dir })
	run := func(code int, stdin, line string) string {
		t.Helper()
		r := oprc(t, server, stdin, strings.Fields(line)...).want(t, code)
		return r.out + r.err
	}
	until := func(line, text string) {
		t.Helper()
		waitFor(t, text, func() error {
			if out := run(cli.ExitOK, "", line); !strings.Contains(out, text) {
				return errors.New(out)
			}
			return nil
		})
	}
	run(cli.ExitOK, backedUpShop, "apply -f - --wait=1m")
	run(cli.ExitOK, numbered(30), "objects import cart -f -")
	contains(t, run(cli.ExitOK, "", "objects backups cart"), "no backups found", "no backups are scheduled")
	run(cli.ExitNotFound, "", "objects import cart --from-backup latest")

	run(cli.ExitOK, backedUpShop+nightly, "apply -f - --wait=1m")
	until("get deployments -o wide", "ago, 30 objects, ")
	contains(t, run(cli.ExitOK, "", "describe deployment cart"), "Last backup")
	contains(t, run(cli.ExitOK, "", "get deployment cart -o yaml"), "\nrevision: 1\n")
	run(cli.ExitOK, strings.NewReplacer("cart:1", "cart:2", "keep: 2", "keep: 5").Replace(backedUpShop+nightly), "apply -f - --wait=1m")
	run(cli.ExitOK, "", "rollout undo cart --wait=1m")
	contains(t, run(cli.ExitOK, "", "get deployment cart -o yaml"), "keep: 5", "cart:1")

	run(cli.ExitOK, numbered(31), "objects import cart -f -")
	contains(t, run(cli.ExitOK, "", "objects backups cart --now"), "has 31 objects, and was read back")
	until("describe deployment cart", "ago, 31 objects, ")

	run(cli.ExitOK, "", "delete deployment cart --wait=1m")
	var list []model.ObjectBackup
	if err := json.Unmarshal([]byte(run(cli.ExitOK, "", "objects backups cart -o json")), &list); err != nil {
		t.Fatal(err)
	}
	good, first := list[0], list[len(list)-1]
	want := asExport("cart", `"store.Cart"`, numbered(31))
	contains(t, run(cli.ExitOK, "", "objects export cart --from-backup latest"), want)
	contains(t, run(cli.ExitNotFound, "", "objects import cart --from-backup latest"), "apply it first")

	run(cli.ExitOK, backedUpShop+nightly, "apply -f - --wait=1m")
	if err := os.Truncate(first.Files[0], first.Size-1); err != nil {
		t.Fatal(err)
	}
	contains(t, run(cli.ExitConflict, "", "objects import cart --from-backup "+first.ID), "is damaged", "nothing was written")
	contains(t, run(cli.ExitOK, "", "objects backups cart --now"), "has only 0 objects", good.ID)
	contains(t, run(cli.ExitOK, "", "get events"), "ObjectBackupPinned")
	contains(t, run(cli.ExitConflict, "", "objects import cart --from-backup latest"), good.ID, "most objects vanished")
	contains(t, run(cli.ExitOK, "", "objects import cart --from-backup "+good.ID), "31 objects written")
	contains(t, run(cli.ExitOK, "", "objects export cart"), want)
	run(cli.ExitUsage, "", "objects import cart --from-backup latest -f -")
}

func TestBackupsWithoutADestination(t *testing.T) { inBubble(t, testBackupsWithoutADestination) }

func testBackupsWithoutADestination(t *testing.T) {
	server, _ := startCallable(t)
	for policy, want := range map[string]string{
		"{}": "backup.interval", "{interval: 59m}": "at least 1h", "{interval: 1h, keep: 0}": "from 1 to 60", "{interval: 1h, keep: 61}": "from 1 to 60",
	} {
		contains(t, oprc(t, server, backedUpShop+"    backup: "+policy, "apply", "-f", "-").want(t, cli.ExitUsage).err, want)
	}
	contains(t, oprc(t, server, backedUpShop+nightly, "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK).err, "backup.s3 or backup.directory")
	waitFor(t, "the deployment needs attention", func() error {
		if out := oprc(t, server, "", "get", "deployments").out; !strings.Contains(out, "RUNNING (not backed up)") {
			return errors.New(out)
		}
		return nil
	})
	contains(t, oprc(t, server, "", "get", "events").out, "NoBackupDestination")
	contains(t, oprc(t, server, "", "describe", "deployment", "cart").out, "Conditions:\n", "Ready         True", "BackedUp      False", "Placement:\n", "Units:\n")
	oprc(t, server, backedUpShop, "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	if out := oprc(t, server, "", "get", "deployment", "cart", "-o", "yaml").out; strings.Contains(out, "BackedUp") {
		t.Errorf("the condition outlives the field:\n%s", out)
	}
}
