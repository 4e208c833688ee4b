package guarded

import (
	"context"
	"encoding/json"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

// A guard keeps no queue of changes: it sends each object that has a record above the node's sequence number. A note
// on the volume proves that the numbers still mean the same writes.

// note is the guard's record of the present epoch. Its Shards have the highest numbers that it has given out.
type note struct {
	objects.Position
	// TornIn has the process that wrote behind a tear, by shard. Its successor drops those writes, and uses their numbers again.
	TornIn map[string]string `json:"torn_in,omitempty"`
}

// reached is the answer that precedes the changes, and the one that ends an export. Epoch is empty if the volume does
// not continue the node's position, or has no epoch.
type reached struct {
	Epoch string `json:"epoch,omitempty"`
	Next  uint64 `json:"next,omitempty"`
}

func (j *job) readNote() (n note) {
	if json.Unmarshal([]byte(j.source.Note()), &n) != nil {
		return note{} // the epoch ends
	}
	return n
}

func (j *job) writeNote(n note) error {
	text, _ := json.Marshal(n) // it always encodes
	return j.source.SetNote(string(text))
}

// advance notes the snapshot's position, unless the epoch has ended. Only then may the node learn it.
func (j *job) advance(before note) (reached, error) {
	j.noting.Lock()
	defer j.noting.Unlock()
	n, shard := j.readNote(), objects.ShardKey(j.Shard.Collection, j.Shard.Partition)
	next, isTorn := j.files.Position()
	if j.Begins && n.Epoch != j.Epoch {
		n, before = note{Position: objects.Position{Epoch: j.Epoch}}, note{}
	}
	tornIn, wasTorn := n.TornIn[shard]
	// Another session may have raised the note since our snapshot, so the files are compared with the one before that.
	wentBack := j.After > n.Shards[shard] || next < before.Shards[shard]
	wasCut := wasTorn && (!isTorn || tornIn != j.Shard.Process)
	if n.Epoch != j.Epoch || wentBack || wasCut {
		return reached{}, nil
	}
	n.Shards = with(n.Shards, shard, max(next, n.Shards[shard]))
	if isTorn {
		n.TornIn = with(n.TornIn, shard, j.Shard.Process)
	}
	return reached{n.Epoch, next}, j.writeNote(n)
}

func with[V any](m map[string]V, key string, value V) map[string]V {
	if m == nil {
		m = map[string]V{}
	}
	m[key] = value
	return m
}

// positionOfExport returns the position of the snapshot, once its writes are on the disk. It leaves the note's numbers
// alone: on an old disk, higher ones would hide that it has gone back.
func (j *job) positionOfExport() reached {
	j.noting.Lock()
	defer j.noting.Unlock()
	n := j.readNote()
	if n.Epoch == "" || j.writeNote(n) != nil {
		return reached{}
	}
	next, _ := j.files.Position()
	return reached{n.Epoch, next}
}

// changes sends the position, then each object that has changed, and then an empty answer.
func (j *job) changes(ctx context.Context) (err error) {
	before, since := j.readNote(), j.After
	if j.Begins || before.Epoch != j.Epoch {
		since = ^uint64(0) // no object is sent
	}
	if j.files, err = j.source.Changes(ctx, j.Shard, since); err != nil {
		return err
	}
	defer j.files.Close()
	at, err := j.advance(before)
	if err == nil {
		err = j.sendJSON(kindAnswer, at)
	}
	if err == nil && at.Epoch != "" && !j.Begins {
		err = j.sendChanges(ctx)
	}
	if err != nil {
		return err
	}
	return j.tell(kindAnswer, nil)
}

func (j *job) sendChanges(ctx context.Context) error {
	var line []byte
	return scan(ctx, j.files, Span{}, func(o Stored) error {
		if o.Sequence <= j.After {
			return nil
		}
		kind, isSent := byte(kindLine), false
		send := func(o model.Object, why string) error {
			isSent = true
			if why != "" { // each backup names it
				return nil
			}
			line = o.AppendJSON(line[:0])
			return j.send(kind, line)
		}
		if err := j.read(ctx, o, send); err != nil || isSent || !o.IsDeleted {
			return err
		}
		kind = kindDeleted
		return send(model.Object{ID: o.ID, Partition: j.Shard.Partition, ExactID: !objects.Addressable(o.ID)}, "")
	})
}
