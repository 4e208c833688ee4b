package kube

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/oprc/oprc-pm/crm/gridwire"
	"github.com/oprc/oprc-pm/model"
)

const (
	// No call reveals whether a data grid writes to disk, and older images ignore the storage option. So we test the
	// image's age instead: only images that support disks report the value of releaseVariable, in field 4 of the
	// response of capabilitiesMethod. Setting that variable to true has no other effect, because true is its default in
	// those images.
	capabilitiesMethod = "/oprc.DataService/Capabilities"
	releaseVariable    = "ODGM_EVENT_PIPELINE_ENABLED"
	// valueMethod is the gRPC method that reads one entry. Its protobuf fields are a collection (1), partition (2), key
	// (5) and object id (6). It returns the gRPC code NotFound only if the shard is not open.
	valueMethod = "/oprc.DataService/GetValue"
	// shardProbeTimeout is how long a data grid may take to say whether a shard is open, on a fast network.
	shardProbeTimeout = 2 * time.Second
	// probesAtOnce limits the concurrent probes of shards. It is below 20, because a data grid closes the connection
	// after 20 canceled calls.
	probesAtOnce = 16
	// openingLogBytes is how much of the start of a data grid's log we read to learn why a shard did not open. It is
	// small, because it is read at each poll while a shard is closed.
	openingLogBytes = 64 << 10
)

// ErrGridUnreachable is the cause of VerifyGrid's error if no port-forward has reached the data grid for minutes.
var ErrGridUnreachable = errors.New("unchecked")

// ErrShardDamaged is the cause of VerifyGrid's error if the data grid rejects the files of a shard as corrupt.
var ErrShardDamaged = errors.New("damaged")

// VerifyGrid checks that a data grid mounts the right PersistentVolumeClaim, writes to disk and has opened all shards.
// Kubernetes considers it ready without any of these. It checks the pods that ObserveUnit has stored in s instead of
// listing them again, because the caller records the result for the data grid process in those pods. Errors:
// ErrNoVolume, ErrNotYet.
func (n *Namespace) VerifyGrid(ctx context.Context, id string, s *State, v *model.UnitVolume) error {
	base, grids := baseName(runtimeName(id)), s.gridPods
	if slices.ContainsFunc(grids, func(p pod) bool { return !p.Spec.isOn(v.Claim) }) {
		return invalid("the data grid runs without its volume; to recreate it, run kubectl -n %s delete deployment %s", n.name, gridName(base))
	}
	c, err := n.findClaim(ctx, v.Claim)
	if err == nil {
		err = n.keepOnClaim(ctx, id, grids, c.Metadata.Name)
	}
	if err != nil && !errors.Is(err, ErrNotFound) && !IsMissingPermission(err) {
		return err
	}
	g, err := n.dataGridAmong(ctx, grids)
	if err != nil {
		return err
	}
	defer g.Close()
	switch writes, err := g.writesToDisk(ctx); {
	case err != nil && g.refused() != nil && n.waits.lasted("port-forward "+gridOf(grids).Process()) > volumeBindTimeout:
		return &Error{Kind: ErrInvalid, Message: "cannot check whether the data grid writes to disk: " + err.Error(), Err: ErrGridUnreachable}
	case err != nil && g.refused() != nil:
		return notYet("its data grid can't be checked yet: %v", err)
	case err != nil:
		return notYet("its data grid does not answer yet")
	case !writes:
		return noVolume("the data grid does not write to disk: its image is older than " + diskRelease)
	}
	var shards []Shard
	for _, collection := range slices.Compact(slices.Sorted(slices.Values(v.Collections))) {
		for partition := range v.Partitions {
			shards = append(shards, Shard{collection, partition})
		}
	}
	open, err := g.countOpen(ctx, shards)
	if err == nil && open < len(shards) {
		if err := n.diagnoseClosedShards(ctx, grids, v.Claim); err != nil {
			return err
		}
		return notYet("its data grid has opened %d of %d shards; if this persists, see oprc-pm logs --data-grid, then run oprc-pm rollout restart", open, len(shards))
	}
	return err
}

