package classes

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/objects/grids"
	"github.com/oprc/oprc-pm/internal/objects/publications"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// MaxBatchBytes limits the body of an import. It allows one line of the maximum length, with its line ending.
const MaxBatchBytes = model.MaxObjectLineBytes + 2

// shardBatch is the part of a batch that belongs to one shard.
type shardBatch struct {
	grids.ShardName
	objects []model.Object
	shard   *grids.ShardHandle
}

// ImportObjects writes a batch of objects. It reads the body as a stream, after the checks, so that no memory is spent
// on the body of a refused caller.
func (h *Handlers) ImportObjects(rq web.Request) error {
	cluster, err := clusterChoice(rq)
	overwrite, _, badSwitch := rq.QueryBool("overwrite")
	if err := cmp.Or(err, rq.RefuseEmpty("overwrite"), badSwitch, rq.CheckSpelling()); err != nil {
		return err
	}
	reaching, cancel := objectsDeadline(rq)
	defer cancel()
	m, err := h.findGrids(reaching, rq, &h.transferSlots, cluster, true)
	if err != nil {
		return err
	}
	defer m.Close()
	lines, err := readBatch(reaching, rq, m.LargePermit)
	if err != nil {
		return err
	}
	ctx, cancel := objectsDeadline(rq) // the upload may have taken long
	defer cancel()
	batches, err := splitBatch(ctx, m, lines)
	if err != nil {
		return err
	}
	if err := openBatches(ctx, rq, m, batches); err != nil {
		return err
	}
	result := model.ImportResult{Failed: []model.ImportFailure{}, DataGrids: m.ProcessHash()}
	if err := writeAndRedeliver(ctx, rq, m, overwrite, func(ctx context.Context) error {
		for _, b := range batches {
			rq.SetAuditObjectCount(result.Written + len(b.objects)) // after an error, any of them may be written
			part, err := b.shard.Import(ctx, b.objects, overwrite)
			if err != nil {
				return m.ExplainError(ctx, err)
			}
			result.Written, result.Unchanged = result.Written+part.Written, result.Unchanged+part.Unchanged
			result.Failed = append(result.Failed, part.Failed...)
		}
		return nil
	}); err != nil {
		return err
	}
	rq.SetAuditObjectCount(result.Written)
	if err := cmp.Or(m.CheckNotRestarted(ctx), checkGridsRemain(rq, m)); err != nil {
		return err
	}
	return rq.AnswerValue(result)
}

// writeAndRedeliver runs write. An import that overwrites objects may replace values from publications, the sets of
// objects that the leader delivers to the sites. In that case writeAndRedeliver also makes the leader deliver the
// publications to the affected sites again.
func writeAndRedeliver(ctx context.Context, rq web.Request, m *grids.Map, overwrite bool, write func(context.Context) error) error {
	if !overwrite || m.Deployment.VolumeClaim == "" {
		return write(ctx)
	}
	var clusters []string
	for _, g := range m.UsedGrids {
		clusters = append(clusters, g.Unit.Cluster)
	}
	return publications.WithImportLease(ctx, rq.Node.Store, m.Deployment.Key, clusters, write)
}

// readBatch reads the request body. Before it reads a large body, it waits for one of the node's few slots for large
// objects.
func readBatch(ctx context.Context, rq web.Request, turn *grids.LargeObjectPermit) ([]byte, error) {
	tooLarge := model.Errorf(model.CodeTooLarge, "the body exceeds %d bytes; send fewer objects at a time", MaxBatchBytes)
	body, size := rq.UploadBody(grids.LargeTransferTimeout)
	if size > MaxBatchBytes {
		return nil, tooLarge
	}
	var lines bytes.Buffer
	lines.Grow(int(min(max(size, 0), grids.SmallObjectBytes)) + bytes.MinRead)
	if _, err := lines.ReadFrom(io.LimitReader(body, grids.SmallObjectBytes+1)); err != nil || lines.Len() <= grids.SmallObjectBytes {
		return lines.Bytes(), err
	}
	if err := turn.Acquire(ctx); err != nil {
		return nil, err
	}
	lines.Grow(max(int(size)-lines.Len(), 0) + bytes.MinRead)
	if _, err := lines.ReadFrom(io.LimitReader(body, int64(MaxBatchBytes+1-lines.Len()))); err != nil {
		return nil, err
	}
	if lines.Len() > MaxBatchBytes {
		return nil, tooLarge
	}
	return lines.Bytes(), nil
}

