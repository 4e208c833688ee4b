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

// groupLines is how many objects of a delivery are compared by one sum.
const groupLines = 50

// delivery is the part of a request that only the steps of a delivery have.
type delivery struct {
	// Stamp and Keep begin it, see Client.Begin. Mark ends it.
	Stamp int64    `json:"stamp,omitempty"`
	Keep  []string `json:"keep,omitempty"`
	Mark  Mark     `json:"mark,omitzero"`
	// Groups are to be compared in the entries with these sorted Keys.
	Keys   []string `json:"keys,omitempty"`
	Groups []group  `json:"groups,omitempty"`
}

// group describes some consecutive objects of a file. Sum adds up their entryHash.
type group struct {
	Span
	Sum uint64 `json:"sum"`
}

// groupAnswer has the hashes of the objects in a group's span, unless their sum is the same.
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
		if err := c.wire.tell(kindRequest, request{Op: op, delivery: d}); err != nil {
			return err
		}
		text, err := c.wire.expect(kindAnswer, maxLedger)
		ledger = strings.ToValidUTF8(string(text), "")
		return err
	})
	return ledger, err
}

// Begin ends all other deliveries to the volume, and clears its marks, except those whose ids are in keep. The guard
// refuses a stamp below one that the volume has seen.
func (c *Client) Begin(ctx context.Context, stamp int64, keep []string) (ledger string, _ error) {
	return c.changeLedger(ctx, opBegin, delivery{Stamp: stamp, Keep: keep})
}

// Deliver has the guard run objects.Merge for those objects of a sorted batch that differ from the stored ones.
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
	err := c.do(ctx, func() error { return cmp.Or(c.wire.tell(kindRequest, r), c.wire.expectJSON(kindAnswer, &answers)) })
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

// Finish sets the mark of the delivery that this session has begun, once its writes are on the disk.
func (c *Client) Finish(ctx context.Context, mark Mark) (ledger string, _ error) {
	return c.changeLedger(ctx, opFinish, delivery{Mark: mark})
}
