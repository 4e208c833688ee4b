package changefeed

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/klauspost/compress/gzip"

	"github.com/oprc/oprc-pm/internal/destination"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// memoryPlace has compressed files in memory, and counts their reads. It lacks the other methods of a Place.
type memoryPlace struct {
	Storage
	dir   string
	files map[string][]byte
	room  int64
	reads int
}

func (p *memoryPlace) PutCompressed(_ context.Context, name, header string, write func(io.Writer) error) error {
	var file bytes.Buffer
	packed := gzip.NewWriter(&file)
	packed.Name = header
	err := errors.Join(write(packed), packed.Close())
	p.files[name] = file.Bytes()
	return err
}

func (p *memoryPlace) Read(_ context.Context, name string, to io.Writer) error {
	p.reads++
	_, err := to.Write(p.files[name])
	return err
}

func (p *memoryPlace) Spool(write func(io.Writer) error, use func(*io.SectionReader) error) error {
	var text bytes.Buffer
	if err := write(&text); err != nil {
		return err
	}
	return use(io.NewSectionReader(bytes.NewReader(text.Bytes()), 0, int64(text.Len())))
}

func (p *memoryPlace) CreateTempFile() (*os.File, int64, error) {
	file, err := destination.UnlinkedTempFile(p.dir)
	return file, p.room, err
}

// Expected: From the second site on, merges need no shared file again. Without room for that, they read the files.
func TestMergesOfAFleetShareTheFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		place, sites := &memoryPlace{dir: t.TempDir(), files: map[string][]byte{}}, []string{"s0", "s1", "s2", "s3"}
		f := Feed{Storage: place, Folder: "till/default"}
		err := f.putFile(t.Context(), "", func(w io.Writer) (err error) {
			for _, site := range sites {
				err = errors.Join(err, writeLine(w, site, "e", objects.Change{Object: model.Object{ID: "r-" + site}, Deleted: true, UpToSequence: 1}, false))
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		name := slices.Collect(maps.Keys(place.files))[0]
		var all splits
		// Without room, the second site reads the file once more, after its attempt at the split.
		for room, wantReads := range map[int64]int{1 << 20: 2, 100: 5} {
			place.room, place.reads = room, 0
			for _, site := range sites {
				got, err := f.readChanges(t.Context(), all.of(f.Folder, site), name, site, "e", time.Time{})
				if err != nil || len(got) != 1 || got[0].ID != "r-"+site {
					t.Errorf("%s with room for %d bytes: got %v (%v), want its own change", site, room, got, err)
				}
			}
			if place.reads != wantReads {
				t.Errorf("with room for %d bytes: got %d reads, want %d", room, place.reads, wantReads)
			}
			wait.For(t.Context(), splitLife)
			synctest.Wait()
			if len(all.byFolder) > 0 {
				t.Error("the split outlives its use")
			}
		}
	})
}