// splitBatch validates all lines of a batch, and groups the objects by shard. A short batch can be large once it is
// decoded, so splitBatch may also have to wait for a slot for large objects.
func splitBatch(ctx context.Context, m *grids.Map, lines []byte) ([]*shardBatch, error) {
	type place struct {
		grids.ShardName
		id string
	}
	var batches []*shardBatch
	byShard, seen, number, size := map[grids.ShardName]*shardBatch{}, map[place]int{}, 0, 0
	for line := range bytes.Lines(lines) {
		if number++; len(bytes.TrimSpace(line)) == 0 {
			continue
		}
		if size+model.EstimateObjectSize(line) > grids.SmallObjectBytes {
			if err := m.LargePermit.Acquire(ctx); err != nil {
				return nil, err
			}
		}
		o, err := parseObject(m, line)
		at := place{grids.ShardName{Collection: o.Collection, Partition: o.Partition}, o.ID}
		switch size += o.Size(); {
		case err == nil && size > model.MaxObjectBytes:
			return nil, model.Errorf(model.CodeTooLarge, "the objects have more than %d MiB together; send fewer at a time", model.MaxObjectBytes>>20)
		case err == nil && seen[at] > 0:
			err = model.Errorf(model.CodeInvalid, "object %q is in line %d too", o.ID, seen[at])
		case len(seen) == model.MaxObjectsPerRequest:
			return nil, model.Errorf(model.CodeTooLarge, "the body has more than %d objects; send fewer at a time", model.MaxObjectsPerRequest)
		}
		if err != nil {
			known := web.AsModelError(err)
			problem := model.Problem{Path: "body", Message: known.Message, Line: number}
			if len(known.Problems) > 0 {
				problem.Message = known.Problems[0].Message
			}
			return nil, model.Invalid([]model.Problem{problem})
		}
		if seen[at] = number; byShard[at.ShardName] == nil {
			byShard[at.ShardName] = &shardBatch{ShardName: at.ShardName}
			batches = append(batches, byShard[at.ShardName])
		}
		byShard[at.ShardName].objects = append(byShard[at.ShardName].objects, o)
	}
	return batches, nil
}

// parseObject reads a line, and fills in the name of its collection.
func parseObject(m *grids.Map, line []byte) (o model.Object, _ error) {
	if err := o.UnmarshalJSON(line); err != nil {
		return o, err
	}
	c, err := findCollection(m, o.Collection)
	if o.Collection = c.Name; err == nil && o.Partition >= c.Partitions {
		err = noPartition(c.Name, c.Partitions, o.Partition)
	}
	return o, err
}

// openBatches opens the shards of all batches. It fails if the caller may not write to their collections, or if their
// data grids are about to be removed.
func openBatches(ctx context.Context, rq web.Request, m *grids.Map, batches []*shardBatch) error {
	names := make([]string, len(batches))
	for i, b := range batches {
		names[i] = b.Collection
	}
	if err := plans.CheckCollections(rq, &m.Deployment, names...); err != nil {
		return err
	}
	for _, b := range batches {
		var err error
		if b.shard, err = m.OpenPreferred(ctx, b.ShardName); err != nil {
			return err
		}
	}
	return checkGridsRemain(rq, m)
}

// checkGridsRemain reads the deployment again, and refuses an import if the leader's dispatcher may remove one of the
// target data grids without a user's confirmation. The imported objects would be lost silently.
func checkGridsRemain(rq web.Request, m *grids.Map) error {
	subject, err := web.Query(rq, func(r storage.Reader) (plans.Subject, error) { return plans.ReadSubject(r, m.Deployment.Key) })
	rq.Ctx.Response.Header.DelBytes(web.HeaderIndex) // the audit log would take it for the index of a change
	if err != nil {
		return err
	}
	if subject.Deployment.DeletionRequestedAt != nil {
		return model.Errorf(model.CodeConflict, "the deployment is being deleted")
	}
	serving, ending := grids.ServingUnits(subject.RecordedUnits), endingUnits(rq.Node, subject)
	for _, g := range m.UsedGrids {
		var why string
		switch now := serving[g.Unit.Cluster]; {
		case now.ID != g.Unit.ID, slices.ContainsFunc(ending, func(u model.UnitStatus) bool { return u.Cluster == now.Cluster && u.ID == now.ID }):
			why = "a change will end the data grid in cluster %s"
		case !grids.HasRun(now):
			why = "the deployment does not run in cluster %s yet"
		default:
			continue
		}
		return model.Errorf(model.CodeConflict, why+"; run oprc-pm rollout status %s --wait, and import again", g.Unit.Cluster, shell.Quote(m.Deployment.Key))
	}
	return nil
}

// endingUnits returns the units that the deployment's current plan removes without waiting for a user's permission. It
// leaves out a unit whose volume is taken over by a new unit. The rollout's status is not enough to find these units: a
// paused or failed rollout continues later, and draining a cluster removes units without a new revision.
func endingUnits(node *web.Node, subject plans.Subject) []model.UnitStatus {
	if node.PlanInput == nil {
		return nil
	}
	in := plans.Input(node, subject)
	made, err := plan.Make(in)
	if err != nil {
		return nil // without a plan, the dispatcher changes nothing
	}
	subject.RecordedUnits = plan.AdoptLegacyUnits(made, subject.RecordedUnits)
	changes := plan.Compare(plans.MergeWithUnits(made, subject, in.Clusters), subject.RecordedUnits)
	return slices.DeleteFunc(slices.Clone(subject.RecordedUnits), func(u model.UnitStatus) bool {
		return made.TakesOverVolume(&u) || !slices.ContainsFunc(changes, func(c model.PlanChange) bool {
			return c.Action == plan.ChangeRemove && c.Cluster == u.Cluster && c.Unit == u.ID
		})
	})
}
