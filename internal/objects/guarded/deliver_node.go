package guarded

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// groupLines is how many objects of a publication (a file of objects that each site shall have) are compared with one
// checksum while the publication is delivered to a site.
const groupLines = 50

// delivery holds the request fields that are used only to deliver a publication.
type delivery struct {
	// Stamp and Keep are the arguments of Client.BeginDelivery. Mark is the argument of Client.FinishDelivery.
	Stamp int64       `json:"stamp,omitempty"`
	Keep  []string    `json:"keep,omitempty"`
	Mark  LedgerEntry `json:"mark,omitzero"`
	// Groups lists the groups of objects that the guard (a sidecar in the data grid's pod) compares with the stored
	// objects. It compares only the entries whose keys are in Keys, which is sorted.
	Keys   []string `json:"keys,omitempty"`
	Groups []group  `json:"groups,omitempty"`
}

// group describes a run of consecutive objects in a publication's file. Sum is the sum of their entryHash values.
type group struct {
	Span
	Sum uint64 `json:"sum"`
}

// groupAnswer is the guard's answer about one group. IsSame is true if the stored objects have the same sum. Otherwise
// Hashes lists the hashes of the stored objects in the group's id range.
type groupAnswer struct {
	IsSame bool     `json:"same,omitempty"`
	Hashes []uint64 `json:"hashes,omitempty"`
}

func entryHash(salt, id string, entries map[string]model.ObjectValue) uint64 {
	hash := sha256.Sum256(model.Object{ID: id, Entries: entries}.AppendJSON([]byte(salt)))
	return binary.BigEndian.Uint64(hash[:])
}

func (c *Client) changeLedger(ctx context.Context, op string, d delivery) (ledger string, _ error) {
	err := c.do(ctx, func() error {
		if err := c.wire.sendJSONAndFlush(kindRequest, request{Op: op, delivery: d}); err != nil {
			return err
		}
		text, err := c.wire.expect(kindAnswer, maxLedger)
		ledger = strings.ToValidUTF8(string(text), "")
		return err
	})
	return ledger, err
}

// BeginDelivery starts the delivery of a publication, and ends all other deliveries to the volume. It removes all
// entries from the volume's Ledger (its record of delivered publications) except those whose ids are in keep, and
// returns the new ledger. stamp is a fencing token: the guard rejects a stamp lower than one that the volume has seen.
func (c *Client) BeginDelivery(ctx context.Context, stamp int64, keep []string) (ledger string, _ error) {
	return c.changeLedger(ctx, opBegin, delivery{Stamp: stamp, Keep: keep})
}

// Deliver has the guard run objects.MergeEntries for those objects of a sorted batch that differ from the stored ones.
func (c *Client) Deliver(ctx context.Context, shard Shard, batch []model.Object) (model.ImportResult, error) {
	r, keys, hashes := request{Op: opCompare, Shard: shard, Salt: rand.Text()}, map[string]model.ObjectValue{}, make([]uint64, len(batch))
	for i, o := range batch {
		if i%groupLines == 0 {
			r.Groups = append(r.Groups, group{Span: Span{First: o.ID}})
		}
		maps.Copy(keys, o.Entries)
		hashes[i] = entryHash(r.Salt, o.ID, o.Entries)
		g := &r.Groups[i/groupLines]
		g.Last, g.Sum = o.ID, g.Sum+hashes[i]
	}
	r.Keys = slices.Sorted(maps.Keys(keys))
	var answers []groupAnswer
	err := c.do(ctx, func() error {
		return cmp.Or(c.wire.sendJSONAndFlush(kindRequest, r), c.wire.expectJSON(kindAnswer, &answers))
	})
	if err != nil || len(answers) != len(r.Groups) {
		return model.ImportResult{}, cmp.Or(err, violation("a comparison of other objects than were asked for"))
	}
	var differing []model.Object
	for i, o := range batch {
		if answer := answers[i/groupLines]; !answer.IsSame && !slices.Contains(answer.Hashes, hashes[i]) {
			differing = append(differing, o)
		}
	}
	if len(differing) == 0 {
		return model.ImportResult{}, nil
	}
	return c.write(ctx, request{Op: opMerge, Shard: shard, Count: len(differing)}, differing)
}

// FinishDelivery completes the delivery that this session has begun. The guard adds mark to the volume's Ledger once
// the delivery's writes are on disk, and returns the new ledger.
func (c *Client) FinishDelivery(ctx context.Context, mark LedgerEntry) (ledger string, _ error) {
	return c.changeLedger(ctx, opFinish, delivery{Mark: mark})
}
