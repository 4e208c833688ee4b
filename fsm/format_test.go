package fsm

import (
	"bytes"
	"path/filepath"
	"testing"

	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/backup"
	"github.com/oprc/oprc-pm/storage/bolt"
)

// Once earlier releases would misread a state, everything that it is written to starts with a new
// format. Those releases refuse any format but the first.
func TestRaiseFormat(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	f := openFSM(t, dir)
	for index, test := range []struct {
		command storage.Command
		outcome storage.Outcome
		format  int
	}{
		{storage.Barrier{}, storage.Unchanged, 1},
		{storage.RaiseFormat{}, storage.Updated, 2},
		{storage.RaiseFormat{}, storage.Unchanged, 2},
		{storage.Barrier{}, storage.Unchanged, 2},
	} {
		results := apply(t, f, logEntry(t, uint64(index+1), test.command))
		if got := results[0][0].Outcome; got != test.outcome {
			t.Errorf("%T: got outcome %v, want %v", test.command, got, test.outcome)
		}
		snapshot := snapshotOf(t, f)
		if got := int(snapshot[len(snapshotMagic)]); got != test.format {
			t.Errorf("after %T: a snapshot has format %d, want %d", test.command, got, test.format)
		}
		restored := openFSM(t, t.TempDir())
		restore(t, restored, snapshot)
		for name, state := range map[string]*FSM{"own": f, "restored": restored} {
			_, err := state.View(func(r storage.Reader) error {
				var file bytes.Buffer
				_, err := backup.Write(t.Context(), &file, backup.Header{}, r)
				if got := int(file.Bytes()[len("OPRCBKUP")]); got != test.format {
					t.Errorf("%s: a backup has format %d, want %d", name, got, test.format)
				}
				return err
			})
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	meta, err := bolt.CheckFile(filepath.Join(dir, stateFile))
	if err != nil || meta.Format != 2 {
		t.Errorf("the state file has format %d, %v, want 2", meta.Format, err)
	}
}
