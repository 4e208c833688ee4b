package guarded

import (
	"context"
	"time"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

// Changes passes the changes of one shard to read.Each, and returns the shard's next position. It stays where it was
// if no object has changed, so that the numbers in the lines have no holes. admit is that of Export.
func (c *Client) Changes(ctx context.Context, shard Shard, read *objects.ChangeRead, admit func(context.Context, int) error) (next uint64, _ error) {
	change := objects.Change{After: read.From.Shards[objects.ShardKey(shard.Collection, shard.Partition)]}
	err := c.do(ctx, func() error {
		var at reached
		m, err := c.ask(request{Op: opChanges, Shard: shard, Epoch: read.From.Epoch, After: change.After, Begins: read.Begins}, kindAnswer)
		if err == nil {
			err = m.decode(&at)
		}
		switch {
		case err != nil:
			return err
		case at.Epoch != read.From.Epoch:
			return objects.ErrEpochEnded
		case at.Next < change.After:
			return violation("a position before the last one")
		}
		change.UpTo, change.At = at.Next, time.Now()
		count, err := c.receiveChanges(ctx, shard, change, read.Each, admit)
		next = change.After
		if count > 0 || read.Begins {
			next = at.Next
		}
		return err
	})
	return next, err
}

// receiveChanges returns the number of changes. like has what they all share.
func (c *Client) receiveChanges(ctx context.Context, shard Shard, like objects.Change, each func(objects.Change) error, admit func(context.Context, int) error) (count int, _ error) {
	for last := ""; ; count++ {
		m, err := c.wire.next(kindLine, kindDeleted, kindAnswer)
		if err != nil {
			return 0, err
		}
		if m.kind == kindAnswer {
			return count, m.decode(new(any))
		}
		line, err := (&Export{Admit: admit}).readLine(ctx, m)
		if err != nil {
			return 0, err
		}
		var o model.Object
		switch {
		case o.UnmarshalJSON(line) != nil:
			return 0, violation("a line that is no object")
		case o.ID <= last || count == mostObjects || each == nil:
			return 0, violation("an object out of order")
		}
		last, o.Collection, o.Partition = o.ID, shard.Collection, shard.Partition
		like.Object, like.Deleted = o, m.kind == kindDeleted
		if err := each(like); err != nil {
			return 0, err
		}
	}
}
