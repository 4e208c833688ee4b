package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/admin"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/manifest/export"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage/backup"
)

// startServer runs a node with a storage driver and returns its URL.
func startServer(t *testing.T, storageType string, environ ...string) string {
	t.Helper()
	dir := t.TempDir()
	inBackground(t, environ, serverArgs(dir, "--storage", storageType)...)
	return awaitReady(t, dir)
}

// awaitReady returns the URL of the node of serverArgs(dir, …) once it is ready.
func awaitReady(t *testing.T, dir string) string {
	t.Helper()
	server := "http://" + awaitReadyFile(t, filepath.Join(dir, "ready.json")).HTTPAddr
	waitFor(t, "a ready node", func() error {
		response, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Get(server + "/readyz")
		if err != nil {
			return err
		}
		_ = response.Body.Close()
		if response.StatusCode != http.StatusOK {
			return fmt.Errorf("status %d", response.StatusCode)
		}
		return nil
	})
	return server
}

// filled gives a server something of everything that people make.
func filled(t *testing.T, server string) {
	t.Helper()
	for _, file := range []string{"echo.yml", "shop.yml", "dependencies.yml"} {
		oprc(t, server, "", "apply", "-f", "../../deploy/examples/"+file).want(t, cli.ExitOK)
	}
	oprc(t, server, "", "create", "cluster", "far", "--url", "http://127.0.0.1:1", "--label", "zone=z", "--weight", "7").want(t, cli.ExitOK)
	oprc(t, server, "", "cordon", "far").want(t, cli.ExitOK)
	oprc(t, server, "runtime_states:\n- key: s1\n  class_key: Cart\n  deployment_id: shop\n  status: \"on\"\n  metrics: {cpu_usage: 0.1}\n",
		"apply", "-f", "-").want(t, cli.ExitOK)
}

// exportOf is the stream that export writes, without the line that tells from where.
func exportOf(t *testing.T, server string) string {
	t.Helper()
	_, text, _ := strings.Cut(oprc(t, server, "", "export").want(t, cli.ExitOK).out, "\n")
	return text
}

