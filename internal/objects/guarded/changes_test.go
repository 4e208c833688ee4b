package guarded

import (
	"bufio"
	"context"
	"errors"
	"maps"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/oprc/oprc-pm/internal/objects"
)

func (w *world) EpochNote() string { return w.note }

func (w *world) SetEpochNote(text string) error {
	w.note = text
	return nil
}

func (w *world) Changes(ctx context.Context, s Shard, _ uint64) (Snapshot, error) {
	return w.Snapshot(ctx, s)
}

// follower reads the changes of one shard.
type follower struct {
	*world
	shard Shard
	at    objects.Position
}

func (f *follower) read(begins bool) (ids string, _ error) {
	read := objects.ChangeRead{From: f.at, BeginsEpoch: begins, OnChange: func(c objects.Change) error {
		ids += " " + map[bool]string{true: "-"}[c.Deleted] + c.ID
		return nil
	}}
	next, err := f.connect().ReadChanges(f.Context(), f.shard, &read, func(context.Context, int) error { return nil })
	if err == nil {
		f.at.Shards = map[string]uint64{objects.ShardKey(f.shard.Collection, 0): next}
	}
	return strings.TrimSpace(ids), err
}

func (f *follower) want(ids string) {
	f.Helper()
	if got, err := f.read(false); got != ids || err != nil {
		f.Fatalf("got %q (%v), want %q", got, err, ids)
	}
}

func follow(w *world) *follower {
	f := &follower{w, shards[2], objects.Position{Epoch: "e1"}}
	w.put("b0", "old", 1)
	if ids, err := f.read(true); ids != "" || err != nil {
		w.Fatalf("the start: got %q, %v", ids, err)
	}
	return f
}

func TestChangesAreSentUntilTheNodeHasThem(t *testing.T) {
	inWorld(t, func(w *world) {
		f := follow(w)
		w.put("b0", "new", 1)
		w.put("b0", "old", 0)
		earlier := f.at
		f.want("new -old")
		f.want("")
		f.at = earlier // a new leader
		f.want("new -old")
	})
}

// The leader holds the window of each running read, so a large one costs it hundreds of MiB in a large fleet.
func TestChangesNeedOnlyASmallWindow(t *testing.T) {
	inWorld(t, func(w *world) {
		f := follow(w)
		w.put("b0", "new", 1)
		c := w.connect()
		narrow, err := zstd.NewReader(readerFunc(c.read), zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(32<<10))
		if err != nil {
			w.Fatal(err)
		}
		c.wire.in = bufio.NewReader(narrow)
		count := 0
		read := objects.ChangeRead{From: f.at, OnChange: func(objects.Change) error { count++; return nil }}
		if _, err := c.ReadChanges(w.Context(), f.shard, &read, func(context.Context, int) error { return nil }); count != 1 || err != nil {
			w.Fatalf("got %d changes (%v), want 1", count, err)
		}
	})
}

func TestAnEpochEnds(t *testing.T) {
	for name, fault := range map[string]func(f *follower){
		"the disk is new":    func(f *follower) { f.note = "" },
		"the note is broken": func(f *follower) { f.note = f.note[:10] },
		"another epoch":      func(f *follower) { f.at.Epoch = "e0" },
		"an old disk sells offline, and is backed up": func(f *follower) {
			note, files := f.note, maps.Clone(f.files["b0"])
			f.put("b0", "lost", 1)
			f.want("lost")
			f.note, f.files["b0"], f.served["b0"] = note, files, maps.Clone(files)
			f.fill("b0", 5, 1)
			f.export()
		},
		"the files lose their end": func(f *follower) {
			f.put("b0", "lost", 1)
			f.want("lost")
			delete(f.files["b0"], "lost")
		},
		"a restart cuts a torn journal": func(f *follower) {
			f.put("b0", "behind", 1)
			o := f.files["b0"]["behind"]
			o.IsContentUncertain, o.IsExistenceUncertain = true, true
			f.files["b0"]["behind"] = o
			f.want("behind")
			f.want("")
			delete(f.files["b0"], "behind")
			f.fill("b0", 5, 1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				f := follow(w)
				fault(f)
				if ids, err := f.read(false); !errors.Is(err, objects.ErrEpochEnded) {
					w.Errorf("got %q, %v", ids, err)
				}
			})
		})
	}
}

// Fault: The data grid's files are emptied under a running guard.
// Expected: The read that finds the loss also voids what was delivered.
func TestLostFilesVoidTheDeliveries(t *testing.T) {
	inWorld(t, func(w *world) {
		f := follow(w)
		w.ledger = Ledger{HighestStamp: 7, Entries: []LedgerEntry{{ID: "p1", Name: "prices"}}}.text()
		f.want("")
		if ParseLedger(w.ledger).EntryFor("prices").ID != "p1" {
			w.Errorf("an ordinary read has left the ledger %s", w.ledger)
		}
		clear(w.files["b0"])
		_, err := f.read(false)
		if ledger := ParseLedger(w.ledger); !errors.Is(err, objects.ErrEpochEnded) || len(ledger.Entries) > 0 || ledger.HighestStamp != 7 {
			w.Errorf("got %v, and the ledger %s", err, w.ledger)
		}
	})
}
