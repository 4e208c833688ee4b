package kube

import (
	"context"
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/model"
)

// maxGuardReport limits the size of the report from a guard, our sidecar in a data grid's pod that watches the pod's
// volume.
const maxGuardReport = 8 << 10

// GuardState is what the Kubernetes object of a data grid's pod shows about its guard sidecar.
type GuardState struct {
	// Exists means that the pod has a guard container, and Runs means that this container is running.
	Exists, Runs bool
	// DropReason is why the pod has no guard, if it could not start with one.
	DropReason string
}

func (p *pod) guardState() GuardState {
	return GuardState{
		Exists: p.Spec.named(guardContainer) != nil, Runs: p.statusOf(guardContainer).State.Running != nil,
		DropReason: shorten(oneLine(p.Metadata.Annotations[droppedAnnotation])),
	}
}

// AskGuard returns the report of the guard in a pod.
func (n *Namespace) AskGuard(ctx context.Context, pod string) (tunnel.GuardReport, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	conn, report, err := greetGuard(ctx, n, pod, '\n')
	if err != nil {
		return report, err
	}
	return report, conn.Close()
}

// boundedReport limits the length of the texts in a guard's report, because a site is not trusted. If the guard is too
// old to report KnowsChanges, we treat it as not serving objects. What it reports about the disk still counts, because
// that protects the volume.
func boundedReport(r tunnel.GuardReport) tunnel.GuardReport {
	d := r.Disk
	r.VolumeID, r.WriteFingerprint = shorten(oneLine(r.VolumeID)), shorten(oneLine(r.WriteFingerprint))
	r.Disk = model.UnitDisk{
		Sync: oneOf(d.Sync, model.SyncAlways, model.SyncPeriodic), Full: oneOf(d.Full, model.FullNow, model.FullEarlier),
		Reason: shorten(oneLine(d.Reason)), Message: shorten(oneLine(d.Message)), ServesObjects: d.ServesObjects && r.KnowsChanges, GridHangs: d.GridHangs,
		Published: d.Published, // maxGuardReport bounds it, and it is parsed, not shown
	}
	return r
}

// spareIfFull returns ErrNotYet if the guard in one of the pods reports that the volume is or was full. We must not
// stop such a data grid automatically: a new one could not start on a full volume, and would truncate the storage
// engine's journal on a volume that was full. It asks the guards directly, because the unit's record may be out of
// date.
func (n *Namespace) spareIfFull(ctx context.Context, grids []pod) error {
	for i := range grids {
		if !grids[i].guardState().Runs || grids[i].Metadata.deleting() {
			continue
		}
		// Ignore errors: a guard that does not answer must not block a rollout.
		if report, err := n.AskGuard(ctx, grids[i].Metadata.Name); err == nil && report.Disk.Full != "" {
			return notYet("the running data grid stays, because its volume is or was full")
		}
	}
	return nil
}

// oneOf returns value if it is among known, and otherwise the zero value.
func oneOf[T comparable](value T, known ...T) (none T) {
	if slices.Contains(known, value) {
		return value
	}
	return none
}

// ProbeShardEnvVar is the environment variable that tells a guard which shard to query, to check that the data grid
// still responds.
const ProbeShardEnvVar = "GUARDED_SHARD"

// probedShard returns the value of ProbeShardEnvVar for the pod of a data grid.
func (s *podSpec) probedShard() string {
	collections, err := s.collections()
	if err != nil || len(collections[0].Held) == 0 {
		return ""
	}
	return fmt.Sprintf("%d %d %q", s.gridPort(), collections[0].Held[0], collections[0].Name)
}

// ProbeLocalShard reads a nonexistent object from a shard, to see whether the data grid responds. value names the
// shard, in the format of ProbeShardEnvVar. It returns at any reply, or when ctx ends.
func ProbeLocalShard(ctx context.Context, value string) {
	var port int64
	var of Shard
	if _, err := fmt.Sscanf(value, "%d %d %q", &port, &of.Partition, &of.Collection); err != nil {
		return // the pod has no such variable
	}
	if opened, err := OpenLocalShard(ctx, port, of); err == nil {
		opened.Close()
	}
}
