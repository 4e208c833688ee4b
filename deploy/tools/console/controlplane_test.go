package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/chromedp"

	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/backup"
)

// keepDownloads has the browser put what it downloads into a folder.
func (b *tab) keepDownloads() (dir string) {
	b.Helper()
	dir = b.TempDir()
	b.do(chromedp.Func(func(ctx context.Context, t *chromedp.Target) error {
		_, err := cdp.Call(ctx, t, browser.SetDownloadBehavior, browser.SetDownloadBehaviorParams{Behavior: "allow", DownloadPath: dir})
		return err
	}))
	return dir
}

// savedBackup waits for the one backup in a folder, and reads all of it.
func (b *tab) savedBackup(dir string) (name string, h backup.Header) {
	b.Helper()
	(&program{TB: b}).until("a whole backup is there", func() error {
		names, err := filepath.Glob(filepath.Join(dir, "*.backup"))
		if err != nil || len(names) != 1 {
			return errors.Join(err, errors.New("files: "+strings.Join(names, ", ")))
		}
		file, err := os.Open(names[0])
		if err != nil {
			return err
		}
		name = filepath.Base(names[0])
		h, err = backup.Inspect(file)
		return errors.Join(err, file.Close())
	})
	return name, h
}

// TestControlPlane looks after three real servers and their backups.
func TestControlPlane(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	urls, backups := newServers(t, 3)
	b.open(urls[0])
	b.see("3 of 3 healthy, tolerates 1 failure", "No backup has been made yet")
	b.asked("is the control plane healthy and backed up?", 0)
	b.click("Control plane")
	b.see("node-1", "node-2", "node-3", "leader", "Last contact", "Its data is in sync", "Back up now", backups)
	b.asked("which server, and which backup?", 1)

	b.click("Back up now")
	b.see("Written and verified", "oprc-pm cluster snapshot run", "oprc-")
	if files, err := filepath.Glob(filepath.Join(backups, "*.backup")); err != nil || len(files) != 1 {
		t.Errorf("backups: %v, %v", files, err)
	}
	b.see(" ago, ")
	b.picture("backup", "real", "light")

	dir := b.keepDownloads()
	b.click("Download a fresh backup")
	if name, h := b.savedBackup(dir); !strings.HasPrefix(name, "oprc-") || h.Index == 0 {
		t.Errorf("downloaded %s: %+v", name, h)
	}

	const leader = `[...document.querySelectorAll("[aria-label=Servers] tbody tr")].find(r => [...r.cells].some(c => c.innerText.trim() === "leader"))`
	button := eval[string](b, `[...document.querySelectorAll("[aria-label=Servers] button")][0].innerText.trim()`)
	words := strings.Fields(button)
	next := words[len(words)-1]
	b.size(390, 800) // a phone has the button too
	b.click(button)
	b.see("takes over from", "oprc-pm cluster transfer-leader "+next)
	b.loadAxe()
	for _, violation := range b.violations() {
		t.Error(violation)
	}
	b.picture("transfer", "real", "light")
	b.size(1280, 800)
	b.click("Make " + next + " the leader")
	b.wait(next+" leads", leader+`.innerText.includes(`+quoted(next)+`) && !document.querySelector("dialog")`)
}

// TestDownloadWithToken: a user who needs a token gets the file, and the token appears in no URL.
func TestDownloadWithToken(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	p := newPlatform(t, func(c *httpapi.Config) { c.Auth = config.AuthEnforce })
	p.addPackages()
	token := p.token(model.RoleAdmin)
	dir := b.keepDownloads()
	b.open(p.url + "/#/control-plane")
	b.signIn(token)
	b.see("node-3", "Back up now")
	b.click("Download a fresh backup")
	if _, h := b.savedBackup(dir); h.Documents["package"] != 5 {
		t.Errorf("the backup has %v", h.Documents)
	}
	if asked := eval[string](b, `performance.getEntriesByType("resource").map(r => r.name).join(" ") + location.href`); strings.Contains(asked, token) {
		t.Error("an address has the token in it")
	}
}

// TestControlPlaneInTrouble: what is wrong is said, with the reason, and how far a backup is.
func TestControlPlaneInTrouble(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	p := newPlatform(t, nil)
	p.lost = "node-3"
	p.addClusters(3)
	p.apply(storage.RecordEvents{Events: []model.Event{{
		At: ago(26 * time.Hour), Type: model.EventAlarm, Kind: model.EventAboutNode, Name: "node-1", Reason: model.EventBackupFailed,
		Message: "https://s3.example.com/backups/oprc-pm: the bucket does not exist",
	}}}, nil)
	b.open(p.url)
	b.see("2 items need attention", "node-3", "does not answer for 4m12s", "the bucket does not exist", "2 of 3 healthy, no redundancy")
	b.wait("the kind of each item", `/Server\s+node-3/.test(document.querySelector("[aria-label='Needs attention']").innerText)`)
	b.goTo("#/control-plane")
	b.see("2 of 3 healthy, no redundancy", "does not answer for 4m12s", "Backups have failed since", "Latest warnings")
	b.roomForReasons("control plane")
	const backups = `document.querySelectorAll("table[aria-label=Backups] tbody tr").length`
	b.wait("the newest backups", backups+" === 5")
	b.click("Show all 30 backups")
	b.wait("all backups", backups+" === 30")
	p.running.Store(&model.RunningBackup{Since: ago(0), Destination: "https://s3.example.com/backups/oprc-pm", Step: model.BackupWrites, Done: 13_000_000, Size: 50_000_000})
	b.see("Writing: 13 MB of 50 MB")
	b.loadAxe()
	for _, scheme := range []string{"light", "dark"} {
		b.scheme(scheme)
		for _, violation := range b.violations() {
			t.Errorf("%s: %s", scheme, violation)
		}
		b.picture("control-plane", "trouble", scheme)
	}
	p.running.Store(nil)
	b.wait("the backup is made", `!document.querySelector("progress")`)
}
