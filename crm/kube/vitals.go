package kube

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/model"
)

const (
	// gatherTimeout limits GatherVitals, so that the agent answers before the leader's request times out. guardsAtOnce
	// limits how many guards (our sidecars in the data grids' pods, which report on their volumes) the agent asks in
	// parallel.
	gatherTimeout, guardsAtOnce = 10 * time.Second, 8
	// localPath is the default storage class of k3s. It neither enforces nor expands the size of a claim
	// (PersistentVolumeClaim).
	localPath = "local-path"
)

// Vitals is what the control plane learns about a site's machines: the agent's report on disks and evictions, and the
// offset of the site's clock.
type Vitals struct {
	tunnel.Vitals
	ClockAhead time.Duration
}

// AskVitals asks a site's agent for the site's vitals, and measures the offset of the site's clock.
func (n *Namespace) AskVitals(ctx context.Context) (v Vitals, _ error) {
	if err := n.askAgent(ctx, tunnel.VitalsPath, &v.Vitals); err != nil {
		return v, err
	}
	// Send a request only to learn the site's clock from the Date header. Any response has one, even a refusal, and
	// this path gives the shortest response.
	n.raw.Get().AbsPath("/livez/ping").MaxRetries(0).Timeout(callTimeout).Do(ctx)
	v.ClockAhead = n.clockAhead()
	return v, nil
}

// GatherVitals runs in the agent, and collects the vitals that it reports to the leader. own is the agent's own disk,
// or nil. It returns a partial result instead of an error, because a full disk can stop Kubernetes too.
func (n *Namespace) GatherVitals(ctx context.Context, own *model.SiteDisk) tunnel.Vitals {
	ctx, cancel := context.WithTimeout(ctx, gatherTimeout)
	defer cancel()
	guarded, err := selected[pod](ctx, n, pods, guardLabel)
	v := tunnel.Vitals{Disk: own, Partial: err != nil, EvictedFor: n.evictedFor(ctx), WriteFingerprints: map[string]string{}}
	if crms, _ := n.crmPods(ctx); len(crms) > 0 && len(crms[0].Spec.Containers) > 0 {
		v.Images.CRM = crms[0].Spec.Containers[0].Image
	}
	for i, report := range n.askGuards(ctx, guarded) {
		if report == nil {
			v.Partial = true
			if guarded[i].guardState().Runs {
				v.SilentDigest += hashOf(guarded[i].Metadata.UID)
			}
			continue
		}
		if report.WriteFingerprint != "" {
			v.WriteFingerprints[guarded[i].Spec.claim()] = report.WriteFingerprint
		}
		v.GuardsDigest += digestOfFindings(guarded[i].Metadata.UID, report.Disk)
		if v.Disk == nil || report.Space.Percent() > v.Disk.Percent() {
			v.Disk = &model.SiteDisk{DiskSpace: report.Space, Claim: guarded[i].Spec.claim()}
		}
	}
	if v.Disk != nil {
		c, err := get[claim](ctx, n, claims, v.Disk.Claim)
		v.Disk.Shared = err != nil || c.isFolderOn(v.Disk.DiskSpace)
		if errors.Is(err, ErrNotFound) {
			v.Disk.Claim = ""
		}
	}
	return v
}

// digestOfFindings returns one guard's share of tunnel.Vitals.GuardsDigest. When that sum changes, the leader polls
// every unit of the site. So the share is 0 while the guard has found nothing wrong: the sum then stays the same when
// a release adds the guard, or when it misses one request.
func digestOfFindings(podUID string, disk model.UnitDisk) uint64 {
	// The leader knows which publications it has delivered. The sync mode falls back only with a Reason, and a pod's
	// file system never changes.
	disk.Published, disk.Sync = "", ""
	if disk.Reason == model.ReasonOtherFileSystem {
		disk.Reason = ""
	}
	if disk == (model.UnitDisk{ServesObjects: true}) {
		return 0
	}
	return hashOf(podUID, disk)
}

func hashOf(values ...any) uint64 {
	hash := fnv.New64a()
	_, _ = fmt.Fprint(hash, values...) // a hash never fails
	return hash.Sum64()
}

// askGuards returns a report for each pod, or nil if its guard does not answer.
func (n *Namespace) askGuards(ctx context.Context, guarded []pod) []*tunnel.GuardReport {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	reports := make([]*tunnel.GuardReport, len(guarded))
	var asking errgroup.Group
	asking.SetLimit(guardsAtOnce)
	for i := range guarded {
		if guarded[i].guardState().Runs {
			asking.Go(func() error {
				report, err := n.AskGuard(ctx, guarded[i].Metadata.Name)
				if err == nil {
					reports[i] = &report
				}
				return err
			})
		}
	}
	_ = asking.Wait() // the missing report tells
	return reports
}

// isFolderOn reports whether a claim is only a folder on a shared file system, whose size is in space. We can't
// recognize all such provisioners by name, so we also compare sizes: a dedicated file system would be about as large as
// the claim.
func (c *claim) isFolderOn(space model.DiskSpace) bool {
	milli, err := model.ParseQuantity(cmp.Or(c.Status.Capacity.Storage, c.Spec.Resources.Requests.Storage))
	share := float64(space.Used+space.Free) / (float64(milli) / 1000)
	return c.class() == localPath || err == nil && (share < 0.8 || share > 1.1)
}

func waitsForTaint(p pod) bool {
	return blamesPressure(find(p.Status.Conditions, "PodScheduled").Message)
}

// noteEviction sets evictedFor on the pods that a node pressure taint may keep from being scheduled. The scheduler's
// message does not say which resource is short.
func (n *Namespace) noteEviction(ctx context.Context, all []pod) {
	lack := sync.OnceValue(func() string { return n.evictedFor(ctx) })
	for i := range all {
		if waitsForTaint(all[i]) {
			all[i].evictedFor = lack()
		}
	}
}

// evictedFor returns "disk" or "memory" if a machine's shortage of that resource keeps evicted pods from starting
// again, and otherwise "". The agent has no permission to read Nodes, so we infer this from the pods. An evicted pod is
// no proof, because Kubernetes keeps it long after the pressure has ended; some pending pod must also be blocked by a
// taint.
func (n *Namespace) evictedFor(ctx context.Context) string {
	pending, _ := n.pageOfPods(ctx, "", "status.phase=Pending") // then none is found
	if !slices.ContainsFunc(pending, waitsForTaint) {
		return ""
	}
	ended, _ := n.pageOfPods(ctx, "", endedPods)
	slices.SortFunc(ended, func(a, b pod) int { return b.Metadata.CreationTimestamp.Compare(a.Metadata.CreationTimestamp) })
	for _, p := range slices.Concat(pending, ended) {
		if lack := pressureIn(find(p.Status.Conditions, "PodScheduled").Message + find(p.Status.Conditions, "DisruptionTarget").Message + p.Status.Message); lack != "" {
			return lack
		}
	}
	return ""
}
