package destination

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"slices"
	"testing"

	"github.com/oprc/oprc-pm/internal/dev/tests3"
)

// eachDestination runs a test for a directory and for S3.
func eachDestination(t *testing.T, test func(t *testing.T, d Destination)) {
	t.Run("directory", func(t *testing.T) {
		t.Parallel()
		test(t, NewDirectory(filepath.Join(t.TempDir(), "made", "when", "needed")))
	})
	t.Run("s3", func(t *testing.T) {
		t.Parallel()
		test(t, inS3(t, tests3.Start(t)))
	})
}

func put(t testing.TB, d Destination, name string, data []byte) {
	t.Helper()
	if err := d.Put(t.Context(), name, int64(len(data)), func(w io.Writer) error { _, err := w.Write(data); return err }); err != nil {
		t.Fatal(err)
	}
}

// TestFailedPutLeavesNothing fails in the middle of writing.
func TestFailedPutLeavesNothing(t *testing.T) {
	t.Parallel()
	eachDestination(t, func(t *testing.T, d Destination) {
		broken := errors.New("the source is broken")
		for _, size := range []int{0, 1000, partBytes + 1000} {
			err := d.Put(t.Context(), "oprc-c-20260101T000000Z-7.backup", int64(size)+1, func(w io.Writer) error {
				if _, err := w.Write(make([]byte, size)); err != nil {
					return err
				}
				return broken
			})
			if !errors.Is(err, broken) {
				t.Errorf("after %d bytes: got error %v, want %v", size, err, broken)
			}
		}
		ctx, cancel := context.WithCancel(t.Context())
		err := d.Put(ctx, "oprc-c-20260101T000000Z-8.backup", 10*partBytes, func(w io.Writer) error {
			cancel()
			for {
				if _, err := w.Write(make([]byte, 1<<20)); err != nil {
					return err
				}
			}
		})
		if err == nil {
			t.Error("a canceled put succeeded")
		}
		if files, err := d.List(t.Context()); err != nil || len(files) != 0 {
			t.Errorf("left behind: %v, %v", files, err)
		}
	})
}

// Retention uses List, and restore_if_empty uses ListAll.
func TestOnlyWalkFindsTheBackupsOfObjects(t *testing.T) {
	t.Parallel()
	eachDestination(t, func(t *testing.T, d Destination) {
		const name = "20200101T000000Z-00000000" + ExportSuffix
		put(t, d.Folder("objects/cart/default/edge"), name, []byte("x"))
		put(t, d.Folder("objects/cart2/default/edge"), name, []byte("x"))
		for _, list := range []func(context.Context) ([]File, error){d.List, d.ListAll, d.Folder("objects/none").Walk} {
			if got, err := list(t.Context()); err != nil || len(got) > 0 {
				t.Errorf("got %v, %v, want no file", got, err)
			}
		}
		if got, err := d.Folder("objects/cart").Walk(t.Context()); err != nil || !slices.Equal(got, []File{{Name: "default/edge/" + name, Size: 1}}) {
			t.Errorf("got %v, %v, want the file of cart", got, err)
		}
		for folder, want := range map[string][]string{"objects": {"cart", "cart2"}, "objects/cart/default/edge": nil, "none": nil} {
			if got, err := d.Folder(folder).Folders(t.Context()); err != nil || !slices.Equal(got, want) {
				t.Errorf("%s has the folders %q, %v, want %q", folder, got, err, want)
			}
		}
	})
}
