package guarded

import (
	"context"
	"errors"
	"slices"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

// mostHashes limits the answer about a group, because any number of the class's own objects may lie in its span.
const mostHashes = 8 * groupLines

var errSuperseded = errors.New("the site has had a newer delivery, from another leader or another control plane")

// deliveries admits one delivery to a volume at a time, so that a deposed leader can't write between the batches of
// its successor.
type deliveries struct {
	// busy has an element during each write, and guards session, which has begun the last delivery.
	busy    chan struct{}
	session *wire
}

func (d *deliveries) lock() (unlock func()) {
	d.busy <- struct{}{}
	return func() { <-d.busy }
}

// changeLedger begins or finishes a delivery, and returns the new ledger.
func (j *job) changeLedger() (string, error) {
	defer j.deliveries.lock()()
	ledger := ParseLedger(j.source.Ledger())
	switch {
	case j.Op == opBegin && j.Stamp >= ledger.Fence:
		j.deliveries.session, ledger.Fence = j.wire, j.Stamp
		ledger.Marks = slices.DeleteFunc(ledger.Marks, func(mark Mark) bool { return !slices.Contains(j.Keep, mark.ID) })
	case j.Op == opFinish && j.deliveries.session == j.wire:
		ledger.Marks = append(ledger.Marks, j.Mark)
	default:
		return "", errSuperseded
	}
	return ledger.text(), j.source.SetLedger(ledger.text())
}

func (j *job) merge(ctx context.Context, batch []model.Object) (model.ImportResult, error) {
	defer j.deliveries.lock()()
	if j.deliveries.session != j.wire {
		return model.ImportResult{}, errSuperseded
	}
	return objects.Merge(ctx, j.grid, batch)
}

// importBatch keeps deliveries out while it overwrites, because it goes on after its node has died.
func (j *job) importBatch(ctx context.Context, batch []model.Object) (model.ImportResult, error) {
	if j.Overwrite && j.source.Ledger() != "" {
		defer j.deliveries.lock()()
		j.deliveries.session = nil
	}
	return objects.Import(ctx, j.grid, batch, j.Overwrite)
}

// compareGroups drops the errors of the files. The node then sends those objects, which only costs bytes.
func (j *job) compareGroups(ctx context.Context) error {
	answers := make([]groupAnswer, len(j.Groups))
	if files, err := j.source.Snapshot(ctx, j.Shard); err == nil {
		defer files.Close()
		for i, g := range j.Groups {
			answers[i] = j.compareGroup(ctx, files, g)
		}
	}
	return j.tell(kindAnswer, answers)
}

func (j *job) compareGroup(ctx context.Context, files Snapshot, g group) (answer groupAnswer) {
	var sum uint64
	_ = scan(ctx, files, g.Span, func(o Stored) error {
		entries := map[string]model.ObjectValue{}
		for key, value := range o.Entries {
			if _, isWanted := slices.BinarySearch(j.Keys, key); isWanted {
				entries[key] = value
			}
		}
		if o.Exists && !o.InDoubt && len(entries) > 0 {
			hash := entryHash(j.Salt, o.ID, entries)
			sum, answer.Hashes = sum+hash, append(answer.Hashes, hash)
		}
		if len(answer.Hashes) == mostHashes {
			return errEnough
		}
		return nil
	})
	if sum == g.Sum {
		return groupAnswer{IsSame: true}
	}
	return answer
}
