package guarded

import (
	"context"
	"errors"
	"slices"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

// maxGroupHashes limits the hashes in the answer that the guard (a sidecar in the data grid's pod) gives about one
// group of published objects. A group is a run of consecutive objects in a publication's file. The limit is needed
// because the group's id range may also contain any number of objects that the class wrote.
const maxGroupHashes = 8 * groupLines

var errSuperseded = errors.New("the site has had a newer delivery, from another leader or another control plane")

// deliveries allows only one delivery of a publication (a file of objects that each site shall have) to a volume at a
// time, so that a deposed leader can't write between the batches of its successor.
type deliveries struct {
	// busy is a one-slot semaphore that is held during each write. It also guards session, which identifies the session
	// that began the most recent delivery.
	busy    chan struct{}
	session *wire
}

func (d *deliveries) lock() (unlock func()) {
	d.busy <- struct{}{}
	return func() { <-d.busy }
}

// changeLedger records the beginning or the end of a delivery in the volume's Ledger, the record of the publications
// that were delivered to it. It returns the new ledger as text.
func (j *job) changeLedger() (string, error) {
	defer j.deliveries.lock()()
	ledger := ParseLedger(j.source.Ledger())
	switch {
	case j.Op == opBegin && j.Stamp >= ledger.HighestStamp:
		j.deliveries.session, ledger.HighestStamp = j.wire, j.Stamp
		ledger.Entries = slices.DeleteFunc(ledger.Entries, func(mark LedgerEntry) bool { return !slices.Contains(j.Keep, mark.ID) })
	case j.Op == opFinish && j.deliveries.session == j.wire:
		ledger.Entries = append(ledger.Entries, j.Mark)
	default:
		return "", errSuperseded
	}
	return ledger.text(), j.source.SetLedger(ledger.text())
}

// voidDeliveries empties the Ledger, because the data grid's files have lost writes while the guard's own files stayed.
// All publications are then delivered again.
func (j *job) voidDeliveries() error {
	defer j.deliveries.lock()()
	j.deliveries.session = nil
	ledger := ParseLedger(j.source.Ledger())
	if len(ledger.Entries) == 0 {
		return nil
	}
	ledger.Entries = nil
	return j.source.SetLedger(ledger.text())
}

func (j *job) merge(ctx context.Context, batch []model.Object) (model.ImportResult, error) {
	defer j.deliveries.lock()()
	if j.deliveries.session != j.wire {
		return model.ImportResult{}, errSuperseded
	}
	return objects.MergeEntries(ctx, j.grid, batch)
}

// importBatch imports a batch. If it overwrites objects on a volume that has had deliveries, it ends the current
// delivery and blocks new ones meanwhile, because the guard finishes the batch even if the requesting node has died.
func (j *job) importBatch(ctx context.Context, batch []model.Object) (model.ImportResult, error) {
	if j.Overwrite && j.source.Ledger() != "" {
		defer j.deliveries.lock()()
		j.deliveries.session = nil
	}
	return objects.Import(ctx, j.grid, batch, j.Overwrite)
}

// compareGroups tells the node which groups of published objects differ from the stored objects. It ignores errors in
// reading the files: the node then sends those objects again, which only costs bandwidth.
func (j *job) compareGroups(ctx context.Context) error {
	answers := make([]groupAnswer, len(j.Groups))
	if files, err := j.source.Snapshot(ctx, j.Shard); err == nil {
		defer files.Close()
		for i, g := range j.Groups {
			answers[i] = j.compareGroup(ctx, files, g)
		}
	}
	return j.sendJSONAndFlush(kindAnswer, answers)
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
		if o.Exists && !o.IsContentUncertain && len(entries) > 0 {
			hash := entryHash(j.Salt, o.ID, entries)
			sum, answer.Hashes = sum+hash, append(answer.Hashes, hash)
		}
		if len(answer.Hashes) == maxGroupHashes {
			return errEnough
		}
		return nil
	})
	if sum == g.Sum {
		return groupAnswer{IsSame: true}
	}
	return answer
}
