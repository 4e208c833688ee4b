package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/deploy/examples"
)

// Fault: a development node starts in a directory of the other kind, or in one that is in use.
// Expected: it refuses, and the directory still works for its own kind.
func TestDevKeepsTheKindOfItsDirectory(t *testing.T) {
	t.Parallel()
	for _, kind := range []struct{ own, other, advice string }{
		{"--as=", "--as=platform", "was made without --as platform"},
		{"--as=platform", "--as=", "was made with --as platform"},
	} {
		args := []string{"dev", "--data-dir", filepath.Join(t.TempDir(), "data"), "--http-addr", "127.0.0.1:0"}
		for range 2 {
			dev := inBackground(t, nil, append(args, kind.own)...)
			waitForText(t, &dev.out, "The node is up")
			if kind.own == "--as=platform" {
				contains(t, oprc(t, "", "", append(args, kind.own)...).want(t, cli.ExitFailure).err, "in use by another process")
			}
			dev.end(t)
			contains(t, oprc(t, "", "", append(args, kind.other)...).want(t, cli.ExitUsage).err, kind.advice)
		}
	}
	contains(t, oprc(t, "", "", "dev", "--as", "real").want(t, cli.ExitUsage).err, "--as must be platform")
}

func TestDevChecksItsSites(t *testing.T) {
	t.Parallel()
	for _, count := range []string{"-1", "31"} {
		contains(t, oprc(t, "", "", "dev", "--sites", count).want(t, cli.ExitUsage).err, "--sites must be from 0 to 30")
	}
	contains(t, oprc(t, "", "", "dev", "--sites", "1", "--print-example").want(t, cli.ExitOK).out, "key: till")
}

// Fault: the directory has a cluster that the user has named shop-1. Later the user changes the till and its prices,
// and asks for one more shop.
// Expected: dev overwrites none of that, and the new shop gets the user's till and prices.
func TestDevSitesKeepWhatTheUserMade(t *testing.T) {
	t.Parallel()
	dir, server := t.TempDir(), ""
	start := func(sites string) *background {
		dev := inBackground(t, nil, "dev", "--as", "platform", "--data-dir", dir, "--http-addr", "127.0.0.1:0", "--sites", sites)
		waitForText(t, &dev.out, "/metrics")
		server = devURL.FindString(dev.out.String())
		return dev
	}
	run := func(stdin, line string) string {
		t.Helper()
		return oprc(t, server, stdin, strings.Fields(line)...).want(t, cli.ExitOK).out
	}
	dev := start("0")
	run("", "clusters join shop-1 --namespace mine --image pm --public-url "+server)
	dev.end(t)

	dev = start("2")
	run("", "apply -f ../../deploy/examples/shops/till.yml --strict --image till:2 --wait")
	run(`{"id": "p-tea", "entries": {"price": 5}}`, "objects publish till prices -f - --allow dropped:prices")
	dev.end(t)

	dev = start("3")
	contains(t, dev.err.String(), "cluster/shop-1 exists and is no simulated shop")
	contains(t, run("", "get cluster shop-1 -o yaml"), "mine")
	contains(t, run("", "invoke till ping --cluster shop-3"), "till:2")
	contains(t, run("", "objects export till --cluster shop-3 --from-backup latest"), "p-tea", "r-5", `{"count":6}`)
	contains(t, run("", "objects get till r-1 --cluster shop-2"), `"calls":1`)
	run(strings.NewReplacer("name: sell", "name: echo", "till:1", "till:2").Replace(examples.Till), "apply -f -")
	dev.end(t)

	contains(t, start("4").err.String(), "your deployment/till has no method sell")
}

// Fault: a shop's backup is due when the node starts, as after a day without it.
// Expected: the leader waits for the shop's agent, so the backup succeeds without a Warning.
func TestDevSitesReturnWithoutAWarning(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for range 2 {
		dev := inBackground(t, nil, "dev", "--data-dir", dir, "--http-addr", "127.0.0.1:0", "--sites", "2")
		waitForText(t, &dev.out, "/metrics")
		s := &shops{T: t, server: devURL.FindString(dev.out.String())}
		for _, shop := range []string{"shop-1", "shop-2"} {
			s.await("objects backups till", shop)
		}
		equal(t, s.run(cli.ExitOK, "get events --reason ObjectBackupFailed"), "no events found\n")
		dev.end(t)
		check(t, os.RemoveAll(filepath.Join(dir, "backups", "objects")))
	}
}

var devURL = regexp.MustCompile(`http://[\d.:]+`)
