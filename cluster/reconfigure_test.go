package cluster

import (
	"log/slog"
	"os"
	"testing"
	"testing/fstest"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/cluster/datadir"
	"github.com/oprc/oprc-pm/internal/config"
)

// The settings for servers that catch up and for a full disk can change at run time.
func TestReconfigure(t *testing.T) {
	t.Parallel()
	settings := config.DefaultConfig()
	catchUps, _ := catchingUp(t, DefaultCatchUpConfig())
	look := func(string) (DiskSpace, error) { return DiskSpace{Free: 50 << 30, Total: 100 << 30}, nil }
	// Without these files the data counts as vanished, and the disk as full.
	dir := &datadir.Dir{Path: t.TempDir()}
	if err := os.CopyFS(dir.Path, fstest.MapFS{"node.json": {}, "raft/stable.db": {}, "raft/log.db": {}}); err != nil {
		t.Fatal(err)
	}
	disk := newDiskGuard(settings.Disk, dir, look, metrics.NewSet(), slog.New(slog.DiscardHandler))
	disk.reserve = true // nothing is to be written
	n := &Node{disk: disk, catchUps: catchUps}
	disk.check()
	if got := n.grantedLog(); got != 1<<30 || disk.full() {
		t.Errorf("at first: %d bytes of log, the disk is full: %t", got, disk.full())
	}
	settings.Raft.CatchUp = config.CatchUp{LogBytes: 1 << 20}
	settings.Disk.AlarmPercent, settings.Disk.AlarmBytes = 60, 90<<30
	settings.Disk.RefusePercent, settings.Disk.RefuseBytes = 60, 90<<30
	n.Reconfigure(settings.Disk, settings.Raft.CatchUp)
	if !disk.full() {
		t.Error("the disk is not full")
	}
	settings.Disk.RefusePercent = 0
	n.Reconfigure(settings.Disk, settings.Raft.CatchUp)
	if got := n.grantedLog(); got != 1<<20 || disk.full() {
		t.Errorf("later: %d bytes of log, the disk is full: %t", got, disk.full())
	}
}
