package kube

import (
	"context"
	"fmt"

	"github.com/oprc/oprc-pm/model"
)

// restoreReserve is the room that a restore leaves to the classes that serve. A data grid writes up to 64 MiB at once.
const restoreReserve = 256 << 20

// evictionPercent is the free share of a disk at which the kubelet of k3s evicts pods. The agent may not read the setting.
const evictionPercent = 5

// sharedRoom returns the room for a restore on the disk of a unit's claim, and the pod whose guard has reported it. It
// returns nil unless that guard shows that a second claim may land on the same disk. known is the pod of an earlier
// call, or "": the search for it would take more of a thin uplink than the restore does.
func (n *Namespace) sharedRoom(ctx context.Context, id, known string) (_ *model.RestoreRoom, pod string) {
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
	return &model.RestoreRoom{Spare: spareOn(report.Space), Held: report.Held}, grid.Pod
}

// spareOn returns the bytes of a disk that a restore may take.
func spareOn(disk model.DiskSpace) int64 {
	return disk.Free - (disk.Used+disk.Free)/100*evictionPercent - restoreReserve
}

// CheckRoom returns ErrNotSwitched if the restore is about to fill the disk that the live claim is on.
func (r *Restoration) CheckRoom(ctx context.Context) error {
	var room *model.RestoreRoom
	if room, r.livePod = r.n.sharedRoom(ctx, r.Unit.ID, r.livePod); room != nil && room.Spare <= 0 {
		return notSwitched(fmt.Sprintf("the disk that both claims share has less than %d MiB left above the %d %% at which pods are evicted; "+
			"free some space on it, and restore again", restoreReserve>>20, evictionPercent))
	}
	return nil
}
