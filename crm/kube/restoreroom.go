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

// sharedRoom returns the room for a restore on the disk of a unit's claim. It returns nil unless a guard shows that a
// second claim may land on the same disk.
func (n *Namespace) sharedRoom(ctx context.Context, id string) *model.RestoreRoom {
	own, err := n.gridPods(ctx, baseName(runtimeName(id)))
	grid := gridOf(own)
	if err != nil || !grid.Guard.Runs {
		return nil
	}
	report, err := n.AskGuard(ctx, grid.Pod)
	if err != nil {
		return nil
	}
	if c, err := get[claim](ctx, n, claims, grid.Claim); err != nil || !c.isFolderOn(report.Space) {
		return nil
	}
	return &model.RestoreRoom{Spare: spareOn(report.Space), Held: report.Held}
}

// spareOn returns the bytes of a disk that a restore may take.
func spareOn(disk model.DiskSpace) int64 {
	return disk.Free - (disk.Used+disk.Free)/100*evictionPercent - restoreReserve
}

// CheckRoom returns ErrNotSwitched if the restore is about to fill the disk that the live claim is on.
func (r *Restoration) CheckRoom(ctx context.Context) error {
	if room := r.n.sharedRoom(ctx, r.Unit.ID); room != nil && room.Spare <= 0 {
		return notSwitched(fmt.Sprintf("the disk that both claims share has less than %d MiB left above the %d %% at which pods are evicted; "+
			"free some space on it, and restore again", restoreReserve>>20, evictionPercent))
	}
	return nil
}
