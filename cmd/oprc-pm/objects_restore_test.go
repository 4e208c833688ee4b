package main

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/internal/sim/platform"
	"github.com/oprc/oprc-pm/model"
)

func TestAReleaseIsTakenBackWithItsObjects(t *testing.T) {
	inBubble(t, testAReleaseIsTakenBackWithItsObjects)
}

func testAReleaseIsTakenBackWithItsObjects(t *testing.T) {
	dir := t.TempDir()
	server, edge := startCallable(t, func(c *config.Config) { c.Backup.Directory = dir })
	run := func(code int, stdin, line string) string {
		t.Helper()
		r := oprc(t, server, stdin, strings.Fields(line)...).want(t, code)
		return r.out + r.err
	}
	const policy = "    backup: {interval: 24h, before_change: true}\n"
	file := strings.Replace(backedUpShop, "persistent: false", "persistent: true", 1) + policy
	run(cli.ExitOK, file, "apply -f - --wait=1m")
	run(cli.ExitOK, numbered(30), "objects import cart -f -")
	contains(t, run(cli.ExitUsage, "", "objects restore cart"), "there is no restore to follow")
	run(cli.ExitNotFound, "", "objects restore cart --cancel")
	run(cli.ExitOK, strings.Replace(file, "cart:1", "cart:2", 1), "apply -f - --wait=1m")
	run(cli.ExitOK, numbered(31), "objects import cart -f -")
	run(cli.ExitOK, "", "rollout undo cart --wait=1m")
	contains(t, run(cli.ExitOK, "", "objects backups cart"), "before-2")
	good, spoilt := asExport("cart", `"store.Cart"`, numbered(30)), asExport("cart", `"store.Cart"`, numbered(31))

	run(cli.ExitNotFound, "", "objects restore cart --from-backup before-3 --yes")
	run(cli.ExitUsage, "", "objects restore cart --from-backup=")
	run(cli.ExitUsage, "", "objects restore cart --from-backup latest --cancel")
	contains(t, run(cli.ExitUsage, "", "objects restore cart --from-backup before-2"), "(before-2, 30 objects, made ", "nothing was restored")

	// Without room for a second claim, the restore waits.
	edge.SetFaults(sim.Faults{Volumes: platform.ClaimsNeverBind})
	followed := make(chan result)
	go func() {
		followed <- oprc(t, server, "yes\n", "objects", "restore", "cart", "--from-backup", "before-2")
	}()
	waitFor(t, "describe shows the restore", func() error {
		if out := run(cli.ExitOK, "", "describe deployment cart"); !strings.Contains(out, "room for a second claim") {
			return errors.New(out)
		}
		return nil
	})
	contains(t, run(cli.ExitOK, "", "objects restore cart --cancel"), "is canceled, and no object has changed")
	contains(t, (<-followed).want(t, cli.ExitFailure).err, "step 1 of 3", "was canceled", "a user asked")
	contains(t, run(cli.ExitOK, "", "objects export cart"), spoilt)

	edge.SetFaults(sim.Faults{})
	contains(t, run(cli.ExitOK, "", "objects restore cart --from-backup before-2 --yes"), "edge has the 30 objects of backup", "to undo this: oprc-pm objects restore cart --cluster edge --from-backup ")
	contains(t, run(cli.ExitOK, "", "objects export cart"), good)
	contains(t, run(cli.ExitConflict, "", "objects restore cart --cancel"), "too late")
	var done model.ObjectRestore
	if err := json.Unmarshal([]byte(run(cli.ExitOK, "", "objects restore cart -o json")), &done); err != nil {
		t.Fatal(err)
	}
	contains(t, run(cli.ExitOK, "", "objects export cart --from-backup latest"), good)
	contains(t, run(cli.ExitUsage, "", "objects restore cart --all-clusters --from-backup before-2"), "has this backup already", "takes back the writes")
	contains(t, run(cli.ExitOK, "", "get units -o json"), `"claim": "`+done.Claim+`"`)
	contains(t, run(cli.ExitOK, "", "delete deployment cart --wait=1m"), "delete pvc "+done.Replaces+" "+done.Claim)

	contains(t, run(cli.ExitOK, file, "apply -f - --wait=1m"), "RUNNING")
	contains(t, run(cli.ExitOK, "", "objects export cart"), good)
	run(cli.ExitNotFound, "", "objects restore cart --from-backup before-2 --yes") // it was a revision of the earlier deployment
	contains(t, run(cli.ExitOK, "", "objects restore cart --yes --from-backup "+done.SavedAs), "It deletes claim "+done.Replaces)
	contains(t, run(cli.ExitOK, "", "objects export cart"), spoilt)

	run(cli.ExitOK, "", "objects backups counter --now")
	contains(t, run(cli.ExitConflict, "", "objects restore counter --from-backup latest --yes"), "keeps its objects in memory")
}
