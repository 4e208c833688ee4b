package main

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// Fault: A module writes drawn ids that the API can't address, uses deleted ids again, and lets an entry pass 4 MiB.
// The disk is lost after the second backup.
// Expected: After the restore, the module reads each entry as before, and the gateway still hides the deleted ids.
func TestDrawnIDsOfAModuleAreRestored(t *testing.T) {
	t.Parallel()
	seeds, _ := strconv.Atoi(os.Getenv("OPRC_HISTORIES"))
	for seed := range max(seeds, 2) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { inBubble(t, func(t *testing.T) { playModule(t, uint64(seed)) }) })
	}
}

func playModule(t *testing.T, seed uint64) {
	s, sites := startTills(t, 1)
	random, shard := rand.New(rand.NewPCG(seed, 102)), sites[0].Gateway().Shard(tillClass, 0)
	pieces := []string{"a", "b", "c", "-", "A", " ", "ü", `"`, `\`, "\n", "\x01", "🛒", `","entries":{`, strings.Repeat("x", 161)}
	draw := func() (text string) {
		for range 1 + random.IntN(3) {
			text += pieces[random.IntN(1+random.IntN(len(pieces)))]
		}
		return text
	}
	want, deleted := map[string][]byte{}, map[string]bool{}
	if seed == 0 {
		want["large"] = bytes.Repeat([]byte("x"), objects.MaxEntryBytes)
		check(t, shard.ModuleSet("large", "Key", want["large"]))
	}
	for range 2 {
		for range 300 {
			if id := draw(); objects.IsAddressable(id) && want[id] != nil && !deleted[id] && random.IntN(3) == 0 {
				want[id], deleted[id] = nil, true
				check(t, shard.Delete(id))
			} else {
				want[id] = append([]byte(draw()), byte(random.Uint32()))
				check(t, shard.ModuleSet(id, "Key", want[id]))
			}
		}
		wait.For(t.Context(), time.Minute) // backups of one instant have no order
		s.run(cli.ExitOK, "objects backups till --cluster s000 --now")
	}
	sites[0].ReplaceDisk()
	s.await("get events", model.ReasonStartedEmpty)
	s.run(cli.ExitOK, "objects restore till --cluster s000 --from-backup latest --yes")
	for id, value := range want {
		if got, err := shard.ModuleGet(id, "Key"); err != nil || !bytes.Equal(got, value) {
			t.Errorf("%q: got %.40q, %v, want %.40q", id, got, err, value)
		}
		if _, _, err := shard.Get(id); objects.IsAddressable(id) && (err != nil) != deleted[id] {
			t.Errorf("%q: the gateway answers %v; deleted: %t", id, err, deleted[id])
		}
	}
	sites[0].keepsToTheRole()
}

// writeAsModule gives a site an ordinary object, its twin with a capital, an id with spaces, and a reused id.
func (a *agentSite) writeAsModule() {
	shard := a.Gateway().Shard(tillClass, 0)
	check(a.t, shard.ModuleSet("cart", "old", []byte("0")))
	check(a.t, shard.Delete("cart"))
	for n, id := range []string{"r-t1", "r-T1", "Müller & Sohn", "cart"} {
		check(a.t, shard.ModuleSet(id, "n", []byte(strconv.Itoa(n))))
	}
}

func TestCommandsShowTheObjectsOfAModule(t *testing.T) {
	inBubble(t, testCommandsShowTheObjectsOfAModule)
}

func testCommandsShowTheObjectsOfAModule(t *testing.T) {
	s, sites := startTills(t, 2)
	sites[0].writeAsModule()
	export := oprc(t, s.server, "", "objects", "export", "till", "--cluster", "s000").want(t, cli.ExitOK)
	contains(t, export.err, "an import skips 3 objects")
	for id, line := range map[string]string{
		"r-T1":          `{"id":"r-T1","entries":{"n":1},"exact_id":true}`,
		"R-T1":          `{"id":"r-t1","entries":{"n":0}}`,
		"Müller & Sohn": `{"id":"Müller & Sohn","entries":{"n":2},"exact_id":true}`,
		"Cart":          `{"id":"cart","entries":{"n":3},"hidden":true}`,
	} {
		contains(t, export.out, line)
		equal(t, oprc(t, s.server, "", "objects", "get", "till", id, "--cluster", "s000").want(t, cli.ExitOK).out, line+"\n")
	}
	s.run(cli.ExitNotFound, "objects get till Müller --cluster s000")
	contains(t, s.run(cli.ExitOK, "objects list till --cluster s000"), "r-t1", "r-T1", "Müller & Sohn", "cart")
	contains(t, s.run(cli.ExitOK, "objects export till --cluster s000 --prefix r-T"), `"r-T1"`, `{"count":2}`)

	contains(t, s.feed(cli.ExitFailure, "objects import till --cluster s001 --overwrite", export.out), "3 objects not imported", "Müller & Sohn, r-T1", "cart")
	contains(t, s.run(cli.ExitOK, "objects export till --cluster s001"), `{"id":"r-t1","entries":{"n":0}}`, `{"count":1}`)
	contains(t, s.publish(cli.ExitUsage, "prices", export.out), "only a restore can write")
}

// Fault: A site with such objects goes back to a guard without knows_changes.
// Expected: A backup is kept with a Warning that names no id, and holds up no release. An export fails. A restore of the
// whole backup is canceled, and that of the partial one does not count the replaced objects as saved.
func TestAnOutdatedGuardCountsAsNone(t *testing.T) { inBubble(t, testAnOutdatedGuardCountsAsNone) }

func testAnOutdatedGuardCountsAsNone(t *testing.T) {
	s, sites := startTills(t, 1)
	a := sites[0]
	a.writeAsModule()
	wait.For(t.Context(), time.Minute)
	s.run(cli.ExitOK, "objects backups till --cluster s000 --now")
	a.stop()
	s.await("get deployments", "offline")
	a.applyAgent("pm:outdated")
	a.start()
	s.awaitConnected(1)
	s.run(cli.ExitOK, "rollout restart till --cluster s000 --wait")
	contains(t, s.run(cli.ExitOK, "describe deployment till"), "run an agent there or set agents.image, and then oprc-pm rollout restart till --cluster s000")
	contains(t, s.run(cli.ExitFailure, "objects restore till --cluster s000 --from-backup latest --yes"), "only a guard can write")

	made := s.run(cli.ExitOK, "objects backups till --cluster s000 --now")
	contains(t, made, "lacks 2 objects", `"r-T1"`)
	contains(t, s.run(cli.ExitFailure, "objects export till --cluster s000"), "lacks 2 objects")
	s.release(cli.ExitOK, "2", "")
	if events := s.run(cli.ExitOK, "get events --type Warning"); !strings.Contains(events, model.ReasonObjectsLeftOut) || strings.Contains(events, "r-T1") {
		t.Errorf("got the events\n%s", events)
	}
	partial := regexp.MustCompile(`backup (\S+)[^;]* lacks`).FindStringSubmatch(made)[1]
	r := oprc(t, s.server, "", "objects", "restore", "till", "--cluster", "s000", "--yes", "--from-backup", partial)
	contains(t, r.out+r.err, "the replaced objects were not saved")
}
