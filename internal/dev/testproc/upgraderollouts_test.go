package testproc

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// TestRolloutsGoOnAcrossReleases opens a data directory in which release 0.8 left four rollouts: one in
// an hour of soak, one in the middle of a wave, one paused, and a rollback behind an offline cluster.
func TestRolloutsGoOnAcrossReleases(t *testing.T) {
	t.Parallel()
	base := filepath.Join(runningDataDirs, "c4be8891-rollouts")
	sims := recordedClusters(t, base+".json", false, "--in-place")
	slices.SortFunc(sims, func(a, b *Sim) int { return strings.Compare(a.Name, b.Name) })
	config := filepath.Join(dataDir(t), "config.yaml")
	if err := os.WriteFile(config, []byte(SimsConfig(sims, "health_check_interval: 200ms")), 0o600); err != nil {
		t.Fatal(err)
	}
	c := notStarted(t, 1, "--config", config)
	n := c.Nodes[0]
	if err := os.MkdirAll(n.DataDir, 0o700); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.CommandContext(t.Context(), "tar", "-xzf", base+".tar.gz", "-C", n.DataDir).CombinedOutput(); err != nil {
		t.Fatalf("unpack %s.tar.gz: %v\n%s", base, err, out)
	}
	c.Start(t, 0)
	c.WaitReady(t, 0, 30*time.Second)

	run := func(args ...string) {
		t.Helper()
		if code, out := oprcPM(t, append(args, "--server", n.URL(""))...); code != 0 {
			t.Fatalf("%v: exit code %d:\n%s", args, code, out)
		}
	}
	// want has the tags of each deployment's image, in the order of the clusters.
	expect := func(want map[string]string) {
		t.Helper()
		waitFor(t, time.Minute, "the images", func() error {
			got := map[string]string{}
			for _, s := range sims {
				units, err := s.Units()
				if err != nil {
					return err
				}
				for _, unit := range units {
					name, tag, _ := strings.Cut(strings.TrimPrefix(*unit.Unit.Functions[0].ProvisionConfig.ContainerImage, "img/"), ":")
					got[name] += tag
				}
			}
			if diff := cmp.Diff(want, got); diff != "" {
				return fmt.Errorf("(-want +got):\n%s", diff)
			}
			return nil
		})
	}
	run("rollout", "status", "moving", "--wait=1m")
	run("rollout", "status", "undone", "--wait=1m")
	expect(map[string]string{"soaking": "211", "moving": "222", "paused": "211", "undone": "111"})

	run("rollout", "undo", "soaking", "--wait=1m")
	run("rollout", "undo", "paused", "--wait=1m")
	expect(map[string]string{"soaking": "111", "moving": "222", "paused": "111", "undone": "111"})
}