// userLines are those of a server, as they are stored.
func userLines(t *testing.T, server string) map[string]string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "all.backup")
	oprc(t, server, "", "cluster", "snapshot", "save", file).want(t, cli.ExitOK)
	in, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = in.Close() }()
	lines := map[string]string{}
	if _, err := export.EachUserDocument(in, func(a export.UserDocument) error {
		lines[export.Label(a.Kind, a.Name)] = string(a.Text)
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	return lines
}

func TestSnapshotFiles(t *testing.T) {
	t.Parallel()
	server := startServer(t, "memory")
	filled(t, server)
	dir := t.TempDir()
	file := filepath.Join(dir, "a.backup")
	oprc(t, server, "", "cluster", "snapshot", "save", file, "--stale").want(t, cli.ExitOK)
	if left, err := os.ReadDir(dir); err != nil || len(left) != 1 {
		t.Errorf("files: %v, %v, want one", left, err)
	}
	r := oprc(t, "", "", "cluster", "snapshot", "inspect", file).want(t, cli.ExitOK)
	contains(t, r.out, "storage memory", "deployment", "is intact")
	var h backup.Header
	r = oprc(t, "", "", "cluster", "snapshot", "inspect", file, "-o", "json").want(t, cli.ExitOK)
	if err := json.Unmarshal([]byte(r.out), &h); err != nil || h.Keys == 0 || h.Node != "n1" {
		t.Errorf("inspect: %+v, %v", h, err)
	}
	// Standard output is the same file.
	if out := oprc(t, server, "", "cluster", "snapshot", "save", "-").want(t, cli.ExitOK).out; !strings.HasPrefix(out, "OPRCBKUP") {
		t.Errorf("on standard output: %.20q", out)
	}
	// An export of the file is one of the server.
	_, text, _ := strings.Cut(oprc(t, "", "", "export", "--from", file).want(t, cli.ExitOK).out, "\n")
	equal(t, text, exportOf(t, server))

	// What is damaged is refused here, before it goes anywhere.
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	data[len(data)/2] ^= 1
	bad := tempFile(t, "bad.backup", string(data))
	for _, args := range [][]string{{"inspect", bad}, {"restore", bad}, {"inspect", "/does/not/exist"}} {
		oprc(t, server, "", append([]string{"cluster", "snapshot"}, args...)...).want(t, cli.ExitUsage)
	}
	// What is there is not lost by mistake.
	oprc(t, server, "", "cluster", "snapshot", "restore", file).want(t, cli.ExitConflict)
	r = oprc(t, server, "no\n", "cluster", "snapshot", "restore", file, "--force").want(t, cli.ExitUsage)
	contains(t, r.err, "This replaces all", "nothing was restored")
	oprc(t, server, "", "cluster", "snapshot", "restore", file, "--force", "--yes").want(t, cli.ExitOK)
	for _, verb := range []string{"list", "run"} {
		contains(t, oprc(t, server, "", "cluster", "snapshot", verb).want(t, cli.ExitConflict).err, "backup.directory")
	}
}

// TestRestoreTellsOfTokens restores a backup with tokens into new control planes: they come back for an
// admin of one that has none, and otherwise the command says why not, and what to do.
func TestRestoreTellsOfTokens(t *testing.T) {
	t.Parallel()
	start := func(mode string) (server, data string) {
		dir := t.TempDir()
		inBackground(t, nil, serverArgs(dir, "--auth-mode", mode)...)
		return awaitReady(t, dir), filepath.Join(dir, "data")
	}
	with := func(server, token string, args ...string) result {
		return runIn(t.Context(), []string{"OPRC_SERVER=" + server, "OPRC_TOKEN=" + token}, "name: shop\n", args...)
	}
	restore := []string{"cluster", "snapshot", "restore"}
	file, open := filepath.Join(t.TempDir(), "pm.backup"), filepath.Join(t.TempDir(), "open.backup")
	server, data := start("enforce")
	oprc(t, "unix://"+data+"/admin.sock", "", "cluster", "snapshot", "save", open).want(t, cli.ExitOK)
	admin := strings.TrimSpace(oprc(t, "", "", "access", "init", "--data-dir", data).want(t, cli.ExitOK).out)
	with(server, admin, "apply", "-f", "-").want(t, cli.ExitOK)
	with(server, admin, "cluster", "snapshot", "save", file).want(t, cli.ExitOK)

	// A new node with an admin of its own keeps it.
	server, data = start("enforce")
	other := strings.TrimSpace(oprc(t, "", "", "access", "init", "--data-dir", data).want(t, cli.ExitOK).out)
	contains(t, with(server, other, append(restore, file)...).want(t, cli.ExitOK).err, "tokens and roles of the backup were not restored, because", "has its own")
	with(server, admin, "get", "packages").want(t, cli.ExitFailure)

	// On an open one nobody is an admin but its owner.
	server, data = start("off")
	equal(t, with(server, "", append(restore, open)...).want(t, cli.ExitOK).err, "")
	contains(t, with(server, "", append(restore, file)...).want(t, cli.ExitOK).err, "tokens and roles of the backup were not restored, because", "--force --data-dir")
	equal(t, oprc(t, "", "", append(restore, file, "--force", "--yes", "--data-dir", data)...).want(t, cli.ExitOK).err, "")
	contains(t, oprc(t, "", "", "token", "list", "--data-dir", data).want(t, cli.ExitOK).out, "first admin")

	// The way after a disaster.
	server, data = start("enforce")
	equal(t, oprc(t, "", "", append(restore, file, "--data-dir", data)...).want(t, cli.ExitOK).err, "")
	with(server, admin, "get", "packages").want(t, cli.ExitOK)
}

// TestFirstStartBeginsWithTheNewestBackup starts a node with what another one left in
// a directory.
func TestFirstStartBeginsWithTheNewestBackup(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s, _ := startNodeWith(t, func(c *config.Config) { c.Backup.Directory, c.Backup.Interval = dir, "0s" })
	server := "http://" + s.Addresses().HTTPAddr
	filled(t, server)
	want := exportOf(t, server)
	oprc(t, server, "", "cluster", "snapshot", "run").want(t, cli.ExitOK)
	r := oprc(t, server, "", "cluster", "snapshot", "list", "-o", "json").want(t, cli.ExitOK)
	var list []model.StoredBackup
	if err := json.Unmarshal([]byte(r.out), &list); err != nil || len(list) != 1 || list[0].Destination != dir {
		t.Errorf("list: %s, %v", r.out, err)
	}
	again := startServer(t, "raft", "OPRC_BACKUP_DIRECTORY="+dir, "OPRC_BACKUP_RESTORE_IF_EMPTY=true")
	equal(t, exportOf(t, again), want)
	// That is told once it is done.
	waitFor(t, "the event", func() error {
		if out := oprc(t, again, "", "get", "events").want(t, cli.ExitOK).out; !strings.Contains(out, "InitialRestore") {
			return fmt.Errorf("not in:\n%s", out)
		}
		return nil
	})
}

// Fault: a restore replaced all events, and left none about itself.
// Expected: one event that names the backup and the user. A refused restore leaves none.
func TestRestoreLeavesAnEvent(t *testing.T) {
	t.Parallel()
	server := startOwned(t)
	oprc(t, server, "name: p\n", "apply", "-f", "-").want(t, cli.ExitOK)
	file := filepath.Join(t.TempDir(), "a.backup")
	oprc(t, server, "", "cluster", "snapshot", "save", file).want(t, cli.ExitOK)
	restores := func() (events []model.Event) {
		t.Helper()
		text := oprc(t, server, "", "get", "events", "--reason", "BackupRestored", "-o", "json").want(t, cli.ExitOK).out
		if err := json.Unmarshal([]byte(text), &events); err != nil {
			t.Fatal(err)
		}
		return events
	}
	oprc(t, server, "", "cluster", "snapshot", "restore", file).want(t, cli.ExitConflict)
	if got := restores(); len(got) != 0 {
		t.Errorf("after a refused restore: got %+v", got)
	}
	oprc(t, server, "", "cluster", "snapshot", "restore", file, "--force", "--yes").want(t, cli.ExitOK)
	h, _, _, err := admin.InspectFile(file)
	got := restores()
	if err != nil || len(got) != 1 || got[0].By == "" || got[0].Name != h.Node {
		t.Fatalf("got %+v, %v", got, err)
	}
	contains(t, got[0].Message, fmt.Sprintf("%s at index %d", h.ClusterID, h.Index))
}