// countOpen returns how many of the given shards a data grid has opened. ErrNotYet means that the data grid does not
// answer, for example while all its threads compile modules. It never calls statsMethod, which loads every object into
// the data grid's memory.
func (g *DataGrid) countOpen(ctx context.Context, shards []Shard) (int, error) {
	if g.link == nil {
		return 0, g.undialed
	}
	var open atomic.Int64
	probes, ctx := errgroup.WithContext(ctx)
	probes.SetLimit(probesAtOnce)
	for _, shard := range shards {
		probes.Go(func() error {
			isOpen, err := g.reads(ctx, shard)
			if isOpen {
				open.Add(1)
			}
			return err
		})
	}
	if probes.Wait() != nil {
		return 0, cmp.Or(g.refused(), notYet("its data grid does not answer yet"))
	}
	return int(open.Load()), nil
}

// reads reports whether a shard answers a read of one entry, which need not exist.
func (g *DataGrid) reads(ctx context.Context, of Shard) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, g.probeTimeout)
	defer cancel()
	request := probeRequest(of)
	switch err := g.link.Invoke(ctx, valueMethod, &request, new([]byte), grpc.ForceCodec(bytesCodec{})); status.Code(err) {
	case codes.OK:
		return true, nil
	case codes.NotFound:
		return false, nil
	default:
		return false, g.explain(err)
	}
}

// probeRequest returns a request for valueMethod that tests whether a shard is open. Unlike statsMethod, it costs the
// same in a shard of any size, and the data grid never forwards it to another data grid.
func probeRequest(of Shard) []byte {
	request := protowire.AppendString(protowire.AppendTag(nil, 1, protowire.BytesType), of.Collection)
	request = protowire.AppendVarint(protowire.AppendTag(request, 2, protowire.VarintType), uint64(of.Partition))
	request = protowire.AppendString(protowire.AppendTag(request, 5, protowire.BytesType), "probe")
	return protowire.AppendString(protowire.AppendTag(request, 6, protowire.BytesType), "probe")
}

// diagnoseClosedShards returns an error if a data grid has failed to open a shard. The data grid never retries, and
// only its log distinguishes a failure from a shard that is slow to open. If the shard's files were locked, the pod is
// deleted so that it starts over. That happens after kubectl delete --force, when the next pod starts while the old
// process is still alive.
func (n *Namespace) diagnoseClosedShards(ctx context.Context, grids []pod, claim string) error {
	if len(grids) != 1 {
		return nil
	}
	// Ignore a failure to read the log. VerifyGrid's general message then tells the user what to do.
	lines, _, _ := n.startOfLog(ctx, &grids[0], openingLogBytes)
	var cause string
	for _, line := range lines {
		cause = cmp.Or(cause, shardFailure(line.Text))
	}
	switch {
	case cause == "":
		return nil
	case damage.MatchString(cause):
		return &Error{Kind: ErrInvalid, Message: "the files of a shard are damaged: " + shorten(damage.FindString(cause)), Err: ErrShardDamaged}
	case !blamesLock(cause):
		return invalid("a shard did not open; remove the cause, then run oprc-pm rollout restart: %s", shorten(oneLine(cause)))
	}
	if _, err := n.liveClaim(ctx, claim); err != nil {
		return err
	}
	if err := n.end(ctx, grids[0].Metadata); err != nil && !errors.Is(err, ErrNotFound) {
		return err
	}
	return notYet("its data grid found its files locked by the previous one and is restarting")
}

func (g *DataGrid) writesToDisk(ctx context.Context) (writes bool, err error) {
	if g.link == nil {
		return false, cmp.Or(g.undialed, notYet("the unit has no data grid now"))
	}
	var request, answer []byte
	if err := g.link.Invoke(ctx, capabilitiesMethod, &request, &answer, grpc.ForceCodec(bytesCodec{})); err != nil {
		return false, g.explain(err)
	}
	err = gridwire.EachField(answer, func(number protowire.Number, value uint64, _ []byte) error {
		writes = writes || number == 4 && value != 0
		return nil
	})
	return writes, err
}
