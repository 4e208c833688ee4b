package cluster

import (
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/cluster/datadir"
)

// diskGauges registers the gauges that are read from the files on each scrape.
func (m *nodeMetrics) diskGauges(n *Node) {
	gauge := func(name string, f func() float64) { m.set.GetOrCreateGauge(name, f) }
	for _, size := range n.stores.Sizes {
		name := size().Name
		gauge(fmt.Sprintf(`oprc_disk_file_bytes{file=%q}`, name), func() float64 { return float64(size().Bytes) })
		gauge(fmt.Sprintf(`oprc_disk_file_free_bytes{file=%q}`, name), func() float64 { return float64(size().Free) })
	}
	gauge(`oprc_disk_file_bytes{file="state"}`, func() float64 { return float64(n.fsm.FileStats().Bytes) })
	gauge(`oprc_disk_file_free_bytes{file="state"}`, func() float64 { return float64(n.fsm.FileStats().FreeBytes) })
	gauge(`oprc_disk_file_bytes{file="snapshots"}`, func() float64 { return float64(datadir.DirSize(n.dir.File(datadir.SnapsDir))) })
	gauge("oprc_disk_snapshots", func() float64 { return float64(len(n.dir.SnapshotTimes())) })
	gauge("oprc_disk_snapshot_age_seconds", func() float64 {
		newest := time.Time{}
		for _, at := range n.dir.SnapshotTimes() {
			if at.After(newest) {
				newest = at
			}
		}
		if newest.IsZero() {
			return 0
		}
		return time.Since(newest).Seconds()
	})
}
