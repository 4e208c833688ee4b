package main

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/internal/dev/testproc"
)

// newServers starts the shipped program as a control plane of so many servers, whose backups go
// to a folder.
func newServers(t testing.TB, count int) (urls []string, backups string) {
	t.Helper()
	path, err := built()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	backups = filepath.Join(dir, "backups")
	settings := filepath.Join(dir, "settings.yaml")
	if err := os.WriteFile(settings, fmt.Appendf(nil, "backup: {directory: %q}\n", backups), 0o600); err != nil {
		t.Fatal(err)
	}
	addrs := make([]testproc.Addrs, count)
	seeds := make([]string, count)
	for i := range addrs {
		addrs[i] = testproc.NewAddrs(t)
		seeds[i] = addrs[i].Gossip
	}
	for i, a := range addrs {
		name := fmt.Sprintf("node-%d", i+1)
		log, err := os.Create(filepath.Join(dir, name+".log"))
		if err != nil {
			t.Fatal(err)
		}
		cmd := exec.Command(path, "server", "--config", settings, "--node-name", name, "--data-dir", filepath.Join(dir, name),
			"--http-addr", a.HTTP, "--cluster-addr", a.Cluster, "--gossip-addr", a.Gossip, "--advertise-host", a.Host,
			"--bootstrap-expect", fmt.Sprint(count), "--join", strings.Join(seeds, ","))
		cmd.Stdout, cmd.Stderr = log, log
		cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir}
		if err := errors.Join(cmd.Start(), log.Close()); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			_ = cmd.Process.Kill() // it may have ended already
			_ = cmd.Wait()
			if t.Failed() {
				text, err := os.ReadFile(log.Name())
				t.Logf("%s printed (%v):\n%s", name, err, text)
			}
		})
		urls = append(urls, "http://"+a.HTTP)
	}
	for _, url := range urls {
		(&program{TB: t}).until(url+" is ready", func() error {
			response, err := http.Get(url + "/readyz")
			if err == nil && response.StatusCode != http.StatusOK {
				err = errors.New(response.Status)
			}
			if response != nil {
				err = errors.Join(err, response.Body.Close())
			}
			return err
		})
	}
	return urls, backups
}
