package cluster_test

import (
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cluster"
	"github.com/oprc/oprc-pm/internal/dev/testcluster"
	"github.com/oprc/oprc-pm/storage"
)

// testdata/crashed holds directories named RELEASE-LOGSTORE-END-N. The release's program took the
// packages p0, p1, … until it was killed or its disk had no byte left, and acknowledged N of them.
func TestCrashedDataDirs(t *testing.T) {
	t.Parallel()
	archives, err := filepath.Glob("testdata/crashed/*.tar.gz")
	if err != nil || len(archives) == 0 {
		t.Fatalf("no archives: %v", err)
	}
	for _, archive := range archives {
		name := strings.TrimSuffix(filepath.Base(archive), ".tar.gz")
		t.Run(name, func(t *testing.T) {
			parts := strings.Split(name, "-")
			acknowledged, err := strconv.Atoi(parts[3])
			if err != nil {
				t.Fatal(err)
			}
			c := testcluster.New(t, 1, testcluster.NotStarted(), testcluster.WithConfig(func(_ int, cfg *cluster.Config) { cfg.LogStore = parts[1] }))
			unpack(t, archive, c.Config(0).DataDir)
			c.Start(0)
			c.WaitReady()
			for i := range acknowledged {
				got, err := testcluster.Get(t.Context(), c.Node(0), fmt.Sprint("p", i), storage.ReadOptions{})
				if want := fmt.Sprint("1.0.", i); err != nil || got != want {
					t.Fatalf("package p%d has version %q, %v; want %q", i, got, err, want)
				}
			}
			testcluster.MustPut(t, c.Node(0), "written-after", "1")
			c.Stop(0)
			testcluster.MustCheck(t, c.Config(0).DataDir)
		})
	}
}
