package kube

import (
	"context"
	"fmt"

	"github.com/oprc/oprc-pm/model"
)

// restoreReserve is the disk space that a restore leaves free for the running classes. A data grid writes up to 64 MiB
// at once.
const restoreReserve = 256 << 20

// evictionPercent is the percentage of free disk space at which the kubelet of k3s evicts pods. We assume this value,
// because a site's agent has no permission to read the kubelet's setting.
const evictionPercent = 5

// sharedDiskSpace returns the space that a restore may use on the disk of a unit's claim (PersistentVolumeClaim), and
// the pod in which it was measured. It asks the guard, our sidecar in the data grid's pod. It returns nil unless the
// claim is only a folder on a shared disk, which the restore's second claim may fill too. known is the pod from an
// earlier call, or "". Passing it avoids listing the pods again, which would use more of a slow uplink than the restore
// itself.
func (n *Namespace) sharedDiskSpace(ctx context.Context, id, known string) (_ *model.RestoreRoom, pod string) {
	grid := Grid{Pod: known}
	if known == "" {
		own, err := n.gridPods(ctx, baseName(runtimeName(id)))
		if grid = gridOf(own); err != nil || !grid.Guard.Runs {
			return nil, ""
		}
	}
	report, err := n.AskGuard(ctx, grid.Pod)
	if err != nil {
		return nil, ""
	}
	if known == "" {
		if c, err := get[claim](ctx, n, claims, grid.Claim); err != nil || !c.isFolderOn(report.Space) {
			return nil, ""
		}
	}
	return &model.RestoreRoom{Spare: spareOn(report.Space), Held: report.UsedBytes}, grid.Pod
}

// spareOn returns the bytes of a disk that a restore may take.
func spareOn(disk model.DiskSpace) int64 {
	return disk.Free - (disk.Used+disk.Free)/100*evictionPercent - restoreReserve
}

// CheckDiskSpace returns ErrNotSwitched if the restore is about to fill up the disk that its new claim shares with the
// claim that the unit serves from.
func (r *Restoration) CheckDiskSpace(ctx context.Context) error {
	var room *model.RestoreRoom
	if room, r.livePod = r.n.sharedDiskSpace(ctx, r.Unit.ID, r.livePod); room != nil && room.Spare <= 0 {
		return notSwitched(fmt.Sprintf("the disk that both claims share has less than %d MiB left above the %d %% at which pods are evicted; "+
			"free some space on it, and restore again", restoreReserve>>20, evictionPercent))
	}
	return nil
}
