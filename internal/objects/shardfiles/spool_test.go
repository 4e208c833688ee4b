package shardfiles

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/fjall"
	"github.com/oprc/oprc-pm/internal/objects/guarded"
	"github.com/oprc/oprc-pm/model"
)

// liveObjects returns the objects of a shard as a backup has them.
func liveObjects(t *testing.T, dir string, partition uint32) (all []model.Object) {
	t.Helper()
	for _, o := range scanAll(t, dir, partition) {
		if o.Exists || o.EntryCount > 0 {
			o.Partition, o.ExactID, o.Hidden = 0, !objects.IsAddressable(o.ID), !o.Exists
			all = append(all, o.Object)
		}
	}
	return all
}

func linesOf(all []model.Object) map[string]string {
	lines := map[string]string{}
	for _, o := range all {
		lines[o.ID] = string(o.AppendJSON(nil))
	}
	return lines
}

// A module in TypeScript has written the shard in module.zip, in the platform's data grid (commit 0c06175). The gateway
// has deleted the objects gone and cart, and the module has then written cart again.
func TestTheShardOfAModule(t *testing.T) {
	t.Parallel()
	written := liveObjects(t, unzipFile(t, "testdata/module.zip"), 0)
	want := map[string]string{
		"plain":                      `{"id":"plain","entries":{"n":1}}`,
		"Plain":                      `{"id":"Plain","entries":{"n":2},"exact_id":true}`,
		"r-2027-01-02T10:00:00.000Z": `{"id":"r-2027-01-02T10:00:00.000Z","entries":{"n":3},"exact_id":true}`,
		"Müller & Söhne":             `{"id":"Müller & Söhne","entries":{"Größe":4},"exact_id":true}`,
		"cart":                       `{"id":"cart","entries":{"again":5},"hidden":true}`,
		"large":                      `{"id":"large","entries":{"v":"` + strings.Repeat("abcdefgh", 5<<17) + `end"}}`,
	}
	if diff := cmp.Diff(linesOf(written), want); diff != "" {
		t.Errorf("(-got +want)\n%s", diff)
	}
	for i := range written {
		written[i].ID += "-copy" // the other shard has an object large too
	}
	wantSpooled(t, 0, written)
}

// wantSpooled adds objects to a real shard twice, as if the power had failed before the spool was removed.
func wantSpooled(t *testing.T, partition uint32, batch []model.Object) {
	t.Helper()
	dir := unzip(t)
	folder, want := filepath.Join(dir, fmt.Sprint(partition)), linesOf(append(liveObjects(t, dir, partition), batch...))
	ended, end := context.WithCancel(t.Context())
	end()
	for range 2 {
		must(t, NewVolume(dir, 0).Spool(guarded.Shard{Folder: folder}, batch))
		if err := Unspool(ended, folder); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v from an interrupted attempt", err)
		}
		must(t, Unspool(t.Context(), folder))
		if diff := cmp.Diff(linesOf(liveObjects(t, dir, partition)), want); diff != "" {
			t.Fatalf("(-got +want)\n%s", diff)
		}
	}
	if _, err := os.Stat(folder + spoolSuffix); err == nil {
		t.Error("the spool is left")
	}
}

// The first shard has its records in a journal, and the second one in a table.
func TestDrawnObjectsReachTheFiles(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 102))
	text := func() (drawn string) {
		for range random.IntN(100) {
			drawn += string(1 + random.Int32N(1+random.Int32N(2000)))
		}
		return drawn
	}
	for partition := range uint32(2) {
		var batch []model.Object
		for n := range 200 {
			o := model.Object{ID: fmt.Sprint(text(), "X", n), ExactID: true, Hidden: n%3 == 0, Entries: map[string]model.ObjectValue{}}
			for range 1 + random.IntN(3) {
				o.Entries[text()] = model.ObjectValue{Data: []byte(text()), CRDTMap: n%5 == 0}
			}
			if n%7 == 0 {
				o.Triggers = &model.ObjectTriggers{Data: map[string]model.DataTrigger{text(): {OnCreate: []model.TriggerTarget{{Collection: "c", Method: "f"}}}}}
			}
			batch = append(batch, o)
		}
		wantSpooled(t, partition, batch)
	}
}

// Fault: A data grid has the shard open.
// Expected: Nothing is added to its files.
func TestAnOpenShardTakesNoSpool(t *testing.T) {
	t.Parallel()
	dir := unzip(t)
	lock, err := os.Open(dir + "/0/lock")
	must(t, err)
	defer lock.Close()
	must(t, syscall.Flock(int(lock.Fd()), syscall.LOCK_EX))
	must(t, NewVolume(dir, 0).Spool(guarded.Shard{Folder: dir + "/0"}, []model.Object{{ID: "A", ExactID: true}}))
	if err := Unspool(t.Context(), dir+"/0"); !errors.Is(err, syscall.EWOULDBLOCK) || linesOf(liveObjects(t, dir, 0))["A"] != "" {
		t.Errorf("got %v", err)
	}
}

// Fault: The power fails between an object's first entry and its metadata. The data grid then serves that entry.
// Expected: The object exists.
func TestAnEntryWithoutMetadataIsAnObject(t *testing.T) {
	t.Parallel()
	o := newObject("o")
	if !o.add([]byte("\x11\x01k"), fjall.Record{Value: []byte("\x01v\x00")}) || !o.Exists || !o.IsContentUncertain {
		t.Errorf("got %+v", o.Stored)
	}
}
