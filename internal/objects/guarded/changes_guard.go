package guarded

import (
	"context"
	"encoding/json"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

// A guard (a sidecar in the data grid's pod) keeps no queue of changes. The node names a sequence number, and the guard
// sends each object that was written after it. The guard also stores a small record on the volume, the epoch note. That
// note proves that the volume was not replaced or rolled back, so that the sequence numbers still refer to the same
// writes.

// note is the guard's record, on the volume, of the current epoch (one unbroken write history). Its Shards field holds
// the highest sequence numbers that the guard has reported to a node.
type note struct {
	objects.Position
	// TornIn maps each shard whose journal has a torn (partly written) batch to the data grid process that kept writing
	// after that batch. After a restart, the data grid drops those writes, and reuses their sequence numbers.
	TornIn map[string]string `json:"torn_in,omitempty"`
}

// reached is the guard's message with a shard's current position. It precedes the changes, and it ends an export. Epoch
// is empty if the volume has no epoch, or if its history does not continue from the node's position.
type reached struct {
	Epoch string `json:"epoch,omitempty"`
	Next  uint64 `json:"next,omitempty"`
}

func (j *job) readNote() (n note) {
	if json.Unmarshal([]byte(j.source.EpochNote()), &n) != nil {
		return note{} // the epoch ends
	}
	return n
}

func (j *job) writeNote(n note) error {
	text, _ := json.Marshal(n) // it always encodes
	return j.source.SetEpochNote(string(text))
}

// advance stores the position of j.files, the snapshot of the shard's files, in the epoch note on the volume, and
// returns that position. It returns an empty position if the epoch has ended. The node must not learn a position before
// it is stored.
func (j *job) advance(before note) (reached, error) {
	j.noting.Lock()
	defer j.noting.Unlock()
	n, shard := j.readNote(), objects.ShardKey(j.Shard.Collection, j.Shard.Partition)
	next, isTorn := j.files.Position()
	if j.Begins && n.Epoch != j.Epoch {
		n, before = note{Position: objects.Position{Epoch: j.Epoch}}, note{}
	}
	tornIn, wasTorn := n.TornIn[shard]
	// Another session may have advanced the epoch note since we took our snapshot. So compare the files with before,
	// the note as it was ahead of the snapshot.
	lostWrites := next < before.Shards[shard]
	if lostWrites {
		return reached{}, j.voidDeliveries()
	}
	wentBack := j.After > n.Shards[shard]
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

// positionOfExport returns the position of the snapshot, after making sure that its writes are on disk. It does not
// advance the sequence numbers in the epoch note: if the volume is an old copy of the disk, higher numbers would hide
// that it was rolled back.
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

// changes answers a request for changes. It sends the shard's current position, then each object that has changed, and
// then an empty answer that marks the end.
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
	return j.sendJSONAndFlush(kindAnswer, nil)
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
			line = encodeInto(line, o)
			return j.send(kind, line)
		}
		if err := j.read(ctx, o, send); err != nil || isSent || !o.IsDeleted {
			return err
		}
		kind = kindDeleted
		return send(model.Object{ID: o.ID, Partition: j.Shard.Partition, ExactID: !objects.IsAddressable(o.ID)}, "")
	})
}
