package guarded

import (
	"context"
	"time"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

// ReadChanges passes the changes of one shard to read.OnChange, and returns the sequence number from which the next
// read continues. That number does not advance if no object has changed, so that the stored changes have no gaps in
// their sequence numbers. admit is called before a line is held in memory; see Export.ReserveMemory.
func (c *Client) ReadChanges(ctx context.Context, shard Shard, read *objects.ChangeRead, admit func(context.Context, int) error) (next uint64, _ error) {
	change := objects.Change{AfterSequence: read.From.Shards[objects.ShardKey(shard.Collection, shard.Partition)]}
	err := c.do(ctx, func() error {
		var at reached
		m, err := c.ask(request{Op: opChanges, Shard: shard, Epoch: read.From.Epoch, After: change.AfterSequence, Begins: read.BeginsEpoch}, kindAnswer)
		if err == nil {
			err = m.decode(&at)
		}
		switch {
		case err != nil:
			return err
		case at.Epoch != read.From.Epoch:
			return objects.ErrEpochEnded
		case at.Next < change.AfterSequence:
			return violation("a position before the last one")
		}
		change.UpToSequence, change.ReadAt = at.Next, time.Now()
		count, err := c.receiveChanges(ctx, shard, change, read.OnChange, admit)
		next = change.AfterSequence
		if count > 0 || read.BeginsEpoch {
			next = at.Next
		}
		return err
	})
	return next, err
}

// receiveChanges calls each for every change that the guard (a sidecar in the data grid's pod) sends, and returns their
// number. like is a template with the fields that all these changes share.
func (c *Client) receiveChanges(ctx context.Context, shard Shard, like objects.Change, each func(objects.Change) error, admit func(context.Context, int) error) (count int, _ error) {
	for last := ""; ; count++ {
		m, err := c.wire.next(kindLine, kindDeleted, kindAnswer)
		if err != nil {
			return 0, err
		}
		if m.kind == kindAnswer {
			return count, m.decode(new(any))
		}
		line, err := (&Export{ReserveMemory: admit}).readLine(ctx, m)
		if err != nil {
			return 0, err
		}
		var o model.Object
		switch {
		case o.UnmarshalJSON(line) != nil:
			return 0, violation("a line that is no object")
		case o.ID <= last || count == maxShardObjects || each == nil:
			return 0, violation("an object out of order")
		}
		last, o.Collection, o.Partition = o.ID, shard.Collection, shard.Partition
		like.Object, like.Deleted = o, m.kind == kindDeleted
		if err := each(like); err != nil {
			return 0, err
		}
	}
}
