package main

import (
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// tillWithBackup returns tillFile with another line in place of its backup.
func tillWithBackup(line string) string {
	return strings.Replace(tillFile, "backup: {interval: 24h, before_change: true}", line, 1)
}

// Fault: A site gets a new machine, and neither the class's file nor the join says a word about backups.
// Expected: Its sales come back.
func TestObjectsComeBackByDefault(t *testing.T) { inBubble(t, testObjectsComeBackByDefault) }

func testObjectsComeBackByDefault(t *testing.T) {
	s, sites := startAgentSites(t, 1)
	s.feed(cli.ExitOK, "apply --wait", tillWithBackup(""))
	sites[0].sell(1)
	sites[0].sell(2)
	s.awaitVerdict("s000", "")
	contains(t, s.run(cli.ExitOK, "describe deployment till"), "Last backup")
	contains(t, s.run(cli.ExitOK, "cluster snapshot list"), "-hourly.backup")
	contains(t, s.feed(cli.ExitOK, "apply", s.run(cli.ExitOK, "get deployments till -o yaml")), "unchanged")
	if events := s.run(cli.ExitOK, "get events --type Warning"); strings.Contains(events, "Backup") {
		t.Errorf("the start of the backups has warned:\n%s", events)
	}

	a := s.newMachine(sites[0])
	a.start()
	wait.For(t.Context(), 5*time.Minute)
	a.wantPrice("r-1", 1)
	a.wantPrice("r-2", 2)
	s.awaitVerdict("s000", "")

	s.feed(cli.ExitOK, "apply --wait", tillWithBackup("backup: {enabled: false}"))
	a.sell(3)
	if _, feed := s.feedFiles(); strings.Contains(feed, `"id":"r-3"`) {
		t.Error("a sale was collected after the deployment has opted out")
	}
	s.awaitVerdict("s000", "")
}

func TestAVolumeWithoutADestinationWarns(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s, _ := startAgentSites(t, 1, func(c *config.Config) { c.Backup.Directory = "" })
		s.feed(cli.ExitOK, "apply --wait", tillWithBackup(""))
		const optOut = "backup: {enabled: false}"
		contains(t, s.awaitVerdict("s000", model.ReasonNoBackupDestination).Message, "backup.s3 or backup.directory", optOut)
		s.feed(cli.ExitOK, "apply --wait --strict", tillWithBackup(optOut))
		s.awaitVerdict("s000", "")
	})
}

// Fault: A site is stolen, its token is revoked, and it gets a new machine.
// Expected: The state is backed up at once. The join must say whether the saved objects are trusted.
func TestAJoinAfterARevocationMustChoose(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s, sites := startAgentSites(t, 1)
		s.feed(cli.ExitOK, "apply --wait", tillWithBackup(""))
		sites[0].sell(1)
		join := "clusters join s000 --replace --public-url " + s.server
		contains(t, s.run(cli.ExitOK, join), "deployment/till gets its objects until")
		s.run(cli.ExitOK, "clusters join s000 --revoke")
		contains(t, s.run(cli.ExitOK, "get clusters s000"), "Unknown", "revoked (") // before any probe has seen that
		s.await("cluster snapshot list", "-revocation.backup")
		contains(t, s.run(cli.ExitUsage, join), "add --restore ", "--restore=false")
		contains(t, s.run(cli.ExitOK, join+" --restore=false"), "start empty")
		s.run(cli.ExitUsage, join)
		contains(t, s.run(cli.ExitOK, join+" --restore"), "deployment/till gets its objects until")
	})
}

// Fault: The control plane is installed anew over the destination of another one.
// Expected: cluster health says why nothing is backed up, and its command begins the backups.
func TestHealthTellsOfAnotherControlPlanesBackups(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	start := func() *shops {
		return &shops{T: t, server: startServer(t, "raft", "OPRC_BACKUP_DIRECTORY="+dir)}
	}
	start().run(cli.ExitOK, "cluster snapshot run")
	s := start()
	s.await("cluster health", "is of another control plane")
	_, command, _ := strings.Cut(s.run(cli.ExitOK, "cluster health"), "begin the backups with oprc-pm ")
	command, _, _ = strings.Cut(command, "\n")
	s.run(cli.ExitOK, command)
	if health := s.run(cli.ExitOK, "cluster health"); strings.Contains(health, "another control plane") {
		t.Errorf("the warning stays:\n%s", health)
	}
}
